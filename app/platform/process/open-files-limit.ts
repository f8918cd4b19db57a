/** Fits the limits on connections to the process's limit on open files, so that eviction starts before they run out. */

import { readFileSync } from 'node:fs';

/** For databases, logs, outgoing requests and both ends of the calls between services. */
const RESERVED_FILES = 512;
/**
 * The default limits of the main, token and storage ports, which may share a process. A main port that forwards needs
 * two files for each connection, which is less.
 */
const CONNECTIONS_PER_PROCESS = 1024 + 1024 + 512;
/** The lowest limit on open files that leaves the default limits on connections unchanged. */
export const OPEN_FILES_NEEDED = CONNECTIONS_PER_PROCESS + RESERVED_FILES;

/** Returns the soft limit, which Node has raised to the hard one, or infinity where `/proc` does not show it. */
export function readOpenFilesLimit(): number {
  try {
    const [, limit] = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8')) ?? [];
    return Number(limit ?? Number.POSITIVE_INFINITY);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

/** Lowers a port's limit on connections to its share of the files that the process may open. */
export function fitConnections(connectionsMax: number, openFilesLimit: number): number {
  const available = openFilesLimit - Math.min(RESERVED_FILES, openFilesLimit / 2);
  const share = Math.min(1, connectionsMax / CONNECTIONS_PER_PROCESS);
  return Math.min(connectionsMax, Math.ceil(available * share));
}
