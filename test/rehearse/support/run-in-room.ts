/** Runs a program of the tests in a rehearsal's room, and reads what it found. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { fetchMoto } from '../../../tools/moto/moto.ts';

interface RoomOptions {
  /** Is seen at /run/rehearsal inside. */
  readonly folder: string;
  readonly msMax: number;
}

/** @returns the last line that the program printed, which is JSON. */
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
