/** Tests how LWTs with unknown outcomes are resolved, using a client with scripted failures. */

import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import type { Row } from '../../../../app/storage/cassandra/client.ts';
import { executeLwt, type Lwt, type LwtOptions } from '../../../../app/storage/cassandra/lwt.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';

const SEEN = 5;
const DEADLINE = 1000;

type Attempt =
  | { readonly kind: 'answered' }
  | { readonly kind: 'applied-and-lost' }
  | { readonly kind: 'lost' }
  | { readonly kind: 'late'; readonly after: number }
  | { readonly kind: 'refused' };
interface Step {
  readonly attempt: Attempt;
  readonly readFails: boolean;
  /** Whether another writer changes the row first. */
  readonly overtaken: boolean;
  readonly tookMs: number;
}

/** Simulates one row with a version and its last writer. Requests after the end of the script succeed. */
function scriptedClient(script: readonly Step[]) {
  const row = { version: SEEN, by: 'whoever' };
  const late: { at: number }[] = [];
  const happened = { mine: false, asked: 0, now: 0, levels: new Set<unknown>() };
  const tryNow = () => {
    if (row.version !== SEEN) return false;
    Object.assign(row, { version: SEEN + 1, by: 'mine' });
    happened.mine = true;
    return true;
  };
  const begin = (): Step => {
    const step = script[happened.asked] ?? {
      attempt: { kind: 'answered' },
      readFails: false,
      overtaken: false,
      tookMs: 1,
    };
    happened.asked += 1;
    happened.now += step.tookMs;
    for (const one of late.filter(({ at }) => at <= happened.asked)) {
      late.splice(late.indexOf(one), 1);
      tryNow();
    }
    if (step.overtaken) Object.assign(row, { version: row.version + 1, by: 'another' });
    return step;
  };
  const client: LwtOptions['client'] = {
    executeSerial: async () => {
      const { attempt } = begin();
      switch (attempt.kind) {
        case 'answered':
          return tryNow() ? { applied: true } : { applied: false, row: { version: row.version } };
        case 'applied-and-lost':
          tryNow();
          throw new StoreUnavailable('timed out', { outcomeUnknown: true });
        case 'late':
          late.push({ at: happened.asked + attempt.after });
          throw new StoreUnavailable('timed out', { outcomeUnknown: true });
        case 'lost':
          throw new StoreUnavailable('timed out', { outcomeUnknown: true });
        case 'refused':
          throw new StoreUnavailable('too few replicas');
      }
    },
    read: async (_cql, _parameters, options) => {
      happened.levels.add(options?.confirmed);
      if (begin().readFails) throw new StoreUnavailable('too few replicas');
      return [{ ...row }];
    },
  };
  const endLate = () => {
    for (const _ of late.splice(0)) tryNow();
  };
  return { client, happened, endLate };
}

function judge(row: Row | undefined) {
  if (row?.['by'] === 'mine') return 'mine';
  if (row?.['version'] === SEEN) return 'as-seen';
  return row?.['version'] === SEEN + 1 ? 'moved' : 'obscured';
}

async function runScript(script: readonly Step[], scope: Lwt['scope'] = 'global') {
  const scripted = scriptedClient(script);
  const statement = { cql: 'none', values: {} };
  const ended = await executeLwt(
    { scope, change: statement, readBack: statement, classify: judge },
    {
      client: scripted.client,
      now: () => scripted.happened.now,
      deadline: DEADLINE,
      pause: async (ms) => {
        scripted.happened.now += ms;
      },
    },
  ).catch((error: unknown) => {
    if (error instanceof StoreUnavailable) return error;
    throw error;
  });
  return { ended, ...scripted };
}

const step = (attempt: Attempt, more: Partial<Step> = {}): Step => ({
  attempt,
  readFails: false,
  overtaken: false,
  tookMs: 1,
  ...more,
});

const attempts: fc.Arbitrary<Attempt> = fc.oneof(
  fc.constantFrom<Attempt>({ kind: 'answered' }, { kind: 'applied-and-lost' }, { kind: 'lost' }, { kind: 'refused' }),
  fc.record({ kind: fc.constant('late' as const), after: fc.integer({ min: 1, max: 6 }) }),
);
const scripts = fc.array(
  fc.record({
    attempt: attempts,
    readFails: fc.boolean(),
    overtaken: fc.integer({ min: 0, max: 4 }).map((one) => one === 0),
    tookMs: fc.integer({ min: 1, max: 300 }),
  }),
  { maxLength: 12 },
);

describe('with arbitrary losses, delays and concurrent writers', () => {
  test('a write reported as done was applied', async () => {
    await fc.assert(
      fc.property(scripts, async (script) => {
        const { ended, happened } = await runScript(script);
        if (!(ended instanceof Error) && ended.outcome === 'done') expect(happened.mine).toBe(true);
      }),
      { numRuns: 2000 },
    );
  });

  test('a write reported as not done is never applied', async () => {
    await fc.assert(
      fc.property(scripts, async (script) => {
        const { ended, happened, endLate } = await runScript(script);
        endLate();
        const isCalledNotDone = ended instanceof Error ? !ended.outcomeUnknown : ended.outcome === 'moved';
        if (isCalledNotDone) expect(happened.mine).toBe(false);
      }),
      { numRuns: 2000 },
    );
  });

  test('returns soon after the deadline', async () => {
    await fc.assert(
      fc.property(scripts, async (script) => {
        const { happened } = await runScript(script);
        // Allows for one in-flight read, one attempt and one backoff, each at its maximum.
        expect(happened.now).toBeLessThan(DEADLINE + 2 * 300 + 60);
      }),
    );
  });
});

