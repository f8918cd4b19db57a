/** Tests how services poll for fences. */

import { setTimeout as wait } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { pino } from 'pino';
import type { ReadOptions, Row } from '../../../../app/storage/cassandra/client.ts';
import { openFences } from '../../../../app/storage/cassandra/fences.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { until } from '../../../../tools/waiting.ts';
import { withFakeTimers } from '../../../support/fake-timers.ts';

const EVERY_MS = 20;
const POLLING = { timeoutMs: 120_000, intervalMs: EVERY_MS };
const FENCED = { region: 'us-west-2', fenced: true, at: 2000, reason: 'it burns' };
const EAST_FENCED = { region: 'us-east-1', fenced: true, at: 1000, reason: 'so they say' };

async function open(
  read: (level: ReadOptions['confirmed']) => Promise<readonly Row[]>,
  serving: readonly string[] = ['us-east-1', 'us-west-2'],
) {
  const told: { msg: string; fencedRegion: string }[] = [];
  const log = pino({}, { write: (line: string) => void told.push(JSON.parse(line)) });
  const client = {
    read: (_cql: string, _keys: readonly unknown[], { confirmed }: ReadOptions = {}) => read(confirmed),
    dataCentres: () => serving,
  };
  const fences = await openFences({ client, log, intervalMs: EVERY_MS });
  return { fences, told: () => told.map(({ msg, fencedRegion }) => `${msg}: ${fencedRegion}`) };
}

test('loads the fences before it resolves', async () => {
  const { fences } = await open(async () => [FENCED, { region: 'eu-west-1', fenced: false, reason: '' }]);
  expect(['us-west-2', 'eu-west-1', 'us-east-1'].map(fences.isFenced)).toEqual([true, false, false]);
  fences.close();
});

test('by default a new fence is noticed within two seconds', () =>
  withFakeTimers(async (advance) => {
    let rows: readonly Row[] = [];
    const client = { read: async () => rows, dataCentres: () => ['us-east-1', 'us-west-2'] };
    const fences = await openFences({ client, log: pino({ enabled: false }) });
    rows = [FENCED];
    await advance(2000);
    expect(fences.isFenced('us-west-2')).toBe(true);
    fences.close();
  }));

test('finds a fence that only other regions have, at startup and later', async () => {
  let elsewhere: readonly Row[] = [FENCED];
  const { fences } = await open(async (level) => (level === 'each-quorum' ? elsewhere : []));
  expect(fences.isFenced('us-west-2')).toBe(true);
  elsewhere = [];
  await until('no fence', () => !fences.isFenced('us-west-2'), POLLING);
  elsewhere = [FENCED];
  await until('the fence', () => fences.isFenced('us-west-2'), POLLING);
  fences.close();
});

test('picks the older of two fences, regardless of row order', async () => {
  for (const rows of [
    [FENCED, EAST_FENCED],
    [EAST_FENCED, FENCED],
  ]) {
    const { fences } = await open(async () => rows);
    expect(['us-west-2', 'us-east-1'].map(fences.isFenced)).toEqual([false, true]);
    fences.close();
  }
  const { fences } = await open(async () => [FENCED, { ...EAST_FENCED, at: FENCED.at }]);
  expect(['us-west-2', 'us-east-1'].map(fences.isFenced)).toEqual([false, true]);
  fences.close();
});

test('ignores the fence of a removed region', async () => {
  const { fences } = await open(async () => [EAST_FENCED, FENCED], ['eu-west-1', 'us-west-2']);
  expect(['us-west-2', 'us-east-1'].map(fences.isFenced)).toEqual([true, false]);
  fences.close();
});

test('considers all fences while the serving regions are unknown', async () => {
  const { fences } = await open(async () => [FENCED], []);
  expect(fences.isFenced('us-west-2')).toBe(true);
  fences.close();
});

test('finds an older fence on the first poll after a partition heals', async () => {
  let isCut = true;
  let pollsSince = 0;
  const { fences, told } = await open(async (level) => {
    if (level === undefined) return [FENCED];
    if (isCut) throw new StoreUnavailable('cut');
    pollsSince += 1;
    return [FENCED, EAST_FENCED];
  });
  expect(fences.isFenced('us-west-2')).toBe(true);
  isCut = false;
  await until('the fence', () => fences.isFenced('us-east-1'), POLLING);
  expect([pollsSince, fences.isFenced('us-west-2')]).toEqual([1, false]);
  expect(told()).toEqual([
    'a region is fenced: us-west-2',
    'a region is no longer fenced: us-west-2',
    'a region is fenced: us-east-1',
  ]);
  fences.close();
});

test('falls back to a local read if other regions do not respond', async () => {
  const { fences } = await open(async (level) => {
    if (level === 'each-quorum') throw new StoreUnavailable('cut');
    return [FENCED];
  });
  expect(fences.isFenced('us-west-2')).toBe(true);
  fences.close();
});

test('rejects if the first read fails', async () => {
  await expect(open(() => Promise.reject(new StoreUnavailable('no')))).rejects.toThrow(StoreUnavailable);
});

test('detects and logs each fence and unfence once', async () => {
  let rows: readonly Row[] = [];
  const { fences, told } = await open(async () => rows);
  expect(fences.isFenced('us-west-2')).toBe(false);
  rows = [FENCED];
  await until('the fence', () => fences.isFenced('us-west-2'), POLLING);
  rows = [{ ...FENCED, fenced: false }];
  await until('no fence', () => !fences.isFenced('us-west-2'), POLLING);
  expect(told()).toEqual(['a region is fenced: us-west-2', 'a region is no longer fenced: us-west-2']);
  fences.close();
});

test('keeps the last known state and continues polling after a failure', async () => {
  let polls = 0;
  let read: () => readonly Row[] = () => [FENCED];
  const { fences } = await open(async () => {
    polls += 1;
    return read();
  });
  read = () => {
    throw new StoreUnavailable('cut');
  };
  const before = polls;
  await until('three more polls', () => polls >= before + 3, POLLING);
  expect(fences.isFenced('us-west-2')).toBe(true);
  read = () => [];
  await until('no fence', () => !fences.isFenced('us-west-2'), POLLING);
  fences.close();
});

test('never overlaps polls, and stops after close', async () => {
  let polls = 0;
  let inFlight = 0;
  let maxInFlight = 0;
  const { fences } = await open(async () => {
    polls += 1;
    inFlight += 1;
    maxInFlight = Math.max(maxInFlight, inFlight);
    if (polls > 1) await wait(3 * EVERY_MS);
    inFlight -= 1;
    return [];
  });
  await until('three polls', () => polls >= 3, POLLING);
  fences.close();
  const before = polls;
  await wait(8 * EVERY_MS);
  expect([polls, maxInFlight]).toEqual([before, 1]);
});
