/** A phone on which the password is changed stays the same device. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { bearer, tokenIdOf } from '../../../support/bearer-fetch.ts';
import { AUTH_PW, bySession, type SignedInClients, signUp } from '../../../support/signed-in-clients.ts';
import { STORES } from '../../../support/stores.ts';

describe.each(STORES)('$name: after a password change', ({ open }) => {
  let accounts: AccountsService;
  let user: SignedInClients;
  beforeAll(async () => {
    accounts = await startAccountsService({ backing: await open(), remote: true });
  });
  afterAll(() => accounts.close());
  beforeEach(async () => {
    user = await signUp(accounts);
  });

  /** Sets the same password again. @returns the new session */
  const changePassword = async (session: string): Promise<string> => {
    const start = { email: user.email, oldAuthPW: AUTH_PW };
    const { passwordChangeToken } = await user.must<'passwordChangeToken'>('/v1/password/change/start', start);
    const { authorization } = bearer('passwordChangeToken', passwordChangeToken);
    const finish = { authPW: AUTH_PW, wrapKb: 'ef'.repeat(32), sessionToken: tokenIdOf(session) };
    return (await user.must<'sessionToken'>('/v1/password/change/finish', finish, authorization)).sessionToken;
  };

  test('the phone that made it keeps its id, name and commands, and all old credentials are revoked', async () => {
    const phone = await user.signInPhone('Pixel');
    const other = await user.signInPhone('Other');
    const session = await changePassword(await changePassword(phone.session));
    expect(await user.list(session)).toMatchObject([{ deviceId: phone.id, name: 'Pixel', isCurrentSession: true }]);
    const byRefresh = `Bearer ${await user.refreshTokenFor(session)}`;
    const device = { id: phone.id, name: 'Pixel', type: 'mobile', availableCommands: { open: 'key' } };
    expect(await user.must('/v1/account/devices', undefined, byRefresh)).toMatchObject([
      { ...device, isCurrentDevice: true },
    ]);
    const change = { availableCommands: { close: 'key' } };
    expect(await user.must('/v1/account/device', change, byRefresh)).toMatchObject({ ...device, ...change });
    expect(await user.list(session)).toHaveLength(1);
    expect(await user.valid(phone.session, phone.refresh, other.session, other.refresh)).toEqual(Array(4).fill(false));
  });

  test('a computer that made it has no device until it registers again, and inherits none of a phone', async () => {
    await user.register(bySession(user.owner), 'Laptop');
    await user.signInPhone();
    expect(await user.list(await changePassword(user.owner))).toMatchObject([{ deviceId: null }]);
  });

  test('a computer inherits no further device that a copy of its session has registered', async () => {
    await user.register(bySession(user.owner), 'Laptop');
    accounts.fixture.clock.now += 1;
    await user.register(`Bearer ${await user.refreshTokenFor(user.owner)}`, 'Attacker');
    expect(await user.list(await changePassword(user.owner))).toMatchObject([{ deviceId: null }]);
  });

  test("the session of another account's phone passes no device on", async () => {
    const foreign = await (await signUp(accounts)).signInPhone();
    expect(await user.list(await changePassword(foreign.session))).toMatchObject([{ deviceId: null }]);
    expect(await user.valid(foreign.refresh)).toEqual([true]);
  });
});
