/** Runs system commands, such as `mount` and `blkid`, while an instance boots. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { AttachError } from './attach-error.ts';

/** After a crash, mount replays the file system journal, which can take minutes on a slow volume. */
const COMMAND_TIMEOUT_MS = 300_000;
const COMMAND_PATH = '/usr/sbin:/usr/bin:/sbin:/bin';

const execFileAsync = promisify(execFile);

/**
 * Runs a command and waits for it to exit.
 * @param noResultsExitCode the exit code that means "no results" and is not an error.
 * @returns the command's stdout.
 * @throws AttachError COMMAND_FAILED, with the first lines of stderr.
 */
export async function command(
  name: string,
  parameters: readonly string[],
  noResultsExitCode?: number,
): Promise<string> {
  const env = { PATH: COMMAND_PATH, LC_ALL: 'C' };
  try {
    return (await execFileAsync(name, [...parameters], { env, timeout: COMMAND_TIMEOUT_MS })).stdout;
  } catch (cause) {
    const { code, stdout = '', stderr = '' } = cause as { code?: unknown; stdout?: string; stderr?: string };
    if (code === noResultsExitCode && stdout === '' && stderr === '') return '';
    const errorOutput = stderr.trim().split('\n').slice(0, 5).join('; ');
    throw new AttachError('COMMAND_FAILED', `${name} ${parameters.join(' ')} exited with ${code}: ${errorOutput}`, {
      cause,
    });
  }
}
