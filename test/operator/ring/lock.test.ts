/** Of several who want to work on a ring one does, and who goes on after a stop is told what was left. */

import { expect, test } from '@jest/globals';
import type { RingSession } from '../../../app/operator/cluster/ring-session.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { acquireLock, type LockOptions } from '../../../operator/ring/lock.ts';

type Row = Record<string, unknown>;

function changed(cql: string, parameters: readonly unknown[], row: Row | undefined): Row | undefined {
  if (!cql.includes('SET owner')) {
    const [work, at, , owner] = parameters;
    return row?.['owner'] === owner ? { ...row, work, at } : row;
  }
  const [owner, runner, work, at, , seenOwner, seenAt] = parameters;
  return row?.['owner'] === seenOwner && row?.['at'] === seenAt ? { owner, runner, work, at } : row;
}

/** A ring that knows the statements of turns alone. */
function simulateTurns({ hasTable = true, agrees = true } = {}) {
  let row: Row | undefined;
  let now = 1_000_000;
  const made: string[] = [];
  const decide = async (cql: string, parameters: readonly unknown[]): Promise<readonly Row[]> => {
    if (cql.startsWith('SELECT')) return row === undefined ? [] : [{ ...row }];
    if (cql.startsWith('INSERT')) {
      const [, owner, runner, work, at] = parameters;
      row ??= { owner, runner, work, at };
    } else row = changed(cql, parameters, row);
    return [];
  };
  const read = async (cql: string): Promise<readonly Row[]> => {
    if (cql.includes('system_schema')) return hasTable || made.length > 0 ? [{ table_name: 'operator_turns' }] : [];
    if (cql.includes('system.local')) return [{ address: '10.0.0.1', schema_version: 'one' }];
    return [{ address: '10.0.0.2', schema_version: agrees ? 'one' : 'another' }];
  };
  const change = async (cql: string) => void made.push(cql);
  const session = { read, decide, change, close: async () => undefined } as unknown as RingSession;
  const options = (runner: string, more: Partial<LockOptions> = {}): LockOptions => ({
    open: async () => session,
    nodes: ['10.0.0.1', '10.0.0.2'],
    runner,
    clock: {
      now: () => now,
      sleep: async (ms) => {
        now += ms;
      },
    },
    onWaiting: () => undefined,
    ...more,
  });
  return { options, session, made, now: () => now };
}

test('the second waits until the first has ended, and is told for whom', async () => {
  const { options } = simulateTurns();
  const first = await acquireLock(options('one'));
  await first?.record('roll:restarting:ring-3');
  const waits: string[] = [];
  const onWaiting = (reason: string) => {
    waits.push(reason);
    void first?.release(true);
  };
  const second = await acquireLock(options('other', { onWaiting }));
  expect(waits).toEqual(['one works on it: roll:restarting:ring-3']);
  expect(second?.previousState).toBeUndefined();
  await second?.release(true);
});

test('who goes on after a stop is told what was begun', async () => {
  const { options } = simulateTurns();
  const first = await acquireLock(options('one'));
  await first?.record('roll:restarting:ring-3');
  await first?.release(false);
  const second = await acquireLock(options('other'));
  expect(second?.previousState).toBe('roll:restarting:ring-3');
  await second?.release(true);
});

test('who gives no sign of life is replaced after three minutes, and told so when it comes back', async () => {
  const { options, now } = simulateTurns();
  const first = await acquireLock(options('one'));
  const from = now();
  const second = await acquireLock(options('other'));
  expect(now() - from).toBeGreaterThanOrEqual(180_000);
  await expect(first?.record('add:replicating')).rejects.toThrow('other works on the ring now: run this again');
  await first?.release(true).catch(() => undefined);
  await second?.release(true);
});

test('a ring node that does not know the new table yet is asked again', async () => {
  const { options, session } = simulateTurns();
  let refusals = 2;
  const decide: RingSession['decide'] = async (cql, parameters) => {
    refusals -= 1;
    if (refusals >= 0) throw new StoreUnavailable('table operator_turns does not exist');
    return session.decide(cql, parameters);
  };
  const lock = await acquireLock(options('one', { open: async () => ({ ...session, decide }) }));
  expect(lock).toBeDefined();
  await lock?.release(true);
});

test('a ring node that is just back may answer late', async () => {
  const { options, session } = simulateTurns();
  let refusals = 0;
  const open = async () => {
    if (refusals > 0) {
      refusals -= 1;
      throw new StoreUnavailable('no ring node answers');
    }
    return session;
  };
  const lock = await acquireLock(options('one', { open }));
  refusals = 3;
  await lock?.record('add:replicating');
  expect(refusals).toBe(0);
  await lock?.release(true);
});

test('the first ever makes the table, unless nodes disagree about the schema', async () => {
  const fresh = simulateTurns({ hasTable: false });
  await (await acquireLock(fresh.options('one')))?.release(true);
  expect(fresh.made).toEqual([expect.stringContaining('CREATE TABLE IF NOT EXISTS picl_claims.operator_turns')]);
  const mixed = simulateTurns({ hasTable: false, agrees: false });
  expect(await acquireLock(mixed.options('one'))).toBeUndefined();
  expect(mixed.made).toEqual([]);
});

test('a table whose making timed out is asked for again', async () => {
  const { options, session, made } = simulateTurns({ hasTable: false });
  const change = async (cql: string) => {
    await session.change(cql);
    if (made.length === 1) throw new StoreUnavailable('timeout at EACH_QUORUM', { outcomeUnknown: true });
  };
  const lock = await acquireLock(options('one', { open: async () => ({ ...session, change }) }));
  expect(lock).toBeDefined();
  expect(made).toHaveLength(2);
  await lock?.release(true);
});

test('a dead node, which keeps the schema that it had, holds up no first turn', async () => {
  const ring = simulateTurns({ hasTable: false, agrees: false });
  const before = ring.now();
  const lock = await acquireLock(ring.options('one', { away: ['10.0.0.2'] }));
  expect({ hasLock: lock !== undefined, waited: ring.now() - before }).toEqual({ hasLock: true, waited: 0 });
  await lock?.release(true);
});

test('a repair between a stop and the next run does not hide what was left', async () => {
  const { options } = simulateTurns();
  const stopped = await acquireLock(options('one'));
  await stopped?.record('replace:streaming:ring-2');
  await stopped?.release(false);
  await (await acquireLock(options('repair')))?.release(true);
  const next = await acquireLock(options('two'));
  expect(next?.previousState).toBe('replace:streaming:ring-2');
  await next?.release(true);
});
