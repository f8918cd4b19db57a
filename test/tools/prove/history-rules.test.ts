/** Tests each rule of the history checker with a small history that violates it. */

import { describe, expect, test } from '@jest/globals';
import { checkHistory } from '../../../tools/prove/history/check.ts';
import type {
  Create,
  Delete,
  FinalAccount,
  History,
  ObservedAccount,
  Operation,
  ReadAccount,
  Rule,
  SessionCreation,
  SessionRevocation,
  SessionUse,
  SetPassword,
  TokenCreation,
  TokenUse,
  Verify,
} from '../../../tools/prove/history/history.ts';

const EAST = 'us-east-1';
const WEST = 'us-west-2';
const EMAIL = 'one@example.org';
const LAG_MS = 100;
const END = 1000;

/** Builds the password fields for a generation. */
const password = (generation: number) => ({
  generation,
  fields: { authSalt: `salt ${generation}`, sealedSecrets: `secrets ${generation}` },
});
const account = (uid: string, changes: Partial<ObservedAccount> = {}): ObservedAccount => ({
  uid,
  verified: false,
  generation: 1,
  fields: password(changes.generation ?? 1).fields,
  ...changes,
});

/** By default, an operation runs in the east, takes 5 ms and succeeds. */
const at = (id: string, invokedAt: number) => ({
  id,
  invokedAt,
  completedAt: invokedAt + 5,
  region: EAST,
  outcome: 'ok' as const,
});
const create = (id: string, invokedAt: number, uid: string, changes: Partial<Create> = {}): Create => ({
  ...at(id, invokedAt),
  kind: 'create',
  email: EMAIL,
  uid,
  replacesUid: undefined,
  verified: false,
  password: password(1),
  ...changes,
});
const verify = (id: string, invokedAt: number, uid: string, changes: Partial<Verify> = {}): Verify => ({
  ...at(id, invokedAt),
  kind: 'verify',
  email: EMAIL,
  uid,
  ...changes,
});
const remove = (id: string, invokedAt: number, uid: string, changes: Partial<Delete> = {}): Delete => ({
  ...at(id, invokedAt),
  kind: 'delete',
  email: EMAIL,
  uid,
  ...changes,
});
const set = (
  id: string,
  invokedAt: number,
  { uid, from, to }: { uid: string; from: number; to: number },
  changes: Partial<SetPassword> = {},
): SetPassword => ({
  ...at(id, invokedAt),
  kind: 'set-password',
  email: EMAIL,
  uid,
  seenGeneration: from,
  password: password(to),
  ...changes,
});
const read = (
  id: string,
  invokedAt: number,
  seen: ObservedAccount | undefined,
  changes: Partial<ReadAccount> = {},
): ReadAccount => ({
  ...at(id, invokedAt),
  kind: 'read-account',
  email: EMAIL,
  seen,
  ...changes,
});
const opened = (id: string, invokedAt: number, changes: Partial<SessionCreation> = {}): SessionCreation => ({
  ...at(id, invokedAt),
  kind: 'session-birth',
  storedId: 's1',
  uid: 'u1',
  generation: 1,
  ...changes,
});
const ended = (id: string, invokedAt: number, changes: Partial<SessionRevocation> = {}): SessionRevocation => ({
  ...at(id, invokedAt),
  kind: 'session-death',
  storedId: 's1',
  ...changes,
});
const used = (id: string, invokedAt: number, changes: Partial<SessionUse> = {}): SessionUse => ({
  ...at(id, invokedAt),
  kind: 'session-use',
  storedId: 's1',
  ...changes,
});
const token = (
  id: string,
  invokedAt: number,
  storedId: string,
  changes: Partial<TokenCreation> = {},
): TokenCreation => ({
  ...at(id, invokedAt),
  kind: 'token-birth',
  tokenKind: 'accountResetToken',
  storedId,
  uid: 'u1',
  generation: 1,
  newestOf: 'accountResetToken of u1',
  expiresAt: END + 1,
  ...changes,
});
const taken = (id: string, invokedAt: number, storedId: string, changes: Partial<TokenUse> = {}): TokenUse => ({
  ...at(id, invokedAt),
  kind: 'token-use',
  storedId,
  ...changes,
});

