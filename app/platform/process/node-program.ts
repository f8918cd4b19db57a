/** Locates the running Node executable, for spawning child processes. */

import { existsSync } from 'node:fs';

/** On Linux, this link works even after the executable has been deleted. */
const PROC_SELF_EXE = '/proc/self/exe';

/**
 * Returns the executable's path. Falls back to `/proc` if a package upgrade has removed the file, so that child
 * processes can still be restarted.
 */
export function nodeProgram(): string {
  return existsSync(process.execPath) || !existsSync(PROC_SELF_EXE) ? process.execPath : PROC_SELF_EXE;
}
