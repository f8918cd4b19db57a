/** Runs the steps of a `ring` command and formats their progress. */

import { type Clock, gate } from '../../app/operator/cluster/gate.ts';
import type { RingHosts } from '../../app/operator/cluster/ring-hosts.ts';
import type { RingPlan } from '../../app/operator/cluster/ring-plan.ts';
import type { StepName } from './step-names.ts';

export interface StepProgress extends StepName {
  readonly state: 'begun' | 'waiting' | 'warning' | 'done';
  /** The wait reason, warning or result. */
  readonly detail?: string;
  /** Duration of a finished step. */
  readonly seconds?: number;
}

export interface StepContext {
  readonly plan: RingPlan;
  readonly hosts: RingHosts;
  readonly clock: Clock;
  readonly onProgress: (progress: StepProgress) => void;
}

/** An instance needs minutes to boot and attach its volume. */
export const MACHINE_MS_MAX = 20 * 60_000;

/** Runs a step and reports its start, waits and completion. @param run may return a result message. */
export async function takeStep(
  step: StepName,
  { clock, onProgress }: Pick<StepContext, 'clock' | 'onProgress'>,
  run: (onWaiting: (detail: string) => void) => Promise<unknown>,
): Promise<void> {
  const begunAt = clock.now();
  onProgress({ ...step, state: 'begun' });
  const did = await run((detail) => onProgress({ ...step, state: 'waiting', detail }));
  onProgress({
    ...step,
    state: 'done',
    seconds: Math.round((clock.now() - begunAt) / 1000),
    ...(typeof did === 'string' ? { detail: did } : {}),
  });
}

/**
 * Runs a step that polls for up to the instance start timeout. The callback returns a reason to keep waiting, or
 * undefined.
 */
export function awaitStep(
  step: StepName,
  context: StepContext,
  look: () => Promise<string | undefined>,
): Promise<void> {
  return takeStep(step, context, (onWaiting) =>
    gate({ what: step.title, msMax: MACHINE_MS_MAX, clock: context.clock, onWaiting }, look),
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
