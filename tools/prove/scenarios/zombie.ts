/**
 * Fault-injection scenario `zombie`: Cassandra nodes return after an outage longer than the hint window,
 * `gc_grace_seconds` and all TTLs. Deleted data must not be resurrected.
 *
 * The scenario stops one node per region (the stale nodes), deletes accounts and revokes tokens, and purges the
 * tombstones on the other nodes. It then restarts the stale nodes and reads everything back. A plain CQL DELETE would
 * be undone at that point, which is why the store writes deletion markers instead.
 */

import { networkTopologyClause } from '../../../app/cassandra/admin/replication.ts';
import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import { purgeDeletedAccount } from '../../../app/storage/cassandra/deleted-accounts.ts';
import { DELETED_ACCOUNT_SECONDS } from '../../../app/storage/cassandra/lifetimes.ts';
import { catchUnavailable } from '../../../app/storage/cassandra/lwt.ts';
import { STATEMENTS } from '../../../app/storage/cassandra/statements.ts';
import {
  bringOnline,
  compact,
  disableHints,
  enableHints,
  takeOffline,
  waitUntilSeenDown,
} from '../../rigs/cassandra/management.ts';
import type { TestNode } from '../../rigs/cassandra/plan.ts';
import { changeSchema } from '../../rigs/cassandra/schema.ts';
import type { TestCluster } from '../../rigs/cassandra/test-cluster.ts';
import { type ScenarioEnvironment, waitForHintDelivery } from '../environment/environment.ts';
import type { OperatorSession } from '../environment/operator.ts';
import { LONGEST_TTL_MS, shortenGcGrace } from '../environment/short-ttls.ts';
import type { Operation } from '../history/history.ts';
import { expectZero, type Finding, type Scenario, type ScenarioContext, scaled } from '../scenario.ts';
import { readFinalState } from '../workload/final-state.ts';
import {
  consumeToken,
  createAccount,
  deleteAccount,
  issueSession,
  issueToken,
  revokeSession,
  type SimulatedUser,
  setPassword,
} from '../workload/operations.ts';
import { createRandom } from '../workload/random.ts';
import { createRecorder } from '../workload/recorder.ts';
import { retryStoreCall } from '../workload/retry-store-call.ts';
import { realClock, type Testbed } from '../workload/testbed.ts';
import { checkGuarantees, progressFindings } from './history-scenario.ts';

const ACCOUNTS = 500;
const CONCURRENCY = 8;
const READ_CONCURRENCY = 16;
const GRACE_SECONDS = 1;
const MAX_LAG_MS = 30_000;
const KEYSPACES = ['picl', 'picl_claims'];
/**
 * A control keyspace that uses plain DELETEs. Its rows must reappear, which shows that the tombstones were really
 * purged.
 */
const CONTROL_KEYSPACE = 'prove_control';
const CONTROL_ROWS = 50;

