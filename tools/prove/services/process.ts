/** Runs a service from source as a child process that can be killed and restarted. */

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { get } from 'node:http';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';

const ROOT = process.cwd();
/** Connecting to the store is slow on a loaded host. */
const READY_TIMEOUT_MS = 180_000;
const POLL_MS = 50;
const STOP_TIMEOUT_MS = 32_000;

export interface ServiceProcess {
  /** Starts the process unless it is running, and waits until it is healthy. */
  start(): Promise<void>;
  /** Sends SIGKILL. */
  kill(): Promise<void>;
  stop(): Promise<void>;
}

interface ServiceProcessOptions {
  /** Relative to the project root. */
  readonly program: string;
  readonly settings: Readonly<Record<string, string | number | boolean>>;
  /** Returns 200 once the process and its store are healthy. */
  readonly probeUrl: string;
  /** The file descriptor for stdout and stderr. */
  readonly log: number;
}

export function serviceProcess({ program, settings, probeUrl, log }: ServiceProcessOptions): ServiceProcess {
  let child: ChildProcess | undefined;
  const isRunning = () => child !== undefined && child.exitCode === null && child.signalCode === null;
  const terminate = async (signal: NodeJS.Signals) => {
    const running = child;
    if (running === undefined || !isRunning()) return;
    const ended = once(running, 'exit');
    running.kill(signal);
    const timer = setTimeout(() => running.kill('SIGKILL'), STOP_TIMEOUT_MS);
    await ended.finally(() => clearTimeout(timer));
  };
  return {
    start: async () => {
      if (isRunning()) return;
      child = fork(join(ROOT, program), {
        env: {
          PATH: process.env['PATH'],
          HOME: process.env['HOME'],
          ...Object.fromEntries(Object.entries(settings).map(([name, value]) => [name, String(value)])),
        },
        execArgv: ['--disable-warning=ExperimentalWarning'],
        stdio: ['ignore', log, log, 'ipc'],
      });
      const deadline = Date.now() + READY_TIMEOUT_MS;
      while ((await statusOf(probeUrl)) !== 200) {
        if (!isRunning() || Date.now() > deadline) throw new Error(`${program} did not become ready`);
        await wait(POLL_MS);
      }
    },
    kill: () => terminate('SIGKILL'),
    stop: () => terminate('SIGTERM'),
  };
}

/** Returns the HTTP status, or 0 if there is no response. */
function statusOf(url: string): Promise<number> {
  return new Promise((resolve) => {
    const request = get(url, { agent: false, timeout: 2000 }, (response) => {
      response.resume();
      resolve(response.statusCode ?? 0);
    });
    request.on('timeout', () => request.destroy());
    request.on('error', () => resolve(0));
  });
}
