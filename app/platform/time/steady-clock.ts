/**
 * Measures the time that has really passed, so that a wrong system clock expires no backup or password version. The
 * steady time starts at the system time of the first reading, and then follows the host's uptime.
 */

import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { DAY_MS } from '../durations.ts';

/** Across a reboot, only the system clock shows the time that has passed. A longer gap than this is not trusted. */
const GAP_MS_MAX = 35 * DAY_MS;

export interface Uptime {
  readonly bootId: string;
  /** Includes the time for which the host was suspended. */
  readonly ms: number;
}

/** Times are in ms since the epoch. The backups of version 0.6.0 have only `madeAt`. */
export interface ClockReading {
  /** By the system clock. */
  readonly madeAt: number;
  readonly steadyAt?: number | undefined;
  readonly uptime?: Uptime | undefined;
}

let bootId: string | undefined;

export function readUptime(): Uptime {
  bootId ??= readBootId();
  return { bootId, ms: Math.round(uptime() * 1000) };
}

/** Only Linux has one. Elsewhere, each start of the server counts as a reboot. */
function readBootId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  } catch {
    return randomUUID();
  }
}

export function steadyTimeOf({ steadyAt, madeAt }: ClockReading): number {
  return steadyAt ?? madeAt;
}

/** Returns the steady time of the reading that follows `previous`. */
export function nextSteadyTime(previous: ClockReading | undefined, madeAt: number, current: Uptime): number {
  if (previous === undefined) return madeAt;
  // The uptime of a restarted system container goes back, although the boot id may stay.
  if (previous.uptime?.bootId === current.bootId && previous.uptime.ms <= current.ms)
    return steadyTimeOf(previous) + current.ms - previous.uptime.ms;
  const gapMs = madeAt - previous.madeAt;
  if (gapMs < 0 || gapMs > GAP_MS_MAX) return steadyTimeOf(previous);
  // Even a plausible gap may be wrong, so each reboot can expire at most one day.
  return steadyTimeOf(previous) + Math.min(gapMs, DAY_MS);
}
