/**
 * Fault-injection scenario `years`: simulates ten years in half an hour by scaling down all TTLs. It checks that active
 * users lose no data, revoked credentials stay revoked, and expired rows are removed.
 *
 * Each year, a cohort of users signs up. Each user has a fixed behavior: staying active ('comes often'), signing out,
 * deleting the account ('leaves'), and so on. One Cassandra node is down during the year's revocations, and a second
 * node then loses its data and is replaced. Certificates and Cassandra passwords are rotated every few years.
 */

import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import { DAY_SECONDS } from '../../../app/platform/durations.ts';
import { createJanitor } from '../../../app/storage/cassandra/janitor.ts';
import {
  DELETED_ACCOUNT_SECONDS,
  REVOCATION_SECONDS,
  SESSION_SECONDS,
} from '../../../app/storage/cassandra/lifetimes.ts';
import { catchUnavailable } from '../../../app/storage/cassandra/lwt.ts';
import type { Store } from '../../../app/storage/open.ts';
import {
  bringOnline,
  compact,
  disableHints,
  enableHints,
  scheduleRepairs,
  takeOffline,
} from '../../rigs/cassandra/management.ts';
import { renewCertificates } from '../../rigs/cassandra/secrets.ts';
import { runOperatorCommand } from '../environment/commands.ts';
import { SESSION_IDLE_MS } from '../environment/environment.ts';
import { openWithShortTtls, shortenGcGrace } from '../environment/short-ttls.ts';
import {
  expectZero,
  type Finding,
  resultFromFindings,
  type Scenario,
  type ScenarioContext,
  scaled,
} from '../scenario.ts';
import { type CohortUser, createCohort, runPlannedActions } from '../workload/cohort.ts';
import { readFinalState } from '../workload/final-state.ts';
import { consumeToken, isSessionUsable, issueToken, isTokenUsable } from '../workload/operations.ts';
import { createRandom } from '../workload/random.ts';
import { createRecorder, type Recorder } from '../workload/recorder.ts';
import { retryStoreCall } from '../workload/retry-store-call.ts';
import { realClock, type Testbed } from '../workload/testbed.ts';
import { createUserResources, readUserResources } from '../workload/user-resources.ts';
import { checkGuarantees, progressFindings } from './history-scenario.ts';

const YEARS = 10;
const YEAR_MS = 170_000;
const USERS_PER_BEHAVIOR = 10;
const CONCURRENCY = 8;
const MAX_LAG_MS = 30_000;
/**
 * The interval between rounds of user activity. Each round also runs one batch of the janitor, the store's cleanup job.
 */
const ROUND_MS = 5000;
const JANITOR_BATCH_ROWS = 100;

/** Converts production seconds to simulated ms. */
const toSimulatedMs = (seconds: number) => (seconds * YEAR_MS) / (365 * DAY_SECONDS);
const GRACE_SECONDS = Math.ceil(toSimulatedMs(10 * DAY_SECONDS) / 1000);

interface Simulation {
  readonly testbed: Testbed;
  readonly recorder: Recorder;
  readonly cohorts: { readonly createdAt: number; readonly members: readonly CohortUser[] }[];
  /** The users whose session was revoked by a sign-out, a password change or an account deletion. */
  readonly revokedUsers: CohortUser[];
  readonly stores: readonly Store[];
  /** Each user's uid on the storage node. */
  readonly storageUids: Map<CohortUser, number | undefined>;
  /** Each user's key fetch token, which is consumed while a node is down. */
  readonly tokens: Map<CohortUser, string>;
}

