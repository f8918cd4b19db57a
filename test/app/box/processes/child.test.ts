/** Tests supervised and periodic child processes. */

import { type ChildProcess, spawn } from 'node:child_process';
import { expect, test } from '@jest/globals';
import { pino } from 'pino';
import { startPeriodicJob } from '../../../../app/box/processes/periodic-job.ts';
import { startChild } from '../../../../app/platform/process/child.ts';
import { signalProcess } from '../../../../tools/rigs/processes.ts';
import { until } from '../../../../tools/waiting.ts';
import { withFakeTimers } from '../../../support/fake-timers.ts';

const SPAWN_TIMEOUT_MS = 60_000;

test('retries after synchronous and asynchronous spawn failures', async () => {
  const logged: string[] = [];
  const log = pino({}, { write: (line: string) => void logged.push(JSON.parse(line).err?.message) });
  let tries = 0;
  const child = startChild({
    name: 'role',
    log,
    isFatalExit: () => false,
    onFatalExit: () => undefined,
    start: () => {
      tries += 1;
      if (tries === 1) throw new Error('no process to be had');
      return spawn(tries === 2 ? '/nowhere/node' : process.execPath, ['--eval', 'setInterval(() => 0, 1000)']);
    },
  });
  await until('the process', () => child.pid() !== undefined, { timeoutMs: SPAWN_TIMEOUT_MS });
  expect(tries).toBe(3);
  expect(logged).toEqual(['no process to be had', 'spawn /nowhere/node ENOENT']);
  await child.stop();
});

test('stop resolves for a process that never started', async () => {
  const silent = pino({ level: 'silent' });
  const never = { isFatalExit: () => false, onFatalExit: () => undefined };
  const child = startChild({ name: 'role', log: silent, ...never, start: () => spawn('/nowhere/node') });
  await child.stop();
  expect(child.pid()).toBeUndefined();
});

test('a periodic job runs repeatedly, is killed on timeout, and stops with the box', async () => {
  const logged: unknown[] = [];
  const log = pino({}, { write: (line: string) => void logged.push(JSON.parse(line).signal) });
  const children: ChildProcess[] = [];
  const programs = ['process.exit(0)', 'setInterval(() => 0, 1000)', 'setInterval(() => 0, 1000)'];
  const start = () => {
    const started = spawn(process.execPath, ['--eval', programs[children.length] ?? '']);
    children.push(started);
    return started;
  };
  const exitOfLast = () => new Promise((resolve) => children.at(-1)?.once('exit', resolve));
  await withFakeTimers(async (advance) => {
    const child = startPeriodicJob({ name: 'purge', log, initialDelayMs: 0, intervalMs: 1, timeoutMs: 2000, start });
    const startNext = async (count: number) => {
      while (children.length < count) await advance(1);
    };
    await startNext(1);
    if (children[0]?.exitCode === null) await exitOfLast();
    await startNext(2);
    const timedOut = exitOfLast();
    await advance(2000);
    await timedOut;
    await startNext(3);
    await child.stop();
  });
  expect(children).toHaveLength(3);
  expect(logged).toEqual(['SIGTERM']);
  expect(() => signalProcess(children[2]?.pid, 0)).toThrow('ESRCH');
});
