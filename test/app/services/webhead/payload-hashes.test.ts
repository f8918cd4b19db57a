/** A Hawk payload hash is verified on every route where it comes with a body, and required only where it was before. */

import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import type { TokenKind } from '../../../../app/domain/accounts/tokens.ts';
import { allRoutes } from '../../../../app/services/webhead/routes/all.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { clientOf } from '../../../support/secured-user.ts';
import { ANDROID, AUTH_PW, type SignedInClients, signUp } from '../../../support/signed-in-clients.ts';
import { proofOf } from '../../../support/store-fixture.ts';

let accounts: AccountsService;
let user: SignedInClients;
beforeAll(async () => {
  accounts = await startAccountsService({ remote: true });
});
afterAll(() => accounts.close());
beforeEach(async () => {
  user = await signUp(accounts);
});

interface Signed {
  /** The body that is hashed, if one is. */
  readonly hashed?: string;
  readonly sent: string;
  readonly type?: string;
  readonly token?: readonly [TokenKind, string];
}

async function post(
  url: string,
  { hashed, sent, type = 'application/json', token = ['sessionToken', user.owner] }: Signed,
) {
  const { authorization } = proofOf(...token, 'POST', url, hashed);
  const response = await accounts.app.inject({
    method: 'POST',
    url,
    headers: { authorization, 'content-type': type },
    payload: sent,
  });
  return response.statusCode === 200 ? 'accepted' : response.json().message;
}

test('every route that takes a Hawk token refuses a body other than the signed one', async () => {
  const { email } = user;
  const forgot = async () =>
    (await user.must<'passwordForgotToken'>('/v1/password/forgot/send_code', { email })).passwordForgotToken;
  const tokenOf = async (authentication: string): Promise<readonly [TokenKind, string]> => {
    if (authentication === 'passwordForgotToken') return [authentication, await forgot()];
    if (authentication === 'accountResetToken') {
      const token = await forgot();
      const code = accounts.fixture.mails.findLast((mail) => mail.kind === 'reset-password')?.code ?? '';
      return [authentication, await clientOf(accounts).verifyForgotCode(token, code)];
    }
    if (authentication !== 'passwordChangeToken') return ['sessionToken', user.owner];
    const started = await user.must<'passwordChangeToken'>('/v1/password/change/start', { email, oldAuthPW: AUTH_PW });
    return [authentication, started.passwordChangeToken];
  };
  // Routes with `signedPayload` have tests of their own.
  const routes = allRoutes(accounts.service).filter(
    ({ method, authentication, signedPayload }) => method === 'POST' && authentication !== 'none' && !signedPayload,
  );
  expect(routes.map(({ path }) => path)).toEqual(
    expect.arrayContaining(['/v1/password/change/finish', '/v1/oauth/authorization']),
  );
  for (const { path, authentication } of routes) {
    const refusal = await post(path, { hashed: '{"a":1}', sent: '{"a":2}', token: await tokenOf(authentication) });
    expect([path, refusal]).toEqual([path, 'Payload is invalid']);
  }
});

test('a form cannot replace a signed JSON body', async () => {
  const form = { sent: `grant_type=fxa-credentials&client_id=${ANDROID}`, type: 'application/x-www-form-urlencoded' };
  expect(await post('/v1/token', { ...form, hashed: '{}' })).toBe('Payload is invalid');
  expect(await post('/v1/token', form)).toBe('accepted');
});

test.each<[string, Signed]>([
  ['a body without a hash, as old Firefox for Android sends', { sent: '{}' }],
  ['a hash without a body, as fxa-js-client sends', { hashed: '{}', sent: '' }],
  ['neither, as PyFxA sends', { sent: '' }],
  [
    'a charset that is not hashed, as Firefox sends',
    { hashed: '{"a":"’"}', sent: '{"a":"’"}', type: 'application/json; charset=utf-8' },
  ],
])('%s is accepted', async (_request, signed) => {
  expect(await post('/v1/session/destroy', signed)).toBe('accepted');
});
