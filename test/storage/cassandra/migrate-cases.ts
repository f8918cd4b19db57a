/**
 * Migration tests for a real, initialized cluster: concurrent, crashed and stalled runners, and incompatible histories.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { openRingSession, type RingSession } from '../../../app/operator/cluster/ring-session.ts';
import {
  type MigrateParts,
  type MigrationProgress,
  migrateRing,
  pendingSteps,
} from '../../../app/storage/cassandra/migrate.ts';
import { MIGRATIONS, type Migration, titleOf } from '../../../app/storage/cassandra/migrations/list.ts';
import { checkSchema } from '../../../app/storage/cassandra/schema-version.ts';
import { ringFileTarget } from '../../../operator/cluster/ring-file.ts';
import type { Ring } from '../../../tools/prove/ring/ring.ts';
import { piclIdp } from '../../operator/support/picl-idp.ts';

const MS_MAX = 120_000;
const FIRST = MIGRATIONS.length;

/** Builds the migration that comes `distance` numbers after this release's last. */
function further(distance: number, compatibleWith = FIRST): Migration {
  const table = (name: string) => `CREATE TABLE IF NOT EXISTS picl.${name}_${distance} (key text PRIMARY KEY)`;
  return {
    number: FIRST + distance,
    name: `further-${distance}`,
    compatibleWith,
    statements: [table('first'), table('second')],
  };
}
/** Returns the title of such a migration. */
const title = (distance: number) => titleOf(further(distance));
const WITH_ONE = [...MIGRATIONS, further(1)];
const WITH_TWO = [...WITH_ONE, further(2)];
const WITH_THREE = [...WITH_TWO, further(3)];
const WITH_FOUR = [...WITH_THREE, further(4, FIRST + 4)];
const WITH_FIVE = [...WITH_FOUR, further(5)];

