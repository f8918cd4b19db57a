/** Runs the steps of a `picl-idp ring` (Cassandra maintenance) command and formats their progress. */

import type { ClusterHosts } from '../../../app/cassandra/admin/cluster-hosts.ts';
import type { ClusterPlan } from '../../../app/cassandra/admin/cluster-plan.ts';
import { waitForCondition } from '../../../app/platform/concurrency/wait-for-condition.ts';
import type { Clock } from '../../../app/platform/concurrency/waiting.ts';
import type { StepName } from './step-names.ts';

export interface StepProgress extends StepName {
  readonly state: 'begun' | 'waiting' | 'warning' | 'done';
  /** The wait reason, warning or result. */
  readonly detail?: string;
  /** Duration of a finished step. */
  readonly seconds?: number;
}

export interface StepContext {
  readonly plan: ClusterPlan;
  readonly hosts: ClusterHosts;
  readonly clock: Clock;
  readonly onProgress: (progress: StepProgress) => void;
}

/** An instance needs minutes to boot and attach its volume. */
export const INSTANCE_TIMEOUT_MS = 20 * 60_000;

/** Runs a step and reports its start, waits and completion. @param run may return a result message. */
export async function runStep(
  step: StepName,
  { clock, onProgress }: Pick<StepContext, 'clock' | 'onProgress'>,
  run: (onWaiting: (detail: string) => void) => Promise<unknown>,
): Promise<void> {
  const startedAt = clock.now();
  onProgress({ ...step, state: 'begun' });
  const result = await run((detail) => onProgress({ ...step, state: 'waiting', detail }));
  onProgress({
    ...step,
    state: 'done',
    seconds: Math.round((clock.now() - startedAt) / 1000),
    ...(typeof result === 'string' ? { detail: result } : {}),
  });
}

/**
 * Runs a step that polls for up to the instance start timeout. The callback returns a reason to keep waiting, or
 * undefined.
 */
export function awaitStep(
  step: StepName,
  context: StepContext,
  check: () => Promise<string | undefined>,
): Promise<void> {
  return runStep(step, context, (onWaiting) =>
    waitForCondition({ what: step.title, timeoutMs: INSTANCE_TIMEOUT_MS, clock: context.clock, onWaiting }, check),
  );
}

export function stepJson({ title: _title, ...progress }: StepProgress): string {
  return JSON.stringify(progress);
}

export function stepText({ title, state, detail, seconds }: StepProgress): string {
  switch (state) {
    case 'begun':
      return `${title}: started`;
    case 'waiting':
      return `${title}: waiting: ${detail}`;
    case 'warning':
      return `${title}: WARNING: ${detail}`;
    case 'done':
      return `${title}: done after ${seconds} s${detail === undefined ? '' : `: ${detail}`}`;
  }
}
