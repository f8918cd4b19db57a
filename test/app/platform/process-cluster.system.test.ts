/**
 * Tests rolling restarts and crash recovery of cluster workers under load. Slow, because it waits for connection
 * draining.
 */

import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { Agent, request } from 'undici';
import { signalProcess } from '../../../tools/rigs/processes.ts';
import { until } from '../../../tools/waiting.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { type Program, runProgram } from './children/run-program.ts';

const CLIENTS = 8;

let folder: string;
let broken: string;
let service: Program;
let url: string;
let clients: Agent;
beforeEach(async () => {
  folder = tempDir();
  broken = join(folder, 'broken');
  service = runProgram('cluster.ts', broken);
  await service.waitForLog('listening', 2);
  url = `http://127.0.0.1:${service.log[0]?.port}`;
  clients = new Agent({ connections: CLIENTS, pipelining: 1 });
});
afterEach(async () => {
  await clients.destroy();
  service.signal('SIGTERM');
  expect((await service.waitForExit()).code).toBe(0);
});

/** Returns the pid of the responding worker. Uses a new connection each time, so that all workers are reached. */
async function respondingPid(): Promise<number> {
  const { body } = await request(url, { reset: true });
  const { pid } = (await body.json()) as { pid: number };
  return pid;
}

async function respondingPids(): Promise<ReadonlySet<number>> {
  const pids = new Set<number>();
  for (let count = 0; count < 12; count += 1) pids.add(await respondingPid());
  return pids;
}

/**
 * Sends requests over keep-alive connections while the action runs.
 * @returns the number of responses
 * @throws if any request fails
 */
async function underLoad(action: () => Promise<void>): Promise<number> {
  let responses = 0;
  let running = true;
  const loops = Array.from({ length: CLIENTS }, async () => {
    while (running) {
      const { statusCode, body } = await request(url, { dispatcher: clients });
      await body.dump();
      if (statusCode !== 200) throw new Error(`responded with ${statusCode}`);
      responses += 1;
    }
  });
  const all = Promise.all(loops);
  await Promise.race([all, action()]);
  const duringEvent = responses;
  await Promise.race([all, until('responses after the event', () => responses > duringEvent + 100)]);
  running = false;
  await all;
  return responses;
}

test('sending SIGTERM to each worker in turn fails no requests on keep-alive connections', async () => {
  const first = await respondingPids();
  expect(first.size).toBe(2);
  const responses = await underLoad(async () => {
    let listening = 2;
    for (const pid of first) {
      signalProcess(pid, 'SIGTERM');
      listening += 1;
      await service.waitForLog('listening', listening);
    }
  });
  expect(responses).toBeGreaterThan(100);
  const second = await respondingPids();
  expect(second.size).toBe(2);
  expect([...second].filter((pid) => first.has(pid))).toEqual([]);
});

test('overlapping SIGHUPs replace each worker once and fail no requests', async () => {
  const first = await respondingPids();
  await underLoad(async () => {
    service.signal('SIGHUP');
    await service.waitForLog('listening', 3);
    service.signal('SIGHUP');
    await until('both workers to be new', async () => {
      const now = await respondingPids();
      return now.size === 2 && [...now].every((pid) => !first.has(pid));
    });
    await service.waitForLog('rolled', 2);
  });
  expect(service.log.filter(({ msg }) => msg === 'listening')).toHaveLength(4);
});

test('old workers keep serving if new workers fail to start', async () => {
  const first = await respondingPids();
  await writeFile(broken, '');
  await underLoad(async () => {
    service.signal('SIGHUP');
    await service.waitForLog('a new worker failed to start: keeping the old workers');
  });
  expect(await respondingPids()).toEqual(first);
});

test.each([
  ['exits immediately', '', 'a process ended and will be restarted'],
  ['cannot be spawned', 'no process', 'failed to spawn a process; retrying'],
])('a killed worker is replaced, with retries if the replacement %s', async (_what, why, line) => {
  const [victim = 0] = await respondingPids();
  await writeFile(broken, why);
  signalProcess(victim, 'SIGKILL');
  await service.waitForLog(line, 2);
  expect((await respondingPids()).size).toBe(1);
  await rm(broken);
  await service.waitForLog('listening', 3);
  expect((await respondingPids()).size).toBe(2);
});
