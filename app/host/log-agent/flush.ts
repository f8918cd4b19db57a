/** Flushes logs at shutdown. The log agent stops after the services, once it has sent their last lines. */

import { setTimeout as wait } from 'node:timers/promises';
import type { LogFolders } from './folders.ts';
import { writeHeartbeat } from './heartbeat.ts';
import { MAX_UNACKNOWLEDGED_LINES } from './prepare.ts';
import { readSegments } from './segments.ts';

/**
 * How long to wait for the lines to be sent. It is two seconds less than the stop timeout of the agent's systemd unit,
 * so that the wait ends before systemd kills the agent.
 */
const FLUSH_TIMEOUT_MS = 18_000;
const POLL_INTERVAL_MS = 250;

/**
 * Waits until a router has acknowledged all lines written so far. rsyslogd does not report acknowledgments, but it
 * limits the number of unacknowledged lines. So a line has arrived once that many later lines have been sent.
 * It waits for the log files only, not for the systemd journal.
 * @returns false on timeout
 */
export async function flushLogs(folders: LogFolders, { timeoutMs = FLUSH_TIMEOUT_MS } = {}): Promise<boolean> {
  const deadline = performance.now() + timeoutMs;
  // The agent reads files in any order, so the heartbeats must not be written earlier.
  if (!(await waitUntilSent(folders, { timeoutMs }))) return false;
  writeHeartbeat(folders, 'log-agent', MAX_UNACKNOWLEDGED_LINES);
  return waitUntilSent(folders, { timeoutMs: deadline - performance.now() });
}

/**
 * Waits until all lines written so far have been sent. They may still be unacknowledged.
 * @returns false on timeout, for example when the routers are down.
 */
export async function waitUntilSent(folders: LogFolders, { timeoutMs }: { timeoutMs: number }): Promise<boolean> {
  const deadline = performance.now() + timeoutMs;
  let unsent = (await readSegments(folders)).filter(({ sentBytes, bytes }) => sentBytes < bytes);
  while (unsent.length > 0 && performance.now() < deadline) {
    await wait(POLL_INTERVAL_MS);
    const sentBytesByPath = new Map((await readSegments(folders)).map(({ path, sentBytes }) => [path, sentBytes]));
    // A log file (segment) that has been deleted meanwhile counts as sent.
    unsent = unsent.filter(({ path, bytes }) => (sentBytesByPath.get(path) ?? bytes) < bytes);
  }
  return unsent.length === 0;
}