interface FinalOptions {
  readonly seen?: ObservedAccount;
  readonly west?: Partial<FinalAccount>;
  readonly both?: Partial<FinalAccount>;
  /** The tokens that are valid in the final state, in both regions or in the given one. */
  readonly usable?: readonly (string | { readonly storedId: string; readonly region: string })[];
}

/** Builds a history with a final state for every email and token in both regions. */
function history(
  operations: readonly Operation[],
  { seen, west = {}, both = {}, usable = [] }: FinalOptions = {},
): History {
  const known = seen === undefined ? undefined : { ...seen };
  const end = { email: EMAIL, seen: known, inDirectory: true, opens: true, ...both };
  const storedIds = new Set(operations.flatMap((one) => ('storedId' in one ? [one.storedId] : [])));
  const isValid = (storedId: string, region: string) =>
    usable.some(
      (one) => one === storedId || (typeof one === 'object' && one.storedId === storedId && one.region === region),
    );
  return {
    operations,
    final: {
      at: END,
      accounts: operations.some((one) => 'email' in one)
        ? [
            { ...end, region: EAST },
            { ...end, region: WEST, ...west },
          ]
        : [],
      tokens: [...storedIds].flatMap((storedId) =>
        [EAST, WEST].map((region) => ({ region, storedId, usable: isValid(storedId, region) })),
      ),
    },
    maxLagMs: LAG_MS,
  };
}

/** Maps each violated rule to the operations reported for it. */
function violationsOf(checked: History): Partial<Record<Rule, readonly string[]>> {
  const byRule = Map.groupBy(checkHistory(checked), ({ rule }) => rule);
  return Object.fromEntries(
    [...byRule].map(([rule, violations]) => [
      rule,
      [...new Set(violations.flatMap(({ operations }) => operations))].sort(),
    ]),
  );
}

const U1_VERIFIED = account('u1', { verified: true });

