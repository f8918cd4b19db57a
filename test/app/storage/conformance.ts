/** Command-level conformance suite. It runs on every store, both in process and through a dbwriter. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import type { CommandInput, CommandOutcome } from '../../../app/dbwriter-protocol/table.ts';
import { storedTokenId } from '../../../app/domain/accounts/sealing.ts';
import { deriveToken } from '../../../app/domain/accounts/tokens.ts';
import { liveSession } from '../../../app/storage/live-tokens.ts';
import { CONTEXT, proofOf, SESSION_IDLE_MS, type StoreFixture, stretched } from '../../support/store-fixture.ts';
import { emailOf, freshRecords } from './records.ts';
import { type SuiteOptions, sequentialTest, toleratingLostResponses } from './suite.ts';

const RACERS = 10;

export function describeStoreConformance(
  name: string,
  open: () => Promise<StoreFixture>,
  options: SuiteOptions = {},
): void {
  const it = sequentialTest(options);
  const orLost = toleratingLostResponses(options);
  describe(name, () => {
    let fixture: StoreFixture;
    /** The email as typed, and its normalized form. */
    let email: string;
    let normalized: string;
    beforeEach(async () => {
      freshRecords();
      email = emailOf('Somebody', 'Example.org');
      normalized = emailOf('somebody');
      fixture = await open();
    });
    afterEach(async () => {
      await fixture.close();
    });

    const racing = <Value>(start: (index: number) => Promise<Value>) =>
      Promise.all(Array.from({ length: RACERS }, (_, index) => start(index)));

    const create = async (changes: Partial<CommandInput<'createAccount'>> = {}) => {
      const created = await fixture.writer.createAccount({
        email,
        password: await stretched('secret'),
        preVerified: true,
        wantsKeys: true,
        mail: {},
        request: CONTEXT,
        ...changes,
      });
      if (created.outcome !== 'created') throw new Error(created.outcome);
      return created;
    };
    const credentials = async (password = 'secret') => {
      const account = await fixture.reader.accountByEmail(normalized, CONTEXT);
      const uid = account?.uid ?? '';
      return { uid, email: normalized, password: await stretched(password, account?.authSalt), request: CONTEXT };
    };
    const login = async (password = 'secret') =>
      fixture.writer.login({ ...(await credentials(password)), wantsKeys: false });
    const sessionOf = async (token: string) => {
      const storedId = storedTokenId(deriveToken('sessionToken', Buffer.from(token, 'hex')).tokenId.toString('hex'));
      return liveSession(await fixture.reader.sessionWithAccount(storedId, CONTEXT), {
        now: fixture.clock.now,
        maxIdleMs: SESSION_IDLE_MS,
      });
    };
    const startChange = async () => {
      const started = await fixture.writer.startPasswordChange(await credentials());
      if (started.outcome !== 'started') throw new Error(started.outcome);
      return started;
    };
    const finishChange = async (token: string, password: string) =>
      fixture.writer.finishPasswordChange({
        proof: proofOf('passwordChangeToken', token, 'POST', '/v1/password/change/finish'),
        password: await stretched(password),
        wrapKb: '11'.repeat(32),
        wantsSession: false,
        wantsKeys: false,
        request: CONTEXT,
      });
    const forgot = async () => {
      const sent = await fixture.writer.sendForgotCode({ email, mail: {}, request: CONTEXT });
      const mail = fixture.mails.at(-1);
      if (sent.outcome !== 'sent' || mail?.kind !== 'reset-password') throw new Error(sent.outcome);
      return { token: sent.passwordForgotToken, code: mail.code };
    };
    const verifyForgot = (token: string, code: string) =>
      fixture.writer.verifyForgotCode({
        proof: proofOf('passwordForgotToken', token, 'POST', '/v1/password/forgot/verify_code'),
        code,
        notify: true,
        request: CONTEXT,
      });
    const reset = async (token: string, password: string) =>
      fixture.writer.resetAccount({
        proof: proofOf('accountResetToken', token, 'POST', '/v1/account/reset'),
        password: await stretched(password),
        wantsSession: true,
        wantsKeys: true,
        request: CONTEXT,
      });
    const fetchKeys = (token: string) =>
      fixture.writer.fetchKeys({ proof: proofOf('keyFetchToken', token, 'GET', '/v1/account/keys'), request: CONTEXT });
    const outcomes = (all: readonly { outcome: string }[]) => all.map(({ outcome }) => outcome).sort();
    const kinds = async () => (await fixture.store.eventsAfter(undefined, 100)).map(({ kind }) => kind);

    test('concurrent verified sign-ups with one email create exactly one account', async () => {
      const password = await stretched('secret');
      const input = { email, password, preVerified: true, wantsKeys: false, mail: {}, request: CONTEXT };
      const all = await racing(() => fixture.writer.createAccount(input));
      expect(outcomes(all)).toEqual(['created', ...Array.from({ length: RACERS - 1 }, () => 'email-taken')].sort());
    });

    test('concurrent sign-ups over an unverified account leave one account with valid sessions', async () => {
      await create({ preVerified: false });
      const password = await stretched('other');
      const all = await racing(() =>
        fixture.writer.createAccount({
          email,
          password,
          preVerified: false,
          wantsKeys: false,
          mail: {},
          request: CONTEXT,
        }),
      );
      const account = await fixture.reader.accountByEmail(normalized, CONTEXT);
      const created = all.filter(
        (one): one is Extract<CommandOutcome<'createAccount'>, { outcome: 'created' }> => one.outcome === 'created',
      );
      expect(created.length).toBeGreaterThan(0);
      const alive = await Promise.all(
        created.map(async ({ uid, session }) => ({ uid, live: await sessionOf(session.sessionToken) })),
      );
      expect(alive.filter(({ live }) => live !== undefined).map(({ uid }) => uid)).toEqual([account?.uid]);
    });

    it('replacing an unverified account assigns a new uid and revokes the old tokens', async () => {
      const first = await create({ preVerified: false });
      const second = await create({ preVerified: false });
      expect(second.uid).not.toBe(first.uid);
      expect(await sessionOf(first.session.sessionToken)).toBeUndefined();
      expect(await sessionOf(second.session.sessionToken)).toHaveProperty('account.uid', second.uid);
      expect(await fixture.reader.accountByUid(first.uid, CONTEXT)).toBeUndefined();
    });

    it('replacing an unverified account raises the generation, even if the clock went back', async () => {
      await create({ preVerified: false });
      const before = await fixture.reader.accountByEmail(normalized, CONTEXT);
      fixture.clock.now -= 60_000;
      const { session } = await create({ preVerified: false });
      const after = await fixture.reader.accountByEmail(normalized, CONTEXT);
      expect(after?.generation).toBe((before?.generation ?? 0) + 1);
      expect(after?.createdAt).toBe(fixture.clock.now);
      expect(await sessionOf(session.sessionToken)).toHaveProperty('account.uid', after?.uid);
    });

    test('replacing and verifying the same account cannot both succeed', async () => {
      const race = async (contested: string) => {
        const first = await create({ email: contested, preVerified: false });
        const mail = fixture.mails.at(-1);
        if (mail?.kind !== 'verify-email') throw new Error('no mail');
        const password = await stretched('other');
        const [verified, created] = await Promise.all([
          orLost(fixture.writer.verifyEmail({ uid: first.uid, code: mail.code, request: CONTEXT })),
          fixture.writer.createAccount({
            email: contested,
            password,
            preVerified: false,
            wantsKeys: false,
            mail: {},
            request: CONTEXT,
          }),
        ]);
        const account = await fixture.reader.accountByEmail(contested, CONTEXT);
        const verification = verified === 'lost' ? verified : verified.outcome;
        if (account?.uid === first.uid) {
          expect(['verified', 'lost']).toContain(verification);
          expect(created.outcome).toBe('email-taken');
          expect(account.verified).toBe(true);
        } else {
          expect(['unknown-account', 'lost']).toContain(verification);
          expect(created.outcome).toBe('created');
          expect(account).toMatchObject({ verified: false });
        }
      };
      for (let round = 0; round < 5; round += 1) await race(emailOf(`round${round}`));
    });

    test('exactly one concurrent use of a password change token sets its password', async () => {
      await create();
      const { passwordChangeToken } = await startChange();
      const all = await racing((index) => finishChange(passwordChangeToken, `new ${index}`));
      expect(outcomes(all)).toEqual([...Array.from({ length: RACERS - 1 }, () => 'invalid-token'), 'password-set']);
      const winner = all.findIndex(({ outcome }) => outcome === 'password-set');
      expect((await login(`new ${winner}`)).outcome).toBe('session');
      expect((await login(`new ${(winner + 1) % RACERS}`)).outcome).toBe('wrong-password');
    });

    test('exactly one of a concurrent password change and reset succeeds', async () => {
      await create();
      const { passwordChangeToken } = await startChange();
      const { token, code } = await forgot();
      const verified = await verifyForgot(token, code);
      if (verified.outcome !== 'verified') throw new Error(verified.outcome);
      const all = await Promise.all([
        finishChange(passwordChangeToken, 'changed'),
        reset(verified.accountResetToken, 'reset'),
      ]);
      expect(outcomes(all)).toEqual(['invalid-token', 'password-set']);
    });

    it('a password change raises the generation and revokes older tokens, even if the clock went back', async () => {
      const created = await create();
      const { passwordChangeToken, keyFetchToken } = await startChange();
      const before = await fixture.reader.accountByEmail(normalized, CONTEXT);
      fixture.clock.now -= 60_000;
      expect((await finishChange(passwordChangeToken, 'new')).outcome).toBe('password-set');
      const after = await fixture.reader.accountByEmail(normalized, CONTEXT);
      expect(after?.generation).toBe((before?.generation ?? 0) + 1);
      expect(after?.keysChangedAt).toBe(before?.keysChangedAt);
      expect(await sessionOf(created.session.sessionToken)).toBeUndefined();
      expect((await fetchKeys(keyFetchToken)).outcome).toBe('invalid-token');
      expect((await finishChange(passwordChangeToken, 'again')).outcome).toBe('invalid-token');
    });

    it('a reset updates keysChangedAt, issues a new session and revokes the old ones', async () => {
      const created = await create();
      const before = await fixture.reader.accountByEmail(normalized, CONTEXT);
      fixture.clock.now += 5000;
      const { token, code } = await forgot();
      const verified = await verifyForgot(token, code);
      if (verified.outcome !== 'verified') throw new Error(verified.outcome);
      const set = await reset(verified.accountResetToken, 'new');
      if (set.outcome !== 'password-set') throw new Error(set.outcome);
      const after = await fixture.reader.accountByEmail(normalized, CONTEXT);
      expect(after?.keysChangedAt).toBe(after?.generation);
      expect(after?.keysChangedAt).toBeGreaterThan(before?.keysChangedAt ?? 0);
      expect(await sessionOf(created.session.sessionToken)).toBeUndefined();
      expect(await sessionOf(set.session?.sessionToken ?? '')).toHaveProperty('account.uid', created.uid);
      expect((await fetchKeys(set.session?.keyFetchToken ?? '')).outcome).toBe('keys');
    });

    test('exactly one concurrent use of a key fetch token gets the keys', async () => {
      const { session } = await create();
      const all = await racing(() => fetchKeys(session.keyFetchToken ?? ''));
      expect(outcomes(all)).toEqual([...Array.from({ length: RACERS - 1 }, () => 'invalid-token'), 'keys']);
    });

    it('a key fetch token is not consumed while the account is unverified', async () => {
      const { session, uid } = await create({ preVerified: false });
      expect((await fetchKeys(session.keyFetchToken ?? '')).outcome).toBe('unverified-account');
      await fixture.store.markVerified({ uid, normalizedEmail: normalized }, { unlock: false, events: [] });
      expect((await fetchKeys(session.keyFetchToken ?? '')).outcome).toBe('keys');
    });

    test('concurrent wrong codes count the tries down to 0, and the correct code still works', async () => {
      await create();
      const { token, code } = await forgot();
      const all = await racing(() => verifyForgot(token, '00'.repeat(16)));
      const tries = all.flatMap((one) => (one.outcome === 'wrong-code' ? [one.tries] : []));
      expect(tries.sort()).toEqual([...Array(all.length - 2).fill(0), 1, 2]);
      expect((await verifyForgot(token, code)).outcome).toBe('verified');
    });

    test('exactly one concurrent use of the correct code gets a reset token', async () => {
      await create();
      const { token, code } = await forgot();
      const all = await racing(() => verifyForgot(token, code));
      expect(outcomes(all).filter((outcome) => outcome === 'verified')).toHaveLength(1);
    });

    it('a reset code works only with the token of its own request', async () => {
      await create();
      const first = await forgot();
      const second = await forgot();
      expect((await verifyForgot(first.token, second.code)).outcome).toBe('wrong-code');
    });

    it('a new forgot token leaves the older one valid', async () => {
      await create();
      const first = await forgot();
      const second = await forgot();
      expect((await verifyForgot(first.token, first.code)).outcome).toBe('verified');
      expect((await verifyForgot(second.token, second.code)).outcome).toBe('verified');
    });

    it('rejects expired tokens', async () => {
      await create();
      const { token, code } = await forgot();
      const { passwordChangeToken } = await startChange();
      fixture.clock.now += 15 * 60_000;
      expect((await finishChange(passwordChangeToken, 'new')).outcome).toBe('invalid-token');
      fixture.clock.now += 45 * 60_000;
      expect((await verifyForgot(token, code)).outcome).toBe('invalid-token');
    });

    test('concurrent registrations on one session create exactly one device', async () => {
      const { session, uid } = await create();
      const proof = proofOf('sessionToken', session.sessionToken, 'POST', '/v1/account/device');
      const all = await racing((index) =>
        fixture.writer.putDevice({ proof, device: { name: `device ${index}`, type: 'desktop' }, request: CONTEXT }),
      );
      expect(outcomes(all)).toEqual(['registered', ...Array.from({ length: RACERS - 1 }, () => 'session-has-device')]);
      expect(await fixture.reader.devicesOf({ uid, normalizedEmail: normalized })).toHaveLength(1);
    });

    it('moving a device frees its old session', async () => {
      const { session, uid } = await create();
      const second = await login();
      if (second.outcome !== 'session') throw new Error(second.outcome);
      const put = (token: string, device: CommandInput<'putDevice'>['device']) =>
        fixture.writer.putDevice({
          proof: proofOf('sessionToken', token, 'POST', '/v1/account/device'),
          device,
          request: CONTEXT,
        });
      const registered = await put(session.sessionToken, {
        name: 'one',
        type: 'desktop',
        pushCallback: 'https://push.example/1',
      });
      if (registered.outcome !== 'registered') throw new Error(registered.outcome);
      expect((await put(second.session.sessionToken, { id: registered.id, pushCallback: '' })).outcome).toBe('updated');
      fixture.clock.now += 1;
      expect((await put(session.sessionToken, { name: 'two', type: 'mobile' })).outcome).toBe('registered');
      const devices = await fixture.reader.devicesOf({ uid, normalizedEmail: normalized });
      expect(devices.map(({ device }) => [device.name, device.pushCallback])).toEqual([
        ['one', null],
        ['two', null],
      ]);
      expect((await put(session.sessionToken, { id: registered.id, name: 'three' })).outcome).toBe(
        'session-has-device',
      );
      expect((await put(session.sessionToken, { id: 'ab'.repeat(16), name: 'three' })).outcome).toBe('unknown-device');
    });

    it('destroying a device revokes its session, and vice versa', async () => {
      const { session, uid } = await create();
      const second = await login();
      if (second.outcome !== 'session') throw new Error(second.outcome);
      const { sessionToken } = second.session;
      const put = (token: string) =>
        fixture.writer.putDevice({
          proof: proofOf('sessionToken', token, 'POST', '/v1/account/device'),
          device: { name: 'one', type: 'desktop' },
          request: CONTEXT,
        });
      const registered = await put(sessionToken);
      if (registered.outcome !== 'registered') throw new Error(registered.outcome);
      const proof = proofOf('sessionToken', session.sessionToken, 'POST', '/v1/account/device/destroy');
      expect((await fixture.writer.destroyDevice({ proof, id: registered.id, request: CONTEXT })).outcome).toBe(
        'destroyed',
      );
      expect(await sessionOf(sessionToken)).toBeUndefined();
      expect((await fixture.writer.destroyDevice({ proof, id: registered.id, request: CONTEXT })).outcome).toBe(
        'unknown-device',
      );
      await put(session.sessionToken);
      const destroy = proofOf('sessionToken', session.sessionToken, 'POST', '/v1/session/destroy');
      expect((await fixture.writer.destroySession({ proof: destroy, request: CONTEXT })).outcome).toBe('destroyed');
      expect(await fixture.reader.devicesOf({ uid, normalizedEmail: normalized })).toEqual([]);
    });

    it('a later touch does not restore a revoked session', async () => {
      const { session } = await create();
      const proof = proofOf('sessionToken', session.sessionToken, 'POST', '/v1/session/destroy');
      expect((await fixture.writer.destroySession({ proof, request: CONTEXT })).outcome).toBe('destroyed');
      expect((await fixture.writer.touchSession({ proof, request: CONTEXT })).outcome).toBe('invalid-token');
      const { tokenId } = deriveToken('sessionToken', Buffer.from(session.sessionToken, 'hex'));
      await fixture.store.touchSession(storedTokenId(tokenId.toString('hex')), {
        lastAccessAt: fixture.clock.now + 1,
        userAgent: 'late',
      });
      expect(await sessionOf(session.sessionToken)).toBeUndefined();
    });

    it('a session can revoke only sessions of its own account', async () => {
      const { uid, session } = await create();
      const stranger = await create({ email: emailOf('stranger') });
      const second = await login();
      if (second.outcome !== 'session') throw new Error(second.outcome);
      const proof = proofOf('sessionToken', session.sessionToken, 'POST', '/v1/session/destroy');
      const idOf = (token: string) => deriveToken('sessionToken', Buffer.from(token, 'hex')).tokenId.toString('hex');
      const end = (token: string) =>
        fixture.writer.destroySession({ proof, otherTokenId: idOf(token), request: CONTEXT });
      expect((await end(stranger.session.sessionToken)).outcome).toBe('invalid-token');
      expect((await end(second.session.sessionToken)).outcome).toBe('destroyed');
      expect(await sessionOf(second.session.sessionToken)).toBeUndefined();
      expect(await sessionOf(stranger.session.sessionToken)).toHaveProperty('account.uid', stranger.uid);
      expect(await sessionOf(session.sessionToken)).toHaveProperty('account.uid', uid);
    });

    it('deleting an account hides it, frees its email and revokes its tokens', async () => {
      const { session, uid } = await create();
      expect((await fixture.writer.destroyAccount(await credentials('wrong'))).outcome).toBe('wrong-password');
      expect((await fixture.writer.destroyAccount(await credentials())).outcome).toBe('destroyed');
      expect(await fixture.reader.accountByEmail(normalized, CONTEXT)).toBeUndefined();
      expect(await fixture.reader.accountByUid(uid, CONTEXT)).toBeUndefined();
      expect(await sessionOf(session.sessionToken)).toBeUndefined();
      expect((await fetchKeys(session.keyFetchToken ?? '')).outcome).toBe('invalid-token');
      expect(await fixture.store.markVerified({ uid, normalizedEmail: normalized }, { unlock: true, events: [] })).toBe(
        'unknown-account',
      );
      expect((await create()).uid).not.toBe(uid);
    });

    it('an idle session expires unless it has a device', async () => {
      const idle = await create();
      const used = await login();
      const held = await login();
      if (used.outcome !== 'session' || held.outcome !== 'session') throw new Error('no session');
      const device = proofOf('sessionToken', held.session.sessionToken, 'POST', '/v1/account/device');
      await fixture.writer.putDevice({ proof: device, device: { name: 'one', type: 'desktop' }, request: CONTEXT });
      fixture.clock.now += SESSION_IDLE_MS - 1;
      const touch = proofOf('sessionToken', used.session.sessionToken, 'GET', '/v1/recovery_email/status');
      expect((await fixture.writer.touchSession({ proof: touch, request: CONTEXT })).outcome).toBe('touched');
      fixture.clock.now += 2;
      expect(await sessionOf(idle.session.sessionToken)).toBeUndefined();
      expect(await sessionOf(used.session.sessionToken)).toHaveProperty('account.uid', idle.uid);
      expect(await sessionOf(held.session.sessionToken)).toHaveProperty('account.uid', idle.uid);
    });

    it('emits events once and in order, and resumes from a cursor', async () => {
      await create({ mail: { service: 'sync' } });
      const { passwordChangeToken } = await startChange();
      await racing((index) => finishChange(passwordChangeToken, `new ${index}`));
      expect(await kinds()).toEqual(['verified', 'login', 'passwordChange']);
      const [first, ...others] = await fixture.store.eventsAfter(undefined, 100);
      expect(first?.details).toEqual({ email, locale: 'en' });
      expect(await fixture.store.eventsAfter(first?.cursor, 100)).toEqual(others);
      fixture.clock.now -= 60_000;
      await create({ email: emailOf('later') });
      expect(await kinds()).toEqual(['verified', 'login', 'passwordChange', 'verified']);
    });

    it('emits no event for a rejected command', async () => {
      await create();
      const password = await stretched('x');
      await fixture.writer.createAccount({
        email,
        password,
        preVerified: true,
        wantsKeys: false,
        mail: {},
        request: CONTEXT,
      });
      await fixture.writer.destroyAccount(await credentials('wrong'));
      expect(await kinds()).toEqual(['verified']);
    });
  });
}
