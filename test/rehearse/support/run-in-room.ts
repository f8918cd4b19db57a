/** Runs a test program in a sandbox and parses its result. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { fetchMoto } from '../../../tools/moto/moto.ts';

interface RoomOptions {
  /** Mounted at /run/rehearsal in the sandbox. */
  readonly folder: string;
  readonly msMax: number;
}

/** @returns the last line of the program's output, parsed as JSON. */
export async function runInRoom(
  [program, ...parameters]: readonly [string, ...string[]],
  { folder, msMax }: RoomOptions,
): Promise<unknown> {
  const node = [process.execPath, '--disable-warning=ExperimentalWarning', program];
  await fetchMoto();
  const { stdout } = await promisify(execFile)('tools/rehearse/room.sh', [folder, ...node, ...parameters], {
    timeout: msMax,
  });
  return JSON.parse(stdout.trim().split('\n').at(-1) ?? '');
}
