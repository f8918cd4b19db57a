/**
 * Helpers for fault-injection scenarios that stream data between Cassandra nodes under load. They check for lost
 * writes, stale reads and missing replicas.
 */

import { forEachConcurrent } from '../../../app/platform/for-each-concurrent.ts';
import { accountsOn } from '../cluster/management.ts';
import type { TestNode } from '../cluster/plan.ts';
import { hintsDelivered } from '../environment/environment.ts';
import { expectZero, type Finding, type ScenarioContext, type ScenarioResult, scaled } from '../scenario.ts';
import { startLoad, summarizeLoad } from '../services/load.ts';
import { readFinalState } from '../workload/final-state.ts';
import { runMixedWorkload } from '../workload/mixed.ts';
import { createAccount } from '../workload/operations.ts';
import { createRandom } from '../workload/random.ts';
import { createRecorder } from '../workload/recorder.ts';
import { realClock } from '../workload/testbed.ts';
import { findingsOf, progressFindings } from './history-scenario.ts';

const UNREAD_ACCOUNTS = 1000;
const CONCURRENCY = 8;
const LAG_MS_MAX = 30_000;
/** Slows the workload by this factor, to leave CPU for starting nodes. */
const SLOWDOWN_FACTOR = 10;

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
    async (number) => {
      const email = `${runName}-${number}@resting.example`;
      const user = {
        region: testbed.random.pick(testbed.regions),
        recorder,
        testbed,
        requester: { clientAddress: email },
      };
      if ((await createAccount(user, { email, replacesUid: undefined })).outcome === 'ok') emails.push(email);
    },
  );
  await hintsDelivered(environment.cluster, () => undefined);
  return async (nodes: readonly TestNode[]): Promise<Finding> => {
    const held = await Promise.all(nodes.map((node) => accountsOn(node, emails)));
    const racks = new Set(nodes.map(({ rack }) => rack)).size;
    const wrong = emails.filter((email) => held.filter((own) => own.includes(email)).length !== racks);
    return {
      kind: 'safety',
      what: `accounts that are not on exactly ${racks} of ${nodes.length} nodes`,
      found: `${wrong.length} of ${emails.length}; the nodes have ${held.map(({ length }) => length).join(', ')}`,
      holds: wrong.length === 0 && held.every(({ length }) => length > 0),
    };
  };
}

/** Runs HTTP load and a recorded account workload for the duration of `work`, and then checks the history. */
export async function underLoad(
  { environment, seed, runName, scale, progress }: ScenarioContext,
  work: () => Promise<Pick<ScenarioResult, 'tried' | 'findings'>>,
): Promise<ScenarioResult> {
  const testbed = await environment.testbed(createRandom(seed));
  const load = await startLoad(await environment.services(), { regions: environment.regions, name: runName });
  const clock = { ...testbed.clock, pause: (ms: number) => testbed.clock.pause(SLOWDOWN_FACTOR * ms) };
  let isWorking = true;
  const from = realClock.now();
  const [operations, { tried, findings: own }] = await Promise.all([
    runMixedWorkload(
      { ...testbed, clock },
      { accountsAtOnce: scaled(2, scale, { atLeast: 1 }), name: runName, shouldContinue: () => isWorking },
    ),
    work().finally(() => {
      isWorking = false;
      return load.stop();
    }),
  ]);
  await hintsDelivered(environment.cluster, progress);
  const final = await readFinalState(testbed, { operations, atOnce: CONCURRENCY });
  const { findings, violations, violationDetails } = findingsOf(
    { operations, final, lagMsMax: LAG_MS_MAX },
    { 'acknowledged writes that were lost': ['lost-write'], 'stale reads': ['dead-token-alive', 'generation-fell'] },
  );
  const requests = summarizeLoad(load, { from, to: realClock.now() });
  const refused = load.results.filter(({ outcome }) => outcome === 'refused').length;
  return {
    tried: `${tried}, during ${operations.length} operations and ${requests.asked} requests, of which ${requests.failed} failed`,
    findings: [
      ...own,
      ...progressFindings(operations),
      ...findings,
      expectZero('valid passwords and sessions that were rejected', refused),
    ],
    value: violations.length + refused,
    unit: 'objections',
    limit: operations.length,
    details: { requests, objections: violationDetails },
  };
}
