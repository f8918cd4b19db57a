/** Runs the storage service as a subprocess, so that tests can kill it or simulate a full disk. */

import { type ChildProcess, execFileSync, fork } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { SigningSecret } from '../../../../../app/domain/assignments/signing-secret.ts';
import { authorizationOf, NODE, SECRET, type SendRequest, type StorageResponse, tokenOf } from './storage-service.ts';

const PROGRAM = 'app/services/syncstorage/main.ts';

export interface StorageProcess {
  /** The path of the records database. */
  readonly file: string;
  /** Returns a user's request function, which rejects if the service dies before responding. */
  user(uid: number): SendRequest;
  /** Kills the process with SIGKILL. */
  kill(): Promise<void>;
  /** Restarts the process after a kill. */
  start(): Promise<void>;
  /** Limits the process's file size. Undefined removes the limit. */
  limitFiles(bytes: number | undefined): void;
  /** Sends SIGTERM and removes the data. @returns the exit code */
  stop(): Promise<number | null>;
}

export async function startStorageProcess(): Promise<StorageProcess> {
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
    SYNCSTORAGE_SQLITE_FILE: file,
    SYNCSTORAGE_SIGNING_SECRET: `file:${folder}/secret.json`,
    SYNCSTORAGE_DRAIN_MS: '0',
    SYNCSTORAGE_LOG_LEVEL: 'error',
  };
  let child: ChildProcess;
  let url = '';
  const start = async () => {
    child = fork(PROGRAM, [], {
      env: { PATH: process.env['PATH'], ...settings },
      // Discard the log, because errors are expected.
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      execArgv: ['--disable-warning=ExperimentalWarning'],
    });
    const exit = ended(child).then((code) => Promise.reject(new Error(`the service exited with ${code}`)));
    const listening = new Promise<number>((resolve) =>
      child.once('message', (message: { listening: { http: number } }) => resolve(message.listening.http)),
    );
    url = `http://127.0.0.1:${await Promise.race([listening, exit])}`;
    exit.catch(() => undefined);
  };
  const end = async (signal: NodeJS.Signals) => {
    const code = child.exitCode ?? (child.signalCode === null ? ended(child) : null);
    child.kill(signal);
    return code;
  };
  await start();
  return {
    file,
    user: (uid) => (method, path, options) => send(url, { uid, method, path, ...options }),
    kill: async () => void (await end('SIGKILL')),
    start,
    limitFiles: (bytes) =>
      // Set only the soft limit, because raising the hard limit again would require root.
      void execFileSync('prlimit', ['--pid', String(child.pid), `--fsize=${bytes ?? 'unlimited'}:unlimited`]),
    stop: async () => {
      const code = await end('SIGTERM');
      rmSync(folder, { recursive: true });
      return code;
    },
  };
}

function ended(child: ChildProcess): Promise<number | null> {
  return new Promise((resolve) => child.once('exit', resolve));
}

async function send(
  url: string,
  { uid, method, path, body, headers }: { uid: number; method: string; path: string } & Parameters<SendRequest>[2],
): Promise<StorageResponse> {
  const resource = `/1.5/${uid}${path}`;
  const response = await fetch(url + resource, {
    method,
    headers: {
      authorization: authorizationOf(tokenOf({ uid }), { method, resource }),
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
