/** How the box runs its health checks: cached, bounded, and logged. */

import fs from 'node:fs/promises';
import { join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { openDataFolder } from '../../../../app/box/data-folder/data-folder.ts';
import { createHealthChecker, failingNames } from '../../../../app/box/health/health.ts';
import { createHealthChecks } from '../../../../app/box/health/health-checks.ts';
import { createLogger } from '../../../../app/platform/log/log.ts';
import { withFakeTimers } from '../../../support/fake-timers.ts';
import { temporaryFile } from '../../storage/sql/temporary.ts';

function healthOf(check: () => Promise<void>) {
  const state = { now: 0, lines: [] as object[] };
  const log = createLogger({ service: 'box', write: (line) => state.lines.push(JSON.parse(line)) });
  const checks = new Map([
    ['disk', check],
    ['keyring', async () => undefined],
  ]);
  const checkHealth = createHealthChecker(checks, { log, now: () => state.now });
  return { state, health: () => checkHealth().then(failingNames) };
}

test('any number of callers within two seconds cause one run of the checks', async () => {
  const check = jest.fn(async () => undefined);
  const { state, health } = healthOf(check);
  await Promise.all(Array.from({ length: 100 }, health));
  state.now = 1999;
  expect(await health()).toEqual([]);
  expect(check).toHaveBeenCalledTimes(1);
  state.now = 2000;
  await health();
  expect(check).toHaveBeenCalledTimes(2);
});

test('a failure is logged with its reason once a minute, and the recovery once', async () => {
  const { state, health } = healthOf(async () => {
    if (state.now < 70_000) throw new Error('the disk is full');
  });
  const results = [];
  for (const now of [0, 30_000, 60_000, 70_000, 80_000]) {
    state.now = now;
    results.push(await health());
  }
  expect(results).toEqual([['disk'], ['disk'], ['disk'], [], []]);
  const failure = { level: 50, unwell: 'disk', reason: 'the disk is full' };
  expect(state.lines).toMatchObject([failure, failure, { level: 30, msg: 'the health check disk passes again' }]);
});

test('a check that hangs fails, and is not started a second time', async () => {
  const check = jest.fn(() => new Promise<void>(() => undefined));
  const { state, health } = healthOf(check);
  await withFakeTimers(async (advance) => {
    for (const now of [0, 10_000]) {
      state.now = now;
      const result = health();
      await advance(3000);
      expect(await result).toEqual(['disk']);
    }
  });
  expect(check).toHaveBeenCalledTimes(1);
});

test('the disk check fails when a database is on another disk, and that one is full', async () => {
  const temporary = await temporaryFile();
  const data = await openDataFolder(join(temporary.folder, 'data'));
  const statfs = jest.spyOn(fs, 'statfs').mockImplementation((async (path: string) => ({
    blocks: 1_000_000,
    bsize: 4096,
    bavail: path === data.sqliteFile ? 10 : 500_000,
  })) as unknown as typeof fs.statfs);
  const checks = createHealthChecks({
    plan: { roles: [] },
    data,
    databases: [data.sqliteFile, data.recordsFile],
    keyring: { currentKeyId: '', keys: new Map() },
    ca: undefined,
    hasSeparateProcesses: false,
  });
  try {
    await expect(checks.get('disk')?.()).rejects.toThrow(`the disk of ${data.sqliteFile} has less than 16 MiB free`);
  } finally {
    statfs.mockRestore();
    data.unlock();
    await temporary.remove();
  }
});