export const zombie: Scenario = {
  name: 'zombie',
  maxRatio: 0,
  run: async (context) => {
    const { environment, seed, runName, scale, progress } = context;
    const { cluster, regions } = environment;
    const random = createRandom(seed);
    const operator = environment.operatorSession(regions[0]);
    const testbed = await environment.testbed(random);
    const accounts = scaled(ACCOUNTS, scale, { atLeast: 16 });
    const users = createPopulation(testbed, { accounts, name: runName, shortTtlStore: environment.shortTtlStore });
    const control = await createControlRows(cluster, operator);
    progress('creating accounts, sessions and tokens');
    await users.create();

    // Every replica must have the rows first; otherwise there would be nothing to resurrect.
    await waitForHintDelivery(cluster, progress);
    // Stop one node per region, so that a quorum in either region can include a stale replica.
    const staleNodes = regions.map((region) =>
      random.pick(cluster.nodes.filter(({ dataCentre }) => dataCentre === region)),
    );
    const freshNodes = cluster.nodes.filter((node) => !staleNodes.includes(node));
    await Promise.all(staleNodes.map((node) => cluster.stop(node)));
    const gcGrace = await shortenGcGrace(operator, GRACE_SECONDS);
    let purgedEarly = 0;
    try {
      await Promise.all(freshNodes.map(disableHints));
      progress('deleting and revoking while two nodes are down');
      await users.remove();
      await control.remove();
      purgedEarly = await users.purgeDeleted();
      await Promise.all(freshNodes.map(disableHints));
      // Wait for twice the grace period plus the longest TTL, so that compaction can purge every tombstone.
      await realClock.sleep(2000 * GRACE_SECONDS + LONGEST_TTL_MS);
      for (const keyspace of [...KEYSPACES, CONTROL_KEYSPACE]) {
        progress(`purging tombstones in ${keyspace}`);
        await Promise.all(freshNodes.map((node) => compact(node, keyspace)));
      }
    } finally {
      await gcGrace.restore();
      await Promise.all(freshNodes.map(enableHints));
    }
    progress('restarting the stale nodes');
    await Promise.all(staleNodes.map((node) => cluster.start(node)));
    await cluster.waitUntilAllUp();

    const readFindings = await readWithStaleNodes(context, { testbed, freshNodes, operations: users.operations });
    progress('purging deleted accounts');
    const unpurged = await users.purgeAndCountRemaining();
    const findings = [
      ...readFindings,
      ...(await checkFinalState(testbed, { operations: users.operations, when: 'after deleted accounts were purged' })),
      expectZero('deleted accounts that were purged while a replica had missed the deletion', purgedEarly),
      expectZero('deleted accounts that were not purged once all replicas were up', unpurged),
    ];
    const resurrectedRows = await control.countResurrected();
    await control.drop();
    // The observed value of each finding starts with its number of violations.
    const violationCount = findings.reduce((sum, { found }) => sum + Number.parseInt(found, 10), 0);
    return {
      tried: `${accounts} accounts with sessions and tokens, deleted or revoked while one node per region was down past hints, tombstone grace and TTLs; read with and without the third node`,
      findings: [
        ...progressFindings(users.operations),
        ...findings,
        {
          kind: 'safety',
          what: 'control rows, deleted only by tombstones, that reappeared',
          found: `${resurrectedRows} of ${CONTROL_ROWS}`,
          holds: resurrectedRows > 0,
        },
      ],
      value: violationCount,
      unit: 'returned',
      limit: users.operations.length,
      details: { sleepers: staleNodes.map(({ name }) => name), graces: gcGrace.before },
    };
  },
};

interface PopulateOptions extends Pick<ScenarioEnvironment, 'shortTtlStore'> {
  readonly accounts: number;
  readonly name: string;
}

/**
 * Creates accounts in groups of four: one is deleted, one gets a new password, one has its tokens revoked, and one is
 * unchanged.
 */
function createPopulation(testbed: Testbed, { accounts, name, shortTtlStore }: PopulateOptions) {
  const recorder = createRecorder(testbed.clock, name);
  const population: {
    user: SimulatedUser;
    account: Parameters<typeof issueSession>[1];
    sessions: string[];
    token: string;
  }[] = [];
  const kind = 'keyFetchToken';
  // Purges pretend that twice the retention period has passed.
  const now = Date.now() + 2000 * DELETED_ACCOUNT_SECONDS;
  const deleted = () => population.filter((_entry, index) => index % 4 === 0);
  return {
    operations: recorder.operations as readonly Operation[],
    /**
     * Purges the deleted accounts, as the store's cleanup job does after the backup retention period.
     * @returns the number of purged accounts.
     */
    purgeDeleted: async () => {
      let purgedCount = 0;
      await forEachConcurrent(deleted(), { atOnce: CONCURRENCY }, async ({ user, account: { normalizedEmail } }) => {
        const { client } = await shortTtlStore(user.region.name);
        // A purge must fail while a replica is down, because that replica may have missed the deletion.
        if ((await catchUnavailable(purgeDeletedAccount(client, { normalizedEmail, now }))) === true) purgedCount += 1;
      });
      return purgedCount;
    },
    /** Like the cleanup job, repeats a purge that timed out. It may have been applied, so the rows decide. */
    purgeAndCountRemaining: async () => {
      let remaining = 0;
      await forEachConcurrent(deleted(), { atOnce: CONCURRENCY }, async ({ user, account: { normalizedEmail } }) => {
        const { client } = await shortTtlStore(user.region.name);
        const purgeAndRead = async () => {
          await purgeDeletedAccount(client, { normalizedEmail, now });
          return client.read(STATEMENTS.readWholeAccount, { normalized_email: normalizedEmail }, { confirmed: 'all' });
        };
        const rows = await retryStoreCall(purgeAndRead, { pause: testbed.clock.sleep });
        remaining += rows.length;
      });
      return remaining;
    },
    create: () =>
      forEachConcurrent(Array(accounts).keys(), { atOnce: CONCURRENCY }, async (index) => {
        const email = `${name}-${index}@example.org`;
        const user: SimulatedUser = {
          region: testbed.random.pick(testbed.regions),
          recorder,
          testbed,
          requester: { clientAddress: email },
        };
        const { account } = await createAccount(user, { email, replacesUid: undefined });
        const sessions = [await issueSession(user, account), await issueSession(user, account)];
        population.push({ user, account, sessions, token: await issueToken(user, account, kind) });
      }),
    remove: async () => {
      await forEachConcurrent(
        population.entries(),
        { atOnce: CONCURRENCY },
        async ([index, { user, account, sessions, token }]) => {
          // Delete accounts through a store with shortened TTLs, so that any marker with a TTL expires before the stale
          // nodes return. Sessions and tokens do not need this test, because they expire before their revocation
          // markers do.
          const { store } = await shortTtlStore(user.region.name);
          if (index % 4 === 0) await deleteAccount({ ...user, region: { ...user.region, store } }, account);
          if (index % 4 === 1) await setPassword(user, account);
          if (index % 4 !== 2) return;
          for (const storedId of sessions) await revokeSession(user, storedId);
          await consumeToken(user, kind, token);
        },
      );
    },
  };
}

