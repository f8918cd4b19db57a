/**
 * Helpers for fault-injection scenarios that stream data between Cassandra nodes under load. They check for lost
 * writes, stale reads and missing replicas.
 */

import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import { findAccountsInSstables } from '../../rigs/cassandra/management.ts';
import type { TestNode } from '../../rigs/cassandra/plan.ts';
import { waitForHintDelivery } from '../environment/environment.ts';
import { expectZero, type Finding, type ScenarioContext, type ScenarioResult, scaled } from '../scenario.ts';
import { REQUESTS_PER_SECOND, startLoad, summarizeLoad } from '../services/load.ts';
import { readFinalState } from '../workload/final-state.ts';
import { runMixedWorkload } from '../workload/mixed.ts';
import { createAccount } from '../workload/operations.ts';
import { createRandom } from '../workload/random.ts';
import { createRecorder } from '../workload/recorder.ts';
import { realClock } from '../workload/testbed.ts';
import { checkGuarantees, progressFindings } from './history-scenario.ts';
import { checkNoOutage } from './load-findings.ts';

const UNREAD_ACCOUNTS = 1000;
const CONCURRENCY = 8;
const MAX_LAG_MS = 30_000;
/** Slows the workload by this factor, to leave CPU for starting nodes. */
const SLOWDOWN_FACTOR = 10;
/** The rate per region in a small run. The full rate leaves two slow cores too little CPU time for a repair. */
const MIN_REQUESTS_PER_SECOND = 4;

/**
 * Creates accounts that are never read, so that read repair cannot hide missing replicas.
 * @returns a function that checks that the given nodes of one region store one replica of each account per rack.
 */
export async function createUnreadAccounts({ environment, seed, runName, scale }: ScenarioContext) {
  const testbed = await environment.testbed(createRandom(seed + 1));
  const recorder = createRecorder(testbed.clock, runName);
  const emails: string[] = [];
  await forEachConcurrent(
    Array(scaled(UNREAD_ACCOUNTS, scale, { atLeast: 20 })).keys(),
    { atOnce: CONCURRENCY },
    async (index) => {
      const email = `${runName}-${index}@resting.example`;
      const user = {
        region: testbed.random.pick(testbed.regions),
        recorder,
        testbed,
        requester: { clientAddress: email },
      };
      if ((await createAccount(user, { email, replacesUid: undefined })).outcome === 'ok') emails.push(email);
    },
  );
  await waitForHintDelivery(environment.cluster, () => undefined);
  return async (nodes: readonly TestNode[]): Promise<Finding> => {
    const emailsByNode = await Promise.all(nodes.map((node) => findAccountsInSstables(node, emails)));
    const rackCount = new Set(nodes.map(({ rack }) => rack)).size;
    const misreplicated = emails.filter(
      (email) => emailsByNode.filter((nodeEmails) => nodeEmails.includes(email)).length !== rackCount,
    );
    return {
      kind: 'safety',
      what: `accounts that are not on exactly ${rackCount} of ${nodes.length} nodes`,
      found: `${misreplicated.length} of ${emails.length}; the nodes have ${emailsByNode.map(({ length }) => length).join(', ')}`,
      holds: misreplicated.length === 0 && emailsByNode.every(({ length }) => length > 0),
    };
  };
}

/** Runs HTTP load and a recorded account workload for the duration of `work`, and then checks the history. */
export async function runUnderLoad(
  { environment, seed, runName, scale, progress }: ScenarioContext,
  work: () => Promise<Pick<ScenarioResult, 'tried' | 'findings'>>,
): Promise<ScenarioResult> {
  const testbed = await environment.testbed(createRandom(seed));
  const load = await startLoad(await environment.services(), {
    regions: environment.regions,
    name: runName,
    requestsPerSecond: scaled(REQUESTS_PER_SECOND, scale, { atLeast: MIN_REQUESTS_PER_SECOND }),
  });
  const clock = { ...testbed.clock, sleep: (ms: number) => testbed.clock.sleep(SLOWDOWN_FACTOR * ms) };
  let isWorking = true;
  const from = realClock.now();
  const [operations, { tried: description, findings: workFindings }] = await Promise.all([
    runMixedWorkload(
      { ...testbed, clock },
      { accountsAtOnce: scaled(2, scale, { atLeast: 1 }), name: runName, shouldContinue: () => isWorking },
    ),
    work().finally(() => {
      isWorking = false;
      return load.stop();
    }),
  ]);
  await waitForHintDelivery(environment.cluster, progress);
  const final = await readFinalState(testbed, { operations, atOnce: CONCURRENCY });
  const { findings, violations, violationDetails } = checkGuarantees(
    { operations, final, maxLagMs: MAX_LAG_MS },
    { 'acknowledged writes that were lost': ['lost-write'], 'stale reads': ['dead-token-alive', 'generation-fell'] },
  );
  const interval = { from, to: realClock.now() };
  const requests = summarizeLoad(load, interval);
  const rejectedCount = load.results.filter(({ outcome }) => outcome === 'refused').length;
  return {
    tried: `${description}, during ${operations.length} operations and ${requests.asked} requests, of which ${requests.failed} failed`,
    findings: [
      ...workFindings,
      ...progressFindings(operations),
      ...findings,
      expectZero('valid passwords and sessions that were rejected', rejectedCount),
      ...environment.regions.map((region) => checkNoOutage(load, interval, { region, when: description })),
    ],
    value: violations.length + rejectedCount,
    unit: 'objections',
    limit: operations.length,
    details: { requests, objections: violationDetails },
  };
}