export const years: Scenario = {
  name: 'years',
  maxRatio: 0,
  isLong: true,
  run: async (context) => {
    const { environment, seed, runName, scale } = context;
    const { cluster } = environment;
    const ttlOptions = { sessionIdleMs: SESSION_IDLE_MS, longestMs: toSimulatedMs(REVOCATION_SECONDS) };
    const regions = await Promise.all(
      environment.regions.map(async (name) => ({
        name,
        ...(await openWithShortTtls(cluster, { region: name, ...ttlOptions })),
      })),
    );
    const testbed = { regions, clock: realClock, random: createRandom(seed) };
    const simulation: Simulation = {
      testbed,
      recorder: createRecorder(realClock, runName),
      cohorts: [],
      revokedUsers: [],
      stores: regions.map(({ store }) => store),
      storageUids: new Map(),
      tokens: new Map(),
    };
    const gcGrace = await shortenGcGrace(environment.operatorSession(environment.regions[0]), GRACE_SECONDS);
    const stopFunctions = regions.map((region) => startBackgroundActivity(region, simulation));
    const yearCount = scaled(YEARS, scale, { atLeast: 3 });
    try {
      const startedAt = Date.now();
      let resurrectedSessions = 0;
      for (let year = 1; year <= yearCount; year += 1) {
        await simulateYear(year, simulation, {
          ...context,
          progress: (text) => context.progress(`year ${year}: ${text}`),
        });
        await realClock.sleep(Math.max(0, startedAt + year * YEAR_MS - Date.now()));
        resurrectedSessions += await countValidSessions(simulation.revokedUsers, testbed);
      }
      for (const { client, store } of regions.slice(0, 1))
        await runFullJanitorScan(createJanitor(client, store), context);
      const findings = [
        expectZero('revoked sessions that were valid at the end of any year', resurrectedSessions),
        ...(await checkAccountsAndSessions(simulation, context)),
        ...(await checkResources(simulation)),
      ];
      return {
        tried: `${yearCount} years of ${YEAR_MS / 1000} s, each with one node missing all revocations and another node lost; certificates rotated every 2 years, passwords every 3`,
        ...resultFromFindings(findings),
        details: { operations: simulation.recorder.operations.length },
      };
    } finally {
      await Promise.all(stopFunctions.map((stop) => stop()));
      await Promise.allSettled(cluster.nodes.map((node) => scheduleRepairs(node, undefined)));
      await gcGrace.restore();
      for (const { store } of regions) await store.close();
    }
  },
};

async function simulateYear(
  year: number,
  { testbed, recorder, cohorts, revokedUsers, stores, storageUids, tokens }: Simulation,
  context: ScenarioContext,
): Promise<void> {
  const { cluster } = context.environment;
  const members = await createCohort(testbed, {
    name: `${context.runName}-${year}`,
    usersPerBehavior: USERS_PER_BEHAVIOR,
    recorder,
  });
  cohorts.push({ createdAt: Date.now(), members });
  await forEachConcurrent(members, { atOnce: CONCURRENCY }, async (member) => {
    const homeStore = stores.find((store) => store === member.user.region.store);
    if (homeStore !== undefined) storageUids.set(member, await createUserResources(member, homeStore));
  });
  // Create the tokens last, because their one-month TTL is only seconds here.
  await forEachConcurrent(members, { atOnce: CONCURRENCY }, async (member) => {
    tokens.set(member, await issueToken(member.user, member.account, 'keyFetchToken'));
  });
  const offlineNode = testbed.random.pick(cluster.nodes);
  const onlineNodes = cluster.nodes.filter((node) => node !== offlineNode);
  await Promise.all([takeOffline(offlineNode), ...onlineNodes.map(disableHints)]);
  await forEachConcurrent(members, { atOnce: CONCURRENCY }, async (member) => {
    await consumeToken(member.user, 'keyFetchToken', tokens.get(member) ?? '');
  });
  revokedUsers.push(...(await runPlannedActions(members)));
  // Let `gc_grace_seconds` pass and then compact, so that tombstones are purged before the offline node returns.
  await realClock.sleep(1000 * GRACE_SECONDS);
  for (const keyspace of ['picl', 'picl_claims']) await Promise.all(onlineNodes.map((node) => compact(node, keyspace)));
  await Promise.all([bringOnline(offlineNode), ...onlineNodes.map(enableHints)]);
  await cluster.waitUntilAllUp();
  // Erase a node in the same region as the node that missed the revocations. This is the worst case, because only one
  // of the region's three nodes then has them.
  const lostNode = testbed.random.pick(onlineNodes.filter(({ dataCentre }) => dataCentre === offlineNode.dataCentre));
  await cluster.erase(lostNode);
  await runOperatorCommand(context, `ring replace --node ${lostNode.name} --yes`);
  // Production repairs every three days. A repair takes longer than three simulated days, so repair each node once per
  // simulated year.
  await Promise.all(cluster.nodes.map((node) => scheduleRepairs(node, `${YEAR_MS / 1000}s`)));
  if (year % 2 === 0) {
    await renewCertificates(cluster.description);
    for (const node of cluster.nodes) await cluster.correct(node);
  }
  if (year % 3 === 0)
    for (const command of ['keys renew --passwords', 'cluster init']) await runOperatorCommand(context, command);
}

