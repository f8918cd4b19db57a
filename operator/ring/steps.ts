/** The steps of a command on the ring, and their progress as people read it. */

import { type Clock, gate } from '../../app/operator/cluster/gate.ts';
import type { RingHosts } from '../../app/operator/cluster/ring-hosts.ts';

export interface StepProgress {
  readonly step: string;
  readonly state: 'begun' | 'waiting' | 'warning' | 'done';
  /** What is waited for, warned of, or was done. */
  readonly detail?: string;
  /** Of a step that is done. */
  readonly seconds?: number;
}

export interface StepParts {
  readonly hosts: RingHosts;
  readonly clock: Clock;
  readonly onProgress: (progress: StepProgress) => void;
}

/** A machine that boots and takes its volume needs minutes. */
export const MACHINE_MS_MAX = 20 * 60_000;

/** Reports a step's begin, what it waits for, and its end. @param run may return a text that says what it did. */
export async function takeStep(
  step: string,
  { clock, onProgress }: Pick<StepParts, 'clock' | 'onProgress'>,
  run: (onWaiting: (detail: string) => void) => Promise<unknown>,
): Promise<void> {
  const begunAt = clock.now();
  onProgress({ step, state: 'begun' });
  const did = await run((detail) => onProgress({ step, state: 'waiting', detail }));
  onProgress({
    step,
    state: 'done',
    seconds: Math.round((clock.now() - begunAt) / 1000),
    ...(typeof did === 'string' ? { detail: did } : {}),
  });
}

/** A step that waits for as long as a machine may take. @param look returns what is still missing. */
export function awaitStep(what: string, parts: StepParts, look: () => Promise<string | undefined>): Promise<void> {
  return takeStep(what, parts, (onWaiting) =>
    gate({ what, msMax: MACHINE_MS_MAX, clock: parts.clock, onWaiting }, look),
  );
}

export function stepText({ step, state, detail, seconds }: StepProgress): string {
  switch (state) {
    case 'begun':
      return `${step}: begins`;
    case 'waiting':
      return `${step}: waits: ${detail}`;
    case 'warning':
      return `${step}: WARNING: ${detail}`;
    case 'done':
      return `${step}: done after ${seconds} s${detail === undefined ? '' : `: ${detail}`}`;
  }
}
