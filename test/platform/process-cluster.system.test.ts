/**
 * Tests rolling restarts and crash recovery of cluster workers under load. Slow, because it waits for connection
 * draining.
 */

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { Agent, request } from 'undici';
import { until } from '../support/until.ts';
import { type Program, runProgram } from './children/run-program.ts';

const CLIENTS = 8;

let folder: string;
let broken: string;
let service: Program;
let url: string;
let clients: Agent;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'picl-idp-cluster-'));
  broken = join(folder, 'broken');
  service = runProgram('cluster.ts', broken);
  await service.said('listening', 2);
  url = `http://127.0.0.1:${service.log[0]?.port}`;
  clients = new Agent({ connections: CLIENTS, pipelining: 1 });
});
afterEach(async () => {
  await clients.destroy();
  service.signal('SIGTERM');
  expect((await service.ended()).code).toBe(0);
  await rm(folder, { recursive: true });
});

/** Returns the pid of the responding worker. Uses a new connection each time, so that all workers are reached. */
async function answeringPid(): Promise<number> {
  const { body } = await request(url, { reset: true });
  const { pid } = (await body.json()) as { pid: number };
  return pid;
}

async function answeringPids(): Promise<ReadonlySet<number>> {
  const pids = new Set<number>();
  for (let count = 0; count < 12; count += 1) pids.add(await answeringPid());
  return pids;
}

/**
 * Sends requests over keep-alive connections while the action runs.
 * @returns the number of responses
 * @throws if any request fails
 */
async function underLoad(happening: () => Promise<void>): Promise<number> {
  let answers = 0;
  let asking = true;
  const asked = Array.from({ length: CLIENTS }, async () => {
    while (asking) {
      const { statusCode, body } = await request(url, { dispatcher: clients });
      await body.dump();
      if (statusCode !== 200) throw new Error(`responded with ${statusCode}`);
      answers += 1;
    }
  });
  const all = Promise.all(asked);
  await Promise.race([all, happening()]);
  const duringEvent = answers;
  await Promise.race([all, until('responses after the event', () => answers > duringEvent + 100)]);
  asking = false;
  await all;
  return answers;
}

test('sending SIGTERM to each worker in turn fails no requests on keep-alive connections', async () => {
  const first = await answeringPids();
  expect(first.size).toBe(2);
  const answers = await underLoad(async () => {
    let listening = 2;
    for (const pid of first) {
      process.kill(pid, 'SIGTERM');
      listening += 1;
      await service.said('listening', listening);
    }
  });
  expect(answers).toBeGreaterThan(100);
  const second = await answeringPids();
  expect(second.size).toBe(2);
  expect([...second].filter((pid) => first.has(pid))).toEqual([]);
});

test('overlapping SIGHUPs replace each worker once and fail no requests', async () => {
  const first = await answeringPids();
  await underLoad(async () => {
    service.signal('SIGHUP');
    await service.said('listening', 3);
    service.signal('SIGHUP');
    await until('both workers to be new', async () => {
      const now = await answeringPids();
      return now.size === 2 && [...now].every((pid) => !first.has(pid));
    });
    await service.said('rolled', 2);
  });
  expect(service.log.filter(({ msg }) => msg === 'listening')).toHaveLength(4);
});

test('old workers keep serving if new workers fail to start', async () => {
  const first = await answeringPids();
  await writeFile(broken, '');
  await underLoad(async () => {
    service.signal('SIGHUP');
    await service.said('a new worker failed to start: keeping the old workers');
  });
  expect(await answeringPids()).toEqual(first);
});

test.each([
  ['exits immediately', '', 'a process ended and will be restarted'],
  ['cannot be spawned', 'no process', 'failed to spawn a process; retrying'],
])('a killed worker is replaced, with retries if the replacement %s', async (_what, why, line) => {
  const [victim = 0] = await answeringPids();
  await writeFile(broken, why);
  process.kill(victim, 'SIGKILL');
  await service.said(line, 2);
  expect((await answeringPids()).size).toBe(1);
  await rm(broken);
  await service.said('listening', 3);
  expect((await answeringPids()).size).toBe(2);
});
