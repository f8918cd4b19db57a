/** Tests the Cassandra client's consistency levels, limits and errors, with a fake driver. */

import { afterEach, describe, expect, test } from '@jest/globals';
import cassandra from 'cassandra-driver';
import { createCassandraClient } from '../../../../app/storage/cassandra/client.ts';
import { type CassandraFailure, findCassandraFailure } from '../../../../app/storage/cassandra/errors.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';

const { errors, types } = cassandra;
/** Not in the driver's types. */
const { Row } = types as unknown as {
  readonly Row: new (columns: readonly { readonly name: string }[]) => cassandra.types.Row;
};

interface Executed {
  readonly parameters: readonly unknown[];
  readonly options: cassandra.QueryOptions;
}
type Execute = (executed: Executed) => Promise<readonly Record<string, unknown>[]>;

/** Builds a driver result set. */
function resultOf(rows: readonly Record<string, unknown>[], { isCut = false } = {}) {
  const made = rows.map((values) => Object.assign(new Row(Object.keys(values).map((name) => ({ name }))), values));
  return { rows: made, pageState: isCut ? 'more' : null } as unknown as cassandra.types.ResultSet;
}

function setup(execute: Execute, { requestsMax = 8, requestTimeoutMs = 500, isCut = false } = {}) {
  const asked: Executed[] = [];
  const told: (CassandraFailure['kind'] | 'closed')[] = [];
  const client = createCassandraClient({
    driver: {
      client: {
        execute: (async (_cql: string, parameters: readonly unknown[], options: cassandra.QueryOptions) => {
          asked.push({ parameters, options });
          return resultOf(await execute({ parameters, options }), { isCut });
        }) as unknown as cassandra.Client['execute'],
      },
      nodes: () => [{ address: '10.0.0.1', isUp: true }],
      dataCentres: () => ['us-east-1'],
      shutdown: async () => void told.push('closed'),
    },
    dataCentre: 'us-east-1',
    roleSecret: 'file:/role',
    requestsMax,
    requestTimeoutMs,
    timestamp: () => 1,
    report: ({ kind }) => void told.push(kind),
  });
  const refusal = async (request: Promise<unknown>): Promise<StoreUnavailable> => {
    const error = await request.then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    if (error instanceof StoreUnavailable) return error;
    throw new Error(`expected StoreUnavailable, got ${error}`);
  };
  return { client, asked, told, refusal };
}

/** Responds only after the test, which then leaves no request timer behind. */
const never = () => new Promise<[]>((resolve) => unanswered.push(resolve));
const unanswered: ((rows: []) => void)[] = [];
afterEach(() => {
  for (const respond of unanswered.splice(0)) respond([]);
});
const failing = (error: unknown) => () => Promise.reject(error);
const response = (code: number, fields: object = {}) =>
  Object.assign(new errors.ResponseError(code, 'told by the ring'), fields);
const socketClosed = (fields: object = {}) =>
  Object.assign(new Error('Socket was closed'), { isSocketError: true, ...fields });

const READ = 'SELECT uid FROM picl.sessions WHERE stored_id = ?';
const WRITE = 'UPDATE picl.sessions USING TIMESTAMP ? SET dead_at = ? WHERE stored_id = ?';
const DECIDE = "UPDATE picl_claims.accounts SET uid = ? WHERE normalized_email = ? IF state = 'dead'";

describe('query options', () => {
  test.each([
    ['a read', undefined, { consistency: 6, isIdempotent: true }],
    ['a read of every region', 'each-quorum', { consistency: 7, isIdempotent: false }],
    ['a read of every replica', 'all', { consistency: 5, isIdempotent: false }],
    ['a serial read', 'serial', { consistency: 8, isIdempotent: false }],
    ['a serial read of this region', 'local-serial', { consistency: 9, isIdempotent: false }],
  ] as const)(
    '%s has its consistency level, and is speculative only at LOCAL_QUORUM',
    async (_name, confirmed, options) => {
      const { client, asked } = setup(async () => []);
      await client.read(READ, ['x'], confirmed === undefined ? undefined : { confirmed });
      expect(asked).toEqual([{ parameters: ['x'], options: { prepare: true, ...options } }]);
    },
  );

  test('a write that waits for every region is sent once', async () => {
    const { client, asked } = setup(async () => []);
    await client.write(WRITE, [1, 2, 'x'], { confirmed: 'each-quorum' });
    expect(asked.map(({ options }) => options)).toEqual([{ prepare: true, consistency: 7, isIdempotent: false }]);
  });

  test('marks plain writes as idempotent, but not LWTs', async () => {
    const { client, asked } = setup(async () => [{ '[applied]': true }]);
    await client.write(WRITE, [1, 2, 'x']);
    await client.executeSerial(DECIDE, ['u', 'e'], 'global');
    await client.executeSerial(DECIDE, ['u', 'e'], 'region');
    expect(asked.map(({ options }) => options)).toEqual([
      { prepare: true, consistency: 6, isIdempotent: true },
      { prepare: true, consistency: 6, serialConsistency: 8, isIdempotent: false },
      { prepare: true, consistency: 6, serialConsistency: 9, isIdempotent: false },
    ]);
  });

  test('rejects null values, which would create tombstones', async () => {
    const { client, asked } = setup(async () => []);
    await expect(client.write(WRITE, { dead_at: null })).rejects.toThrow('value dead_at must not be null');
    await expect(client.executeSerial(DECIDE, { uid: null }, 'global')).rejects.toThrow('value uid must not be null');
    expect(asked).toEqual([]);
  });
});

