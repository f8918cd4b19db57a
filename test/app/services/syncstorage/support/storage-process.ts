/** Runs the storage service as a subprocess, so that tests can kill it or simulate a full disk. */

import { type ChildProcess, execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { SigningSecret } from '../../../../../app/domain/assignments/signing-secret.ts';
import { forkService, reportedPort, stopProcess } from '../../../../../tools/service-process.ts';
import {
  authorizationOf,
  NODE,
  SECRET,
  type SendRequest,
  START,
  type StorageResponse,
  tokenOf,
} from './storage-service.ts';

const PROGRAM = 'app/services/syncstorage/main.ts';

export interface StorageProcess {
  /** The path of the records database. */
  readonly file: string;
  url(): string;
  /** Returns a user's request function, which rejects if the service dies before responding. */
  user(uid: number, claims?: object): SendRequest;
  /** The peak resident memory so far. */
  peakMegabytes(): number;
  /** Kills the process with SIGKILL. */
  kill(): Promise<void>;
  /** Restarts the process after a kill. */
  start(): Promise<void>;
  /** Limits the process's file size. Undefined removes the limit. */
  limitFiles(bytes: number | undefined): void;
  /** Sends SIGTERM and removes the data. @returns the exit code */
  stop(): Promise<number | null>;
}

/**
 * @param environment further variables. The store is SQLite unless they name a MySQL database.
 * @param program a release's `syncstorage.js`. Defaults to the current sources.
 */
export async function startStorageProcess(
  environment: NodeJS.ProcessEnv = {},
  program = PROGRAM,
): Promise<StorageProcess> {
  const folder = mkdtempSync(join(tmpdir(), 'picl-idp-syncstorage-'));
  const secret: SigningSecret = {
    metricsKey: SECRET,
    nodeSecrets: { kind: 'listed', nodes: { [NODE]: [{ since: 0, secret: SECRET }] } },
  };
  writeFileSync(join(folder, 'secret.json'), JSON.stringify(secret), { mode: 0o600 });
  const file = join(folder, 'records.sqlite');
  const settings = {
    SYNCSTORAGE_PORT: '0',
    SYNCSTORAGE_PUBLIC_URL: NODE,
    ...('SYNCSTORAGE_MYSQL_URL' in environment ? {} : { SYNCSTORAGE_SQLITE_FILE: file }),
    SYNCSTORAGE_SIGNING_SECRET: `file:${folder}/secret.json`,
    SYNCSTORAGE_DRAIN_MS: '0',
    SYNCSTORAGE_LOG_LEVEL: 'error',
    ...environment,
  };
  let child: ChildProcess;
  let url = '';
  const start = async () => {
    child = forkService(program, settings);
    url = `http://127.0.0.1:${await reportedPort(child, 'http')}`;
  };
  await start();
  return {
    file,
    url: () => url,
    user: (uid, claims) => (method, path, options) => send(url, { uid, claims, method, path, ...options }),
    kill: async () => void (await stopProcess(child, 'SIGKILL')),
    start,
    peakMegabytes: () => Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1]) / 1024,
    limitFiles: (bytes) =>
      // Set only the soft limit, because raising the hard limit again would require root.
      void execFileSync('prlimit', ['--pid', String(child.pid), `--fsize=${bytes ?? 'unlimited'}:unlimited`]),
    stop: async () => {
      const code = await stopProcess(child, 'SIGTERM');
      rmSync(folder, { recursive: true });
      return code;
    },
  };
}

interface UserRequest {
  readonly uid: number;
  readonly claims: object | undefined;
  readonly method: string;
  readonly path: string;
}

async function send(
  url: string,
  { uid, claims, method, path, body, headers }: UserRequest & Parameters<SendRequest>[2],
): Promise<StorageResponse> {
  const resource = `/1.5/${uid}${path}`;
  const response = await fetch(url + resource, {
    method,
    headers: {
      authorization: authorizationOf(tokenOf({ uid, valid_at: START, ...claims }), { method, resource }),
      'content-type': 'application/json',
      ...headers,
    },
    body: body === undefined ? null : JSON.stringify(body),
  });
  const text = await response.text();
  return {
    status: response.status,
    headers: Object.fromEntries(response.headers),
    text,
    get json() {
      return JSON.parse(text) as unknown;
    },
  };
}