function janitorOptions() {
  // The janitor's retention period for deleted accounts is not scaled. Set its clock ahead, so that only the scaled
  // period has to pass before it purges an account.
  const now = Date.now() + 1000 * DELETED_ACCOUNT_SECONDS - toSimulatedMs(DELETED_ACCOUNT_SECONDS);
  return {
    now,
    rowsMax: JANITOR_BATCH_ROWS,
    sessionIdleMs: SESSION_IDLE_MS,
    deadRowsRetentionMs: 0,
    eventsRetentionMs: 0,
  };
}

/**
 * Runs one full janitor scan with all nodes up. In production, a scan finishes within days. The background scans of
 * this scenario can take simulated years, because a node is often down and other scenarios have filled the cluster.
 */
async function runFullJanitorScan(
  runBatch: ReturnType<typeof createJanitor>,
  { environment }: ScenarioContext,
): Promise<void> {
  const [row] = await environment
    .operatorSession(environment.regions[0])
    .execute('SELECT count(*) FROM picl_claims.accounts');
  // The scan starts at a random position and wraps around, so some batches are not full. Two extra batches make up for
  // that.
  for (
    let remainingRows = Number(row?.['count']) + 2 * JANITOR_BATCH_ROWS;
    remainingRows > 0;
    remainingRows -= JANITOR_BATCH_ROWS
  )
    await retryStoreCall(() => runBatch(janitorOptions()));
}

/**
 * Starts a region's background activity: touching active sessions and running the janitor. @returns a function that
 * stops it.
 */
function startBackgroundActivity(
  { name, store }: { name: string; store: Store },
  { cohorts }: Simulation,
): () => Promise<void> {
  let isRunning = true;
  const runLoop = async () => {
    while (isRunning) {
      for (const { behavior, user, session } of cohorts.flatMap(({ members }) => members))
        if (behavior === 'comes often' && user.region.name === name)
          await catchUnavailable(store.touchSession(session, { lastAccessAt: Date.now(), userAgent: null }));
      await catchUnavailable(store.prune(janitorOptions()));
      await realClock.sleep(ROUND_MS);
    }
  };
  const loop = runLoop();
  return () => {
    isRunning = false;
    return loop;
  };
}

/** Counts valid sessions, once per region. */
async function countValidSessions(members: readonly CohortUser[], testbed: Testbed): Promise<number> {
  let usable = 0;
  for (const region of testbed.regions)
    await forEachConcurrent(members, { atOnce: CONCURRENCY }, async ({ user, session }) => {
      if (await retryStoreCall(() => isSessionUsable({ ...user, region }, session))) usable += 1;
    });
  return usable;
}

