/** Runs a child process periodically. */

import type { ChildProcess } from 'node:child_process';
import { attempt, type Child, endProcess } from '../platform/child.ts';
import type { Log } from '../platform/log.ts';
import type { LogFields } from '../platform/log-fields.ts';

interface RepeatedOptions {
  readonly name: string;
  readonly start: () => ChildProcess;
  readonly log: Log;
  /** Delay before the first run. */
  readonly firstAfterMs: number;
  /** Interval between the starts of two runs. Runs never overlap. */
  readonly everyMs: number;
  /** Timeout after which a run is terminated. The next run continues its work. */
  readonly runMsMax: number;
}

/** Schedules the process until the returned handle is stopped. */
export function startRepeated({ name, start, log, firstAfterMs, everyMs, runMsMax }: RepeatedOptions): Child {
  let running: ChildProcess | undefined;
  let stopping = false;
  const run = () => {
    const startedAt = Date.now();
    const ended = (what: LogFields, isGood: boolean) => {
      clearTimeout(late);
      running = undefined;
      if (stopping) return;
      if (!isGood) log.warn({ process: name, ...what }, 'a periodic job failed and will run again later');
      timer = setTimeout(run, Math.max(0, startedAt + everyMs - Date.now()));
    };
    const late = setTimeout(() => running?.kill('SIGTERM'), runMsMax);
    running = attempt(start, (err) => ended({ err }, false));
    running?.on('exit', (code, signal) => ended({ exitCode: code, signal }, code === 0));
  };
  let timer = setTimeout(run, firstAfterMs);
  return {
    name,
    pid: () => running?.pid,
    expectEnd: () => {
      stopping = true;
      clearTimeout(timer);
    },
    stop: async () => {
      stopping = true;
      clearTimeout(timer);
      if (running !== undefined) await endProcess(running);
    },
  };
}
