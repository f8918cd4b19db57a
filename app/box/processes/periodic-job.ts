/** Runs a child process periodically. */

import type { ChildProcess } from 'node:child_process';
import type { Log } from '../../platform/log/log.ts';
import type { LogFields } from '../../platform/log-fields.ts';
import { type Child, terminateProcess, trySpawn } from '../../platform/process/child.ts';

interface PeriodicJobOptions {
  readonly name: string;
  readonly start: () => ChildProcess;
  readonly log: Log;
  /** Delay before the first run. */
  readonly initialDelayMs: number;
  /** Interval between the starts of two runs. Runs never overlap. */
  readonly intervalMs: number;
  /** Timeout after which a run is terminated. The next run continues its work. */
  readonly timeoutMs: number;
}

/** Schedules the process until the returned handle is stopped. */
export function startPeriodicJob({
  name,
  start,
  log,
  initialDelayMs,
  intervalMs,
  timeoutMs,
}: PeriodicJobOptions): Child {
  let child: ChildProcess | undefined;
  let stopping = false;
  const run = () => {
    const startedAt = performance.now();
    const onExit = (fields: LogFields, succeeded: boolean) => {
      clearTimeout(timeout);
      child = undefined;
      if (stopping) return;
      if (!succeeded) log.warn({ process: name, ...fields }, 'a periodic job failed and will run again later');
      timer = setTimeout(run, Math.max(0, startedAt + intervalMs - performance.now()));
    };
    const timeout = setTimeout(() => child && void terminateProcess(child), timeoutMs);
    child = trySpawn(start, (err) => onExit({ err }, false));
    child?.on('exit', (code, signal) => onExit({ exitCode: code, signal }, code === 0));
  };
  let timer = setTimeout(run, initialDelayMs);
  return {
    name,
    pid: () => child?.pid,
    expectExit: () => {
      stopping = true;
      clearTimeout(timer);
    },
    stop: async () => {
      stopping = true;
      clearTimeout(timer);
      if (child !== undefined) await terminateProcess(child);
    },
  };
}
