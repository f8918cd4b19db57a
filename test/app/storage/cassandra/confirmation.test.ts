/** Tests the consistency levels and limits of confirmation reads, with and without fences. */

import { describe, expect, test } from '@jest/globals';
import type { ReadOptions, Row } from '../../../../app/storage/cassandra/client.ts';
import { createConfirmations } from '../../../../app/storage/cassandra/confirmation.ts';
import { findCassandraFailure } from '../../../../app/storage/cassandra/errors.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';

const STATEMENT = 'SELECT uid FROM picl.sessions WHERE stored_id = ?';
const REQUESTER = { clientAddress: '192.0.2.1' };

function setup({
  dataCentres = ['us-east-1', 'us-west-2'],
  dataCentresOf = (_keyspace: string): readonly string[] => dataCentres,
  fenced = [] as readonly string[],
  perAddressMax = 1000,
  inFlightMax = 1000,
  answer = async (_level: ReadOptions['confirmed']): Promise<readonly Row[]> => [{ uid: 'a' }],
} = {}) {
  const levels: (ReadOptions['confirmed'] | 'in-region')[] = [];
  const clock = { now: 0 };
  const confirmations = createConfirmations({
    client: {
      read: (_cql, _parameters, { confirmed } = {}) => {
        levels.push(confirmed ?? 'in-region');
        return answer(confirmed);
      },
      dataCentres: dataCentresOf,
    },
    fences: { isFenced: (region) => fenced.includes(region) },
    dataCentre: 'us-east-1',
    perAddressMax,
    inFlightMax,
    now: () => clock.now,
  });
  return {
    levels,
    clock,
    rows: (requester = REQUESTER) => confirmations.rows(STATEMENT, ['x'], requester),
    claims: (requester = REQUESTER) => confirmations.claims(STATEMENT, ['x'], requester),
  };
}

const unreachable = async (level: ReadOptions['confirmed']): Promise<readonly Row[]> => {
  if (level === undefined) return [{ uid: 'of this region' }];
  throw new StoreUnavailable('too few Cassandra nodes respond across all regions');
};

describe('with another active region', () => {
  test('reads rows at EACH_QUORUM and claims at SERIAL', async () => {
    const { rows, claims, levels } = setup();
    expect([await rows(), await claims()]).toEqual([[{ uid: 'a' }], [{ uid: 'a' }]]);
    expect(levels).toEqual(['each-quorum', 'serial']);
  });

  test('throws StoreUnavailable instead of using local data when that region is unreachable', async () => {
    const { rows, claims, levels } = setup({ answer: unreachable });
    await expect(rows()).rejects.toThrow(StoreUnavailable);
    await expect(claims()).rejects.toThrow(StoreUnavailable);
    expect(levels).toEqual(['each-quorum', 'serial']);
  });

  test('assumes that other regions exist while the data centers are unknown', async () => {
    const { rows, levels } = setup({ dataCentres: [], answer: unreachable });
    await expect(rows()).rejects.toThrow(StoreUnavailable);
    expect(levels).toEqual(['each-quorum']);
  });
});

