/** Store-level conformance suite for accounts, including concurrent callers. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { liveOneTimeToken, liveSession } from '../../../app/storage/live-tokens.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import type { SealedAccountRecord } from '../../../app/storage/records.ts';
import {
  accountOf,
  CREATED_AT,
  deviceOf,
  emailOf,
  eventOf,
  freshRecords,
  passwordOf,
  REQUESTER,
  sessionOf,
  tokenOf,
} from './records.ts';
import { type SuiteOptions, sequentialTest, toleratingLostResponses } from './suite.ts';

/** A store with a private event feed. Its other data may be shared between tests. */
export interface OpenedStore {
  readonly store: AccountStore;
  close(): Promise<void>;
}

export const RACERS = 10;

/** Runs `RACERS` calls concurrently. */
export function racing<Value>(start: (index: number) => Promise<Value>): Promise<Value[]> {
  return Promise.all(Array.from({ length: RACERS }, (_, index) => start(index)));
}

/** Counts how often each outcome occurs. */
export function countOutcomes(results: readonly string[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const result of results) counts[result] = (counts[result] ?? 0) + 1;
  return counts;
}

export function describeAccountOperations(
  name: string,
  open: () => Promise<OpenedStore>,
  options: SuiteOptions = {},
): void {
  const it = sequentialTest(options);
  const orLost = toleratingLostResponses(options);
  describe(`${name}: accounts`, () => {
    let opened: OpenedStore;
    let store: AccountStore;
    beforeEach(async () => {
      freshRecords();
      opened = await open();
      ({ store } = opened);
    });
    afterEach(() => opened.close());

    const kinds = async () => (await store.eventsAfter(undefined, 100)).map(({ kind }) => kind);
    const alive = { now: CREATED_AT, maxIdleMs: 1000 };
    const isLive = async (storedId: string) =>
      liveSession(await store.sessionWithAccount(storedId, REQUESTER), alive) !== undefined;
    const create = async (number: number, changes = {}) => {
      const account = accountOf(number, changes);
      expect(await store.createAccount(account, { replacesUid: undefined, events: [] })).toBe('created');
      return account;
    };
    /** An account with a session, a device and a key fetch token. */
    const createWithCredentials = async (number: number, changes = {}) => {
      const account = await create(number, changes);
      const session = sessionOf(number, account);
      await store.createSession(session, { normalizedEmail: account.normalizedEmail, events: [] });
      await store.registerDevice(deviceOf(number, session));
      await store.createOneTimeToken(tokenOf('keyFetchToken', number, account), account);
      return { account, session };
    };

    describe('the security record', () => {
      const set = (account: SealedAccountRecord, seen: string | undefined, sealed: string) => {
        const events = [{ kind: 'security', uid: account.uid, at: CREATED_AT, details: { sealed } }] as const;
        return store.setSecurity(account, { seen, sealedSecurity: sealed, events });
      };
      const read = async (account: SealedAccountRecord) =>
        (await store.confirmedAccount(account, REQUESTER))?.sealedSecurity;

      test('is changed by only one of several concurrent callers', async () => {
        const account = await create(1);
        for (const version of [1, 2]) {
          const seen = await read(account);
          const results = await racing((index) => orLost(set(account, seen, `a.0${index}.${version}`)));
          if (!results.includes('lost')) expect(results).toContain('set');
          const stored = await read(account);
          expect(results.filter((_, index) => stored !== `a.0${index}.${version}`)).not.toContain('set');
        }
      });

      it('emits an event only when it is set, and is hidden from readers', async () => {
        const account = await create(1);
        expect([await set(account, undefined, 'a.00.1'), await set(account, 'other', 'a.00.2')]).toEqual([
          'set',
          'conflict',
        ]);
        expect(await kinds()).toEqual(['security']);
        expect(await store.accountByUid(account.uid, REQUESTER)).not.toHaveProperty('sealedSecurity');
      });

      it.each(['deleted', 'replaced'])('of a %s account does not pass to the next one', async (ending) => {
        const old = await create(1);
        await set(old, undefined, 'a.00.1');
        if (ending === 'deleted')
          await store.deleteAccount(old, { deadAt: CREATED_AT, onlyUnverified: false, events: [] });
        const next = accountOf(2, { normalizedEmail: old.normalizedEmail });
        await store.createAccount(next, { replacesUid: ending === 'replaced' ? old.uid : undefined, events: [] });
        expect(await read(next)).toBeUndefined();
        expect([await set(old, undefined, 'a.00.2'), await set(next, undefined, 'a.00.3')]).toEqual([
          'conflict',
          'set',
        ]);
      });
    });
    const expectDeleted = async (account: SealedAccountRecord, number: number) => {
      const { uid } = account;
      expect(await store.accountByUid(uid, REQUESTER)).toBeUndefined();
      expect(await store.sealedAccountByUid(uid, REQUESTER)).toBeUndefined();
      expect(await store.confirmedAccount(account, REQUESTER)).toBeUndefined();
      expect(await store.devicesOf(account)).toEqual([]);
      expect(await isLive(sessionOf(number, account).storedId)).toBe(false);
      const token = tokenOf('keyFetchToken', number, account);
      expect(await store.takeOneTimeToken('keyFetchToken', token.storedId, { deadAt: CREATED_AT })).toBe(false);
    };

    it('finds an account by uid and email, with encrypted fields only in the sealed record', async () => {
      const account = await create(1);
      const { sealedSecrets, sealedEmailCode, sealedUnlockCode, ...readable } = account;
      expect(await store.accountByUid(account.uid, REQUESTER)).toEqual(readable);
      expect(await store.accountByEmail(account.normalizedEmail, REQUESTER)).toEqual(readable);
      expect(await store.sealedAccountByUid(account.uid, REQUESTER)).toEqual(account);
      expect(await store.sealedAccountByEmail(account.normalizedEmail, REQUESTER)).toEqual(account);
      expect(await store.confirmedAccount(account, REQUESTER)).toEqual(account);
    });

    it('returns undefined for an unknown uid or email', async () => {
      const account = await create(1);
      expect(await store.accountByUid('00'.repeat(16), REQUESTER)).toBeUndefined();
      expect(await store.accountByEmail(accountOf(2).normalizedEmail, REQUESTER)).toBeUndefined();
      expect(await store.sealedAccountByEmail('', REQUESTER)).toBeUndefined();
      expect(await store.confirmedAccount({ ...account, uid: '00'.repeat(16) }, REQUESTER)).toBeUndefined();
    });

    test('exactly one concurrent create gets an email, and only its account is readable', async () => {
      const results = await racing((index) =>
        store.createAccount(accountOf(index, { normalizedEmail: emailOf('one') }), {
          replacesUid: undefined,
          events: [eventOf('verified', accountOf(index))],
        }),
      );
      expect(countOutcomes(results)).toEqual({ created: 1, 'email-taken': RACERS - 1 });
      const winner = accountOf(results.indexOf('created'));
      expect((await store.accountByEmail(emailOf('one'), REQUESTER))?.uid).toBe(winner.uid);
      expect((await store.eventsAfter(undefined, 100)).map(({ uid }) => uid)).toEqual([winner.uid]);
      for (const index of results.keys()) {
        const found = await store.accountByUid(accountOf(index).uid, REQUESTER);
        expect(found !== undefined).toBe(accountOf(index).uid === winner.uid);
      }
    });

    it('replacing an unverified account removes it with its sessions, tokens and devices', async () => {
      const { account } = await createWithCredentials(1);
      const next = accountOf(2, { normalizedEmail: account.normalizedEmail });
      expect(await store.createAccount(next, { replacesUid: account.uid, events: [] })).toBe('created');
      await expectDeleted(account, 1);
      expect((await store.accountByEmail(account.normalizedEmail, REQUESTER))?.uid).toBe(next.uid);
    });

    it('never replaces a verified account', async () => {
      const { account, session } = await createWithCredentials(1, { verified: true });
      const next = accountOf(2, { normalizedEmail: account.normalizedEmail });
      for (const replacesUid of [account.uid, undefined, '00'.repeat(16)]) {
        expect(await store.createAccount(next, { replacesUid, events: [eventOf('verified', next)] })).toBe(
          'email-taken',
        );
      }
      expect((await store.accountByEmail(account.normalizedEmail, REQUESTER))?.uid).toBe(account.uid);
      expect(await isLive(session.storedId)).toBe(true);
      expect(await store.devicesOf(account)).toHaveLength(1);
      expect(await kinds()).toEqual([]);
    });

    it('a failed create leaves the account that it would have replaced intact', async () => {
      const { account, session } = await createWithCredentials(1);
      const holder = await create(2);
      const next = accountOf(3, { normalizedEmail: holder.normalizedEmail });
      expect(await store.createAccount(next, { replacesUid: account.uid, events: [] })).toBe('email-taken');
      expect(await store.sealedAccountByUid(account.uid, REQUESTER)).toEqual(account);
      expect(await isLive(session.storedId)).toBe(true);
    });

    test('exactly one concurrent replacement of an unverified account succeeds', async () => {
      const old = await create(99);
      const results = await racing((index) =>
        store.createAccount(accountOf(index, { normalizedEmail: old.normalizedEmail }), {
          replacesUid: old.uid,
          events: [],
        }),
      );
      expect(countOutcomes(results)).toEqual({ created: 1, 'email-taken': RACERS - 1 });
      expect((await store.accountByEmail(old.normalizedEmail, REQUESTER))?.uid).toBe(
        accountOf(results.indexOf('created')).uid,
      );
    });

    test('exactly one of a concurrent replacement and verification succeeds, in either order', async () => {
      for (let round = 0; round < 10; round += 1) {
        const old = await create(round);
        const next = accountOf(100 + round, { normalizedEmail: old.normalizedEmail });
        const claim = () => orLost(store.createAccount(next, { replacesUid: old.uid, events: [] }));
        const verify = () => orLost(store.markVerified(old, { unlock: false, events: [eventOf('verified', old)] }));
        const [claimed, verified] =
          round % 2 === 0
            ? await Promise.all([claim(), verify()])
            : await Promise.all([verify(), claim()]).then(([second, first]) => [first, second] as const);
        const holder = await store.accountByEmail(old.normalizedEmail, REQUESTER);
        if (holder?.uid === next.uid) {
          expect(['created', 'lost']).toContain(claimed);
          expect(['unknown-account', 'lost']).toContain(verified);
          expect(holder.verified).toBe(false);
        } else {
          expect(['email-taken', 'lost']).toContain(claimed);
          expect(['verified', 'lost']).toContain(verified);
          expect(holder).toMatchObject({ uid: old.uid, verified: true });
        }
      }
    });

    it('setPassword updates all password fields and nothing else', async () => {
      const account = await create(1, { verified: true });
      const password = passwordOf(7, CREATED_AT + 5);
      const seen = { seenGeneration: CREATED_AT, password, events: [eventOf('reset', account)] };
      expect(await store.setPassword(account, seen)).toBe('set');
      expect(await store.sealedAccountByUid(account.uid, REQUESTER)).toEqual({ ...account, ...password });
      expect(await kinds()).toEqual(['reset']);
    });

    test('stores exactly one concurrent password change per generation, with its event', async () => {
      const account = await create(1);
      const results = await racing((index) =>
        store.setPassword(account, {
          seenGeneration: CREATED_AT,
          password: passwordOf(index, CREATED_AT + 1 + index),
          events: [eventOf('reset', account, CREATED_AT + index)],
        }),
      );
      expect(countOutcomes(results)).toEqual({ set: 1, 'generation-moved': RACERS - 1 });
      const winner = results.indexOf('set');
      expect(await store.sealedAccountByUid(account.uid, REQUESTER)).toMatchObject(
        passwordOf(winner, CREATED_AT + 1 + winner),
      );
      expect((await store.eventsAfter(undefined, 100)).map(({ at }) => at)).toEqual([CREATED_AT + winner]);
    });

    it('setPassword revokes older tokens and devices, including those created late with the old generation', async () => {
      const { account, session } = await createWithCredentials(1);
      const set = { seenGeneration: CREATED_AT, password: passwordOf(1, CREATED_AT + 1), events: [] };
      expect(await store.setPassword(account, set)).toBe('set');
      expect(await isLive(session.storedId)).toBe(false);
      expect(await store.devicesOf(account)).toEqual([]);
      const fetch = tokenOf('keyFetchToken', 1, account);
      expect(await store.takeOneTimeToken('keyFetchToken', fetch.storedId, { deadAt: CREATED_AT })).toBe(false);
      const late = sessionOf(2, account);
      await store.createSession(late, { normalizedEmail: account.normalizedEmail, events: [] });
      const lateToken = tokenOf('accountResetToken', 2, account);
      await store.createOneTimeToken(lateToken, account);
      expect(await isLive(late.storedId)).toBe(false);
      const found = await store.oneTimeTokenWithAccount('accountResetToken', lateToken.storedId, REQUESTER);
      expect(liveOneTimeToken(found, { now: CREATED_AT })).toBeUndefined();
      const fresh = sessionOf(3, account, { generation: CREATED_AT + 1 });
      await store.createSession(fresh, { normalizedEmail: account.normalizedEmail, events: [] });
      expect(await isLive(fresh.storedId)).toBe(true);
    });

    it('setPassword rejects a deleted account and emits no event', async () => {
      const account = await create(1);
      await store.deleteAccount(account, { deadAt: CREATED_AT, onlyUnverified: false, events: [] });
      const set = {
        seenGeneration: CREATED_AT,
        password: passwordOf(1, CREATED_AT + 1),
        events: [eventOf('reset', account)],
      };
      expect(await store.setPassword(account, set)).toBe('unknown-account');
      expect(await store.setPassword({ ...account, uid: '00'.repeat(16) }, set)).toBe('unknown-account');
      expect(await kinds()).toEqual([]);
    });

    it('stores re-encrypted secrets only if the old ones are unchanged', async () => {
      const account = await create(1);
      await store.resealSecrets(account, { seen: 'a.00', sealedSecrets: 'b.11' });
      expect((await store.sealedAccountByUid(account.uid, REQUESTER))?.sealedSecrets).toBe(account.sealedSecrets);
      await store.resealSecrets(account, { seen: account.sealedSecrets, sealedSecrets: 'b.11' });
      expect((await store.sealedAccountByUid(account.uid, REQUESTER))?.sealedSecrets).toBe('b.11');
    });

    it('stores an email spelling only for the current generation', async () => {
      const account = await create(1);
      const spelling = emailOf('PERSON1');
      await store.rememberSpelling(account, { generation: CREATED_AT, spelling });
      const remembered = { spelling, spellingGeneration: CREATED_AT };
      expect(await store.sealedAccountByEmail(account.normalizedEmail, REQUESTER)).toEqual({
        ...account,
        ...remembered,
      });
      // A password change without a spelling keeps the previous generation's.
      const password = passwordOf(1, CREATED_AT + 1);
      await store.setPassword(account, { seenGeneration: CREATED_AT, password, events: [] });
      await store.rememberSpelling(account, { generation: CREATED_AT, spelling: emailOf('late') });
      expect(await store.confirmedAccount(account, REQUESTER)).toEqual({ ...account, ...password, ...remembered });
      const newSpelling = { spelling: emailOf('person1'), spellingGeneration: CREATED_AT + 2 };
      const next = { ...passwordOf(2, CREATED_AT + 2), ...newSpelling };
      await store.setPassword(account, { seenGeneration: CREATED_AT + 1, password: next, events: [] });
      expect(await store.sealedAccountByUid(account.uid, REQUESTER)).toEqual({ ...account, ...next });
    });

    test('exactly one concurrent verification succeeds and emits an event', async () => {
      const account = await create(1);
      const results = await racing(() =>
        store.markVerified(account, { unlock: false, events: [eventOf('verified', account)] }),
      );
      expect(countOutcomes(results)).toEqual({ verified: 1, 'already-verified': RACERS - 1 });
      expect(await kinds()).toEqual(['verified']);
    });

    it('verification unlocks only on request, even if the account is already verified', async () => {
      const account = await create(1);
      const lock = { lockedAt: CREATED_AT, sealedUnlockCode: 'a.01' };
      await store.lockAccount(account, lock);
      await store.markVerified(account, { unlock: false, events: [] });
      expect(await store.sealedAccountByUid(account.uid, REQUESTER)).toMatchObject({ verified: true, ...lock });
      expect(await store.markVerified(account, { unlock: true, events: [] })).toBe('already-verified');
      expect(await store.sealedAccountByUid(account.uid, REQUESTER)).toMatchObject({
        lockedAt: null,
        sealedUnlockCode: null,
      });
    });

    test('exactly one concurrent lock stores its code, and unlocking is idempotent', async () => {
      const account = await create(1);
      const results = await racing((index) =>
        store.lockAccount(account, { lockedAt: CREATED_AT + index, sealedUnlockCode: `a.0${index}` }),
      );
      expect(countOutcomes(results)).toEqual({ locked: 1, 'already-locked': RACERS - 1 });
      const winner = results.indexOf('locked');
      const locked = { lockedAt: CREATED_AT + winner, sealedUnlockCode: `a.0${winner}` };
      expect(await store.sealedAccountByUid(account.uid, REQUESTER)).toMatchObject(locked);
      await store.unlockAccount(account);
      await store.unlockAccount(account);
      expect((await store.accountByUid(account.uid, REQUESTER))?.lockedAt).toBeNull();
    });

    it('sets a missing locale but never replaces one', async () => {
      const account = await create(1, { locale: null });
      await store.backfillLocale(account, 'pt-BR');
      await store.backfillLocale(account, 'en');
      expect((await store.accountByUid(account.uid, REQUESTER))?.locale).toBe('pt-BR');
    });

    test('exactly one concurrent deletion succeeds, emits an event and frees the email', async () => {
      const { account } = await createWithCredentials(1, { verified: true });
      const options = { deadAt: CREATED_AT, onlyUnverified: false, events: [eventOf('delete', account)] };
      const results = await racing(() => store.deleteAccount(account, options));
      expect(countOutcomes(results)).toEqual({ deleted: 1, 'unknown-account': RACERS - 1 });
      expect(await kinds()).toEqual(['delete']);
      await expectDeleted(account, 1);
      await create(2, { normalizedEmail: account.normalizedEmail });
    });

    it('late writes do not restore a deleted account', async () => {
      const { account, session } = await createWithCredentials(1);
      await store.deleteAccount(account, { deadAt: CREATED_AT, onlyUnverified: false, events: [] });
      await store.touchSession(session.storedId, { lastAccessAt: CREATED_AT + 1, userAgent: 'late' });
      await store.backfillLocale(account, 'en');
      await store.unlockAccount(account);
      await store.resealSecrets(account, { seen: account.sealedSecrets, sealedSecrets: 'b.11' });
      await store.createOneTimeToken(tokenOf('passwordChangeToken', 5, account), account);
      const lateSession = sessionOf(6, account);
      await store.createSession(lateSession, { normalizedEmail: account.normalizedEmail, events: [] });
      const verify = { unlock: true, events: [eventOf('verified', account)] };
      expect(await store.markVerified(account, verify)).toBe('unknown-account');
      expect(await store.lockAccount(account, { lockedAt: 1, sealedUnlockCode: 'a.01' })).toBe('unknown-account');
      await expectDeleted(account, 1);
      expect(await isLive(lateSession.storedId)).toBe(false);
      expect(await kinds()).toEqual([]);
    });

    it('onlyUnverified does not delete a verified account', async () => {
      const { account, session } = await createWithCredentials(1, { verified: true });
      const options = { deadAt: CREATED_AT, onlyUnverified: true, events: [eventOf('delete', account)] };
      expect(await store.deleteAccount(account, options)).toBe('verified-account');
      expect(await isLive(session.storedId)).toBe(true);
      expect(await kinds()).toEqual([]);
    });
  });
}
