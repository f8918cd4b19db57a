/** Tests the client of the password hashing process against a real process, including crashes and restarts. */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { pino } from 'pino';
import { retry } from '../../../../../app/platform/concurrency/waiting.ts';
import {
  connectStretcher,
  type Stretcher,
  StretcherBusy,
  TooManyHashes,
} from '../../../../../app/services/webhead/stretcher/client.ts';
import { type StretcherProcess, startStretcher } from '../../../../../app/services/webhead/stretcher/process.ts';
import { descendantProcesses, signalProcess } from '../../../../../tools/rigs/processes.ts';
import { until } from '../../../../../tools/waiting.ts';
import { testOnLinux } from '../../../../support/linux-only.ts';
import { SILENT } from '../../../../support/store-fixture.ts';
import { tempDir } from '../../../../support/temp-dir.ts';

const START_MS = 90_000;
/** The onepw protocol's test vector. */
const VECTOR = {
  authPW: '247b675ffb4c46310bc87e26d712153abe5e1c90ef00a4784594f97ef54f2375',
  authSalt: `00f0${'00'.repeat(30)}`,
  verifierVersion: 2,
} as const;
const VECTOR_VERIFY_HASH = 'a4765bf103dc057f4cf4bc2c131ddb6716e8a4333cc55e1d3c449f31f0eec4f1';
const VECTOR_WRAPWRAP_KEY = '3ebea117efa9faf57ce195899b2905058368e7760cc26ea58a2a1be0da7fb287';

const PROGRAM = join(process.cwd(), 'app/services/webhead/stretcher/main.ts');

let stretcherProcess: StretcherProcess;
let stretcher: Stretcher;
beforeAll(async () => {
  // Otherwise the process logs to the test run's output.
  process.env['LOGS_DIRECTORY'] = tempDir();
  stretcherProcess = await startStretcher({
    program: PROGRAM,
    threads: 1,
    waitingMax: 2,
    maxWaitMs: 60_000,
    log: SILENT,
  });
  stretcher = connectStretcher({ socketPath: stretcherProcess.socketPath, maxWaitMs: 60_000, callsMax: 3 });
  await serving();
}, START_MS);
afterAll(async () => {
  await stretcher?.close();
  await stretcherProcess?.stop();
}, START_MS);

const neverAborted = () => new AbortController().signal;

/** Retries until the stretcher responds. */
const serving = () =>
  retry(() => stretcher.stretch({ ...VECTOR, signal: neverAborted() }), {
    shouldRetry: (error) => error instanceof StretcherBusy,
    pause: () => new Promise((resolve) => setTimeout(resolve, 50)),
  });

test('matches the protocol test vector', async () => {
  expect(await stretcher.stretch({ ...VECTOR, signal: neverAborted() })).toEqual({
    authSalt: VECTOR.authSalt,
    verifierVersion: 2,
    verifyHash: VECTOR_VERIFY_HASH,
    wrapwrapKey: VECTOR_WRAPWRAP_KEY,
  });
});

test('a fourth call rejects while three are pending', async () => {
  const pending = Array.from({ length: 3 }, () => stretcher.stretch({ ...VECTOR, signal: neverAborted() }));
  const fourth = stretcher.stretch({ ...VECTOR, signal: neverAborted() });
  await expect(Promise.race([...pending, fourth])).rejects.toThrow(StretcherBusy);
  expect(await Promise.all(pending)).toHaveLength(3);
});

test('a site that fills the queue loses its newest call to another site', async () => {
  const ask = (site: string) => stretcher.stretch({ ...VECTOR, signal: neverAborted(), site });
  const results = await Promise.allSettled(['a', 'a', 'a', 'b'].map(ask));
  expect(results.map((result) => (result.status === 'rejected' ? result.reason : 'ok'))).toEqual([
    'ok',
    'ok',
    expect.any(TooManyHashes),
    'ok',
  ]);
});

test('cancels a queued hash when the client disconnects', async () => {
  const gone = new AbortController();
  const first = stretcher.stretch({ ...VECTOR, signal: neverAborted() });
  const dropped = stretcher.stretch({ ...VECTOR, signal: gone.signal });
  gone.abort();
  await expect(dropped).rejects.toThrow('the client disconnected');
  expect((await first).verifyHash).toBe(VECTOR_VERIFY_HASH);
});

test('reports a missing stretcher as busy', async () => {
  const unreachable = connectStretcher({ socketPath: '/nonexistent/socket', maxWaitMs: 1000, callsMax: 1 });
  await expect(unreachable.stretch({ ...VECTOR, signal: neverAborted() })).rejects.toThrow(StretcherBusy);
  await unreachable.close();
});

testOnLinux(
  'restarts a crashed stretcher',
  async () => {
    const [child] = (await descendantProcesses(process.pid)).filter(({ command }) =>
      command.includes('stretcher/main'),
    );
    signalProcess(child?.pid, 'SIGKILL');
    expect((await serving()).verifyHash).toBe(VECTOR_VERIFY_HASH);
  },
  START_MS,
);

test('retries if the process cannot be spawned', async () => {
  const errorCodes: string[] = [];
  const log = pino({}, { write: (line: string) => void errorCodes.push(JSON.parse(line).err?.code) });
  // This path makes fork throw synchronously, as it does when the system is out of memory.
  const options = { program: '\0', threads: 1, waitingMax: 1, maxWaitMs: 1, log };
  const unstarted = await startStretcher(options);
  await until('a second attempt', () => errorCodes.length >= 2);
  await unstarted.stop();
  expect(errorCodes.slice(0, 2)).toEqual(['ERR_INVALID_ARG_VALUE', 'ERR_INVALID_ARG_VALUE']);
});

test(
  'the stretcher exits and removes its socket directory when the webhead is killed',
  async () => {
    const folder = tempDir();
    const env = {
      STRETCHER_SOCKET: join(folder, 'socket'),
      STRETCHER_THREADS: '1',
      STRETCHER_WAITING_MAX: '1',
      STRETCHER_WAIT_MS_MAX: '1000',
    };
    const child = fork(PROGRAM, { env, stdio: ['ignore', 'ignore', 'ignore', 'ipc'] });
    await once(child, 'message');
    expect(existsSync(folder)).toBe(true);
    const ended = once(child, 'exit');
    child.disconnect();
    await ended;
    expect(existsSync(folder)).toBe(false);
  },
  START_MS,
);

test(
  'the process keeps a lower priority that it was started with',
  async () => {
    const env = {
      ...process.env,
      STRETCHER_SOCKET: join(tempDir(), 'socket'),
      STRETCHER_THREADS: '1',
      STRETCHER_WAITING_MAX: '1',
      STRETCHER_WAIT_MS_MAX: '1000',
    };
    const execArgv = [
      '--import',
      'data:text/javascript,import os from "node:os"; os.setPriority(Math.max(11, os.getPriority()))',
    ];
    const child = fork(PROGRAM, { env, execArgv, stdio: ['ignore', 'ignore', 'ignore', 'ipc'] });
    await once(child, 'message');
    const priority = getPriority(child.pid);
    child.disconnect();
    await once(child, 'exit');
    expect(priority).toBeGreaterThanOrEqual(11);
  },
  START_MS,
);
