/** Tests supervised and periodic child processes. */

import { type ChildProcess, spawn } from 'node:child_process';
import { expect, test } from '@jest/globals';
import { pino } from 'pino';
import { startRepeated } from '../../app/box/repeated.ts';
import { startChild } from '../../app/platform/child.ts';
import { withFakeTimers } from '../support/fake-timers.ts';

const TRIES_MS_MAX = 60_000;

test('retries after synchronous and asynchronous spawn failures', async () => {
  const told: string[] = [];
  const log = pino({}, { write: (line: string) => void told.push(JSON.parse(line).err?.message) });
  let tries = 0;
  const child = startChild({
    name: 'role',
    log,
    isHopeless: () => false,
    onHopeless: () => undefined,
    start: () => {
      tries += 1;
      if (tries === 1) throw new Error('no process to be had');
      return spawn(tries === 2 ? '/nowhere/node' : process.execPath, ['--eval', 'setInterval(() => 0, 1000)']);
    },
  });
  const deadline = Date.now() + TRIES_MS_MAX;
  while (child.pid() === undefined && Date.now() < deadline) await new Promise((resolve) => setTimeout(resolve, 20));
  expect(tries).toBe(3);
  expect(told).toEqual(['no process to be had', 'spawn /nowhere/node ENOENT']);
  await child.stop();
});

test('stop resolves for a process that never started', async () => {
  const silent = pino({ level: 'silent' });
  const never = { isHopeless: () => false, onHopeless: () => undefined };
  const child = startChild({ name: 'role', log: silent, ...never, start: () => spawn('/nowhere/node') });
  await child.stop();
  expect(child.pid()).toBeUndefined();
});

test('a periodic job runs repeatedly, is killed on timeout, and stops with the box', async () => {
  const told: unknown[] = [];
  const log = pino({}, { write: (line: string) => void told.push(JSON.parse(line).signal) });
  const begun: ChildProcess[] = [];
  const programs = ['process.exit(0)', 'setInterval(() => 0, 1000)', 'setInterval(() => 0, 1000)'];
  const start = () => {
    const started = spawn(process.execPath, ['--eval', programs[begun.length] ?? '']);
    begun.push(started);
    return started;
  };
  const exitOfLast = () => new Promise((resolve) => begun.at(-1)?.once('exit', resolve));
  await withFakeTimers(async (advance) => {
    const child = startRepeated({ name: 'purge', log, firstAfterMs: 0, everyMs: 1, runMsMax: 2000, start });
    const startNext = async (count: number) => {
      while (begun.length < count) await advance(1);
    };
    await startNext(1);
    if (begun[0]?.exitCode === null) await exitOfLast();
    await startNext(2);
    const timedOut = exitOfLast();
    await advance(2000);
    await timedOut;
    await startNext(3);
    await child.stop();
  });
  expect(begun).toHaveLength(3);
  expect(told).toEqual(['SIGTERM']);
  expect(() => process.kill(begun[2]?.pid ?? 0, 0)).toThrow('ESRCH');
});