describe('reports an account that', () => {
  test('was acknowledged but is missing', () => {
    expect(violationsOf(history([create('c1', 0, 'u1')]))).toEqual({ 'lost-write': ['c1'], 'no-order': ['c1'] });
  });

  test('is missing in one region', () => {
    const lost = history([create('c1', 0, 'u1')], { seen: account('u1'), west: { seen: undefined } });
    expect(violationsOf(lost)).toEqual({ 'lost-write': ['c1'], 'regions-differ': ['c1'] });
  });

  test('is missing after a create with unknown outcome and a successful verification', () => {
    const lost = history([create('c1', 0, 'u1', { outcome: 'unknown' }), verify('v1', 10, 'u1')]);
    expect(violationsOf(lost)).toEqual({ 'lost-write': ['v1'], 'no-order': ['c1', 'v1'] });
  });

  test('shares its email with another account', () => {
    const twice = history([create('c1', 0, 'u1'), create('c2', 2, 'u2', { region: WEST })], { seen: account('u2') });
    expect(violationsOf(twice)).toEqual({ 'duplicate-claim': ['c1', 'c2'], 'no-order': ['c2'] });
  });

  test('reappears after deletion', () => {
    const back = history([create('c1', 0, 'u1'), remove('d1', 10, 'u1')], { seen: account('u1') });
    expect(violationsOf(back)).toEqual({ 'lost-write': ['d1'], 'no-order': ['c1', 'd1'] });
  });

  test('reappears after replacement', () => {
    const operations = [create('c1', 0, 'u1'), create('c2', 10, 'u2', { replacesUid: 'u1' })];
    expect(violationsOf(history(operations, { seen: account('u1') }))).toMatchObject({ 'lost-write': ['c2'] });
  });

  test('was verified but replaced as unverified', () => {
    const operations = [create('c1', 0, 'u1'), verify('v1', 10, 'u1'), create('c2', 12, 'u2', { replacesUid: 'u1' })];
    expect(violationsOf(history(operations, { seen: account('u2') }))).toEqual({
      'replaced-and-verified': ['c2', 'v1'],
      'no-order': ['c2'],
    });
  });

  test('loses its verification', () => {
    const lost = history([create('c1', 0, 'u1'), verify('v1', 10, 'u1')], { seen: account('u1') });
    expect(violationsOf(lost)).toEqual({ 'lost-write': ['v1'], 'no-order': ['c1', 'v1'] });
  });

  test('was never created', () => {
    const strange = history([create('c1', 0, 'u1', { outcome: 'unknown' })], { seen: account('u9') });
    expect(violationsOf(strange)).toEqual({ 'from-nobody': [], 'no-order': ['c1'] });
  });

  test('exists although its create was rejected', () => {
    const operations = [create('c1', 0, 'u1', { outcome: 'unknown' }), create('c2', 2, 'u2', { outcome: 'refused' })];
    expect(violationsOf(history(operations, { seen: account('u2') }))).toMatchObject({ 'from-nobody': ['c2'] });
  });

  test('cannot be found by uid', () => {
    const lost = history([create('c1', 0, 'u1')], { seen: account('u1'), west: { inDirectory: false } });
    expect(violationsOf(lost)).toEqual({ 'claim-without-directory': ['c1'] });
  });

  test('has no working password', () => {
    const shut = history([create('c1', 0, 'u1')], { seen: account('u1'), both: { opens: false } });
    expect(violationsOf(shut)).toEqual({ 'nobody-can-log-in': ['c1'] });
  });

  test.each([
    { region: EAST, invokedAt: 16 },
    { region: WEST, invokedAt: 116 },
  ])('is read in $region at $invokedAt, after its deletion', ({ region, invokedAt }) => {
    const operations = [
      create('c1', 0, 'u1'),
      remove('d1', 10, 'u1'),
      read('r1', invokedAt, account('u1'), { region }),
    ];
    expect(violationsOf(history(operations))).toEqual({ 'ended-account-read': ['d1', 'r1'] });
  });

  test('exists but is not found from the other region', () => {
    const missing = read('r1', 6, undefined, { region: WEST });
    expect(violationsOf(history([create('c1', 0, 'u1'), missing], { seen: account('u1') }))).toEqual({
      'standing-account-missing': ['c1', 'r1'],
    });
  });

  test.each([
    create('x', 0, 'u2', { outcome: 'refused' }),
    verify('x', 10, 'u1', { outcome: 'refused' }),
    remove('x', 10, 'u1', { outcome: 'refused' }),
    set('x', 10, { uid: 'u1', from: 1, to: 2 }, { outcome: 'refused' }),
  ])('has its $kind rejected without a cause', (refused) => {
    const creation = refused.kind === 'create' ? [] : [create('c1', 0, 'u1')];
    const ends = refused.kind === 'create' ? {} : { seen: account('u1') };
    expect(violationsOf(history([...creation, refused], ends))).toEqual({ 'refused-without-reason': ['x'] });
  });
});

