/**
 * The consistency checker of the fault-injection tests. It applies every rule to a history, which is the recorded
 * operations of a run and the final state of each region.
 */

import { accountViolations } from './claim-rules.ts';
import type { History, Violation } from './history.ts';
import { linearizabilityViolations } from './linearizability.ts';
import { passwordViolations } from './password-rules.ts';
import { splitHistory } from './split.ts';
import { tokenViolations } from './token-rules.ts';

/** Returns all violations in a history, each with the operations involved. */
export function checkHistory(history: History): readonly Violation[] {
  const logs = splitHistory(history);
  return [
    ...logs.accounts.flatMap((log) => [
      ...accountViolations(log, history),
      ...passwordViolations(log, history),
      ...linearizabilityViolations(log),
    ]),
    ...tokenViolations(logs, history),
  ];
}
