/** Tests how claims are compared with a stored user, including the precedence of rejections. */

import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import {
  decideUser,
  type KnownUser,
  RETIRED_GENERATION,
  type UserClaims,
} from '../../../../app/domain/assignments/decide-user.ts';

const OPEN = { newUsers: true };
const KNOWN: KnownUser = {
  generation: 1000n,
  keysChangedAt: 800n,
  clientState: 'aa',
  oldClientStates: ['bb'],
  hasNode: true,
};

function claims(generation: number | bigint, keysChangedAt: number, clientState: string): UserClaims {
  return { generation: BigInt(generation), keysChangedAt: BigInt(keysChangedAt), clientState };
}

describe('an unknown user', () => {
  test('is assigned with the claimed values', () =>
    expect(decideUser(undefined, claims(5, 4, 'cc'), OPEN)).toEqual({
      decision: 'assign',
      user: claims(5, 4, 'cc'),
    }));
  test('gets a non-final rejection if new users are disabled, since another region may know the user', () =>
    expect(decideUser(undefined, claims(5, 4, 'cc'), { newUsers: false })).toEqual({
      decision: 'refuse',
      refusal: 'new-users-disabled',
      isFinal: false,
    }));
});

describe('a user with generation 1000, keysChangedAt 800, client state aa and previous state bb', () => {
  test.each([
    // Columns: name, claims (generation, keysChangedAt, client state), expected result.
    ['is accepted with the same claims', claims(1000, 800, 'aa'), 'accept'],
    ['is accepted without a generation', claims(0, 800, 'aa'), 'accept'],
    ['is updated with a newer generation', claims(1001, 800, 'aa'), claims(1001, 800, 'aa')],
    ['is updated with newer keys and generation', claims(1001, 1001, 'aa'), claims(1001, 1001, 'aa')],
    ['gets a higher generation from newer keys alone', claims(0, 1200, 'aa'), claims(1200, 1200, 'aa')],
    ['keeps the generation if the newer keys predate it', claims(0, 900, 'aa'), claims(1000, 900, 'aa')],
  ])('%s', (_what, claimed, expected) => {
    const decision = decideUser(KNOWN, claimed, OPEN);
    expect(decision).toEqual(expected === 'accept' ? { decision: 'accept' } : { decision: 'raise', user: expected });
  });

  test.each([
    ['keys newer than the claimed generation', claims(850, 900, 'aa'), 'keys-newer-than-generation'],
    [
      'keys newer than the generation, ahead of a stale client state',
      claims(850, 900, 'bb'),
      'keys-newer-than-generation',
    ],
    ['an empty client state', claims(1001, 1001, ''), 'empty-client-state'],
    ['an empty client state, ahead of an old generation', claims(1, 800, ''), 'empty-client-state'],
    ['a previous client state', claims(1001, 1001, 'bb'), 'stale-client-state'],
    ['a new client state of the same generation', claims(1000, 1000, 'cc'), 'client-state-without-generation'],
    ['a new client state without newer keys', claims(1001, 800, 'cc'), 'client-state-without-keys'],
    ['a new client state without a generation or newer keys', claims(0, 800, 'cc'), 'client-state-without-keys'],
    ['a previous client state without a generation', claims(0, 1001, 'bb'), 'stale-client-state'],
    ['an old generation', claims(999, 800, 'aa'), 'old-generation'],
    ['an old generation, ahead of old keys', claims(999, 700, 'aa'), 'old-generation'],
    ['old keys', claims(1000, 799, 'aa'), 'old-keys'],
    ['a missing keysChangedAt', claims(1000, 0, 'aa'), 'old-keys'],
  ])('is rejected for %s', (_what, claimed, refusal) =>
    expect(decideUser(KNOWN, claimed, OPEN)).toMatchObject({ decision: 'refuse', refusal }),
  );

  test('gets a new record for a new client state with newer keys and generation', () =>
    expect(decideUser(KNOWN, claims(1001, 1001, 'cc'), OPEN)).toEqual({
      decision: 'assign',
      user: claims(1001, 1001, 'cc'),
    }));
  test('stays rejected for an old generation if the node is gone', () =>
    expect(decideUser({ ...KNOWN, hasNode: false }, claims(999, 800, 'aa'), OPEN)).toMatchObject({
      refusal: 'old-generation',
    }));
  test('gets a new record with the stored claims if the node is gone', () =>
    expect(decideUser({ ...KNOWN, hasNode: false }, claims(0, 800, 'aa'), OPEN)).toEqual({
      decision: 'assign',
      user: claims(1000, 800, 'aa'),
    }));
});

describe('a retired user', () => {
  const RETIRED = { ...KNOWN, generation: RETIRED_GENERATION };
  test.each([0n, 2n ** 53n, RETIRED_GENERATION - 1n, RETIRED_GENERATION])(
    'is rejected at generation %s',
    (generation) =>
      expect(decideUser(RETIRED, claims(generation, 800, 'aa'), OPEN)).toMatchObject({ refusal: 'old-generation' }),
  );
});

const time = fc.bigInt({ min: 0n, max: 5n });
const anyClaims = fc.record({
  generation: time,
  keysChangedAt: time,
  clientState: fc.constantFrom('', 'aa', 'bb', 'cc'),
});
const anyKnown = fc.record({
  generation: time,
  keysChangedAt: time,
  clientState: fc.constantFrom('', 'aa', 'bb', 'cc'),
  oldClientStates: fc.subarray(['aa', 'bb', 'cc']),
  hasNode: fc.boolean(),
});

test('stored values never decrease, and accepted claims are accepted again', () =>
  fc.assert(
    fc.property(anyKnown, anyClaims, (known, claimed) => {
      const decided = decideUser(known, claimed, OPEN);
      if (decided.decision === 'accept' || decided.decision === 'refuse') return;
      const { user } = decided;
      expect(user.generation >= known.generation && user.keysChangedAt >= known.keysChangedAt).toBe(true);
      const after = { ...user, oldClientStates: known.oldClientStates, hasNode: true };
      expect(decideUser(after, claimed, OPEN)).toEqual({ decision: 'accept' });
    }),
  ));

test('a final rejection holds for any newer stored state', () =>
  fc.assert(
    fc.property(anyKnown, anyClaims, anyClaims, (known, claimed, newer) => {
      const decided = decideUser(known, claimed, OPEN);
      const since = decideUser(known, newer, OPEN);
      if (decided.decision !== 'refuse' || !decided.isFinal) return;
      if (since.decision !== 'raise' && since.decision !== 'assign') return;
      const isOther = since.user.clientState !== known.clientState;
      const oldClientStates = isOther ? [...known.oldClientStates, known.clientState] : known.oldClientStates;
      const after = { ...since.user, oldClientStates, hasNode: true };
      expect(decideUser(after, claimed, OPEN).decision).toBe('refuse');
    }),
  ));