describe('reports a password that', () => {
  const creation = create('c1', 0, 'u1');
  const second = account('u1', { generation: 2 });

  test('was acknowledged but is lost', () => {
    const lost = history([creation, set('p1', 10, { uid: 'u1', from: 1, to: 2 })], { seen: account('u1') });
    expect(violationsOf(lost)).toEqual({ 'lost-write': ['p1'], 'no-order': ['c1', 'p1'] });
  });

  test('is set twice on the same generation', () => {
    const sets = [
      set('p1', 10, { uid: 'u1', from: 1, to: 2 }),
      set('p2', 11, { uid: 'u1', from: 1, to: 3 }, { region: WEST }),
    ];
    expect(violationsOf(history([creation, ...sets], { seen: account('u1', { generation: 3 }) }))).toEqual({
      'password-set-twice': ['p1', 'p2'],
      'no-order': ['p2'],
    });
  });

  test('mixes two changes in the final state', () => {
    const fields = { authSalt: 'salt 1', sealedSecrets: 'secrets 2' };
    const mixed = history([creation, set('p1', 10, { uid: 'u1', from: 1, to: 2 })], { seen: { ...second, fields } });
    expect(violationsOf(mixed)).toEqual({ 'lost-write': ['p1'], 'mixed-password': ['c1', 'p1'] });
  });

  test('mixes two changes in a read', () => {
    const fields = { authSalt: 'salt 2', sealedSecrets: 'secrets 1' };
    const operations = [
      creation,
      set('p1', 10, { uid: 'u1', from: 1, to: 2 }),
      read('r1', 12, account('u1', { fields })),
    ];
    expect(violationsOf(history(operations, { seen: second }))).toEqual({ 'mixed-password': ['c1', 'p1', 'r1'] });
  });

  test('is stored although its change was rejected', () => {
    const refused = set('p1', 10, { uid: 'u1', from: 1, to: 2 }, { outcome: 'refused' });
    const other = set('p2', 11, { uid: 'u1', from: 1, to: 3 }, { outcome: 'unknown' });
    const strange = history([creation, refused, other], { seen: second });
    expect(violationsOf(strange)).toEqual({ 'from-nobody': ['p1'], 'no-order': ['c1', 'p2'] });
  });

  test('has a lower generation in a later read', () => {
    const operations = [
      creation,
      set('p1', 10, { uid: 'u1', from: 1, to: 2 }),
      read('r1', 20, second),
      read('r2', 30, account('u1')),
    ];
    expect(violationsOf(history(operations, { seen: second }))).toEqual({ 'generation-fell': ['r1', 'r2'] });
  });

  test('has a lower generation in the final state than in a read', () => {
    const operations = [
      creation,
      set('p1', 10, { uid: 'u1', from: 1, to: 2 }, { outcome: 'unknown' }),
      read('r1', 200, second, { region: WEST }),
    ];
    expect(violationsOf(history(operations, { seen: account('u1') }))).toEqual({
      'generation-fell': ['r1', 'the end in us-east-1', 'the end in us-west-2'],
    });
  });

  test('belongs to an account that is read as verified and then as unverified', () => {
    const operations = [creation, verify('v1', 10, 'u1'), read('r1', 20, U1_VERIFIED), read('r2', 30, account('u1'))];
    expect(violationsOf(history(operations, { seen: U1_VERIFIED }))).toEqual({ 'verified-no-more': ['r1', 'r2'] });
  });
});

describe('reports a session that', () => {
  const creation = create('c1', 0, 'u1');
  const first = { seen: account('u1') };

  test('was acknowledged but is missing', () => {
    const lost = history([creation, opened('b1', 10)], { ...first, usable: [{ storedId: 's1', region: EAST }] });
    expect(violationsOf(lost)).toEqual({ 'lost-write': ['b1'] });
  });

  test('is still valid after revocation', () => {
    const back = history([creation, opened('b1', 10), ended('e1', 20)], {
      ...first,
      usable: [{ storedId: 's1', region: WEST }],
    });
    expect(violationsOf(back)).toEqual({ 'dead-token-alive': ['b1', 'e1'] });
  });

  test('is still valid after a password change', () => {
    const operations = [creation, opened('b1', 10), set('p1', 20, { uid: 'u1', from: 1, to: 2 })];
    const back = history(operations, { seen: account('u1', { generation: 2 }), usable: ['s1'] });
    expect(violationsOf(back)).toEqual({ 'dead-token-alive': ['b1', 'p1'] });
  });

  test('is still valid after account deletion', () => {
    const back = history([creation, opened('b1', 10), remove('d1', 20, 'u1')], { usable: ['s1'] });
    expect(violationsOf(back)).toEqual({ 'dead-token-alive': ['b1', 'd1'] });
  });

  test.each([
    { region: EAST, invokedAt: 26 },
    { region: WEST, invokedAt: 126 },
  ])('is accepted in $region at $invokedAt, after its revocation', ({ region, invokedAt }) => {
    const operations = [creation, opened('b1', 10), ended('e1', 20), used('x1', invokedAt, { region })];
    expect(violationsOf(history(operations, first))).toEqual({ 'dead-token-taken': ['e1', 'x1'] });
  });

  test('is valid but rejected in the other region', () => {
    const operations = [creation, opened('b1', 10), used('x1', 16, { region: WEST, outcome: 'refused' })];
    expect(violationsOf(history(operations, { ...first, usable: ['s1'] }))).toEqual({
      'valid-token-refused': ['b1', 'x1'],
    });
  });

  test('is accepted but was never created', () => {
    expect(violationsOf(history([creation, used('x1', 10)], first))).toEqual({ 'from-nobody': ['x1'] });
  });
});

