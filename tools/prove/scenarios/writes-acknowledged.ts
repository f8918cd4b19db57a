/**
 * Fault-injection scenario `writes.acknowledged`: records account and token operations while database nodes are
 * killed, and checks the recorded history for consistency.
 */

import type { StoreEnvironment } from '../environment/environment.ts';
import { type Scenario, scaled } from '../scenario.ts';
import { runMixedWorkload } from '../workload/mixed.ts';
import { checkGuarantees, countOperations, progressFindings, runWhileKillingNodes } from './history-scenario.ts';

const DURATION_SECONDS = 600;
const CONCURRENT_ACCOUNTS = 30;
const SMALL_SCALE_CONCURRENT_ACCOUNTS = 2;
/** Hard limit, in case nodes recover slowly. */
const TIMEOUT_MINUTES = 90;

export const writesAcknowledged: Scenario<StoreEnvironment> = {
  name: 'writes.acknowledged',
  maxRatio: 0,
  run: async (context) => {
    const { scale, runName, progress } = context;
    const startedAt = performance.now();
    const earliestEnd = startedAt + 1000 * scaled(DURATION_SECONDS, scale, { atLeast: 20 });
    const deadline = startedAt + TIMEOUT_MINUTES * 60_000;
    const { history, kills, ...convergence } = await runWhileKillingNodes(context, (testbed, hasEnoughKills) =>
      runMixedWorkload(testbed, {
        accountsAtOnce: scale < 1 ? SMALL_SCALE_CONCURRENT_ACCOUNTS : CONCURRENT_ACCOUNTS,
        name: runName,
        shouldContinue: (operations) => {
          progress(`${operations} operations`);
          const now = performance.now();
          return (now < earliestEnd || !hasEnoughKills()) && now < deadline;
        },
      }),
    );
    const { findings, violations, violationDetails } = checkGuarantees(history, {
      'acknowledged writes that were lost': ['lost-write'],
      'revoked tokens that are valid after convergence': ['dead-token-alive'],
      'generations that decreased': ['generation-fell'],
      'accounts with fields from two password changes': ['mixed-password'],
      'password changes that both succeeded on one generation': ['password-set-twice'],
      'one-time tokens used twice in a region': ['token-used-twice'],
    });
    const { length: operationCount } = history.operations;
    return {
      tried: `${operationCount} concurrent operations from both regions on ${countEmails(history.operations)} emails, ${kills} nodes killed`,
      findings: [...progressFindings(history.operations), ...findings],
      value: violations.length,
      unit: 'objections',
      limit: operationCount,
      details: { counts: countOperations(history), kills, ...convergence, objections: violationDetails },
    };
  },
};

function countEmails(operations: readonly object[]): number {
  return new Set(operations.flatMap((operation) => ('email' in operation ? [operation.email] : []))).size;
}
