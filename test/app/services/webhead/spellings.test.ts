/**
 * Tests sign-in with different spellings of an email address. The password is salted with one spelling, and clients
 * that use another get a hint.
 */

import { createHash, randomBytes } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../../app/client/client.ts';
import { findAccountByAddress } from '../../../../app/storage/account-lookup.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { CONTEXT, PUBLIC_URL, proofOf } from '../../../support/store-fixture.ts';
import { STORES } from '../../../support/stores.ts';
import { accountOf } from '../../storage/records.ts';

const OLD = 'the old one';
const NEW = 'the new one';

describe.each(STORES)('with $name', ({ open }) => {
  let accounts: AccountsService;
  let stored: string;
  let typed: string;
  beforeEach(async () => {
    accounts = await startAccountsService({ backing: await open(), limits: true, remote: true });
    stored = `Ana.${randomBytes(6).toString('hex')}@Example.org`;
    typed = stored.toLowerCase();
  });
  afterEach(() => accounts.close());

  const post = async (path: string, payload: object, authorization?: string) => {
    const headers = authorization === undefined ? {} : { authorization };
    const { statusCode, body } = await accounts.app.inject({ method: 'POST', url: path, payload, headers });
    return { status: statusCode, body: JSON.parse(body) };
  };
  /** Derives a stand-in authPW, salted with the address as clients do. */
  const authPwOf = (email: string, password: string) =>
    createHash('sha256').update(`${email}:${password}`).digest('hex');
  const login = (email: string, password: string) =>
    post('/v1/account/login', { email, authPW: authPwOf(email, password) });
  /** Signs in like a legacy client that sends no original address and follows every hint. */
  const signIn = async (email: string, password: string): Promise<number> => {
    const { status, body } = await login(email, password);
    return body.errno === 120 ? signIn(body.email, password) : (body.errno ?? status);
  };
  const signUp = (email = stored) =>
    post('/v1/account/create', { email, authPW: authPwOf(email, OLD), preVerified: true });
  const mailedCode = () => {
    const mail = accounts.fixture.mails.findLast(({ kind }) => kind === 'reset-password');
    return mail !== undefined && 'code' in mail ? mail.code : '';
  };
  /** Resets the password without reporting which spelling salted it. */
  const reset = async ({ asked, salted }: { asked: string; salted: string }) => {
    const { passwordForgotToken } = (await post('/v1/password/forgot/send_code', { email: asked })).body;
    const verify = '/v1/password/forgot/verify_code';
    const codeProof = proofOf('passwordForgotToken', passwordForgotToken, 'POST', verify);
    const { accountResetToken } = (await post(verify, { code: mailedCode() }, codeProof.authorization)).body;
    const body = { authPW: authPwOf(salted, NEW) };
    const payload = JSON.stringify(body);
    const resetProof = proofOf('accountResetToken', accountResetToken, 'POST', '/v1/account/reset', payload);
    expect((await post('/v1/account/reset', body, resetProof.authorization)).status).toBe(200);
  };
  /**
   * Changes the password as fxa-js-client 0.1 does: the old password uses the hinted spelling, and the new one uses the
   * typed spelling.
   */
  const change = async (email: string) => {
    const start = (spelling: string) =>
      post('/v1/password/change/start', { email: spelling, oldAuthPW: authPwOf(spelling, OLD) });
    const refused = await start(email);
    const { body } = refused.body.errno === 120 ? await start(refused.body.email) : refused;
    const finish = '/v1/password/change/finish';
    const { authorization } = proofOf('passwordChangeToken', body.passwordChangeToken, 'POST', finish);
    const set = { authPW: authPwOf(email, NEW), wrapKb: '0'.repeat(64) };
    expect((await post(finish, set, authorization)).status).toBe(200);
  };

  test('after a reset in a different case, that spelling signs in and is then hinted to others', async () => {
    await signUp();
    await reset({ asked: typed, salted: typed });
    expect(accounts.fixture.mails.map(({ to }) => to)).toEqual([stored, stored]);
    expect((await login(typed, NEW)).status).toBe(200);
    expect(await login(stored, NEW)).toMatchObject({ body: { errno: 120, email: typed } });
    expect(await signIn(stored.toUpperCase(), NEW)).toBe(200);
    expect(await signIn(stored, OLD)).toBe(103);
  });

  test.each([
    ['as typed in the request', () => ({ asked: typed, salted: typed })],
    ['as stored', () => ({ asked: typed, salted: stored })],
    ['in a different spelling from the request', () => ({ asked: stored, salted: typed })],
  ])(
    'after a reset salted with the address %s, every likely spelling works and the old password fails',
    async (_, how) => {
      await signUp();
      await reset(how());
      expect(await signIn(stored, OLD)).toBe(103);
      expect(await signIn(how().asked, OLD)).toBe(103);
      accounts.fixture.clock.now += 16 * 60_000;
      expect(await signIn(how().salted, NEW)).toBe(200);
      expect(await signIn(stored, NEW)).toBe(200);
      expect(await signIn(typed, NEW)).toBe(200);
    },
  );

  test('an unconfirmed spelling is inferred from the reset request', async () => {
    await signUp();
    await reset({ asked: typed, salted: typed });
    expect(await signIn(stored, NEW)).toBe(200);
  });

  test.each([
    ['in lower case', () => typed],
    ['as it is stored', () => stored],
  ])('after a change with the address %s, every spelling works and the old password fails', async (_, how) => {
    await signUp();
    await change(how());
    expect(await signIn(stored, OLD)).toBe(103);
    expect(await signIn(stored, NEW)).toBe(200);
    expect(await signIn(typed, NEW)).toBe(200);
    expect(await signIn(stored.toUpperCase(), NEW)).toBe(200);
  });

  test('following a hint does not count as a guess, but real guesses are limited', async () => {
    await signUp();
    for (let times = 0; times < 6; times += 1) expect(await signIn(typed, OLD)).toBe(200);
    // A typo counts once per spelling, which still leaves an attempt for the correct password.
    expect(await signIn(typed, 'a slip')).toBe(103);
    expect(await signIn(typed, OLD)).toBe(200);
    const guesses = [];
    for (let guess = 0; guess < 4; guess += 1) guesses.push((await login(typed, `guess ${guess}`)).body.errno);
    expect(guesses).toEqual([120, 120, 114, 114]);
  });

  test('the client library reports its spelling, so the next sign-in gets the right hint', async () => {
    const client = createAccountsClient({
      url: PUBLIC_URL,
      now: () => accounts.fixture.clock.now,
      fetch: async (input, init) => {
        const { pathname, search } = new URL(String(input));
        const { body, statusCode } = await accounts.app.inject({
          method: init?.method === 'POST' ? 'POST' : 'GET',
          url: pathname + search,
          headers: init?.headers as Record<string, string>,
          ...(typeof init?.body === 'string' ? { payload: init.body } : {}),
        });
        return new Response(body, { status: statusCode });
      },
    });
    await client.createAccount({ email: stored, password: OLD, preVerified: true });
    const { passwordForgotToken } = await client.sendForgotCode(stored);
    const accountResetToken = await client.verifyForgotCode(passwordForgotToken, mailedCode());
    await expect(
      client.resetAccount({ accountResetToken, email: 'bob@example.org', newPassword: NEW }),
    ).rejects.toMatchObject({ errno: 107 });
    await client.resetAccount({ accountResetToken, email: typed, newPassword: NEW });
    const { sessionToken } = await client.login({ email: stored, password: NEW });
    await client.changePassword({ email: stored, oldPassword: NEW, newPassword: OLD, sessionToken });
    await client.login({ email: stored, password: OLD });
    await client.destroyAccount({ email: stored.toUpperCase(), password: OLD });
    expect(await client.accountExists(stored)).toBe(false);
  });

  describe('an address with a non-ASCII domain', () => {
    const unicode = 'ana@b\u00fccher.example';
    const encoded = 'ana@xn--bcher-kva.example';
    const uidOf = async (email: string) => (await findAccountByAddress(accounts.fixture.reader, email, CONTEXT))?.uid;
    /** Stores an account under its unconverted address, as earlier releases did. */
    const claim = async (number: number, email: string, verified: boolean) => {
      const account = accountOf(number, { email, normalizedEmail: email, verified });
      expect(await accounts.fixture.store.createAccount(account, { replacesUid: undefined, events: [] })).toBe(
        'created',
      );
      return account.uid;
    };

    test('gets one account from concurrent sign-ups with both spellings', async () => {
      const made = await Promise.all([signUp(unicode), signUp(encoded)]);
      expect(made.map(({ status }) => status).sort()).toEqual([200, 400]);
      expect(await signIn(unicode, OLD)).toBe(200);
      expect(await signIn(encoded, OLD)).toBe(200);
    });

    test.each([unicode, encoded])('stored under %s is found and reserved for both spellings', async (key) => {
      const uid = await claim(1, key, true);
      expect([await uidOf(unicode), await uidOf(encoded)]).toEqual([uid, uid]);
      for (const email of [unicode, encoded]) expect((await signUp(email)).body.errno).toBe(101);
    });

    test('has its unverified account replaced by exactly one concurrent sign-up', async () => {
      await claim(1, unicode, false);
      const made = await Promise.all([signUp(unicode), signUp(encoded)]);
      expect(made.map(({ status }) => status).sort()).toEqual([200, 400]);
      expect(await uidOf(unicode)).toBe(made.find(({ status }) => status === 200)?.body.uid);
      expect(await uidOf(encoded)).toBe(await uidOf(unicode));
    });

    test('resolves each spelling to its own account if both exist', async () => {
      const uids = [await claim(1, unicode, true), await claim(2, encoded, true)];
      expect([await uidOf(unicode), await uidOf(encoded)]).toEqual(uids);
    });

    test.each([
      [unicode, encoded],
      [encoded, unicode],
      ['jose\u0301@example.org', 'jos\u00e9@example.org'],
    ])('a verified account under %s is not hidden by an unverified one under %s', async (own, other) => {
      const uid = await claim(1, own, true);
      await claim(2, other, false);
      expect([await uidOf(own), await uidOf(other)]).toEqual([uid, uid]);
      expect((await signUp(other)).body.errno).toBe(101);
    });

    test('keeps both accounts accessible after an older release creates a duplicate', async () => {
      const { uid } = (await signUp(unicode)).body;
      const again = await claim(2, unicode, true);
      expect([await uidOf(unicode), await uidOf(encoded)]).toEqual([again, uid]);
      // The request of a client that typed the other spelling and followed the hint.
      const retry = { email: unicode, originalLoginEmail: encoded, authPW: authPwOf(unicode, OLD) };
      expect(await login(encoded, OLD)).toMatchObject({ body: { errno: 120, email: unicode } });
      expect(await post('/v1/account/login', retry)).toMatchObject({ status: 200, body: { uid } });
    });
  });
});
