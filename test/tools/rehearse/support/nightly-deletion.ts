/** Replays the stacks' deletion schedules in chronological order, without waiting for the scheduled times. */

import { setTimeout as wait } from 'node:timers/promises';
import type { RehearsedStacks } from '../../../../tools/rehearse/stacks.ts';
import type { ResourceRegistry } from '../../../../tools/trial/resource-registry.ts';
import { readDeletionAttempts } from '../../../support/topology/deletion.ts';

/** An emulated deletion takes seconds. On AWS, some take longer than the minute between schedules. */
const DELETE_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 10;

export interface DeletionAttempt {
  /** Minutes since the first schedule. */
  readonly minute: number;
  readonly stack: string;
  readonly isGone: boolean;
}

/**
 * Replays one night. A schedule does not fire once its own stack is deleted.
 * @returns each deletion attempt and its outcome.
 */
export async function replayNight(
  registry: ResourceRegistry,
  stacks: RehearsedStacks,
): Promise<readonly DeletionAttempt[]> {
  const declaring = new Set(registry.ofType('AWS::Scheduler::Schedule').map(({ stack }) => stack));
  const attempts: DeletionAttempt[] = [];
  for (const { by, stack: name, minute } of readDeletionAttempts([...declaring])) {
    const find = (wanted: string) =>
      stacks.stacks.find((one) => one.name === wanted && one.status !== 'DELETE_COMPLETE');
    const stack = find(name);
    if (stack === undefined || find(by) === undefined) continue;
    await stacks.delete(stack);
    const deadline = Date.now() + DELETE_TIMEOUT_MS;
    while (find(name)?.status === 'DELETE_IN_PROGRESS' && Date.now() < deadline) await wait(POLL_INTERVAL_MS);
    attempts.push({ minute, stack: name, isGone: find(name) === undefined });
  }
  return attempts;
}
