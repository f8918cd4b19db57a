/**
 * Fault-injection scenario `writes.acknowledged`: records account and token operations while Cassandra nodes are
 * killed, and checks the recorded history for consistency.
 */

import { type Scenario, scaled } from '../scenario.ts';
import { runMixedWorkload } from '../workload/mixed.ts';
import { countsOf, findingsOf, progressFindings, runWhileKilling } from './history-scenario.ts';

const SECONDS = 600;
const ACCOUNTS_AT_ONCE = 30;
const ACCOUNTS_AT_ONCE_SMALL = 2;
/** Hard limit, in case nodes recover slowly. */
const MINUTES_MAX = 90;

export const writesAcknowledged: Scenario = {
  name: 'writes.acknowledged',
  maxRatio: 0,
  run: async (context) => {
    const { scale, runName, progress } = context;
    const startedAt = performance.now();
    const earliestEnd = startedAt + 1000 * scaled(SECONDS, scale, { atLeast: 20 });
    const deadline = startedAt + MINUTES_MAX * 60_000;
    const { history, kills, ...converged } = await runWhileKilling(context, (testbed, killed) =>
      runMixedWorkload(testbed, {
        accountsAtOnce: scale < 1 ? ACCOUNTS_AT_ONCE_SMALL : ACCOUNTS_AT_ONCE,
        name: runName,
        shouldContinue: (operations) => {
          progress(`${operations} operations`);
          const now = performance.now();
          return (now < earliestEnd || !killed()) && now < deadline;
        },
      }),
    );
    const { findings, violations, violationDetails } = findingsOf(history, {
      'acknowledged writes that were lost': ['lost-write'],
      'revoked tokens that are valid after convergence': ['dead-token-alive'],
      'generations that decreased': ['generation-fell'],
      'accounts with fields from two password changes': ['mixed-password'],
      'password changes that both succeeded on one generation': ['password-set-twice'],
      'one-time tokens used twice in a region': ['token-used-twice'],
    });
    const { length } = history.operations;
    return {
      tried: `${length} concurrent operations from both regions on ${emailsOf(history.operations)} emails, ${kills} nodes killed`,
      findings: [...progressFindings(history.operations), ...findings],
      value: violations.length,
      unit: 'objections',
      limit: length,
      details: { counts: countsOf(history), kills, ...converged, objections: violationDetails },
    };
  },
};

function emailsOf(operations: readonly object[]): number {
  return new Set(operations.flatMap((one) => ('email' in one ? [one.email] : []))).size;
}
