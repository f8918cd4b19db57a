/** Reads the system clock's offset from chrony. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const CHRONYC_MS_MAX = 1000;
/** Zero-based field positions in the output of `chronyc -c tracking`. */
const OFFSET_FIELD = 4;
const LEAP_FIELD = 13;
const FIELDS = 14;
const NOT_SYNCHRONISED = 'Not synchronised';

const run = promisify(execFile);

/** The absolute offset, or the reason why it is unknown. */
export type ClockOffset = { readonly offsetMs: number } | { readonly offsetMs: null; readonly why: string };

export async function readClockOffset(): Promise<ClockOffset> {
  try {
    const { stdout } = await run('chronyc', ['-n', '-c', 'tracking'], { timeout: CHRONYC_MS_MAX, encoding: 'utf8' });
    return clockOffset(stdout);
  } catch (error) {
    const { code, stdout = '' } = error as { code?: unknown; stdout?: string };
    return unknown(code === 'ENOENT' ? 'there is no chronyc' : `chronyc ended with ${code}: ${stdout.trim()}`);
  }
}

/** @param tracking the output of `chronyc -c tracking`. */
export function clockOffset(tracking: string): ClockOffset {
  const fields = tracking.trim().split(',');
  const seconds = Number(fields[OFFSET_FIELD]);
  if (fields.length !== FIELDS || Number.isNaN(seconds)) return unknown('chronyc printed something else');
  if (fields[LEAP_FIELD] === NOT_SYNCHRONISED) return unknown('chrony has no time yet');
  return { offsetMs: Math.round(Math.abs(seconds) * 1e6) / 1000 };
}

function unknown(why: string): ClockOffset {
  return { offsetMs: null, why };
}
