/**
 * Migration tests for a real, initialized cluster: concurrent, crashed and stalled runners, and incompatible histories.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { type CqlSession, openCqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import {
  listPendingMigrations,
  type MigrateOptions,
  type MigrationProgress,
  migrateCassandra,
} from '../../../../app/storage/cassandra/migrate.ts';
import { MIGRATIONS, migrationTitle } from '../../../../app/storage/cassandra/migrations/list.ts';
import type { Migration } from '../../../../app/storage/cassandra/migrations/table.ts';
import { checkSchema } from '../../../../app/storage/cassandra/schema-version.ts';
import { enableSecurity, isSecurityEnabled } from '../../../../app/storage/cassandra/security-gate.ts';
import { ringFileTarget } from '../../../../cli/cassandra/cluster/ring-file.ts';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';
import { eventually } from '../../../../tools/waiting.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';

const TIMEOUT_MS = 120_000;
const FIRST = MIGRATIONS.length;

/** Builds the migration that comes `distance` numbers after this release's last. */
function extraMigration(distance: number, compatibleWith = FIRST): Migration {
  const table = (name: string) => `CREATE TABLE IF NOT EXISTS picl.${name}_${distance} (key text PRIMARY KEY)`;
  return {
    number: FIRST + distance,
    name: `further-${distance}`,
    compatibleWith,
    statements: [table('first'), table('second')],
  };
}
/** Returns the title of such a migration. */
const title = (distance: number) => migrationTitle(extraMigration(distance));
const WITH_ONE = [...MIGRATIONS, extraMigration(1)];
const WITH_TWO = [...WITH_ONE, extraMigration(2)];
const WITH_THREE = [...WITH_TWO, extraMigration(3)];
const WITH_FOUR = [...WITH_THREE, extraMigration(4, FIRST + 4)];
const WITH_FIVE = [...WITH_FOUR, extraMigration(5)];

