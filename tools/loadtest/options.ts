/** Parses the command-line option values of `npm run loadtest`. */

import { InvalidArgumentError } from 'commander';
import { FAULTS, type PlannedFault } from './faults.ts';

const UNIT_SECONDS = { h: 3600, m: 60, s: 1 };
const RUN_SECONDS_MIN = 5;
const RUN_SECONDS_MAX = 72 * 3600;
const SCALE_MIN = 0.0001;
const SCALE_MAX = 10;

/** Converts a duration such as 90s, 5m, 1.5h or 2m30s to seconds. Returns NaN for any other format. */
function parseSeconds(text: string): number {
  const normalized = text.toLowerCase().replaceAll(/\s/g, '').replace('min', 'm');
  if (!/^(\d+(\.\d+)?[hms])+$/.test(normalized)) return Number.NaN;
  const parts = [...normalized.matchAll(/([\d.]+)([hms])/g)];
  return parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * UNIT_SECONDS[unit as 'h' | 'm' | 's'], 0);
}

export function parseDuration(text: string): number {
  const seconds = parseSeconds(text);
  if (seconds >= RUN_SECONDS_MIN && seconds <= RUN_SECONDS_MAX) return seconds;
  throw new InvalidArgumentError('allowed: 5s to 72h, with the unit, for example 30s, 5m or 1h30m.');
}

export function parseScale(text: string): number {
  const scale = Number(text);
  if (scale >= SCALE_MIN && scale <= SCALE_MAX) return scale;
  throw new InvalidArgumentError(`allowed: a number from ${SCALE_MIN} to ${SCALE_MAX}, where 1 is the full load.`);
}

/** Parses a list such as `2m:lose-zone,6m:heal`, and merges it with the faults from earlier uses of the option. */
export function parseFaults(text: string, earlier: readonly PlannedFault[] = []): readonly PlannedFault[] {
  const faults = text.split(',').map((entry) => {
    const [time = '', faultText = '', ...rest] = entry.split(':');
    const name = FAULTS.find((fault) => fault === faultText.trim().toLowerCase());
    const atSeconds = parseSeconds(time);
    if (name !== undefined && atSeconds >= 0 && rest.length === 0) return { name, atSeconds };
    throw new InvalidArgumentError(
      `got "${entry}", allowed: TIME:FAULT, for example 2m:lose-zone, with one of ${FAULTS.join(', ')}.`,
    );
  });
  return [...earlier, ...faults].sort((left, right) => left.atSeconds - right.atSeconds);
}

/** Formats a duration, for example as "45 s", "5 min" or "24 h". */
export function formatDuration(seconds: number): string {
  if (seconds < 120) return `${Math.round(seconds)} s`;
  return seconds < 7200 ? `${Number((seconds / 60).toFixed(1))} min` : `${Number((seconds / 3600).toFixed(1))} h`;
}