export function migrateCases(theRing: () => Ring): void {
  let session: RingSession;
  let other: RingSession;
  const progress: MigrationProgress[] = [];
  const parts = (runner: string, migrations: readonly Migration[]): MigrateParts => ({
    nodes: theRing().nodes.map(({ address }) => address),
    now: Date.now,
    sleep: (ms) => sleep(ms),
    runner,
    migrations,
    onProgress: (event) => progress.push(event),
    silentMsMax: 6000,
  });
  describe('migrations', () => {
    beforeAll(async () => {
      const { contact, login, plan } = ringFileTarget(theRing().file, { contact: undefined });
      const operator = await login('operator');
      session = await openRingSession(contact, operator);
      other = await openRingSession({ ...contact, host: plan.nodes[1]?.address ?? '' }, operator);
    }, MS_MAX);
    afterAll(() => Promise.all([session?.close(), other?.close()]));

    test(
      'the schema check names the missing migrations',
      async () => {
        await expect(checkSchema(session, WITH_TWO)).rejects.toThrow(
          `the Cassandra schema is behind this release: it lacks ${title(1)}, ${title(2)}: run picl-idp cluster migrate`,
        );
        expect(await pendingSteps(session, WITH_TWO)).toEqual([title(1), title(2)]);
      },
      MS_MAX,
    );

    test(
      'exactly one of two concurrent runners applies a migration, and both see it finished',
      async () => {
        progress.length = 0;
        const ran = await Promise.all([
          migrateRing(session, parts('one', WITH_ONE)),
          migrateRing(other, parts('two', WITH_ONE)),
        ]);
        expect(ran.flat()).toEqual([title(1)]);
        expect(progress.filter(({ state }) => state === 'running')).toHaveLength(1);
        expect(progress.filter(({ state }) => state === 'taken-over')).toEqual([]);
        await checkSchema(session, WITH_ONE);
        await checkSchema(other, WITH_ONE);
      },
      MS_MAX,
    );

    test(
      "the next runner takes over and completes a crashed runner's migration",
      async () => {
        progress.length = 0;
        let isDead = false;
        const dying: RingSession = {
          ...session,
          change: async (cql) => {
            await session.change(cql);
            isDead = true;
            throw new Error('dead');
          },
          // A crashed runner does not release its lock.
          decide: async (cql, parameters) => (isDead ? [] : session.decide(cql, parameters)),
        };
        await expect(migrateRing(dying, parts('the dead', WITH_TWO))).rejects.toThrow('dead');
        await expect(checkSchema(session, WITH_TWO)).rejects.toThrow(
          `the Cassandra schema is behind this release: it lacks ${title(2)} (${title(2)} has started but not finished): run picl-idp cluster migrate`,
        );
        expect(await migrateRing(other, parts('the next', WITH_TWO))).toEqual([title(2)]);
        expect(progress.slice(1)).toEqual([
          { step: title(2), state: 'waiting', runner: 'the dead' },
          { step: title(2), state: 'taken-over', runner: 'the dead' },
          { step: title(2), state: 'running' },
          { step: title(2), state: 'ran' },
        ]);
        await checkSchema(session, WITH_TWO);
      },
      MS_MAX,
    );

    test(
      'a stalled runner makes no further changes after losing its lock',
      async () => {
        const statements: string[] = [];
        let ranByOther: readonly string[] = [];
        const late: RingSession = {
          ...session,
          change: async (cql) => {
            statements.push(cql);
            ranByOther = await migrateRing(other, parts('quick', WITH_THREE));
          },
        };
        await expect(migrateRing(late, parts('late', WITH_THREE))).rejects.toThrow(
          `${title(3)} was taken over by quick: rerun this command to wait for it to finish`,
        );
        expect(ranByOther).toEqual([title(3)]);
        expect(statements).toHaveLength(1);
      },
      MS_MAX,
    );

    test(
      'an older release accepts compatible migrations and rejects incompatible ones',
      async () => {
        await checkSchema(session);
        expect(await migrateRing(session, parts('newer', WITH_FOUR))).toEqual([title(4)]);
        await expect(checkSchema(session)).rejects.toThrow(
          `the Cassandra schema is ahead of this release: it has ${title(4)}, and this release has migrations up to ${FIRST}: deploy a newer release that includes migration ${FIRST + 4}`,
        );
        expect(await migrateRing(session, parts('older', MIGRATIONS))).toEqual([]);
      },
      MS_MAX,
    );

    test(
      'modified, renamed and out-of-order migrations are rejected',
      async () => {
        const changed = WITH_TWO.map((step) =>
          step.number === FIRST + 2 ? { ...step, statements: ['DROP KEYSPACE picl'] } : step,
        );
        const renamed = WITH_TWO.map((step) => (step.number === FIRST + 2 ? { ...step, name: 'renamed' } : step));
        await expect(migrateRing(session, parts('x', changed))).rejects.toThrow(
          `the Cassandra schema has ${title(2)} with digest`,
        );
        await expect(pendingSteps(session, renamed)).rejects.toThrow(
          `this release has ${titleOf({ ...further(2), name: 'renamed' })} with digest`,
        );
        const early = { number: FIRST + 6, name: 'early' };
        await session.decide('INSERT INTO picl_claims.schema_migrations (number, name) VALUES (?, ?) IF NOT EXISTS', [
          early.number,
          early.name,
        ]);
        const gap = `the Cassandra schema has ${titleOf(early)} without migration ${FIRST + 5}: migrations must run in order`;
        await expect(checkSchema(session)).rejects.toThrow(gap);
        await expect(migrateRing(session, parts('x', WITH_FOUR))).rejects.toThrow(gap);
        await session.decide('DELETE FROM picl_claims.schema_migrations WHERE number = ? IF EXISTS', [early.number]);
      },
      MS_MAX,
    );

    test(
      'a migration stays pending while a node is missing from the cluster',
      async () => {
        const stranger = { ...parts('x', WITH_FIVE), nodes: ['198.18.99.9'], waitMsMax: 0 };
        await expect(migrateRing(session, stranger)).rejects.toThrow(
          'no schema agreement after 0 ms: the cluster does not include 198.18.99.9',
        );
        expect(await pendingSteps(session, WITH_FIVE)).toEqual([title(5)]);
        const made =
          "SELECT table_name FROM system_schema.tables WHERE keyspace_name = 'picl' AND table_name = 'first_5'";
        expect(await session.read(made)).toEqual([]);
      },
      MS_MAX,
    );

    test(
      'cluster migrate has nothing to run on the schema of a newer release',
      async () => {
        const migrate = (...options: string[]) => piclIdp(['cluster', 'migrate', '--ring', theRing().file, ...options]);
        const name = theRing().description.clusterName;
        expect(await migrate()).toEqual({ code: 0, stdout: `${name}: the schema is current\n`, stderr: '' });
        expect(JSON.parse((await migrate('--dry-run', '--json')).stdout)).toEqual({
          ring: name,
          dryRun: true,
          steps: [],
        });
      },
      MS_MAX,
    );
  });
}
