/** Reads the system clock's offset from chrony. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const CHRONYC_TIMEOUT_MS = 1000;
/** Zero-based field positions in the output of `chronyc -c tracking`. */
const OFFSET_FIELD = 4;
const LEAP_FIELD = 13;
const FIELD_COUNT = 14;
const NOT_SYNCHRONISED = 'Not synchronised';

const execFileAsync = promisify(execFile);

/** The absolute offset, or the reason why it is unknown. */
export type ClockOffset = { readonly offsetMs: number } | { readonly offsetMs: null; readonly why: string };

export async function readClockOffset(): Promise<ClockOffset> {
  try {
    const { stdout } = await execFileAsync('chronyc', ['-n', '-c', 'tracking'], {
      timeout: CHRONYC_TIMEOUT_MS,
      encoding: 'utf8',
    });
    return parseClockOffset(stdout);
  } catch (error) {
    const { code, stdout = '' } = error as { code?: unknown; stdout?: string };
    return unknownOffset(code === 'ENOENT' ? 'there is no chronyc' : `chronyc ended with ${code}: ${stdout.trim()}`);
  }
}

/** @param tracking the output of `chronyc -c tracking`. */
export function parseClockOffset(tracking: string): ClockOffset {
  const fields = tracking.trim().split(',');
  const seconds = Number(fields[OFFSET_FIELD]);
  if (fields.length !== FIELD_COUNT || Number.isNaN(seconds)) return unknownOffset('chronyc printed something else');
  if (fields[LEAP_FIELD] === NOT_SYNCHRONISED) return unknownOffset('chrony has no time yet');
  return { offsetMs: Math.round(Math.abs(seconds) * 1e6) / 1000 };
}

function unknownOffset(why: string): ClockOffset {
  return { offsetMs: null, why };
}
