/** Conformance suite for what revokes all of an account's credentials, and for single-use codes, tested through the API. */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { OperatorWriter } from '../../../app/dbwriter-protocol/table.ts';
import { SESSION_SCOPE } from '../../../app/domain/oauth/scopes.ts';
import { createCommands } from '../../../app/services/dbwriter/commands/create-commands.ts';
import { createOperatorCommands } from '../../../app/services/dbwriter/operator/commands.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { type AccountsService, startAccountsService } from '../../support/accounts-service.ts';
import { enroll, totpCode } from '../../support/authenticator.ts';
import { bearer, tokenIdOf } from '../../support/bearer-fetch.ts';
import { clientOf, errnoOf, plainUser, secure } from '../../support/secured-user.ts';
import { AUTH_PW, bySession, signUp } from '../../support/signed-in-clients.ts';
import { CONTEXT, proofOf, type StoreBacking } from '../../support/store-fixture.ts';

/** The errno that each kind of credential gets once it is revoked. */
const REVOKED = {
  session: 110,
  phoneSession: 110,
  derivedSession: 110,
  pendingSession: 110,
  refreshToken: 110,
  accessToken: 110,
  authorizationCode: 172,
  keyFetchToken: 110,
  resetLink: 110,
  resetToken: 110,
  passwordChangeToken: 110,
};

/** Creates an account that holds every kind of credential. */
async function userWithEveryCredential(service: AccountsService) {
  const { email, owner, send, must, ...user } = await signUp(service);
  const client = clientOf(service);
  const phone = await user.signInPhone();
  const { backupCodes } = await enroll(client, owner, () => service.fixture.clock.now);
  const granted = await user.redeem(await user.authorize(owner, { scope: `profile ${SESSION_SCOPE}` }));
  const redemption = await user.authorize(owner);
  const pending = await user.login();
  const startChange = () =>
    must<'keyFetchToken' | 'passwordChangeToken'>(
      '/v1/password/change/start',
      { email, oldAuthPW: AUTH_PW },
      bySession(owner),
    );
  const finishChange = (token: string) =>
    send(
      '/v1/password/change/finish',
      { authPW: 'cd'.repeat(32), wrapKb: '00'.repeat(32), sessionToken: tokenIdOf(owner) },
      bearer('passwordChangeToken', token).authorization,
    );
  const requestLink = async () => {
    const { passwordForgotToken: token } = await client.sendForgotCode(email);
    return { token, code: service.fixture.mails.findLast((mail) => mail.kind === 'reset-password')?.code ?? '' };
  };
  const change = await startChange();
  const followed = await requestLink();
  const link = await requestLink();
  const resetToken = await client.verifyForgotCode(followed.token, followed.code);
  const errno = async (response: ReturnType<typeof send>) => (await response).body['errno'] ?? 'ok';
  const get = (path: string, authorization: string) => errno(send(path, undefined, authorization));
  return {
    email,
    changePassword: async () => finishChange((await startChange()).passwordChangeToken),
    destroy: () => must('/v1/account/destroy', { email, authPW: AUTH_PW }, bySession(owner)),
    useAll: async () => ({
      session: await errnoOf(client.sessionStatus(owner)),
      phoneSession: await errnoOf(client.sessionStatus(phone.session)),
      derivedSession: await errnoOf(client.sessionStatus(granted.session_token)),
      pendingSession: await errnoOf(client.verifySessionCode(pending, backupCodes[0])),
      refreshToken: await get('/v1/account/devices', `Bearer ${phone.refresh}`),
      accessToken: await get('/profile/v1/profile', `Bearer ${granted.access_token}`),
      authorizationCode: await errno(send('/v1/token', redemption)),
      keyFetchToken: await get('/v1/account/keys', bearer('keyFetchToken', change.keyFetchToken).authorization),
      resetToken: await errnoOf(client.verifyResetCode(resetToken, backupCodes[1])),
      resetLink: await errnoOf(client.verifyForgotCode(link.token, link.code)),
      // Last, because its success revokes the others.
      passwordChangeToken: await errno(finishChange(change.passwordChangeToken)),
    }),
  };
}
type User = Awaited<ReturnType<typeof userWithEveryCredential>>;

