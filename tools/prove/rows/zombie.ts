/**
 * Scenario `zombie`: nodes return after an outage longer than the hint window, `gc_grace_seconds` and all TTLs. Deleted
 * data must not be resurrected.
 */

import { dataCentresClause } from '../../../app/operator/cluster/replication.ts';
import { eachOf } from '../../../app/platform/each-of.ts';
import { catchUnavailable } from '../../../app/storage/cassandra/decision.ts';
import { forgetEndedAccount } from '../../../app/storage/cassandra/ended-accounts.ts';
import { ENDED_ACCOUNT_SECONDS } from '../../../app/storage/cassandra/lifetimes.ts';
import { hintsDelivered, type ProofEnvironment } from '../environment/environment.ts';
import type { Operator } from '../environment/operator.ts';
import { LONGEST_MS, shortenGrace } from '../environment/short-clocks.ts';
import type { Operation } from '../history/history.ts';
import { type Finding, none, type ProofContext, type ProofRow, scaled } from '../proof-row.ts';
import { comeBack, compact, forgetHints, keepHints, standAside, untilUnreachable } from '../ring/management.ts';
import type { RingNode } from '../ring/plan.ts';
import type { Ring } from '../ring/ring.ts';
import { changeSchema } from '../ring/schema.ts';
import { readFinalState } from '../workload/final-state.ts';
import { createRandom } from '../workload/random.ts';
import { createRecorder } from '../workload/recorder.ts';
import {
  createAccount,
  deleteAccount,
  endSession,
  openSession,
  openToken,
  type Person,
  setPassword,
  takeToken,
} from '../workload/steps.ts';
import { machineClock, type Testbed } from '../workload/testbed.ts';
import { answered, findingsOf } from './history-row.ts';

const ACCOUNTS = 500;
const AT_ONCE = 8;
const READS_AT_ONCE = 16;
const GRACE_SECONDS = 1;
const LAG_MS_MAX = 30_000;
const KEYSPACES = ['picl', 'picl_claims'];
/**
 * A control keyspace that uses plain DELETEs. Its rows must reappear, which shows that the tombstones were really
 * purged.
 */
const CONTROL = 'prove_control';
const CONTROL_ROWS = 50;

export const zombie: ProofRow = {
  name: 'zombie',
  bar: 0,
  run: async (context) => {
    const { environment, seed, runName, scale, progress } = context;
    const { ring, regions } = environment;
    const random = createRandom(seed);
    const operator = environment.operatorIn(regions[0]);
    const testbed = await environment.testbed(random);
    const accounts = scaled(ACCOUNTS, scale, { atLeast: 16 });
    const people = populate(testbed, { accounts, name: runName, shortClocks: environment.shortClocks });
    const control = await makeControl(ring, operator);
    progress('creating accounts, sessions and tokens');
    await people.begin();

    // Every replica must have the rows first; otherwise there would be nothing to resurrect.
    await hintsDelivered(ring, progress);
    // Stop one node per region, so that a quorum in either region can include a stale replica.
    const sleepers = regions.map((region) => random.pick(ring.nodes.filter(({ dataCentre }) => dataCentre === region)));
    const awake = ring.nodes.filter((node) => !sleepers.includes(node));
    await Promise.all(sleepers.map((node) => ring.stop(node)));
    const graces = await shortenGrace(operator, GRACE_SECONDS);
    let forgottenEarly = 0;
    try {
      await Promise.all(awake.map(forgetHints));
      progress('deleting and revoking while two nodes are down');
      await people.end();
      await control.end();
      forgottenEarly = await people.forget();
      await Promise.all(awake.map(forgetHints));
      await machineClock.pause(2000 * GRACE_SECONDS + LONGEST_MS);
      for (const keyspace of [...KEYSPACES, CONTROL]) {
        progress(`purging tombstones in ${keyspace}`);
        await Promise.all(awake.map((node) => compact(node, keyspace)));
      }
    } finally {
      await graces.restore();
      await Promise.all(awake.map(keepHints));
    }
    progress('restarting the stale nodes');
    await Promise.all(sleepers.map((node) => ring.start(node)));
    await ring.together();

    const read = await readWithSleepers(context, { testbed, awake, operations: people.operations });
    progress('purging deleted accounts');
    const forgotten = await people.forget();
    const findings = [
      ...read,
      ...(await readEnd(testbed, { operations: people.operations, when: 'after deleted accounts were purged' })),
      none('deleted accounts that were purged while a replica had missed the deletion', forgottenEarly),
      none('deleted accounts that were not purged once all replicas were up', people.deleted().length - forgotten),
    ];
    const returned = await control.returned();
    await control.drop();
    const broken = findings.reduce((sum, { found }) => sum + Number.parseInt(found, 10), 0);
    return {
      tried: `${accounts} accounts with sessions and tokens, deleted or revoked while one node per region was down past hints, tombstone grace and TTLs; read with and without the third node`,
      findings: [
        ...answered(people.operations),
        ...findings,
        {
          kind: 'safety',
          what: 'control rows, deleted only by tombstones, that reappeared',
          found: `${returned} of ${CONTROL_ROWS}`,
          holds: returned > 0,
        },
      ],
      value: broken,
      unit: 'returned',
      limit: people.operations.length,
      details: { sleepers: sleepers.map(({ name }) => name), graces: graces.before },
    };
  },
};

interface PopulateOptions extends Pick<ProofEnvironment, 'shortClocks'> {
  readonly accounts: number;
  readonly name: string;
}

