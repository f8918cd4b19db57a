/** Of several who want to work on a ring one does, and who goes on after a stop is told what was left. */

import { expect, test } from '@jest/globals';
import type { RingSession } from '../../../app/operator/cluster/ring-session.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { type TurnParts, takeTurn } from '../../../operator/ring/turn.ts';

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
  const parts = (runner: string, more: Partial<TurnParts> = {}): TurnParts => ({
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
  return { parts, session, made, now: () => now };
}

test('the second waits until the first has ended, and is told for whom', async () => {
  const { parts } = simulateTurns();
  const first = await takeTurn(parts('one'));
  await first?.begin('ring roll: restarts ring-3');
  const waits: string[] = [];
  const onWaiting = (reason: string) => {
    waits.push(reason);
    void first?.end(true);
  };
  const second = await takeTurn(parts('other', { onWaiting }));
  expect(waits).toEqual(['one works on it: ring roll: restarts ring-3']);
  expect(second?.left).toBeUndefined();
  await second?.end(true);
});

test('who goes on after a stop is told what was begun', async () => {
  const { parts } = simulateTurns();
  const first = await takeTurn(parts('one'));
  await first?.begin('ring roll: restarts ring-3');
  await first?.end(false);
  const second = await takeTurn(parts('other'));
  expect(second?.left).toBe('ring roll: restarts ring-3');
  await second?.end(true);
});

test('who gives no sign of life is replaced after three minutes, and told so when it comes back', async () => {
  const { parts, now } = simulateTurns();
  const first = await takeTurn(parts('one'));
  const from = now();
  const second = await takeTurn(parts('other'));
  expect(now() - from).toBeGreaterThanOrEqual(180_000);
  await expect(first?.begin('anything')).rejects.toThrow('other works on the ring now: run this again');
  await first?.end(true).catch(() => undefined);
  await second?.end(true);
});

test('a ring node that does not know the new table yet is asked again', async () => {
  const { parts, session } = simulateTurns();
  let refusals = 2;
  const decide: RingSession['decide'] = async (cql, parameters) => {
    refusals -= 1;
    if (refusals >= 0) throw new StoreUnavailable('table operator_turns does not exist');
    return session.decide(cql, parameters);
  };
  const turn = await takeTurn(parts('one', { open: async () => ({ ...session, decide }) }));
  expect(turn).toBeDefined();
  await turn?.end(true);
});

test('a ring node that is just back may answer late', async () => {
  const { parts, session } = simulateTurns();
  let refusals = 0;
  const open = async () => {
    if (refusals > 0) {
      refusals -= 1;
      throw new StoreUnavailable('no ring node answers');
    }
    return session;
  };
  const turn = await takeTurn(parts('one', { open }));
  refusals = 3;
  await turn?.begin('something');
  expect(refusals).toBe(0);
  await turn?.end(true);
});

test('the first ever makes the table, unless nodes disagree about the schema', async () => {
  const fresh = simulateTurns({ hasTable: false });
  await (await takeTurn(fresh.parts('one')))?.end(true);
  expect(fresh.made).toEqual([expect.stringContaining('CREATE TABLE IF NOT EXISTS picl_claims.operator_turns')]);
  const mixed = simulateTurns({ hasTable: false, agrees: false });
  expect(await takeTurn(mixed.parts('one'))).toBeUndefined();
  expect(mixed.made).toEqual([]);
});

test('a table whose making timed out is asked for again', async () => {
  const { parts, session, made } = simulateTurns({ hasTable: false });
  const change = async (cql: string) => {
    await session.change(cql);
    if (made.length === 1) throw new StoreUnavailable('timeout at EACH_QUORUM', { outcomeUnknown: true });
  };
  const turn = await takeTurn(parts('one', { open: async () => ({ ...session, change }) }));
  expect(turn).toBeDefined();
  expect(made).toHaveLength(2);
  await turn?.end(true);
});

test('a dead node, which keeps the schema that it had, holds up no first turn', async () => {
  const ring = simulateTurns({ hasTable: false, agrees: false });
  const before = ring.now();
  const turn = await takeTurn(ring.parts('one', { away: ['10.0.0.2'] }));
  expect({ hasTurn: turn !== undefined, waited: ring.now() - before }).toEqual({ hasTurn: true, waited: 0 });
  await turn?.end(true);
});

test('a repair between a stop and the next run does not hide what was left', async () => {
  const { parts } = simulateTurns();
  const stopped = await takeTurn(parts('one'));
  await stopped?.begin('ring replace');
  await stopped?.end(false);
  await (await takeTurn(parts('repair')))?.end(true);
  const next = await takeTurn(parts('two'));
  expect(next?.left).toBe('ring replace');
  await next?.end(true);
});
