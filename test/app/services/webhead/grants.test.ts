/** The token endpoint's duties: cache headers, `auth_at`, authentication levels, and a dbwriter of an older release. */

import { afterAll, beforeAll, beforeEach, expect, jest, test } from '@jest/globals';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { bearer } from '../../../support/bearer-fetch.ts';
import { AUTH_PW, bySession, type SignedInClients, signUp } from '../../../support/signed-in-clients.ts';

let accounts: AccountsService;
let user: SignedInClients;
beforeAll(async () => {
  accounts = await startAccountsService({ remote: true });
});
afterAll(() => accounts.close());
beforeEach(async () => {
  user = await signUp(accounts);
});

test('responses with a token, a code or keys must not be stored', async () => {
  const login = await user.send('/v1/account/login?keys=true', { email: user.email, authPW: AUTH_PW });
  const responses = [
    login,
    await user.send(
      '/v1/account/keys',
      undefined,
      bearer('keyFetchToken', login.body['keyFetchToken'] ?? '').authorization,
    ),
    await user.send('/v1/oauth/authorization', user.authorization, bySession(user.owner)),
    await user.send('/v1/token', await user.authorize(user.owner)),
  ];
  for (const response of responses)
    expect(response).toMatchObject({ status: 200, headers: { 'cache-control': 'no-store', pragma: 'no-cache' } });
});

test.each(['online', 'offline'])('an %s grant to a session says when the password was entered', async (access_type) => {
  const authAt = accounts.fixture.clock.now / 1000;
  accounts.fixture.clock.now += 60_000;
  expect(await user.redeem({ ...user.offline, access_type }, user.owner)).toMatchObject({ auth_at: authAt });
});

test.each([
  ['AAL2', 170],
  ['urn:example:gold AAL3', 170],
  ['AAL2 AAL1', undefined],
  ['', undefined],
])('acr_values=%j gives errno %s', async (acr_values, errno) => {
  const { body } = await user.send(
    '/v1/oauth/authorization',
    { ...user.authorization, acr_values },
    bySession(user.owner),
  );
  expect(body['errno']).toBe(errno);
});

test('the access token is bound to the refresh token when an older dbwriter chooses that itself', async () => {
  const { writer } = accounts.service;
  const redeem = writer.redeemAuthorizationCode;
  jest
    .spyOn(writer, 'redeemAuthorizationCode')
    .mockImplementationOnce(({ seed, holdsSession, ...known }) => redeem(known));
  const { access_token: access, refresh_token: token } = await user.redeem(await user.authorize(user.owner));
  expect(await user.valid(access)).toEqual([true]);
  await user.must('/v1/oauth/destroy', { token });
  expect(await user.valid(access)).toEqual([false]);
});

test('a phone that registers without a name gets that of its client', async () => {
  const token = await user.refreshTokenFor(user.owner);
  const registered = await user.must('/v1/account/device', { availableCommands: { open: 'key' } }, `Bearer ${token}`);
  expect(registered).toMatchObject({ name: 'Firefox for Android', type: 'mobile', availableCommands: { open: 'key' } });
});
