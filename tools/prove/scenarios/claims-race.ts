/**
 * Fault-injection scenario `claims.race`: both regions concurrently sign up the same email addresses while Cassandra
 * nodes are killed. Some sign-ups also race with email verification. No address may end up with two accounts.
 */

import { SESSION_IDLE_MS, type StoreEnvironment } from '../environment/environment.ts';
import type { OperatorSession } from '../environment/operator.ts';
import { type Scenario, type ScenarioContext, scaled } from '../scenario.ts';
import { raceForClaims } from '../workload/claims.ts';
import { retryStoreCall } from '../workload/retry-store-call.ts';
import { checkGuarantees, countOperations, progressFindings, runWhileKillingNodes } from './history-scenario.ts';

const CREATES = 100_000;
const CONCURRENCY = 32;
const SMALL_SCALE_CONCURRENCY = 1;
const TIMEOUT_MINUTES = 120;
/** The batch size of the janitor, the store's periodic cleanup job. */
const JANITOR_ROWS = 200;
const TOKEN_RANGES = 64n;

export const createClaimsRace = <Environment extends StoreEnvironment>(
  beforeFinalRead?: (context: ScenarioContext<Environment>) => Promise<void>,
): Scenario<Environment> => ({
  name: 'claims.race',
  maxRatio: 0,
  run: async (context) => {
    const { scale, runName, progress } = context;
    const targetCreates = scaled(CREATES, scale, { atLeast: 200 });
    const deadline = performance.now() + TIMEOUT_MINUTES * 60_000;
    let emails = 0;
    let creates = 0;
    const recorded = await runWhileKillingNodes(
      context,
      async (testbed, hasEnoughKills) => {
        const races = await raceForClaims(testbed, {
          atOnce: scale < 1 ? SMALL_SCALE_CONCURRENCY : CONCURRENCY,
          name: runName,
          shouldContinue: (attempted) => {
            progress(`${attempted} of ${targetCreates} creates`);
            return (attempted < targetCreates || !hasEnoughKills()) && performance.now() < deadline;
          },
        });
        ({ emails, creates } = races);
        return races.operations;
      },
      async () => beforeFinalRead?.(context),
    );
    const { history, kills, ...convergence } = recorded;
    const { findings, violations, violationDetails } = checkGuarantees(history, {
      'emails given to two accounts': ['duplicate-claim'],
      'accounts with no working password': ['nobody-can-log-in', 'mixed-password'],
      'accounts missing from the uid index after the janitor ran': ['claim-without-directory'],
      'verified accounts that were replaced as unverified': ['replaced-and-verified'],
      'acknowledged writes that were lost': ['lost-write'],
    });
    return {
      tried: `${creates} concurrent creates of ${emails} emails from both regions, ${kills} nodes killed`,
      findings: [
        {
          kind: 'performance',
          what: 'creates attempted',
          found: `${creates} of ${targetCreates}`,
          holds: creates >= targetCreates,
        },
        ...progressFindings(history.operations),
        ...findings,
      ],
      value: violations.length,
      unit: 'objections',
      limit: creates,
      details: { counts: countOperations(history), kills, ...convergence, objections: violationDetails },
    };
  },
});

export const claimsRace: Scenario = createClaimsRace(runJanitor);

/**
 * Runs the janitor over all accounts. The janitor starts at a random position in the table and wraps around at the end.
 * Some batches are therefore not full, and two extra batches make up for that.
 */
async function runJanitor({ environment, progress }: ScenarioContext): Promise<void> {
  const [region] = environment.regions;
  const store = await environment.store(region);
  const batches = Math.ceil((await countAccounts(environment.operatorSession(region))) / JANITOR_ROWS) + 2;
  const options = {
    sessionIdleMs: SESSION_IDLE_MS,
    deadRowsRetentionMs: 0,
    eventsRetentionMs: 0,
    rowsMax: JANITOR_ROWS,
  };
  for (let batch = 1; batch <= batches; batch += 1) {
    progress(`janitor batch ${batch} of ${batches}`);
    await retryStoreCall(() => store.prune({ ...options, now: Date.now() }));
  }
}

/** Counts by token range, because one COUNT over tens of thousands of rows times out. */
async function countAccounts(operator: OperatorSession): Promise<number> {
  const rangeSize = 2n ** 64n / TOKEN_RANGES;
  let count = 0;
  for (let from = -(2n ** 63n); from < 2n ** 63n; from += rangeSize) {
    const [row] = await operator.execute(
      `SELECT COUNT(*) AS count FROM picl_claims.accounts
        WHERE token(normalized_email) >= ${from} AND token(normalized_email) <= ${from + rangeSize - 1n}`,
    );
    count += Number(row?.['count']);
  }
  return count;
}
