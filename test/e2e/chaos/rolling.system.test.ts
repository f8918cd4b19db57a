/**
 * Tests that rolling restarts of the webhead workers fail no requests. Slow, because it waits for connection draining.
 */

import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { setTimeout as wait } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Agent, fetch as fetchWithAgent } from 'undici';
import { createAccountsClient } from '../../../app/client/client.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { signalProcess } from '../../../tools/rigs/processes.ts';

const TEST_TIMEOUT_MS = 240_000;
const REPLACE_TIMEOUT_MS = 90_000;
const PASSWORD = 'a password that rolls';
const MIN_REQUESTS = 1000;
const CLIENTS = 8;

let box: TestBox;
beforeAll(async () => {
  box = await startBox({ isInMemory: true, parameters: ['--separate-processes'] });
}, TEST_TIMEOUT_MS);
afterAll(async () => {
  await box?.stop();
}, TEST_TIMEOUT_MS);

test(
  'a rolling restart on SIGHUP fails no requests on keep-alive connections',
  async () => {
    const { primary, workers } = await webheads(box);
    await underLoad(box, async () => {
      signalProcess(primary, 'SIGHUP');
      await replaced(box, { old: workers, count: workers.length });
    });
  },
  TEST_TIMEOUT_MS,
);

test(
  'sending SIGTERM to each worker in turn fails no requests',
  async () => {
    const { workers } = await webheads(box);
    await underLoad(box, async () => {
      for (const worker of workers) {
        signalProcess(worker, 'SIGTERM');
        await replaced(box, { old: [worker], count: workers.length });
      }
    });
  },
  TEST_TIMEOUT_MS,
);

/** Sends reads and writes continuously while the action runs. @throws if any request fails */
async function underLoad({ accountsUrl }: TestBox, action: () => Promise<void>): Promise<void> {
  const agent = new Agent({ connections: CLIENTS, pipelining: 1 });
  const fetch = ((url: string, init: object) =>
    fetchWithAgent(url, { ...init, dispatcher: agent })) as unknown as typeof globalThis.fetch;
  const client = createAccountsClient({ url: accountsUrl, fetch, retriesMax: 0 });
  const email = `${randomBytes(6).toString('hex')}@example.org`;
  const { sessionToken } = await client.createAccount({ email, password: PASSWORD, preVerified: true });
  const { id } = await client.putDevice(sessionToken, { name: 'name', type: 'desktop' });
  let running = true;
  let completed = 0;
  const users = Array.from({ length: CLIENTS }, async (_, user) => {
    while (running) {
      if (user === 0) await client.putDevice(sessionToken, { id, name: `name ${completed}` });
      else if (user === 1) await client.login({ email, password: PASSWORD });
      else await client.emailStatus(sessionToken);
      completed += 1;
    }
  });
  const all = Promise.all(users);
  await Promise.race([all, action()]);
  await wait(500);
  // On a slow host, wait longer for the minimum request count, up to the test timeout.
  const enough = async () => {
    while (running && completed <= MIN_REQUESTS) await wait(50);
  };
  await Promise.race([all, enough()]);
  running = false;
  await all;
  expect(completed).toBeGreaterThan(MIN_REQUESTS);
  await agent.close();
}

/** Finds the pids of the webhead's primary and workers, which run the same program. */
async function webheads({ processes }: TestBox): Promise<{ primary: number; workers: number[] }> {
  const pids = (await processes()).filter(({ command }) => command.includes('/webhead.js')).map(({ pid }) => pid);
  const found = await Promise.all(pids.map(async (pid) => ({ pid, parent: await parentOf(pid) })));
  const alive = found.filter(({ parent }) => parent !== undefined);
  const primary = alive.find(({ parent }) => !alive.some(({ pid }) => pid === parent))?.pid ?? 0;
  return { primary, workers: alive.map(({ pid }) => pid).filter((pid) => pid !== primary) };
}

/** Returns undefined if the process has exited. */
async function parentOf(pid: number): Promise<number | undefined> {
  const stat = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => undefined);
  return stat === undefined ? undefined : Number(stat.split(') ')[1]?.split(' ')[1]);
}

/** Waits until the old workers have been replaced by listening ones. */
async function replaced(where: TestBox, { old, count }: { old: readonly number[]; count: number }): Promise<void> {
  const deadline = Date.now() + REPLACE_TIMEOUT_MS;
  for (;;) {
    const { workers } = await webheads(where);
    const isServing = (pid: number) => where.logs().includes(`"worker":${pid},"msg":"a worker is listening"`);
    if (workers.length === count && workers.every((pid) => !old.includes(pid) && isServing(pid))) return;
    if (Date.now() > deadline) throw new Error(`workers ${old} were not replaced by others: ${workers}`);
    await wait(50);
  }
}
