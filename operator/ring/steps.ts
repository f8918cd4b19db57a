/** The steps of a command on the ring, and their progress as people read it. */

import { type Clock, gate } from '../../app/operator/cluster/gate.ts';
import type { RingHosts } from '../../app/operator/cluster/ring-hosts.ts';
import type { RingPlan } from '../../app/operator/cluster/ring-plan.ts';
import type { StepName } from './step-names.ts';

export interface StepProgress extends StepName {
  readonly state: 'begun' | 'waiting' | 'warning' | 'done';
  /** What is waited for, warned of, or was done. */
  readonly detail?: string;
  /** Of a step that is done. */
  readonly seconds?: number;
}

export interface StepContext {
  readonly plan: RingPlan;
  readonly hosts: RingHosts;
  readonly clock: Clock;
  readonly onProgress: (progress: StepProgress) => void;
}

/** A machine that boots and takes its volume needs minutes. */
export const MACHINE_MS_MAX = 20 * 60_000;

/** Reports a step's begin, what it waits for, and its end. @param run may return a text that says what it did. */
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

/** A step that waits for as long as a machine may take. @param look returns what is still missing. */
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
