/** Runs a service from source as a child process that can be killed and restarted. */

import type { ChildProcess } from 'node:child_process';
import { get } from 'node:http';
import { join } from 'node:path';
import { becomesReady, forkService, isRunning, stopProcess } from '../../service-process.ts';

const ROOT = process.cwd();
/** Connecting to the store is slow on a loaded host. */
const READY_TIMEOUT_MS = 180_000;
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
  /** A URL that responds with 200 once the process and its store are healthy. */
  readonly probeUrl: string;
  /** The file descriptor for stdout and stderr. */
  readonly log: number;
}

export function createServiceProcess({ program, settings, probeUrl, log }: ServiceProcessOptions): ServiceProcess {
  let child: ChildProcess | undefined;
  const terminate = async (signal: NodeJS.Signals) => {
    if (child !== undefined) await stopProcess(child, signal, STOP_TIMEOUT_MS);
  };
  return {
    start: async () => {
      if (child !== undefined && isRunning(child)) return;
      const env = Object.fromEntries(Object.entries(settings).map(([name, value]) => [name, String(value)]));
      child = forkService(join(ROOT, program), { HOME: process.env['HOME'], ...env }, { stdout: log, stderr: log });
      const isHealthy = async () => (await fetchStatus(probeUrl)) === 200;
      if (!(await becomesReady(child, isHealthy, READY_TIMEOUT_MS))) throw new Error(`${program} did not become ready`);
    },
    kill: () => terminate('SIGKILL'),
    stop: () => terminate('SIGTERM'),
  };
}

/** Returns the HTTP status, or 0 if there is no response. */
function fetchStatus(url: string): Promise<number> {
  return new Promise((resolve) => {
    const request = get(url, { agent: false, timeout: 2000 }, (response) => {
      response.resume();
      resolve(response.statusCode ?? 0);
    });
    request.on('timeout', () => request.destroy());
    request.on('error', () => resolve(0));
  });
}
