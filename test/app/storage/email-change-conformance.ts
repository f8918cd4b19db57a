/** Conformance suite for changing an email address, through the API of a store that supports it. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { normalizeEmail } from '../../../app/domain/accounts/email-address.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../app/platform/durations.ts';
import { signOutOthers } from '../../../app/services/dbwriter/commands/sign-out.ts';
import { toJournalEntries } from '../../../app/storage/journal/entries.ts';
import { replayEntry } from '../../../app/storage/journal/replay.ts';
import type { Store } from '../../../app/storage/open.ts';
import { type AccountsService, startAccountsService } from '../../support/accounts-service.ts';
import {
  changeAddress,
  lastCode,
  operatorOf,
  requestChange,
  saltedClientOf,
  sentMails,
  unusedAddress,
} from '../../support/email-codes.ts';
import { errnoOf, plainUser, secure } from '../../support/secured-user.ts';
import { signUp, storedIdOf } from '../../support/signed-in-clients.ts';
import { CONTEXT, type StoreBacking } from '../../support/store-fixture.ts';
import { accountOf } from './records.ts';

export function describeEmailChange(name: string, open: () => Promise<StoreBacking>): void {
  describe(`${name}: a change of address`, () => {
    let service: AccountsService;
    let ana: Awaited<ReturnType<typeof plainUser>>;
    let bo: typeof ana;
    let client: typeof ana.client;
    beforeEach(async () => {
      service = await startAccountsService({ backing: await open() });
      client = saltedClientOf(service);
      ana = await plainUser(service, client);
      bo = await plainUser(service, client);
    });
    afterEach(() => service.close());

    const kBAt = async (email: string, password = 'first') =>
      ana.kBOf(await client.login({ email, password, keys: true }));
    const signInError = (email: string) => errnoOf(client.login({ email, password: 'first' }));
    const freshSession = async (email: string, password = 'first') =>
      (await client.login({ email, password })).sessionToken;
    const lastMail = async () => (await sentMails(service)).at(-1);
    const operatorCode = async (account: string, email: string) => {
      const issued = await operatorOf(service).operatorIssueEmailCode({ account, email });
      if (issued.outcome !== 'code') throw new Error(issued.outcome);
      return issued.code;
    };

    test('keeps the uid and kB, in any case of the new address, and frees the old one', async () => {
      await changeAddress(service, ana, 'Ana@Example.net');
      expect([await kBAt('Ana@Example.net'), await kBAt('ana@example.net')]).toEqual([ana.kB, ana.kB]);
      expect((await client.login({ email: 'Ana@Example.net', password: 'first' })).uid).toBe(ana.account.uid);
      expect(await signInError(ana.email)).toBe(102);
      expect((await client.createAccount(ana.credentials)).uid).not.toBe(ana.account.uid);
      expect(await kBAt(bo.email)).toBe(bo.kB);
    });

    test('takes the codes in any order and case, and an address typed differently at the end', async () => {
      const change = await requestChange(service, ana, 'Ana@example.net');
      const codes = change.codes.toReversed().map((code) => ` ${code.toLowerCase().replaceAll('-', ' ')}\n`);
      await client.changeEmail({ ...change, newEmail: 'ANA@example.net', codes });
      expect((await client.emailStatus(ana.owner)).email).toBe('Ana@example.net');
      expect(await kBAt('Ana@example.net')).toBe(ana.kB);
    });

    test('sends a code and a notice to each mailbox, and tells the devices', async () => {
      await client.putDevice(ana.owner, { name: 'Laptop', type: 'desktop' });
      (await sentMails(service)).length = 0;
      const email = await changeAddress(service, ana);
      expect(await sentMails(service)).toMatchObject([
        { kind: 'approve-new-email', to: ana.email, newEmail: email },
        { kind: 'verify-new-email', to: email },
        { kind: 'email-removed', to: ana.email, detail: ana.account.uid },
        { kind: 'email-changed', to: email },
      ]);
      expect(service.pushed.at(-1)).toMatchObject({
        devices: [{ name: 'Laptop' }],
        payload: '{"version":1,"command":"fxaccounts:profile_updated"}',
      });
    });

    test('can be undone after a password change', async () => {
      const email = await changeAddress(service, ana);
      await client.changePassword({ email, oldPassword: 'first', newPassword: 'second' });
      const owner = await freshSession(email, 'second');
      await changeAddress(service, { client, email, password: 'second', owner }, ana.email);
      expect(await kBAt(ana.email, 'second')).toBe(ana.kB);
    });

    test('lets two accounts swap their addresses', async () => {
      const parked = await changeAddress(service, ana);
      await changeAddress(service, bo, ana.email);
      await changeAddress(service, { ...ana, email: parked }, bo.email);
      expect([await kBAt(bo.email), await kBAt(ana.email)]).toEqual([ana.kB, bo.kB]);
    });

    test('keeps the recovery key and the second factor', async () => {
      const { recoveryKey, nextCode } = await secure(ana);
      const email = await changeAddress(service, ana);
      expect((await client.login({ email, password: 'first' })).verificationMethod).toBe('totp-2fa');
      const { passwordForgotToken } = await client.sendForgotCode(email);
      const code = await lastCode(service);
      const { accountResetToken } = await client.startReset(passwordForgotToken, code);
      await client.verifyResetCode(accountResetToken, nextCode());
      await client.resetAccount({ accountResetToken, email, newPassword: 'second', recoveryKey });
      const session = await client.login({ email, password: 'second', keys: true });
      await client.verifySessionCode(session.sessionToken, nextCode());
      expect(await ana.kBOf(session)).toBe(ana.kB);
    });

    test('revokes earlier reset links and reset tokens', async () => {
      const reset = await ana.startReset();
      const { passwordForgotToken } = await client.sendForgotCode(ana.email);
      const code = await lastCode(service);
      const email = await changeAddress(service, ana);
      expect(await errnoOf(client.startReset(passwordForgotToken, code))).toBe(110);
      expect(await errnoOf(client.resetAccount({ ...reset, email }))).toBe(110);
    });

    test('keeps sessions, refresh tokens and devices, but revives none', async () => {
      const { refreshTokenFor, must } = await signUp(service);
      const { id } = await client.putDevice(ana.owner, { name: 'Laptop', type: 'desktop' });
      const refreshToken = await refreshTokenFor(ana.owner);
      const revoked = await ana.login();
      await client.destroySession(revoked);
      await changeAddress(service, ana);
      expect(await client.devices(ana.owner)).toMatchObject([{ id }]);
      await must('/v1/account/devices', undefined, `Bearer ${refreshToken}`);
      expect(await errnoOf(client.sessionStatus(revoked))).toBe(110);
    });

    test('does not keep a concurrent "sign out everywhere else" from revoking the other sessions', async () => {
      const other = await ana.login();
      const { token, account } = (await service.fixture.store.sessionWithAccount(storedIdOf(ana.owner), CONTEXT)) ?? {};
      if (token === undefined || account === undefined) throw new Error('no session');
      await changeAddress(service, ana);
      await signOutOthers(service.fixture.context, { token, account });
      expect([await errnoOf(client.sessionStatus(other)), await errnoOf(client.sessionStatus(ana.owner))]).toEqual([
        110,
        'ok',
      ]);
    });

    test('queues a notice for each earlier mailbox, if a second change follows while email is down', async () => {
      const { transport, store, queue } = service.fixture;
      transport.gone = true;
      let { email } = ana;
      for (const newEmail of ['b@example.net', 'c@example.net']) {
        const codes = [await operatorCode(email, newEmail)];
        await client.changeEmail({ email, password: 'first', sessionToken: ana.owner, newEmail, codes });
        email = newEmail;
      }
      await sentMails(service);
      transport.gone = false;
      const waiting = await store.waitingMails(Math.floor(ana.clock.now / MINUTE_MS), { after: '', limit: 10 });
      await Promise.all(waiting.map(queue.tryAgain));
      const removals = (await sentMails(service)).filter(({ kind }) => kind === 'email-removed');
      expect(removals.map(({ to }) => to).sort()).toEqual([ana.email, 'b@example.net'].sort());
    });

    test('gives an address to exactly one of two racing accounts', async () => {
      const email = unusedAddress();
      const changes = [await requestChange(service, ana, email), await requestChange(service, bo, email)];
      const results = await Promise.all(changes.map((change) => errnoOf(client.changeEmail(change))));
      expect(results.toSorted()).toEqual([101, 'ok']);
      const [winner, loser] = results[0] === 'ok' ? ([ana, bo] as const) : ([bo, ana] as const);
      expect([await kBAt(email), await kBAt(loser.email)]).toEqual([winner.kB, loser.kB]);
    });

    test('wins or loses a race with a password change as a whole', async () => {
      const change = await requestChange(service, ana);
      const [moved, changed] = await Promise.all([
        errnoOf(client.changeEmail(change)),
        errnoOf(client.changePassword({ email: ana.email, oldPassword: 'first', newPassword: 'second' })),
      ]);
      expect([moved, changed].filter((result) => result === 'ok')).toHaveLength(1);
      expect(await (moved === 'ok' ? kBAt(change.newEmail) : kBAt(ana.email, 'second'))).toBe(ana.kB);
    });

    test('writes nothing if the account changed meanwhile, or if the holder of the address was verified', async () => {
      const { store } = service.fixture;
      await requestChange(service, ana);
      const read = () => store.sealedAccountByUid(ana.account.uid, CONTEXT);
      const before = await read();
      if (before?.sealedSecurity === undefined) throw new Error('no security record');
      const { generation, keysChangedAt, verifierVersion, authSalt, sealedSecurity: seen } = before;
      const change = {
        seenGeneration: generation,
        password: { generation: generation + 1, keysChangedAt, verifierVersion, authSalt, sealedSecrets: 'a.00' },
        security: { seen, sealedSecurity: 'a.00.1' },
        address: { email: bo.email, normalizedEmail: bo.email },
        replacesUid: bo.account.uid,
        events: [],
      };
      expect([
        await store.changeEmail(before, { ...change, seenGeneration: generation - 1 }),
        await store.changeEmail(before, { ...change, security: { ...change.security, seen: 'a.00.0' } }),
        await store.changeEmail(before, change),
      ]).toEqual(['conflict', 'conflict', 'email-taken']);
      expect(await read()).toEqual(before);
      expect(await kBAt(bo.email)).toBe(bo.kB);
    });

    test('keeps a stale tab from acting on the account that took the old address with the same password', async () => {
      await changeAddress(service, ana);
      const successor = await client.createAccount({ ...ana.credentials, preVerified: true });
      const stale = { email: ana.email, password: 'first', sessionToken: ana.owner };
      expect([
        await errnoOf(client.destroyAccount(stale)),
        await errnoOf(client.deleteSyncData(stale)),
        await errnoOf(client.fetchKeysWithPassword(stale)),
        await errnoOf(client.changePassword({ ...stale, oldPassword: 'first', newPassword: 'second' })),
      ]).toEqual([102, 102, 102, 102]);
      expect((await client.sessionStatus(successor.sessionToken)).uid).toBe(successor.uid);
    });

    describe('is refused', () => {
      const expectWrongCode = async (change: Parameters<typeof client.changeEmail>[0]) => {
        expect(await errnoOf(client.changeEmail(change))).toBe(105);
        expect((await client.emailStatus(change.sessionToken)).email).toBe(change.email);
      };

      test('with the code of only one mailbox, even with a second factor', async () => {
        await secure(ana);
        const change = await requestChange(service, ana);
        for (const code of change.codes)
          for (const codes of [[code], [code, code]]) await expectWrongCode({ ...change, codes });
        await client.changeEmail(change);
      });

      test('after five wrong attempts', async () => {
        const change = await requestChange(service, ana);
        const wrong = { ...change, codes: ['AAAA-AAAA-AAAA-AAAA'] };
        for (let attempt = 0; attempt < 5; attempt += 1) await expectWrongCode(wrong);
        await expectWrongCode(change);
      });

      test("with codes for another address, another account's codes, and replaced codes", async () => {
        const replaced = await requestChange(service, ana);
        const change = await requestChange(service, ana, replaced.newEmail);
        await expectWrongCode(replaced);
        await expectWrongCode({ ...change, newEmail: unusedAddress() });
        await expectWrongCode({ ...change, email: bo.email, sessionToken: bo.owner });
        await client.changeEmail(change);
      });

      test('with used codes', async () => {
        const change = await requestChange(service, ana);
        await client.changeEmail(change);
        await changeAddress(service, { ...ana, email: change.newEmail }, ana.email);
        await expectWrongCode(change);
      });

      test("after an hour with emailed codes, and after a day with the operator's", async () => {
        const change = await requestChange(service, ana);
        const ofAna = await operatorCode(ana.email, change.newEmail);
        const ofBo = await operatorCode(bo.email, 'bo@example.net');
        ana.clock.now += HOUR_MS;
        await expectWrongCode({ ...change, sessionToken: await ana.login() });
        ana.clock.now += DAY_MS - HOUR_MS - 1;
        await client.changeEmail({ ...change, codes: [ofAna], sessionToken: await ana.login() });
        ana.clock.now += 1;
        const sessionToken = await bo.login();
        await expectWrongCode({ ...bo.credentials, sessionToken, newEmail: 'bo@example.net', codes: [ofBo] });
      });

      test('after a reset', async () => {
        const change = await requestChange(service, ana);
        await client.resetAccount({ ...(await ana.startReset()), newPassword: 'first' });
        await expectWrongCode({ ...change, sessionToken: await ana.login() });
      });

      test("after an operator's lock, even once it is lifted", async () => {
        const change = await requestChange(service, ana);
        await operatorOf(service).operatorLock({ account: ana.email });
        expect(await errnoOf(client.changeEmail(change))).toBe(121);
        await operatorOf(service).operatorUnlock({ account: ana.email });
        await expectWrongCode({ ...change, sessionToken: await ana.login() });
      });

      test("with the operator's code and a session that has not passed the second factor", async () => {
        const sessionToken = await ana.login();
        await secure(ana);
        const newEmail = unusedAddress();
        const codes = [await operatorCode(ana.email, newEmail)];
        expect(await errnoOf(client.changeEmail({ ...ana.credentials, sessionToken, newEmail, codes }))).toBe(138);
        expect(await errnoOf(client.sendEmailCodes(sessionToken, newEmail))).toBe(138);
      });

      test('with a wrong password', async () => {
        expect(await errnoOf(client.changeEmail({ ...(await requestChange(service, ana)), password: 'no' }))).toBe(103);
      });

      test('with a sign-in from more than ten minutes ago', async () => {
        const change = await requestChange(service, ana);
        ana.clock.now += 10 * MINUTE_MS + 1;
        expect(await errnoOf(client.changeEmail(change))).toBe(164);
        expect(await errnoOf(client.sendEmailCodes(ana.owner, change.newEmail))).toBe(164);
      });

      test('for an address with a pasted quote', async () => {
        expect(await errnoOf(client.sendEmailCodes(ana.owner, '“ana@example.net'))).toBe(107);
      });
    });

    describe('treats the new address as a sign-up does:', () => {
      test('a verified or locked account keeps it, and gets no email', async () => {
        const locked = unusedAddress();
        await client.createAccount({ email: locked, password: 'other' });
        const change = await requestChange(service, ana, locked);
        await operatorOf(service).operatorLock({ account: locked });
        (await sentMails(service)).length = 0;
        for (const email of [bo.email.toUpperCase(), locked])
          expect(await errnoOf(client.sendEmailCodes(ana.owner, email))).toBe(101);
        expect(await errnoOf(client.changeEmail(change))).toBe(101);
        expect(await sentMails(service)).toEqual([]);
      });

      test('an unverified account loses it, but only once the codes are entered', async () => {
        const email = unusedAddress();
        const { sessionToken } = await client.createAccount({ email, password: 'other' });
        const change = await requestChange(service, ana, email);
        await client.sessionStatus(sessionToken);
        await client.changeEmail(change);
        expect(await errnoOf(client.sessionStatus(sessionToken))).toBe(110);
        expect(await kBAt(email)).toBe(ana.kB);
      });

      test('every spelling of a non-ASCII address is the same, also under a legacy key', async () => {
        const legacy = (number: number, email: string, verified: boolean) =>
          service.fixture.store.createAccount(accountOf(number, { email, normalizedEmail: email, verified }), {
            replacesUid: undefined,
            events: [],
          });
        await legacy(1, 'kept@bücher.example', true);
        await legacy(2, 'jürgen@bücher.example', false);
        expect(await errnoOf(client.sendEmailCodes(ana.owner, 'kept@xn--bcher-kva.example'))).toBe(101);
        const email = await changeAddress(service, ana, 'Jürgen@bücher.example'.normalize('NFD'));
        expect([await kBAt(email), await kBAt(normalizeEmail(email))]).toEqual([ana.kB, ana.kB]);
        expect(await client.accountStatus(accountOf(2).uid)).toEqual({ exists: false });
      });

      test("the sign-up policy applies, but not to the operator's code, which a user's request does not void", async () => {
        Object.assign(service.fixture.context, { signUpAllowlist: ['@example.net'] });
        expect(await errnoOf(client.sendEmailCodes(ana.owner, bo.email))).toBe(1100);
        const codes = [await operatorCode(ana.account.uid, 'ana@example.com')];
        const change = await requestChange(service, ana);
        await client.changeEmail({ ...change, newEmail: 'ana@example.com', codes });
        expect(await kBAt('ana@example.com')).toBe(ana.kB);
      });
    });

    test('gets no code from the operator for an account that could not finish it', async () => {
      const operator = operatorOf(service);
      const outcomeFor = async (account: string, email = unusedAddress()) =>
        (await operator.operatorIssueEmailCode({ account, email })).outcome;
      await operator.operatorInvite({ email: 'invited@example.org' });
      await client.createAccount({ email: 'unverified@example.org', password: 'first' });
      await operator.operatorLock({ account: bo.email });
      expect([
        await outcomeFor('nobody@example.org'),
        await outcomeFor('invited@example.org'),
        await outcomeFor('unverified@example.org'),
        await outcomeFor(bo.email),
        await outcomeFor(ana.email, bo.email),
      ]).toEqual(['unknown-account', 'not-active', 'not-active', 'locked', 'address-taken']);
    });

    test('by an attacker is undone by a reclaim, after which neither the password nor the mailbox helps them', async () => {
      const stolen = await changeAddress(service, ana);
      const { passwordForgotToken: heldToken } = await client.sendForgotCode(stolen);
      const heldCode = await lastCode(service);
      const operator = operatorOf(service);
      const reclaimed = await operator.operatorReclaim({ account: ana.account.uid, email: ana.email });
      expect(reclaimed).toEqual({ outcome: 'changed' });
      expect([
        await signInError(stolen),
        await errnoOf(client.sessionStatus(ana.owner)),
        await errnoOf(client.startReset(heldToken, heldCode)),
      ]).toEqual([126, 110, 110]);
      const shown = await operator.operatorShow({ account: stolen });
      expect(shown).toMatchObject({ account: { state: 'must-reset', mailbox: ana.email } });

      (await sentMails(service)).length = 0;
      const { passwordForgotToken } = await client.sendForgotCode(stolen);
      const reset = await client.startReset(passwordForgotToken, await lastCode(service));
      await client.resetAccount({ ...reset, email: stolen, newPassword: 'second' });
      const owner = await freshSession(stolen, 'second');
      await changeAddress(service, { client, email: stolen, password: 'second', owner }, ana.email);
      expect((await client.login({ email: ana.email, password: 'second' })).uid).toBe(ana.account.uid);
      expect((await sentMails(service)).filter(({ to }) => to !== ana.email)).toEqual([]);
    });

    test('sends unlock codes to the new mailbox', async () => {
      const email = await changeAddress(service, ana);
      await client.lockAccount({ email, password: 'first' });
      await client.sendUnlockCode(email);
      expect(await lastMail()).toMatchObject({ kind: 'unlock-account', to: email });
    });

    describe('after a restore of an earlier backup, and a replay of the journal in reverse order,', () => {
      /** Takes Ana's row back to the time of this call, and then replays the journal. */
      const backUp = async () => {
        const store = service.fixture.store as Store;
        const backup = await store.sealedAccountByUid(ana.account.uid, CONTEXT);
        if (backup === undefined) throw new Error('no account');
        return async () => {
          const entries = toJournalEntries(await store.eventsAfter(undefined, 100));
          await store.deleteAccount(backup, { deadAt: 0, onlyUnverified: false, events: [] });
          const retention = { sessionIdleMs: DAY_MS, deadRowsRetentionMs: 0, eventsRetentionMs: DAY_MS };
          await store.prune({ ...retention, now: ana.clock.now + HOUR_MS, rowsMax: 1000 });
          const { sealedSecurity, spelling, spellingGeneration, ...row } = backup;
          await store.createAccount(row, { replacesUid: undefined, events: [] });
          for (const entry of entries.toReversed())
            await replayEntry(entry, { store, accountsHost: 'host', now: () => ana.clock.now });
          (await sentMails(service)).length = 0;
        };
      };

      test('leaves the old address and password working, sends all email to the new mailbox, and can be repeated', async () => {
        const restore = await backUp();
        const email = await changeAddress(service, ana);
        await restore();
        const codes = [await operatorCode(ana.email, email)];
        expect(await kBAt(ana.email)).toBe(ana.kB);
        await client.sendForgotCode(ana.email);
        expect(await lastMail()).toMatchObject({ kind: 'reset-password', accountEmail: ana.email });
        const change = await requestChange(service, { ...ana, owner: await ana.login() }, email);
        await client.changeEmail({ ...change, codes });
        expect(await kBAt(email)).toBe(ana.kB);
        await client.destroyAccount({ email, password: 'first' });
        expect(new Set((await sentMails(service)).map(({ to }) => to))).toEqual(new Set([email]));
      });

      test('sends the link for a forced reset, and the notice of a deletion, to the new mailbox', async () => {
        const restore = await backUp();
        const email = await changeAddress(service, ana);
        await client.changePassword({ email, oldPassword: 'first', newPassword: 'second' });
        await restore();
        expect(await signInError(ana.email)).toBe(126);
        const { passwordForgotToken } = await client.sendForgotCode(ana.email);
        const reset = await client.startReset(passwordForgotToken, await lastCode(service));
        await client.resetAccount({ ...reset, email: ana.email, newPassword: 'third' });
        await operatorOf(service).operatorDelete({ account: ana.email });
        const mails = await sentMails(service);
        expect(mails.map(({ kind }) => kind)).toEqual(expect.arrayContaining(['reset-password', 'account-deleted']));
        expect(mails.filter(({ to }) => to !== email)).toEqual([]);
      });
    });
  });
}