test('neither reads back nor retries after a response', async () => {
  const done = await runScript([step({ kind: 'answered' })]);
  expect([done.ended, done.happened.asked]).toEqual([{ outcome: 'done' }, 1]);
  const moved = await runScript([step({ kind: 'answered' }, { overtaken: true })]);
  expect([moved.ended, moved.happened.asked]).toEqual([{ outcome: 'moved', row: { version: SEEN + 1 } }, 1]);
});

test('detects an applied write whose response was lost', async () => {
  const { ended, happened } = await runScript([step({ kind: 'applied-and-lost' })]);
  expect([ended, happened.asked]).toEqual([{ outcome: 'done' }, 2]);
});

test('retries the `again` statement until it succeeds before reporting done', async () => {
  const silent = new StoreUnavailable('timed out', { outcomeUnknown: true });
  const answers = [silent, silent, { applied: true }] as const;
  const asked: string[] = [];
  const client: LwtOptions['client'] = {
    executeSerial: async (cql) => {
      const answer = answers[asked.push(cql) - 1];
      if (answer === undefined || answer instanceof Error) throw answer;
      return answer;
    },
    read: async () => [{ by: 'mine' }],
  };
  const [change, again, readBack] = ['change', 'again', 'read'].map((cql) => ({ cql, values: {} }));
  const lwt = { scope: 'region', change, again, readBack, classify: judge } as Lwt;
  const result = executeLwt(lwt, { client, now: () => 0, deadline: DEADLINE, pause: async () => undefined });
  expect([await result, asked]).toEqual([{ outcome: 'done' }, ['change', 'again', 'again']]);
});

test('retries a write that was lost before it was applied', async () => {
  const { ended, happened } = await runScript([step({ kind: 'lost' })]);
  expect([ended, happened.asked]).toEqual([{ outcome: 'done' }, 3]);
});

test('recognizes an earlier attempt that is applied during the retry', async () => {
  const { ended } = await runScript([step({ kind: 'late', after: 2 })]);
  expect(ended).toEqual({ outcome: 'done' });
});

test('returns moved with the current row if another writer won during a timeout', async () => {
  const { ended } = await runScript([step({ kind: 'lost' }), step({ kind: 'answered' }, { overtaken: true })]);
  expect(ended).toEqual({ outcome: 'moved', row: { version: SEEN + 1, by: 'another' } });
});

test('reports an unknown outcome, without retrying, if later writes hide it', async () => {
  const overtaken = step({ kind: 'answered' }, { overtaken: true, readFails: true });
  const { ended, happened } = await runScript([
    step({ kind: 'lost' }),
    overtaken,
    step({ kind: 'answered' }, { overtaken: true }),
  ]);
  expect(ended).toMatchObject({ name: 'StoreUnavailable', outcomeUnknown: true });
  expect(happened.asked).toBe(3);
});

test('makes no attempt after the deadline', async () => {
  const scripted = scriptedClient([]);
  const statement = { cql: 'none', values: {} };
  const lwt = { scope: 'global', change: statement, readBack: statement, classify: judge } as const;
  const result = executeLwt(lwt, { client: scripted.client, now: () => DEADLINE, deadline: DEADLINE });
  await expect(result).rejects.toMatchObject({ name: 'StoreUnavailable', outcomeUnknown: false });
  expect(scripted.happened.asked).toBe(0);
});

test('does not retry if the first attempt definitely failed', async () => {
  const { ended, happened } = await runScript([step({ kind: 'refused' })]);
  expect(ended).toMatchObject({ message: 'too few replicas', outcomeUnknown: false });
  expect(happened.asked).toBe(1);
});

test('reports an unknown outcome if Cassandra becomes unavailable after a lost attempt', async () => {
  const failing = step({ kind: 'refused' }, { readFails: true, tookMs: 100 });
  const { ended } = await runScript([step({ kind: 'lost' }), ...Array.from({ length: 20 }, () => failing)]);
  expect(ended).toMatchObject({ message: 'timed out', outcomeUnknown: true });
});

test("reads back at the write's serial consistency level", async () => {
  const globalRun = await runScript([step({ kind: 'lost' })], 'global');
  const regionalRun = await runScript([step({ kind: 'lost' })], 'region');
  expect([...globalRun.happened.levels, ...regionalRun.happened.levels]).toEqual(['serial', 'local-serial']);
});

test('rethrows programming errors unchanged', async () => {
  const client = {
    executeSerial: () => Promise.reject(new TypeError('parameter 1 must not be null')),
    read: async () => [],
  };
  const statement = { cql: 'none', values: {} };
  const lwt = { scope: 'global', change: statement, readBack: statement, classify: judge } as const;
  await expect(executeLwt(lwt, { client, now: () => 0, deadline: 1 })).rejects.toThrow(TypeError);
});
