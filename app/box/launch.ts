/** Replaces a launcher's process with the box (the single-host deployment), with options that Node reads only at startup. */

import { join } from 'node:path';

export const BOX_NODE_FLAGS = [
  // A small young generation trades more frequent GC for less memory.
  '--max-semi-space-size=2',
];

/**
 * Replaces this process with the box, and so never returns. Unlike starting a child process, this frees the launcher's
 * memory and lets signals reach the box directly.
 * @param release the release directory
 */
export function launchBox(release: string, args: readonly string[], variables: NodeJS.ProcessEnv = {}): void {
  if (process.execve === undefined)
    throw new Error(`the server does not run on ${process.platform}: use WSL or the container`);
  // The box measures its startup from this time, so that a build is included.
  const launcherStartedAt = Date.now() - Math.round(performance.now());
  process.execve(process.execPath, [process.execPath, ...BOX_NODE_FLAGS, join(release, 'box.js'), ...args], {
    // Saves memory: by default, glibc creates a malloc arena per thread.
    MALLOC_ARENA_MAX: '2',
    ...process.env,
    ...variables,
    BOX_STARTED_AT: String(launcherStartedAt),
  });
}