export function describeRevocation(name: string, open: () => Promise<StoreBacking>): void {
  describe(`${name}: revocation`, () => {
    let service: AccountsService;
    let operator: OperatorWriter;
    beforeAll(async () => {
      service = await startAccountsService({ backing: await open() });
      const { contentUrl } = service.service;
      operator = createOperatorCommands(service.fixture.context, { contentUrl, sweep: async () => {} });
    });
    afterAll(() => service.close());

    test('every kind of credential works until it is revoked', async () => {
      const user = await userWithEveryCredential(service);
      expect(Object.entries(await user.useAll()).filter(([, errno]) => errno !== 'ok')).toEqual([]);
    });

    test('every kind of credential is rejected during a lock and after it', async () => {
      const user = await userWithEveryCredential(service);
      await operator.operatorLock({ account: user.email });
      expect(await user.useAll()).toEqual(REVOKED);
      expect(await operator.operatorUnlock({ account: user.email })).toMatchObject({ outcome: 'changed' });
      expect(await user.useAll()).toEqual(REVOKED);
    });

    test.each<[string, (user: User) => Promise<unknown>]>([
      ["an operator's sign-out", ({ email }) => operator.operatorSignOut({ account: email })],
      ['a deletion by the operator', ({ email }) => operator.operatorDelete({ account: email })],
      ['a deletion by the user', (user) => user.destroy()],
      ['a password change', (user) => user.changePassword()],
    ])('%s revokes every kind of credential', async (_cause, revoke) => {
      const user = await userWithEveryCredential(service);
      await revoke(user);
      expect(await user.useAll()).toEqual(REVOKED);
    });

    test('setting up a second factor needs a recent password', async () => {
      const { client, owner, clock } = await plainUser(service);
      clock.now += 600_001;
      expect(await errnoOf(client.createTotp(owner))).toBe(164);
    });

    test('a code that cannot be counted is neither accepted nor reported as wrong', async () => {
      const { client, login, nextCode, secret } = await plainUser(service).then(secure);
      const session = await login();
      const { context } = service.fixture;
      const setSecurity = () => Promise.reject(new StoreUnavailable('down'));
      const store = new Proxy(context.store, {
        get: (target, name) => (name === 'setSecurity' ? setSecurity : Reflect.get(target, name)),
      });
      const { verifySessionCode } = createCommands({ ...context, store });
      const proof = proofOf('sessionToken', session, 'POST', '/v1/session/verify/totp');
      for (const code of [nextCode(), totpCode(secret, 0)])
        await expect(verifySessionCode({ proof, kind: 'totp', code, request: CONTEXT })).rejects.toThrow(
          StoreUnavailable,
        );
      expect((await client.sessionStatus(session)).state).toBe('unverified');
    });

    test('each code works once, even if it is sent concurrently', async () => {
      const { client, login, nextCode, backupCodes, owner, mailKinds } = await plainUser(service).then(secure);
      for (const code of [nextCode(), ` ${backupCodes[0].toLowerCase().replace(/.{4}/g, '$&-')}`]) {
        const sessions = [await login(), await login(), await login()];
        const results = await Promise.all(sessions.map((session) => client.verifySessionCode(session, code)));
        expect(results.sort()).toEqual([false, false, true]);
      }
      expect((await client.securityStatus(owner)).backupCodes).toBe(7);
      expect(mailKinds().at(-1)).toBe('backup-code-used');
      await client.replaceBackupCodes(owner);
      expect(await client.verifySessionCode(await login(), backupCodes[1])).toBe(false);
    });
  });
}