async function checkAccountsAndSessions(
  { testbed, recorder, cohorts, revokedUsers }: Simulation,
  { environment }: ScenarioContext,
): Promise<readonly Finding[]> {
  const operator = environment.operatorSession(environment.regions[0]);
  const countRows = async (cql: string, keys: readonly string[]) => {
    let rows = 0;
    for (const key of keys) rows += (await operator.execute(cql, [key])).length;
    return rows;
  };
  const olderThan = (seconds: number) =>
    cohorts
      .filter(({ createdAt }) => Date.now() - createdAt > toSimulatedMs(seconds))
      .flatMap(({ members }) => members);
  const activeUsers = olderThan(0).filter(({ behavior }) => behavior === 'comes often');
  const expiredUsers = olderThan(REVOCATION_SECONDS + SESSION_SECONDS).filter(
    ({ behavior }) => behavior !== 'comes often',
  );
  const deletedUsers = expiredUsers.filter((member) => member.behavior === 'leaves' && revokedUsers.includes(member));
  // The checker does not model TTLs, so pass only the account operations.
  const operations = recorder.operations.filter((operation) => 'email' in operation);
  const final = await readFinalState(testbed, { operations, atOnce: CONCURRENCY });
  const guarantees = {
    'accounts that were lost, reappeared, or have the wrong password': [
      'lost-write',
      'duplicate-claim',
      'mixed-password',
    ],
  } as const;
  const repairHistory = await operator.execute(
    'SELECT repair_start_ts, repair_finish_ts FROM system_distributed.auto_repair_history',
  );
  const repairs = repairHistory.filter(
    (row) => Number(row['repair_finish_ts']) > Number(row['repair_start_ts']),
  ).length;
  return [
    ...progressFindings(recorder.operations),
    ...checkGuarantees({ operations, final, maxLagMs: MAX_LAG_MS }, guarantees).findings,
    expectZero(
      `active sessions lost in a region, out of ${activeUsers.length}`,
      testbed.regions.length * activeUsers.length - (await countValidSessions(activeUsers, testbed)),
    ),
    expectZero(
      `expired sessions that still have a row, out of ${expiredUsers.length}`,
      await countRows(
        'SELECT stored_id FROM picl.sessions WHERE stored_id = ?',
        expiredUsers.map(({ session }) => session),
      ),
    ),
    expectZero(
      `deleted users whose email is still stored, out of ${deletedUsers.length}`,
      await countRows(
        'SELECT uid FROM picl_claims.accounts WHERE normalized_email = ?',
        deletedUsers.map(({ account }) => account.normalizedEmail),
      ),
    ),
    {
      kind: 'safety',
      what: 'nodes whose last scheduled repair has finished',
      found: String(repairs),
      holds: repairs > 0,
    },
  ];
}

async function checkResources({ stores, storageUids, tokens, revokedUsers }: Simulation): Promise<readonly Finding[]> {
  const errorCounts = { storageUids: storageUids.size - new Set(storageUids.values()).size, devices: 0, tokens: 0 };
  for (const store of stores)
    await forEachConcurrent(storageUids, { atOnce: CONCURRENCY }, async ([member, assignedUid]) => {
      const { behavior, user, account } = member;
      const { storageUid, devices } = await readUserResources(account, store);
      if (storageUid !== assignedUid) errorCounts.storageUids += 1;
      if (
        behavior === 'comes often'
          ? devices !== 1
          : behavior === 'signs out' && revokedUsers.includes(member) && devices > 0
      )
        errorCounts.devices += 1;
      const reader = { ...user, region: { ...user.region, store } };
      if (await retryStoreCall(() => isTokenUsable(reader, 'keyFetchToken', tokens.get(member) ?? '')))
        errorCounts.tokens += 1;
    });
  return [
    expectZero(`storage node uids that were lost or duplicated, out of ${storageUids.size}`, errorCounts.storageUids),
    expectZero('active devices that were lost, and signed-out devices that are still listed', errorCounts.devices),
    expectZero('used tokens that can be used again', errorCounts.tokens),
  ];
}
