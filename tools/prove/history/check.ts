/** The history checker: applies every consistency rule to each account and token. */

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
    ...stories.accounts.flatMap((story) => [
      ...claimViolations(story, history),
      ...passwordViolations(story, history),
      ...orderViolations(story),
    ]),
    ...tokenViolations(stories, history),
  ];
}
