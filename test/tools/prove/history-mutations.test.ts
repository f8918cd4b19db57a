/**
 * Mutation tests for the history checker: it accepts histories from a correct store, and identifies the operation after
 * any single mutation.
 */

import { beforeAll, describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { checkHistory } from '../../../tools/prove/history/check.ts';
import type {
  FinalAccount,
  FinalState,
  History,
  ObservedAccount,
  Operation,
  ReadAccount,
  Rule,
  SessionUse,
  TokenUse,
} from '../../../tools/prove/history/history.ts';
import { FAULTS, type Fault } from './simulated/wire.ts';
import { runOnSimulatedStore } from './simulated/workloads.ts';

const SEEDS = [1, 2, 3, 4, 5, 6];
const FAULT_SEEDS_MAX = 20;
/** The simulation is slow when other tests load the host. */
const TEST_TIMEOUT_MS = 120_000;

let histories: readonly History[] = [];
beforeAll(async () => {
  histories = await Promise.all(SEEDS.map((seed) => runOnSimulatedStore({ seed })));
}, TEST_TIMEOUT_MS);

test('histories from a correct store have no violations, even with unknown outcomes', () => {
  expect(histories.flatMap(checkHistory)).toEqual([]);
  const outcomes = new Set(
    histories.flatMap(({ operations }) => operations.map(({ kind, outcome }) => `${kind} ${outcome}`)),
  );
  for (const kind of ['create', 'verify', 'set-password', 'delete', 'session-birth', 'session-death', 'token-birth'])
    expect([...outcomes]).toEqual(expect.arrayContaining([`${kind} ok`, `${kind} unknown`]));
});

/** A mutated history, with the rule and operation that the checker must report. */
interface Change {
  readonly operation: string;
  readonly rule: Rule;
  readonly changed: History;
}

type Mutation = (history: History) => readonly Change[];

const MUTATIONS: Readonly<Record<string, Mutation>> = {
  'an acknowledged account is gone': (history) =>
    survivingAccounts(history).map(({ email, uid }) => ({
      operation: creationIdOf(history, uid),
      rule: 'lost-write',
      changed: withFinalAccounts(history, email, () => ({ seen: undefined })),
    })),
  'an account is gone in one region': (history) =>
    survivingAccounts(history).map(({ email, uid, region }) => ({
      operation: creationIdOf(history, uid),
      rule: 'regions-differ',
      changed: withFinalAccounts(history, email, (end) => (end.region === region ? { seen: undefined } : {})),
    })),
  'a rejected create is reported as successful': (history) =>
    refused(history, 'create')
      .filter(({ email }) => finalAccountOf(history, email) !== undefined)
      .map((one) => ({
        operation: one.id,
        rule: 'duplicate-claim',
        changed: withOperation(history, { ...one, outcome: 'ok' }),
      })),
  'a rejected password change is reported as successful': (history) =>
    refused(history, 'set-password').map((one) => ({
      operation: one.id,
      rule: 'no-order',
      changed: withOperation(history, { ...one, outcome: 'ok' }),
    })),
  'a verification is lost': (history) =>
    acknowledged(history, 'verify')
      .filter(({ uid, email }) => finalAccountOf(history, email)?.uid === uid)
      .map(({ id, email }) => ({
        operation: id,
        rule: 'lost-write',
        changed: withSeen(history, email, { verified: false }),
      })),
  'a deleted account reappears': (history) =>
    acknowledged(history, 'delete').flatMap(({ id, uid, email }) => {
      const birth = acknowledged(history, 'create').find((one) => one.uid === uid);
      if (birth === undefined) return [];
      const { generation, fields } = birth.password;
      const seen = { uid, verified: false, generation, fields };
      return [
        {
          operation: id,
          rule: 'lost-write',
          changed: withFinalAccounts(history, email, () => ({ seen, opens: true, inDirectory: true })),
        },
      ];
    }),
  'the last password change is lost': (history) =>
    lastSets(history).map(({ set, before }) => ({
      operation: set.id,
      rule: 'lost-write',
      changed: withSeen(history, set.email, { generation: before.generation, fields: before.fields }),
    })),
  'fields of two password changes are mixed': (history) =>
    lastSets(history).map(({ set, before }) => {
      const { authSalt = '' } = before.fields;
      return {
        operation: set.id,
        rule: 'mixed-password',
        changed: withSeen(history, set.email, { fields: { ...set.password.fields, authSalt } }),
      };
    }),
  'an account has no working password': (history) =>
    survivingAccounts(history).map(({ email, uid }) => ({
      operation: creationIdOf(history, uid),
      rule: 'nobody-can-log-in',
      changed: withFinalAccounts(history, email, () => ({ opens: false })),
    })),
  'an account is not found by its uid': (history) =>
    survivingAccounts(history).map(({ email, uid, region }) => ({
      operation: creationIdOf(history, uid),
      rule: 'claim-without-directory',
      changed: withFinalAccounts(history, email, (end) => ({ inDirectory: end.region !== region })),
    })),
  'an older generation is read after a newer one': (history) =>
    lastSets(history).map(({ set, before }) => {
      const { uid, region } = set;
      const seen = { uid, verified: false, generation: before.generation, fields: before.fields };
      const late = { ...afterAll(history, region), kind: 'read-account', email: set.email, seen } satisfies ReadAccount;
      const newer = { ...seen, generation: set.password.generation, fields: set.password.fields };
      const early = {
        ...late,
        ...before,
        id: 'before',
        seen: newer,
        invokedAt: late.invokedAt - 2,
        completedAt: late.invokedAt - 1,
      };
      return { operation: 'added', rule: 'generation-fell', changed: withMore(history, [early, late]) };
    }),
  'a revoked token is valid': (history) =>
    deadTokens(history).map(({ id, storedId }) => ({
      operation: id,
      rule: 'dead-token-alive',
      changed: withToken(history, storedId, true),
    })),
  'a revoked session is accepted': (history) =>
    acknowledged(history, 'session-death')
      .filter(({ storedId }) => wasCreated(history, storedId))
      .map(({ storedId, region }) => {
        const use = { ...afterAll(history, region), kind: 'session-use', storedId } satisfies SessionUse;
        return { operation: use.id, rule: 'dead-token-taken', changed: withMore(history, [use]) };
      }),
  'a valid token is missing': (history) =>
    survivingSessions(history).map(({ id, storedId }) => ({
      operation: id,
      rule: 'lost-write',
      changed: withToken(history, storedId, false),
    })),
  'a valid session is rejected': (history) =>
    survivingSessions(history).map(({ storedId, region }) => {
      const use = {
        ...afterAll(history, region),
        kind: 'session-use',
        storedId,
        outcome: 'refused',
      } satisfies SessionUse;
      return { operation: use.id, rule: 'valid-token-refused', changed: withMore(history, [use]) };
    }),
  'a one-time token is used twice': (history) =>
    acknowledged(history, 'token-use').map((one) => {
      const again = {
        ...one,
        id: 'added',
        invokedAt: one.completedAt,
        completedAt: one.completedAt + 1,
      } satisfies TokenUse;
      return { operation: one.id, rule: 'token-used-twice', changed: withMore(history, [again]) };
    }),
};

describe('the checker reports the rule and operation when', () => {
  test.each(Object.entries(MUTATIONS))('%s', async (_name, mutate) => {
    const changes = histories.flatMap(mutate);
    expect(changes.length).toBeGreaterThan(3);
    await fc.assert(
      fc.property(fc.nat(changes.length - 1), (place) => {
        const change = changes[place];
        if (change === undefined) throw new RangeError('fast-check exceeded its bound');
        const named = checkHistory(change.changed).some(
          ({ rule, operations }) => rule === change.rule && operations.includes(change.operation),
        );
        expect({ ...change, changed: undefined, named }).toMatchObject({ named: true });
      }),
      { numRuns: 20 },
    );
  });
});

describe('the checker detects a store with the bug', () => {
  /** One rule that each injected bug must violate. */
  const BREAKS: Readonly<Record<Fault, Rule>> = {
    'claims-decided-per-region': 'duplicate-claim',
    'verified-is-replaced': 'replaced-and-verified',
    'password-set-unconditionally': 'password-set-twice',
    'password-fields-mixed': 'mixed-password',
    'sealed-for-another-generation': 'nobody-can-log-in',
    'claim-without-directory': 'claim-without-directory',
    'claims-forgotten': 'lost-write',
    'sessions-forgotten': 'lost-write',
    'refusals-unconfirmed': 'valid-token-refused',
    'reads-go-back': 'generation-fell',
    'token-taken-twice': 'token-used-twice',
    'deaths-stay-in-their-region': 'dead-token-alive',
    'older-tokens-live-on': 'dead-token-alive',
    'unknown-told-as-refused': 'from-nobody',
  };

  test.each(FAULTS)(
    '%s',
    async (fault) => {
      for (let seed = 1; seed <= FAULT_SEEDS_MAX; seed += 1) {
        const violations = checkHistory(await runOnSimulatedStore({ seed, fault }));
        if (violations.some(({ rule }) => rule === BREAKS[fault])) return;
      }
      throw new Error(`none of ${FAULT_SEEDS_MAX} histories violates ${BREAKS[fault]}`);
    },
    TEST_TIMEOUT_MS,
  );
});

type OfKind<Kind extends Operation['kind']> = Extract<Operation, { kind: Kind }>;

function ofKind<Kind extends Operation['kind']>({ operations }: History, kind: Kind): readonly OfKind<Kind>[] {
  return operations.filter((one): one is OfKind<Kind> => one.kind === kind);
}

function acknowledged<Kind extends Operation['kind']>(history: History, kind: Kind): readonly OfKind<Kind>[] {
  return ofKind(history, kind).filter(({ outcome }) => outcome === 'ok');
}

/**
 * Returns rejected operations, skipping emails with unknown outcomes, for which a mutation could still be a valid
 * history.
 */
function refused<Kind extends 'create' | 'set-password'>(history: History, kind: Kind): readonly OfKind<Kind>[] {
  const unclear = new Set<string>();
  for (const one of history.operations) if ('email' in one && one.outcome === 'unknown') unclear.add(one.email);
  return history.operations.filter(
    (one): one is OfKind<Kind> =>
      one.kind === kind && one.outcome === 'refused' && 'email' in one && !unclear.has(one.email),
  );
}

function finalAccountOf({ final }: History, email: string): ObservedAccount | undefined {
  return final.accounts.find((end) => end.email === email)?.seen;
}

/** Returns the acknowledged accounts in the final state that no operation may have removed. */
function survivingAccounts(history: History) {
  const mayBeOver = new Set(
    history.operations.flatMap((one) => {
      if (one.outcome !== 'ok' && one.outcome !== 'unknown') return [];
      if (one.kind === 'delete') return [one.uid];
      return one.kind === 'create' && one.replacesUid !== undefined ? [one.replacesUid] : [];
    }),
  );
  return acknowledged(history, 'create').filter(
    ({ uid, email }) => finalAccountOf(history, email)?.uid === uid && !mayBeOver.has(uid),
  );
}

function creationIdOf(history: History, uid: string): string {
  return ofKind(history, 'create').find((one) => one.uid === uid)?.id ?? '';
}

/** Returns the acknowledged password changes in the final state, each with the previous password. */
function lastSets(history: History) {
  return acknowledged(history, 'set-password').flatMap((set) => {
    const end = finalAccountOf(history, set.email);
    if (end?.uid !== set.uid || end.generation !== set.password.generation) return [];
    const makers = [...acknowledged(history, 'create'), ...acknowledged(history, 'set-password')];
    const before = makers.find(({ uid, password }) => uid === set.uid && password.generation === set.seenGeneration);
    return before === undefined ? [] : [{ set, before: before.password }];
  });
}

function deadTokens(history: History) {
  const dead = [...acknowledged(history, 'session-death'), ...acknowledged(history, 'token-use')];
  return dead.filter(({ storedId }) => wasCreated(history, storedId));
}

function wasCreated(history: History, storedId: string): boolean {
  return [...acknowledged(history, 'session-birth'), ...acknowledged(history, 'token-birth')].some(
    (birth) => birth.storedId === storedId,
  );
}

/** Returns the valid sessions in the final state that no operation may have revoked. */
function survivingSessions(history: History) {
  const mayBeOver = new Set(ofKind(history, 'session-death').map(({ storedId }) => storedId));
  const usable = new Set(history.final.tokens.flatMap(({ usable: stands, storedId }) => (stands ? [storedId] : [])));
  const certain = new Map(
    survivingAccounts(history).map(({ uid, email }) => [uid, finalAccountOf(history, email)?.generation]),
  );
  const unclear = new Set(
    ofKind(history, 'set-password').flatMap(({ outcome, uid }) => (outcome === 'unknown' ? [uid] : [])),
  );
  return acknowledged(history, 'session-birth').filter(
    ({ storedId, uid, generation }) =>
      usable.has(storedId) && !mayBeOver.has(storedId) && certain.get(uid) === generation && !unclear.has(uid),
  );
}

/** Returns the common fields of an operation appended after all others. */
function afterAll({ final }: History, region: string) {
  const invokedAt = final.at + 10_000;
  return { id: 'added', region, invokedAt, completedAt: invokedAt + 1, outcome: 'ok' as const };
}

function withMore(history: History, operations: readonly Operation[]): History {
  return { ...history, operations: [...history.operations, ...operations] };
}

function withOperation(history: History, operation: Operation): History {
  return { ...history, operations: history.operations.map((one) => (one.id === operation.id ? operation : one)) };
}

function withFinal(history: History, changes: Partial<FinalState>): History {
  return { ...history, final: { ...history.final, ...changes } };
}

function withFinalAccounts(
  history: History,
  email: string,
  change: (end: FinalAccount) => Partial<FinalAccount>,
): History {
  const accounts = history.final.accounts.map((end) => (end.email === email ? { ...end, ...change(end) } : end));
  return withFinal(history, { accounts });
}

function withSeen(history: History, email: string, changes: Partial<ObservedAccount>): History {
  return withFinalAccounts(history, email, ({ seen }) => (seen === undefined ? {} : { seen: { ...seen, ...changes } }));
}

function withToken(history: History, storedId: string, usable: boolean): History {
  const tokens = history.final.tokens.map((end) => (end.storedId === storedId ? { ...end, usable } : end));
  return withFinal(history, { tokens });
}