describe('results', () => {
  test('converts longs to numbers, uuids to strings and sets to arrays, and keeps nulls', async () => {
    const id = '7f1fcc25-495e-43d5-9209-f234cf6ce0a4';
    const { client } = setup(async () => [
      {
        created_at: types.Long.fromNumber(1_700_000_000_000),
        dead_at: null,
        taken_by: types.Uuid.fromString(id),
        spent_by: ['b', 'c'],
        verified: false,
        hits: 3,
        uid: 'a',
      },
    ]);
    expect(await client.read(READ, ['x'])).toEqual([
      {
        created_at: 1_700_000_000_000,
        dead_at: null,
        taken_by: id,
        spent_by: ['b', 'c'],
        verified: false,
        hits: 3,
        uid: 'a',
      },
    ]);
  });

  test('rejects a long above 2^53 instead of rounding it', async () => {
    const { client } = setup(async () => [{ created_at: types.Long.fromString('9007199254740993') }]);
    await expect(client.read(READ, ['x'])).rejects.toThrow('column created_at must be an integer below 2^53');
  });

  test('rejects a truncated result', async () => {
    const { client } = setup(async () => [{ uid: 'a' }], { isCut: true });
    await expect(client.read(READ, ['x'])).rejects.toThrow(RangeError);
  });

  test('returns the current row, if any, for an LWT that was not applied', async () => {
    const rows = [{ '[applied]': false, state: 'live' }, { '[applied]': false }, { '[applied]': true }];
    const { client } = setup(async () => rows.splice(0, 1));
    expect(await client.executeSerial(DECIDE, ['u', 'e'], 'global')).toEqual({
      applied: false,
      row: { state: 'live' },
    });
    expect(await client.executeSerial(DECIDE, ['u', 'e'], 'global')).toEqual({ applied: false, row: undefined });
    expect(await client.executeSerial(DECIDE, ['u', 'e'], 'global')).toEqual({ applied: true });
  });
});

describe('bounds', () => {
  test('rejects requests beyond the in-flight limit immediately', async () => {
    const { client, asked, told, refusal } = setup(never);
    for (let request = 0; request < 8; request += 1) client.read(READ, ['x']).catch(() => undefined);
    const refused = await refusal(client.write(WRITE, [1, 2, 'x']));
    expect(findCassandraFailure(refused)?.kind).toBe('busy');
    expect([refused.outcomeUnknown, asked.length, told]).toEqual([false, 8, ['busy']]);
  });

  test('limits cross-region requests to a quarter of the total', async () => {
    const { client, asked, refusal } = setup(never);
    client.executeSerial(DECIDE, ['u', 'e'], 'global').catch(() => undefined);
    client.read(READ, ['x'], { confirmed: 'each-quorum' }).catch(() => undefined);
    await refusal(client.executeSerial(DECIDE, ['u', 'e'], 'global'));
    await refusal(client.read(READ, ['x'], { confirmed: 'serial' }));
    client.read(READ, ['x']).catch(() => undefined);
    client.executeSerial(DECIDE, ['u', 'e'], 'region').catch(() => undefined);
    expect(asked).toHaveLength(4);
  });

  test('frees the slot of a failed request', async () => {
    const { client, asked } = setup(failing(response(0x1100)), { requestsMax: 1 });
    for (let request = 0; request < 5; request += 1)
      await expect(client.write(WRITE, [1, 2, 'x'])).rejects.toThrow(StoreUnavailable);
    expect(asked).toHaveLength(5);
  });

  test('times out a hung request, which still counts as in flight', async () => {
    const { client, refusal } = setup(never, { requestsMax: 1, requestTimeoutMs: 50 });
    const refused = await refusal(client.write(WRITE, [1, 2, 'x']));
    expect([findCassandraFailure(refused)?.kind, refused.outcomeUnknown]).toEqual(['slow', true]);
    expect(findCassandraFailure(await refusal(client.read(READ, ['x'])))?.kind).toBe('busy');
  });

  test('close rejects new requests, drains the pending ones and shuts down the driver', async () => {
    const { promise, resolve } = Promise.withResolvers<readonly Record<string, unknown>[]>();
    const { client, told, refusal } = setup(() => promise);
    const reading = client.read(READ, ['x']);
    const closing = client.close();
    expect((await refusal(client.read(READ, ['x']))).message).toBe('the Cassandra client is closed');
    expect(told).toEqual([]);
    resolve([{ uid: 'a' }]);
    expect(await reading).toEqual([{ uid: 'a' }]);
    await closing;
    expect(told).toEqual(['closed']);
  });
});

