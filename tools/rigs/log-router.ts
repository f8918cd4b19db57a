/** Runs a log router as a child process and reads the progress of its queue. */

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { forkService, reportedPort, stopProcess } from '../service-process.ts';

const LAST_LINES_MAX = 10;

interface LogRouterOptions {
  /** The secret reference for the router's certificate. */
  readonly certificate: string;
  readonly queueFolder: string;
  /** @default 1 GB */
  readonly queueBytesMax?: number;
  readonly searchUrl: string;
}

export interface LogRouterProcess {
  readonly port: number;
  /** The router's most recent log lines. */
  readonly lastLines: readonly string[];
  /** @returns exit code and signal */
  end(signal: 'SIGTERM' | 'SIGKILL'): Promise<readonly unknown[]>;
}

/** Returns settings for a router that listens on a free port. */
export function logRouterSettings(options: LogRouterOptions): Readonly<Record<string, string>> {
  const { certificate, queueFolder, queueBytesMax = 1e9, searchUrl } = options;
  return {
    LOG_ROUTER_NAME: 'log-router-1',
    LOG_ROUTER_REGION: 'us-east-1',
    LOG_ROUTER_PORT: '0',
    LOG_ROUTER_CERTIFICATE: certificate,
    LOG_ROUTER_QUEUE_FOLDER: queueFolder,
    LOG_ROUTER_QUEUE_BYTES_MAX: String(queueBytesMax),
    LOG_ROUTER_SEARCH_URL: searchUrl,
    LOG_ROUTER_SEARCH_REGION: 'us-east-1',
    LOG_ROUTER_SEARCH_DAYS_KEPT: '14',
  };
}

export async function startLogRouter(options: LogRouterOptions): Promise<LogRouterProcess> {
  const env = { NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'], ...logRouterSettings(options) };
  const child = forkService('app/services/log-router/main.ts', env, { stdout: 'pipe' });
  const lastLines: string[] = [];
  if (child.stdout !== null)
    createInterface(child.stdout).on('line', (line) => {
      if (lastLines.push(line) > LAST_LINES_MAX) lastLines.shift();
    });
  return {
    lastLines,
    port: await reportedPort(child, 'relp'),
    end: async (signal) => [await stopProcess(child, signal), child.signalCode],
  };
}

/**
 * Returns the total bytes ever enqueued (`taken`) and the offset up to which OpenSearch has indexed them (`searched`).
 */
export function queueProgress(folder: string): { readonly taken: number; readonly searched: number } {
  const last = readdirSync(folder)
    .filter((name) => name.endsWith('.frames'))
    .toSorted()
    .at(-1);
  const searched = readNumber(join(folder, 'search.position'));
  return {
    taken: last === undefined ? searched : Number.parseInt(last, 10) + statSync(join(folder, last)).size,
    searched,
  };
}

function readNumber(path: string): number {
  try {
    return Number(readFileSync(path, 'utf8'));
  } catch {
    // The reader has not saved a position yet.
    return 0;
  }
}
