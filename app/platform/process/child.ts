/** Supervises a child process: restarts it with backoff when it exits or fails to spawn. */

import type { ChildProcess } from 'node:child_process';
import type { Log } from '../log/log.ts';
import type { LogFields } from '../log-fields.ts';
import { metricsOf } from '../metrics/metrics.ts';
import { watchForHangs } from './hung-processes.ts';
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
  readonly isFatalExit?: (exitCode: number | null) => boolean;
  /** Called once after a fatal exit. */
  readonly onFatalExit?: () => void;
  /** Time between SIGTERM and SIGKILL. @default 32,000 */
  readonly stopTimeoutMs?: number;
}

/** Starts a process and restarts it after every exit until `stop` is called. */
export function startChild(options: ChildOptions): Child {
  const { name, start, log, isFatalExit, onFatalExit, stopTimeoutMs } = options;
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
      metricsOf(log).count(`restarts.${name}`);
      log.warn({ process: name, ...fields, restartMs }, message);
      setTimeout(launch, restartMs);
    };
    const spawned = trySpawn(start, (err) => scheduleRestart({ err }, 'failed to spawn a process; retrying'));
    child = spawned;
    if (spawned !== undefined) watchForHangs(name, spawned);
    spawned?.on('exit', (code, signal) => {
      if (!stopping && isFatalExit?.(code) === true) onFatalExit?.();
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
      stopped ??= child && terminateProcess(child, stopTimeoutMs);
      await stopped;
    },
  };
}

/**
 * Sends `signal`, then SIGKILL after the timeout, and waits for the exit. Does nothing if the process is not running.
 */
export async function terminateProcess(
  child: ChildProcess,
  stopTimeoutMs = STOP_TIMEOUT_MS,
  signal: NodeJS.Signals = 'SIGTERM',
): Promise<void> {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  const exited = new Promise((resolve) => child.once('exit', resolve));
  const timer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs);
  child.kill(signal);
  await exited;
  clearTimeout(timer);
}

/** Spawns a process. @param onError called once if spawning fails */
export function trySpawn(start: () => ChildProcess, onError: (error: unknown) => void): ChildProcess | undefined {
  try {
    const child = start();
    // After a successful spawn, `error` only means that a message or signal was not delivered.
    child.once('error', (error) => child.pid === undefined && onError(error)).on('error', () => undefined);
    return child;
  } catch (error) {
    onError(error);
    return undefined;
  }
}