describe('failures', () => {
  const noNode = (inner: Record<string, unknown>) => new errors.NoHostAvailableError(inner);
  const late = new errors.OperationTimedOutError('10.0.0.1 did not answer', '10.0.0.1:9042');

  test.each([
    ['no quorum for Paxos', response(0x1000, { consistencies: 8, required: 4, alive: 3 }), 'other-region', false],
    ['no quorum for the commit', response(0x1000, { consistencies: 6, required: 2, alive: 1 }), 'half-up', true],
    ['a write timeout', response(0x1100, { consistencies: 8 }), 'other-region', true],
    ['a write timeout of this region', response(0x1100, { consistencies: 9 }), 'slow', true],
    ['a read timeout during Paxos', response(0x1200, { consistencies: 8 }), 'other-region', true],
    ['a write failure', response(0x1500, { consistencies: 8 }), 'slow', true],
    ['an overloaded cluster', response(0x1001), 'busy', true],
    ['a bootstrapping node', response(0x1002), 'slow', false],
    ['a missing permission', response(0x2100), 'rights', false],
    ['no response', late, 'slow', true],
    ['a connection that closed after sending', socketClosed(), 'slow', true],
    ['a connection that closed before sending', socketClosed({ requestNotWritten: true }), 'slow', false],
    ['no node', noNode({}), 'unreachable', false],
    ['no node that is up', noNode({ '10.0.0.1:9042': 'Host considered as DOWN' }), 'unreachable', false],
    [
      'no node that has a connection',
      noNode({ '10.0.0.1:9042': new Error('No connection available') }),
      'unreachable',
      false,
    ],
    ['no node after one was lost', noNode({ '10.0.0.1:9042': socketClosed() }), 'unreachable', true],
    ['no node after one timed out', noNode({ '10.0.0.1:9042': late }), 'unreachable', true],
  ] as const)('%s: an LWT reports whether it may have been applied', async (_name, error, kind, outcomeUnknown) => {
    const { client, told, refusal } = setup(failing(error));
    const refused = await refusal(client.executeSerial(DECIDE, ['u', 'e'], 'global'));
    expect({ kind: findCassandraFailure(refused)?.kind, outcomeUnknown: refused.outcomeUnknown }).toEqual({
      kind,
      outcomeUnknown,
    });
    expect(told).toEqual([kind]);
    // The cause is logged once instead of being attached to every error.
    expect(refused.cause).toBeUndefined();
  });

  test('a plain write has an unknown outcome after a timeout, but not after Unavailable', async () => {
    const lacking = setup(failing(response(0x1000, { consistencies: 6, required: 2, alive: 1 })));
    expect((await lacking.refusal(lacking.client.write(WRITE, [1, 2, 'x']))).outcomeUnknown).toBe(false);
    const timedOut = setup(failing(response(0x1100, { consistencies: 6 })));
    expect((await timedOut.refusal(timedOut.client.write(WRITE, [1, 2, 'x']))).outcomeUnknown).toBe(true);
  });

  test('a failed read never has an unknown outcome', async () => {
    const { client, refusal } = setup(failing(late));
    expect((await refusal(client.read(READ, ['x']))).outcomeUnknown).toBe(false);
  });

  test('retries a confirmation read once, and only after a closed connection', async () => {
    const lost = [socketClosed()];
    const one = setup(async () => {
      const error = lost.pop();
      if (error !== undefined) throw error;
      return [{ uid: 'a' }];
    });
    expect(await one.client.read(READ, ['x'], { confirmed: 'serial' })).toEqual([{ uid: 'a' }]);
    expect(one.asked).toHaveLength(2);
    const always = setup(failing(socketClosed()));
    await always.refusal(always.client.read(READ, ['x'], { confirmed: 'serial' }));
    expect(always.asked).toHaveLength(2);
    const conditional = setup(failing(socketClosed()));
    await conditional.refusal(conditional.client.executeSerial(DECIDE, ['u', 'e'], 'global'));
    const timedOut = setup(failing(response(0x1200, { consistencies: 8 })));
    await timedOut.refusal(timedOut.client.read(READ, ['x'], { confirmed: 'serial' }));
    expect([conditional.asked.length, timedOut.asked.length]).toEqual([1, 1]);
  });

  test.each([
    ['a syntax error', response(0x2000)],
    ['an unknown table', response(0x2200)],
    ['a value of the wrong type', new TypeError('Not a valid bigint')],
  ])('rethrows %s as a programming error', async (_name, error) => {
    const { client, told } = setup(failing(error));
    await expect(client.read(READ, ['x'])).rejects.toBe(error);
    expect(told).toEqual([]);
  });
});
