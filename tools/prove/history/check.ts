/**
 * The consistency checker of the fault-injection tests. It applies every rule to a history, which is the recorded
 * operations of a run and the final state of each region.
 */

import { claimViolations } from './claim-rules.ts';
import type { History, Violation } from './history.ts';
import { orderViolations } from './linearizability.ts';
import { passwordViolations } from './password-rules.ts';
import { splitHistory } from './split.ts';
import { tokenViolations } from './token-rules.ts';

/** Returns all violations in a history, each with the operations involved. */
export function checkHistory(history: History): readonly Violation[] {
  const stories = splitHistory(history);
  return [
    ...stories.accounts.flatMap((log) => [
      ...claimViolations(log, history),
      ...passwordViolations(log, history),
      ...orderViolations(log),
    ]),
    ...tokenViolations(stories, history),
  ];
}