/** Reads everything twice: while every quorum must include a stale node, and with all nodes up. */
async function readWithStaleNodes(
  { environment: { cluster, regions }, progress }: ScenarioContext,
  {
    testbed,
    freshNodes,
    operations,
  }: { testbed: Testbed; freshNodes: readonly TestNode[]; operations: readonly Operation[] },
): Promise<readonly Finding[]> {
  // Taking one up-to-date node per region offline forces every quorum to include the stale node.
  const nodesToDisable = regions.flatMap((region) =>
    freshNodes.filter(({ dataCentre }) => dataCentre === region).slice(0, 1),
  );
  const read = (when: string) => {
    progress(`reading all data ${when}`);
    return checkFinalState(testbed, { operations, when });
  };
  const readWithStaleQuorum = async () => {
    await Promise.all(nodesToDisable.map(takeOffline));
    await waitUntilSeenDown(nodesToDisable, { by: cluster.nodes.filter((node) => !nodesToDisable.includes(node)) });
    return read('with one other node in each region');
  };
  const staleQuorumFindings = await readWithStaleQuorum().finally(() => Promise.all(nodesToDisable.map(bringOnline)));
  await cluster.waitUntilAllUp();
  return [...staleQuorumFindings, ...(await read('with all nodes'))];
}

async function checkFinalState(
  testbed: Testbed,
  { operations, when }: { readonly operations: readonly Operation[]; readonly when: string },
): Promise<readonly Finding[]> {
  const final = await readFinalState(testbed, { operations, atOnce: READ_CONCURRENCY });
  const { findings } = checkGuarantees(
    { operations, final, maxLagMs: MAX_LAG_MS },
    {
      'deleted accounts that returned, and other writes that were lost': ['lost-write', 'duplicate-claim'],
      'revoked sessions and used tokens that returned': ['dead-token-alive'],
    },
  );
  return findings.map((finding) => ({ ...finding, what: `${finding.what} (${when})` }));
}

/** Creates the control rows. */
async function createControlRows(cluster: TestCluster, operator: OperatorSession) {
  const replicas = cluster.description.regions.map(({ name, replicationFactor }) => [name, replicationFactor] as const);
  await changeSchema(cluster.description, [
    `CREATE KEYSPACE IF NOT EXISTS ${CONTROL_KEYSPACE} WITH replication = ${networkTopologyClause(Object.fromEntries(replicas))}`,
    `CREATE TABLE IF NOT EXISTS ${CONTROL_KEYSPACE}.rows (id int PRIMARY KEY, value text) WITH gc_grace_seconds = ${GRACE_SECONDS}`,
  ]);
  const executeForEachRow = async (cql: string, values: (id: number) => readonly unknown[]) => {
    for (let id = 0; id < CONTROL_ROWS; id += 1) await operator.execute(cql, values(id));
  };
  await executeForEachRow(`INSERT INTO ${CONTROL_KEYSPACE}.rows (id, value) VALUES (?, ?)`, (id) => [id, 'there']);
  return {
    remove: () => executeForEachRow(`DELETE FROM ${CONTROL_KEYSPACE}.rows WHERE id = ?`, (id) => [id]),
    countResurrected: async () => {
      const existingIds = new Set<number>();
      for (let id = 0; id < CONTROL_ROWS; id += 1) {
        const rows = await operator.execute(`SELECT id FROM ${CONTROL_KEYSPACE}.rows WHERE id = ?`, [id]);
        if (rows.length > 0) existingIds.add(id);
      }
      return existingIds.size;
    },
    drop: async () => {
      await operator.execute(`DROP KEYSPACE IF EXISTS ${CONTROL_KEYSPACE}`);
    },
  };
}