describe('reports a one-time token that', () => {
  const creation = create('c1', 0, 'u1');
  const first = { seen: account('u1') };

  test('is used twice in one region', () => {
    const operations = [creation, token('b1', 10, 't1'), taken('x1', 20, 't1'), taken('x2', 22, 't1')];
    expect(violationsOf(history(operations, first))).toEqual({ 'token-used-twice': ['x1', 'x2'] });
  });

  test('is reused in the other region after the replication lag', () => {
    const operations = [
      creation,
      token('b1', 10, 't1'),
      taken('x1', 20, 't1'),
      taken('x2', 200, 't1', { region: WEST }),
    ];
    expect(violationsOf(history(operations, first))).toEqual({ 'dead-token-taken': ['x1', 'x2'] });
  });

  test('is still valid after use', () => {
    const back = history([creation, token('b1', 10, 't1'), taken('x1', 20, 't1')], { ...first, usable: ['t1'] });
    expect(violationsOf(back)).toEqual({ 'dead-token-alive': ['b1', 'x1'] });
  });

  test('is still valid after replacement', () => {
    const back = history([creation, token('b1', 10, 't1'), token('b2', 20, 't2')], { ...first, usable: ['t1', 't2'] });
    expect(violationsOf(back)).toEqual({ 'dead-token-alive': ['b1', 'b2'] });
  });

  test('stays valid together with a concurrent token of its kind', () => {
    const back = history([creation, token('b1', 10, 't1'), token('b2', 12, 't2')], { ...first, usable: ['t1', 't2'] });
    expect(violationsOf(back)).toEqual({ 'dead-token-alive': ['b1', 'b2'] });
  });

  test('is used after replacement', () => {
    const operations = [creation, token('b1', 10, 't1'), token('b2', 20, 't2'), taken('x1', 30, 't1')];
    expect(violationsOf(history(operations, { ...first, usable: ['t2'] }))).toEqual({
      'dead-token-taken': ['b2', 'x1'],
    });
  });

  test('is valid but rejected', () => {
    const operations = [creation, token('b1', 10, 't1'), taken('x1', 20, 't1', { outcome: 'refused' })];
    expect(violationsOf(history(operations, { ...first, usable: ['t1'] }))).toEqual({
      'valid-token-refused': ['b1', 'x1'],
    });
  });

  test('is unused but missing', () => {
    expect(violationsOf(history([creation, token('b1', 10, 't1')], first))).toEqual({ 'lost-write': ['b1'] });
  });
});

