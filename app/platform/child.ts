/** Supervises a child process: restarts it with backoff when it exits or fails to spawn. */

import type { ChildProcess } from 'node:child_process';
import type { Log } from './log.ts';
import type { LogFields } from './log-fields.ts';
import { processMetrics } from './metrics.ts';
import { createRestartBackoff } from './restart-backoff.ts';

/** The default time between SIGTERM and SIGKILL, slightly more than the 30 s that a service may take to shut down. */
const STOP_TIMEOUT_MS = 32_000;

export interface Child {
  readonly name: string;
  pid(): number | undefined;
  /** Marks the next exit as expected, so that the process is not restarted. */
  expectExit(): void;
  /** Stops the process and waits for it to exit. */
  stop(): Promise<void>;
}

interface ChildOptions {
  readonly name: string;
  readonly start: () => ChildProcess;
  readonly log: Log;
  /** Whether this exit code is fatal, so that a restart would not help. @default never */
  readonly isHopeless?: (exitCode: number | null) => boolean;
  /** Called once after a fatal exit. */
  readonly onHopeless?: () => void;
  /** Time between SIGTERM and SIGKILL. @default 32,000 */
  readonly stopMsMax?: number;
}

/** Starts a process and restarts it after every exit until `stop` is called. */
export function startChild(options: ChildOptions): Child {
  const { name, start, log, isHopeless, onHopeless, stopMsMax } = options;
  let child: ChildProcess | undefined;
  let stopping = false;
  let stopped: Promise<void> | undefined;
  const backoff = createRestartBackoff();

  const launch = () => {
    if (stopping) return;
    const startedAt = Date.now();
    const scheduleRestart = (fields: LogFields, message: string) => {
      if (stopping) return;
      const restartMs = backoff(Date.now() - startedAt);
      processMetrics.count(`restarts.${name}`);
      log.warn({ process: name, ...fields, restartMs }, message);
      setTimeout(launch, restartMs);
    };
    const started = trySpawn(start, (err) => scheduleRestart({ err }, 'failed to spawn a process; retrying'));
    child = started;
    started?.on('exit', (code, signal) => {
      if (!stopping && isHopeless?.(code) === true) onHopeless?.();
      else scheduleRestart({ exitCode: code, signal }, 'a process ended and will be restarted');
    });
  };
  launch();

  return {
    name,
    pid: () => child?.pid,
    expectExit: () => {
      stopping = true;
    },
    stop: async () => {
      stopping = true;
      // Signal only once, because a second signal would abort the graceful shutdown.
      stopped ??= child && terminateProcess(child, stopMsMax);
      await stopped;
    },
  };
}

/**
 * Sends SIGTERM, then SIGKILL after the timeout, and waits for the exit. Does nothing if the process is not running.
 */
export async function terminateProcess(running: ChildProcess, stopMsMax = STOP_TIMEOUT_MS): Promise<void> {
  if (running.pid === undefined || running.exitCode !== null || running.signalCode !== null) return;
  const ended = new Promise((resolve) => running.once('exit', resolve));
  const timer = setTimeout(() => running.kill('SIGKILL'), stopMsMax);
  running.kill('SIGTERM');
  await ended;
  clearTimeout(timer);
}

/** Spawns a process. @param fail called once if spawning fails */
export function trySpawn(start: () => ChildProcess, fail: (error: unknown) => void): ChildProcess | undefined {
  try {
    const child = start();
    // After a successful spawn, `error` only means that a message or signal was not delivered.
    child.once('error', (error) => child.pid === undefined && fail(error)).on('error', () => undefined);
    return child;
  } catch (error) {
    fail(error);
    return undefined;
  }
}