export function migrateCases(getCluster: () => TestCluster): void {
  let session: CqlSession;
  let other: CqlSession;
  const progress: MigrationProgress[] = [];
  const optionsFor = (runner: string, migrations: readonly Migration[]): MigrateOptions => ({
    nodes: getCluster().nodes.map(({ address }) => address),
    now: Date.now,
    sleep: (ms) => sleep(ms),
    ownerName: runner,
    migrations,
    onProgress: (event) => progress.push(event),
    heartbeatTimeoutMs: 6000,
  });
  describe('migrations', () => {
    beforeAll(async () => {
      const { contact, login, plan } = ringFileTarget(getCluster().file, { contact: undefined });
      const operator = await login('operator');
      session = await openCqlSession(contact, operator);
      other = await openCqlSession({ ...contact, host: plan.nodes[1]?.address ?? '' }, operator);
    }, TIMEOUT_MS);
    afterAll(() => Promise.all([session?.close(), other?.close()]));

    test(
      'enabling account security excludes releases without its migration',
      async () => {
        expect(await isSecurityEnabled(session)).toBe(false);
        await checkSchema(session, MIGRATIONS.slice(0, 6));
        const run = (command: string, option: string) =>
          piclIdp(['cluster', command, '--ring', getCluster().file, option]);
        expect((await run('migrate', '--dry-run')).stdout).toContain('would run enable-account-security');
        expect(await isSecurityEnabled(session)).toBe(false);
        expect((await run('enable-account-security', '--yes')).stdout).toContain('ran enable-account-security');
        await eventually(async () => expect(await isSecurityEnabled(session)).toBe(true));
        await enableSecurity(other);
        await expect(checkSchema(session, MIGRATIONS.slice(0, 6))).rejects.toThrow('it has 0008-security');
        await checkSchema(session);
      },
      TIMEOUT_MS,
    );

    test(
      'the schema check names the missing migrations',
      async () => {
        await expect(checkSchema(session, WITH_TWO)).rejects.toThrow(
          `the Cassandra schema is behind this release: it lacks ${title(1)}, ${title(2)}: run picl-idp cluster migrate`,
        );
        expect(await listPendingMigrations(session, WITH_TWO)).toEqual([title(1), title(2)]);
      },
      TIMEOUT_MS,
    );

    test(
      'exactly one of two concurrent runners applies a migration, and both see it finished',
      async () => {
        progress.length = 0;
        const ran = await Promise.all([
          migrateCassandra(session, optionsFor('one', WITH_ONE)),
          migrateCassandra(other, optionsFor('two', WITH_ONE)),
        ]);
        expect(ran.flat()).toEqual([title(1)]);
        expect(progress.filter(({ state }) => state === 'running')).toHaveLength(1);
        expect(progress.filter(({ state }) => state === 'taken-over')).toEqual([]);
        await checkSchema(session, WITH_ONE);
        await checkSchema(other, WITH_ONE);
      },
      TIMEOUT_MS,
    );

    test(
      "the next runner takes over and completes a crashed runner's migration",
      async () => {
        progress.length = 0;
        let isDead = false;
        const dying: CqlSession = {
          ...session,
          change: async (cql) => {
            await session.change(cql);
            isDead = true;
            throw new Error('dead');
          },
          // A crashed runner does not release its lock.
          executeSerial: async (cql, parameters) => (isDead ? [] : session.executeSerial(cql, parameters)),
        };
        await expect(migrateCassandra(dying, optionsFor('the dead', WITH_TWO))).rejects.toThrow('dead');
        await expect(checkSchema(session, WITH_TWO)).rejects.toThrow(
          `the Cassandra schema is behind this release: it lacks ${title(2)} (${title(2)} has started but not finished): run picl-idp cluster migrate`,
        );
        expect(await migrateCassandra(other, optionsFor('the next', WITH_TWO))).toEqual([title(2)]);
        expect(progress.slice(1)).toEqual([
          { step: title(2), state: 'waiting', runner: 'the dead' },
          { step: title(2), state: 'taken-over', runner: 'the dead' },
          { step: title(2), state: 'running' },
          { step: title(2), state: 'ran' },
        ]);
        await checkSchema(session, WITH_TWO);
      },
      TIMEOUT_MS,
    );

    test(
      'a stalled runner makes no further changes after losing its lock',
      async () => {
        const statements: string[] = [];
        let ranByOther: readonly string[] = [];
        const late: CqlSession = {
          ...session,
          change: async (cql) => {
            statements.push(cql);
            ranByOther = await migrateCassandra(other, optionsFor('quick', WITH_THREE));
          },
        };
        await expect(migrateCassandra(late, optionsFor('late', WITH_THREE))).rejects.toThrow(
          `${title(3)} was taken over by quick: rerun this command to wait for it to finish`,
        );
        expect(ranByOther).toEqual([title(3)]);
        expect(statements).toHaveLength(1);
      },
      TIMEOUT_MS,
    );

    test(
      'an older release accepts compatible migrations and rejects incompatible ones',
      async () => {
        await checkSchema(session);
        expect(await migrateCassandra(session, optionsFor('newer', WITH_FOUR))).toEqual([title(4)]);
        await expect(checkSchema(session)).rejects.toThrow(
          `the Cassandra schema is ahead of this release: it has ${title(4)}, and this release has migrations up to ${FIRST}: deploy a newer release that includes migration ${FIRST + 4}`,
        );
        expect(await migrateCassandra(session, optionsFor('older', MIGRATIONS))).toEqual([]);
      },
      TIMEOUT_MS,
    );

    test(
      'modified, renamed and out-of-order migrations are rejected',
      async () => {
        const changed = WITH_TWO.map((step) =>
          step.number === FIRST + 2 ? { ...step, statements: ['DROP KEYSPACE picl'] } : step,
        );
        const renamed = WITH_TWO.map((step) => (step.number === FIRST + 2 ? { ...step, name: 'renamed' } : step));
        await expect(migrateCassandra(session, optionsFor('x', changed))).rejects.toThrow(
          `the Cassandra schema has ${title(2)} with digest`,
        );
        await expect(listPendingMigrations(session, renamed)).rejects.toThrow(
          `this release has ${migrationTitle({ ...extraMigration(2), name: 'renamed' })} with digest`,
        );
        const early = { number: FIRST + 6, name: 'early' };
        await session.executeSerial(
          'INSERT INTO picl_claims.schema_migrations (number, name) VALUES (?, ?) IF NOT EXISTS',
          [early.number, early.name],
        );
        const gap = `the Cassandra schema has ${migrationTitle(early)} without migration ${FIRST + 5}: migrations must run in order`;
        await expect(checkSchema(session)).rejects.toThrow(gap);
        await expect(migrateCassandra(session, optionsFor('x', WITH_FOUR))).rejects.toThrow(gap);
        await session.executeSerial('DELETE FROM picl_claims.schema_migrations WHERE number = ? IF EXISTS', [
          early.number,
        ]);
      },
      TIMEOUT_MS,
    );

    test(
      'a migration stays pending while a node is missing from the cluster',
      async () => {
        const stranger = { ...optionsFor('x', WITH_FIVE), nodes: ['198.18.99.9'], agreementTimeoutMs: 0 };
        await expect(migrateCassandra(session, stranger)).rejects.toThrow(
          'no schema agreement after 0 ms: the cluster does not include 198.18.99.9',
        );
        expect(await listPendingMigrations(session, WITH_FIVE)).toEqual([title(5)]);
        const made =
          "SELECT table_name FROM system_schema.tables WHERE keyspace_name = 'picl' AND table_name = 'first_5'";
        expect(await session.read(made)).toEqual([]);
      },
      TIMEOUT_MS,
    );

    test(
      'cluster migrate has nothing to run on the schema of a newer release',
      async () => {
        const migrate = (...options: string[]) =>
          piclIdp(['cluster', 'migrate', '--ring', getCluster().file, ...options]);
        const name = getCluster().description.clusterName;
        expect(await migrate()).toEqual({ code: 0, stdout: `${name}: the schema is current\n`, stderr: '' });
        expect(JSON.parse((await migrate('--dry-run', '--json')).stdout)).toEqual({
          ring: name,
          dryRun: true,
          steps: [],
        });
      },
      TIMEOUT_MS,
    );
  });
}