describe('reports no violation', () => {
  const creation = create('c1', 0, 'u1');
  const second = account('u1', { generation: 2 });
  const u2 = account('u2');

  test.each<[string, History]>([
    ['an existing account', history([creation], { seen: account('u1') })],
    ['a timed-out create that was not applied', history([create('c1', 0, 'u1', { outcome: 'unknown' })])],
    [
      'a timed-out create that was applied',
      history([create('c1', 0, 'u1', { outcome: 'unknown' })], { seen: account('u1') }),
    ],
    [
      'a timed-out create that was applied after another account was deleted',
      history([create('c0', 0, 'u0', { outcome: 'unknown' }), create('c1', 10, 'u1'), remove('d1', 20, 'u1')], {
        seen: account('u0'),
      }),
    ],
    [
      'an account that may have been replaced',
      history([creation, create('c2', 10, 'u2', { replacesUid: 'u1', outcome: 'unknown' })], { seen: u2 }),
    ],
    [
      'a verified account that was deleted before another took its place',
      history(
        [creation, verify('v1', 10, 'u1'), remove('d1', 20, 'u1'), create('c2', 30, 'u2', { replacesUid: 'u1' })],
        {
          seen: u2,
        },
      ),
    ],
    [
      'a creation that lost a race',
      history([creation, create('c2', 2, 'u2', { outcome: 'refused' })], { seen: account('u1') }),
    ],
    [
      'a timed-out password change that was applied',
      history([creation, set('p1', 10, { uid: 'u1', from: 1, to: 2 }, { outcome: 'unknown' })], { seen: second }),
    ],
    [
      'a password change that conflicts with a timed-out one',
      history(
        [
          creation,
          set('p1', 10, { uid: 'u1', from: 1, to: 2 }, { outcome: 'unknown' }),
          set('p2', 20, { uid: 'u1', from: 1, to: 3 }, { outcome: 'refused' }),
        ],
        { seen: second },
      ),
    ],
    [
      'stale reads in the other region',
      history(
        [
          creation,
          set('p1', 10, { uid: 'u1', from: 1, to: 2 }),
          read('r1', 20, second),
          read('r2', 30, account('u1'), { region: WEST }),
        ],
        {
          seen: second,
        },
      ),
    ],
    [
      'a confirmed read that was ahead of its region',
      history(
        [
          creation,
          set('p1', 6, { uid: 'u1', from: 1, to: 2 }),
          read('r1', 12, second, { region: WEST }),
          read('r2', 30, account('u1'), { region: WEST }),
        ],
        { seen: second },
      ),
    ],
    [
      'an account that is read before its deletion has replicated',
      history([creation, remove('d1', 10, 'u1'), read('r1', 30, account('u1'), { region: WEST })]),
    ],
    [
      'an account that is missing during its deletion',
      history([creation, remove('d1', 10, 'u1', { outcome: 'unknown' }), read('r1', 12, undefined, { region: WEST })]),
    ],
    [
      'a timed-out revocation that was not applied',
      history([creation, opened('b1', 10), ended('e1', 20, { outcome: 'unknown' })], {
        seen: account('u1'),
        usable: ['s1'],
      }),
    ],
    [
      'a timed-out revocation that was applied',
      history([creation, opened('b1', 10), ended('e1', 20, { outcome: 'unknown' })], { seen: account('u1') }),
    ],
    [
      'a revoked session that is accepted within the replication lag',
      history([creation, opened('b1', 10), ended('e1', 20), used('x1', 40, { region: WEST })], { seen: account('u1') }),
    ],
    [
      'a rejection that is concurrent with the revocation',
      history([creation, opened('b1', 10), ended('e1', 20), used('x1', 21, { outcome: 'refused' })], {
        seen: account('u1'),
      }),
    ],
    [
      'a token that is used once per region within the replication lag',
      history([creation, token('b1', 10, 't1'), taken('x1', 20, 't1'), taken('x2', 22, 't1', { region: WEST })], {
        seen: account('u1'),
      }),
    ],
    [
      'either of two concurrent tokens surviving',
      history([creation, token('b1', 10, 't1'), token('b2', 12, 't2')], { seen: account('u1'), usable: ['t1'] }),
    ],
    ['an expired token', history([creation, token('b1', 10, 't1', { expiresAt: 500 })], { seen: account('u1') })],
    [
      'a session of an account that is older than the history',
      history([opened('b1', 10), used('x1', 20, { region: WEST })], { usable: ['s1'] }),
    ],
  ])('for %s', (_name, sound) => {
    expect(checkHistory(sound)).toEqual([]);
  });
});