/**
 * Creates accounts in groups of four: one is deleted, one gets a new password, one has its tokens revoked, and one is
 * unchanged.
 */
function populate(testbed: Testbed, { accounts, name, shortClocks }: PopulateOptions) {
  const recorder = createRecorder(testbed.clock, name);
  const lives: { person: Person; account: Parameters<typeof openSession>[1]; sessions: string[]; token: string }[] = [];
  const kind = 'keyFetchToken';
  const deleted = () => lives.filter((_life, number) => number % 4 === 0);
  return {
    operations: recorder.operations as readonly Operation[],
    deleted,
    /** Purges the deleted accounts, as the janitor does after the backup retention. @returns how many were purged. */
    forget: async () => {
      const now = Date.now() + 2000 * ENDED_ACCOUNT_SECONDS;
      let gone = 0;
      await eachOf(deleted(), { atOnce: AT_ONCE }, async ({ person, account: { normalizedEmail } }) => {
        const { client } = await shortClocks(person.region.name);
        // Fails while a replica is down.
        if ((await catchUnavailable(forgetEndedAccount(client, { normalizedEmail, now }))) === true) gone += 1;
      });
      return gone;
    },
    begin: () =>
      eachOf(Array(accounts).keys(), { atOnce: AT_ONCE }, async (number) => {
        const email = `${name}-${number}@example.org`;
        const person: Person = {
          region: testbed.random.pick(testbed.regions),
          recorder,
          testbed,
          requester: { clientAddress: email },
        };
        const { account } = await createAccount(person, { email, replacesUid: undefined });
        const sessions = [await openSession(person, account), await openSession(person, account)];
        lives.push({ person, account, sessions, token: await openToken(person, account, kind) });
      }),
    end: async () => {
      await eachOf(lives.entries(), { atOnce: AT_ONCE }, async ([number, { person, account, sessions, token }]) => {
        // Delete with scaled TTLs, which expire before the stale nodes return. Only accounts need this: sessions and
        // tokens expire before their revocation markers.
        const { store } = await shortClocks(person.region.name);
        if (number % 4 === 0) await deleteAccount({ ...person, region: { ...person.region, store } }, account);
        if (number % 4 === 1) await setPassword(person, account);
        if (number % 4 !== 2) return;
        for (const storedId of sessions) await endSession(person, storedId);
        await takeToken(person, kind, token);
      });
    },
  };
}

/** Reads everything twice: while every quorum must include a stale node, and with all nodes up. */
async function readWithSleepers(
  { environment: { ring, regions }, progress }: ProofContext,
  { testbed, awake, operations }: { testbed: Testbed; awake: readonly RingNode[]; operations: readonly Operation[] },
): Promise<readonly Finding[]> {
  const third = regions.flatMap((region) => awake.filter(({ dataCentre }) => dataCentre === region).slice(0, 1));
  const read = (when: string) => {
    progress(`reading all data ${when}`);
    return readEnd(testbed, { operations, when });
  };
  const readAlone = async () => {
    await Promise.all(third.map(standAside));
    await untilUnreachable(third, { by: ring.nodes.filter((node) => !third.includes(node)) });
    return read('with one other node in each region');
  };
  const alone = await readAlone().finally(() => Promise.all(third.map(comeBack)));
  await ring.together();
  return [...alone, ...(await read('with all nodes'))];
}

async function readEnd(
  testbed: Testbed,
  { operations, when }: { readonly operations: readonly Operation[]; readonly when: string },
): Promise<readonly Finding[]> {
  const final = await readFinalState(testbed, { operations, atOnce: READS_AT_ONCE });
  const { findings } = findingsOf(
    { operations, final, lagMsMax: LAG_MS_MAX },
    {
      'deleted accounts that returned, and other writes that were lost': ['lost-write', 'duplicate-claim'],
      'revoked sessions and used tokens that returned': ['dead-token-alive'],
    },
  );
  return findings.map((finding) => ({ ...finding, what: `${finding.what} (${when})` }));
}

/** Creates the control rows. */
async function makeControl(ring: Ring, operator: Operator) {
  const replicas = ring.description.regions.map(({ name, replicationFactor }) => [name, replicationFactor] as const);
  await changeSchema(ring.description, [
    `CREATE KEYSPACE IF NOT EXISTS ${CONTROL} WITH replication = ${dataCentresClause(Object.fromEntries(replicas))}`,
    `CREATE TABLE IF NOT EXISTS ${CONTROL}.rows (id int PRIMARY KEY, value text) WITH gc_grace_seconds = ${GRACE_SECONDS}`,
  ]);
  const each = async (cql: string, values: (id: number) => readonly unknown[]) => {
    for (let id = 0; id < CONTROL_ROWS; id += 1) await operator.execute(cql, values(id));
  };
  await each(`INSERT INTO ${CONTROL}.rows (id, value) VALUES (?, ?)`, (id) => [id, 'there']);
  return {
    end: () => each(`DELETE FROM ${CONTROL}.rows WHERE id = ?`, (id) => [id]),
    returned: async () => {
      const found = new Set<number>();
      for (let id = 0; id < CONTROL_ROWS; id += 1) {
        const rows = await operator.execute(`SELECT id FROM ${CONTROL}.rows WHERE id = ?`, [id]);
        if (rows.length > 0) found.add(id);
      }
      return found.size;
    },
    drop: async () => {
      await operator.execute(`DROP KEYSPACE IF EXISTS ${CONTROL}`);
    },
  };
}