describe('when every other region is fenced, or there is none', () => {
  test.each([
    ['the other is fenced', { fenced: ['us-west-2'] }],
    ['there is no other', { dataCentres: ['us-east-1'] }],
  ])('%s: reads rows only locally', async (_case, options) => {
    const { rows, levels } = setup({ ...options, answer: unreachable });
    expect(await rows()).toEqual([{ uid: 'of this region' }]);
    expect(levels).toEqual(['in-region']);
  });

  test('tries SERIAL for claims, and falls back to a local read without a quorum', async () => {
    const withWitness = setup({ fenced: ['us-west-2'] });
    await withWitness.claims();
    expect(withWitness.levels).toEqual(['serial']);
    const without = setup({ fenced: ['us-west-2'], answer: unreachable });
    expect(await without.claims()).toEqual([{ uid: 'of this region' }]);
    expect(without.levels).toEqual(['serial', 'in-region']);
  });

  test('does not fall back to a local claim if there is a witness', async () => {
    const dataCentresOf = (keyspace: string) =>
      keyspace === 'picl' ? ['us-east-1', 'us-west-2'] : ['us-east-1', 'us-west-2', 'us-east-2'];
    const { claims, rows, levels } = setup({ dataCentresOf, fenced: ['us-west-2'], answer: unreachable });
    await expect(claims()).rejects.toThrow(StoreUnavailable);
    expect(await rows()).toEqual([{ uid: 'of this region' }]);
    expect(levels).toEqual(['serial', 'in-region']);
  });

  test('does not rate-limit local reads', async () => {
    const { rows, claims } = setup({ fenced: ['us-west-2'], answer: unreachable, perAddressMax: 1 });
    for (let time = 0; time < 5; time += 1) expect([await rows(), await claims()]).toHaveLength(2);
  });

  test('still confirms if one of two other regions is not fenced', async () => {
    const { rows, levels } = setup({ dataCentres: ['us-east-1', 'us-west-2', 'eu-west-1'], fenced: ['us-west-2'] });
    await rows();
    expect(levels).toEqual(['each-quorum']);
  });
});

describe('bounds', () => {
  test('rate-limits each client address separately, and refills over time', async () => {
    const { rows, claims, clock } = setup({ perAddressMax: 6 });
    for (let time = 0; time < 3; time += 1) await Promise.all([rows(), claims()]);
    const refusal = await rows().catch((error: unknown) => error);
    expect(refusal).toBeInstanceOf(StoreUnavailable);
    expect(findCassandraFailure(refusal)).toEqual({
      kind: 'busy',
      what: 'the limit of 6 confirmations per minute for one client address is reached',
      remedy: 'this is temporary; if it persists, a client is guessing tokens or many clients share one IP address',
    });
    await expect(claims()).rejects.toThrow(StoreUnavailable);
    await rows({ clientAddress: '192.0.2.2' });
    clock.now += 9_999;
    await expect(rows()).rejects.toThrow(StoreUnavailable);
    clock.now += 2;
    await rows();
    await expect(rows()).rejects.toThrow(StoreUnavailable);
  });

  test("caps an idle address's burst at one minute's allowance", async () => {
    const { rows, clock } = setup({ perAddressMax: 3 });
    await rows();
    clock.now += 3_600_000;
    for (let time = 0; time < 3; time += 1) await rows();
    await expect(rows()).rejects.toThrow(StoreUnavailable);
  });

  test('keeps the allowance when the clock is set back', async () => {
    const { rows, clock } = setup({ perAddressMax: 2 });
    await rows();
    clock.now -= 3_600_000;
    await rows();
    await expect(rows()).rejects.toThrow(StoreUnavailable);
  });

  test('rejects reads beyond the in-flight limit, and recovers', async () => {
    const { promise, resolve } = Promise.withResolvers<readonly Row[]>();
    const { rows, levels } = setup({ inFlightMax: 4, answer: () => promise });
    const reads = Array.from({ length: 6 }, (_, index) => rows({ clientAddress: `192.0.2.${index}` }));
    resolve([]);
    const settled = await Promise.allSettled(reads);
    expect(settled.map(({ status }) => status)).toEqual([...Array(4).fill('fulfilled'), ...Array(2).fill('rejected')]);
    expect(await rows()).toEqual([]);
    expect(levels).toHaveLength(5);
  });

  test('tracks 10,000 addresses and evicts the least recently used', async () => {
    const { rows } = setup({ perAddressMax: 1 });
    await rows({ clientAddress: 'first' });
    await rows({ clientAddress: 'second' });
    for (let index = 2; index < 10_000; index += 1) await rows({ clientAddress: `${index}` });
    await expect(rows({ clientAddress: 'first' })).rejects.toThrow(StoreUnavailable);
    await rows({ clientAddress: 'one more' });
    await rows({ clientAddress: 'second' });
    await expect(rows({ clientAddress: 'first' })).rejects.toThrow(StoreUnavailable);
  });
});
