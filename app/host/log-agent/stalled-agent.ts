/** Restarts a stalled log agent. rsyslogd hangs forever if a router accepts its connection and never responds. */

import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Log } from '../../platform/log/log.ts';
import type { LogFolders } from './folders.ts';
import { writeHeartbeat } from './heartbeat.ts';
import { lastProgressAt } from './positions.ts';
import { readSegments } from './segments.ts';

/** The agent's unit writes this file, and systemd deletes it when the unit stops. */
const PROCESS_ID_FILE = 'process-id';
/**
 * The time without progress after which the agent counts as stalled. An outage of all log routers (the servers that
 * receive the logs) looks the same, so the agent then restarts at this interval. Those restarts do not duplicate lines.
 */
const STALL_TIMEOUT_MS = 600_000;

interface StalledAgentDeps {
  readonly folders: LogFolders;
  readonly log: Log;
  readonly now: () => number;
}

/**
 * The log cleaner's periodic step for the agent. The journal needs no heartbeat, because systemd logs each run of the
 * cleaner there.
 */
export async function superviseAgent(deps: StalledAgentDeps): Promise<void> {
  await restartStalledAgent(deps);
  // Written last, so that it does not count as pending before the agent could read it.
  writeHeartbeat(deps.folders, 'log-cleaner');
}

/** Terminates the agent if lines are pending and none was sent for ten minutes. systemd then restarts it. */
export async function restartStalledAgent({ folders, log, now }: StalledAgentDeps): Promise<void> {
  const pidFile = join(folders.configuration, PROCESS_ID_FILE);
  const pidFileStats = await stat(pidFile).catch(() => undefined);
  if (pidFileStats === undefined) return;
  const progressedAt = Math.max(pidFileStats.mtimeMs, await lastProgressAt(folders.positions));
  if (now() - progressedAt < STALL_TIMEOUT_MS) return;
  if ((await readSegments(folders)).every(({ bytes, sentBytes }) => sentBytes >= bytes)) return;
  log.warn('restarting the log agent: lines are pending, but it has sent nothing for ten minutes');
  process.kill(Number(await readFile(pidFile, 'utf8')), 'SIGTERM');
}
