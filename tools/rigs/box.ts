/** Starts the real box (`npm start`) for a test, on free ports and in a temporary directory. */

import { spawn } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ServerCertificate } from '../../app/cli/firefox/certificate.ts';
import { findMysqld } from '../../cli/mysql/mysqld.ts';
import { becomesReady, stopProcess } from '../service-process.ts';
import { installEnvironment } from '../test-environment.ts';
import { memoryTmpdir } from './memory-tmpdir.ts';
import { descendantProcesses } from './processes.ts';

const READY_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_MS = 40_000;
const ROOT = process.cwd();

export interface TestBox {
  readonly accountsUrl: string;
  /** The mail sink's URL. Empty if the box sends real email. */
  readonly mailUrl: string;
  /** The Sync token endpoint. Empty if there is no token server. */
  readonly tokensUrl: string;
  /** The built-in storage service. Empty if it is disabled. */
  readonly storageUrl: string;
  readonly dataFolder: string;
  /** The certificate that browsers must trust. Undefined for plain HTTP. */
  readonly certificate: ServerCertificate | undefined;
  /** The PID of the box's main process. */
  readonly pid: number;
  /** Returns stdout so far. */
  printed(): string;
  /** Returns stdout and stderr of the box and its children. */
  logs(): string;
  /** Lists the box's descendant processes with their command lines. */
  processes(): Promise<readonly { pid: number; command: string }[]>;
  /**
   * Stops the box gracefully, and deletes its data unless `keepData` is set.
   * @returns the exit code.
   */
  stop(options?: { keepData?: boolean; signal?: 'SIGTERM' | 'SIGINT' }): Promise<number | null>;
  /** Sends SIGKILL to the main process only. */
  kill(): Promise<void>;
}

interface TestBoxOptions {
  /** @default - `npm start` on this Node */
  readonly command?: readonly [string, ...string[]];
  readonly parameters?: readonly string[];
  /** Configures the box through environment variables instead of `parameters`. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Additional environment variables, other than settings. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Reuses the data directory of an earlier box. */
  readonly dataFolder?: string;
  /** Stores data on a tmpfs, for tests that tolerate no 503. A busy disk can stall a write beyond the call timeout. */
  readonly isInMemory?: boolean;
  /** @default 60,000 */
  readonly readyTimeoutMs?: number;
  /** @default 40,000 */
  readonly stopTimeoutMs?: number;
}

let commonParameters: readonly string[] = [];

/** Adds options to every box of the current test file. */
export function useBoxParameters(parameters: readonly string[]): void {
  commonParameters = parameters;
}

export async function startBox(options: TestBoxOptions = {}): Promise<TestBox> {
  const {
    command = [process.execPath, 'cli/start.ts'],
    parameters = [],
    variables,
    dataFolder,
    readyTimeoutMs = READY_TIMEOUT_MS,
    stopTimeoutMs = STOP_TIMEOUT_MS,
  } = options;
  const folder = dataFolder ?? (await mkdtemp(join(options.isInMemory ? memoryTmpdir() : tmpdir(), 'picl-idp-test-')));
  const args =
    variables === undefined
      ? ['--data', folder, '--port', '0', '--mail-port', '0', ...commonParameters, ...parameters]
      : [];
  const boxVariables = variables && { BOX_DATA_FOLDER: folder, BOX_PORT: '0', BOX_MAIL_PORT: '0', ...variables };
  // The box would download MySQL itself, but it does not get the shell's proxy.
  if (args.includes('mysql')) await findMysqld({ environment: installEnvironment() });
  const child = spawn(command[0], [...command.slice(1), ...args], {
    cwd: ROOT,
    env: { ...process.env, ...options.environment, ...boxVariables },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const output = { out: '', all: '' };
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output.out += text;
    output.all += text;
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    output.all += text;
  });
  if (!(await becomesReady(child, () => READY.test(output.out), readyTimeoutMs))) {
    child.kill('SIGKILL');
    throw new Error(`the box did not become ready:\n${output.all}`);
  }
  const [, accountsUrl = '', mailUrl = ''] = READY.exec(output.out) ?? [];
  const urlAfter = (name: string) => new RegExp(`^${name} (\\S+)$`, 'm').exec(output.out)?.[1] ?? '';
  const tokensUrl = urlAfter('tokens');
  const hasCertificate = /^trust /m.test(output.out);
  return {
    accountsUrl,
    mailUrl,
    tokensUrl,
    storageUrl: urlAfter('storage'),
    dataFolder: folder,
    certificate: hasCertificate
      ? {
          certificatePem: await readFile(join(folder, 'https/certificate.pem'), 'utf8'),
          urls: [accountsUrl, tokensUrl],
        }
      : undefined,
    pid: child.pid ?? 0,
    printed: () => output.out,
    logs: () => output.all,
    processes: () => descendantProcesses(child.pid ?? 0),
    stop: async ({ keepData = false, signal = 'SIGTERM' } = {}) => {
      const code = await stopProcess(child, signal, stopTimeoutMs);
      // In production, the second folder has the backups.
      if (!keepData) for (const path of [folder, `${folder}-backups`]) await rm(path, { recursive: true, force: true });
      return code;
    },
    kill: async () => {
      await stopProcess(child, 'SIGKILL', stopTimeoutMs);
    },
  };
}

const READY = /^ready (\S+)(?: (\S+))? in \d+ ms$/m;

/** Runs `npm start` with arguments or variables that should make it exit, and returns its output. */
export async function runStart(
  parameters: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Promise<{ code: number | null; out: string; err: string }> {
  const child = spawn(process.execPath, ['cli/start.ts', ...parameters], {
    cwd: ROOT,
    env: { ...process.env, ...variables },
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: READY_TIMEOUT_MS,
  });
  const printed = { out: '', err: '' };
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    printed.out += text;
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    printed.err += text;
  });
  const code = await new Promise<number | null>((resolve) => child.once('close', resolve));
  return { code, ...printed };
}
