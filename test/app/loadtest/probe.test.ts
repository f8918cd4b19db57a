/** The replication lag probe, on the model of Cassandra with a link that holds writes back. */

import { expect, test } from '@jest/globals';
import { createLagReader, createLagWriter, type LagSample, probe } from '../../../app/loadtest/store/probe.ts';
import type { CassandraClient } from '../../../app/storage/cassandra/client.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { until } from '../../../tools/waiting.ts';
import { simulatedCassandra } from '../storage/cassandra/simulated-cassandra.ts';

/** Times in these tests are relative to this second. */
const START = 1_800_000_000;

function openLink() {
  const state = { ms: 0, isDown: false };
  const now = () => START * 1000 + state.ms;
  const ring = simulatedCassandra({ now });
  const inTransit: (() => Promise<void>)[] = [];
  const failIfDown = () => {
    if (state.isDown) throw new StoreUnavailable('no quorum');
  };
  const client: CassandraClient = {
    ...ring,
    read: async (cql, values) => {
      failIfDown();
      return ring.read(cql, values);
    },
    write: async (cql, values) => {
      failIfDown();
      inTransit.push(() => ring.write(cql, values));
    },
  };
  const samples: LagSample[] = [];
  const deps = { client, now, onSample: (sample: LagSample) => void samples.push(sample) };
  const writer = createLagWriter({ ...deps, region: 'east' });
  const startReader = () => createLagReader({ ...deps, region: 'west' }, 'east');
  const reader = startReader();
  return {
    state,
    samples,
    startReader,
    write: async (second: number, kind: 'tick' | 'end' = 'tick') => {
      state.ms = second * 1000;
      await writer(START + second, kind);
    },
    /** Delivers writes by their order of sending, from 0, and polls at the given time. */
    deliver: async (indexes: readonly number[], ms: number, by = reader) => {
      for (const index of indexes) await inTransit[index]?.();
      state.ms = ms;
      await by.poll();
    },
    /** @returns second, lag and arrival of each sample */
    finish: (ms: number, by = reader) => {
      state.ms = ms;
      by.reportMissing(now());
      return samples.map(({ at, ms: lag, arrived = true }) => [at / 1000 - START, lag, arrived]);
    },
  };
}

test('a write gets one sample, with the time until it is read in the other region', async () => {
  const { write, deliver, samples } = openLink();
  await write(1);
  await deliver([], 1020);
  await deliver([0], 1041);
  await deliver([], 1060);
  expect(samples).toEqual([{ type: 'lag', at: 1_800_000_001_000, from: 'east', to: 'west', ms: 41 }]);
});

test('writes that arrive out of order get their samples, and those that never arrive get the lag so far', async () => {
  const { write, deliver, finish } = openLink();
  for (const second of [1, 2, 3, 4, 5]) await write(second);
  await deliver([3], 5100);
  await deliver([0, 2], 5200);
  expect(finish(5500)).toEqual([
    [4, 1100, true],
    [1, 4200, true],
    [3, 2200, true],
    [2, 3500, false],
    [5, 500, false],
  ]);
});

test('a lost write does not hide the late writes that follow it', async () => {
  const { write, deliver, finish } = openLink();
  const indexes = Array.from({ length: 200 }, (_, index) => index);
  for (const index of indexes) await write(index + 1);
  await deliver([199], 200_100);
  for (let polls = 0; polls < 5; polls += 1) await deliver(indexes.slice(1), 200_200);
  const samples = finish(200_500);
  expect(samples).toHaveLength(200);
  expect(samples.filter(([, , arrived]) => !arrived)).toEqual([[1, 199_500, false]]);
});

test('store errors end neither side, and a write that failed does not count as late', async () => {
  const { write, deliver, finish, state } = openLink();
  await write(1);
  state.isDown = true;
  await write(2);
  await deliver([0], 2010);
  state.isDown = false;
  await write(3);
  await deliver([1], 3010);
  expect(finish(3500)).toEqual([
    [1, 2010, true],
    [3, 10, true],
  ]);
});

test('nothing is expected from before the start of the other probe or after its end', async () => {
  const { write, deliver, finish } = openLink();
  await write(5);
  await write(6, 'end');
  await deliver([0, 1], 6000);
  expect(finish(20_000)).toEqual([[5, 1000, true]]);
});

test('rows from before the start of the probe are ignored', async () => {
  const { write, deliver, finish, startReader, state } = openLink();
  await write(1);
  await write(2);
  state.ms = 2500;
  const reader = startReader();
  await write(3);
  await deliver([0, 1, 2], 3030, reader);
  expect(finish(3500, reader)).toEqual([[3, 30, true]]);
});

test('two probes measure both directions until they are stopped', async () => {
  const stop = new AbortController();
  const directions = new Set<string>();
  const onSample = ({ from, to }: LagSample) => void directions.add(`${from} to ${to}`);
  const deps = { client: simulatedCassandra(), now: Date.now, onSample };
  const running = Promise.all([
    probe({ ...deps, region: 'east' }, ['west'], stop.signal),
    probe({ ...deps, region: 'west' }, ['east'], stop.signal),
  ]);
  await until('a sample in each direction', () => directions.size === 2).finally(() => stop.abort());
  await running;
  expect([...directions].sort()).toEqual(['east to west', 'west to east']);
}, 90_000);
