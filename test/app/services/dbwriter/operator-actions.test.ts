/** Tests an operator's lock, sign-out and removal of the second factor. */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import { handleBounce } from '../../../../app/services/dbwriter/bounces.ts';
import {
  removeSecondFactor,
  revokeAccountCredentials,
  suspendAccount,
  unsuspendAccount,
} from '../../../../app/services/dbwriter/commands/operator-actions.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { clientOf, errnoOf, plainUser, secure } from '../../../support/secured-user.ts';
import { STORES } from '../../../support/stores.ts';
import { faultyClient } from '../../storage/cassandra/faulty-client.ts';
import { backingOver, memoryCluster } from '../../storage/cassandra/test-store.ts';

describe.each(STORES)('on $name', ({ open }) => {
  let service: AccountsService;
  beforeAll(async () => {
    service = await startAccountsService({ backing: await open(), remote: true });
  });
  afterAll(() => service.close());
  const securedUser = () => plainUser(service).then(secure);

  test('a lock revokes all credentials and blocks sign-in and reset until it is lifted', async () => {
    const { context } = service.fixture;
    const { client, account, owner, credentials, startReset, kB, kBOf, mailKinds } = await plainUser(service);
    const reset = await startReset();
    expect([await suspendAccount(context, account), await suspendAccount(context, account)]).toEqual([
      'changed',
      'unchanged',
    ]);
    expect(mailKinds().at(-1)).toBe('account-suspended');
    await context.store.unlockAccount(account);
    for (const request of [startReset, () => client.login(credentials), () => client.destroyAccount(credentials)])
      await expect(request()).rejects.toMatchObject({ errno: 121, statusCode: 403 });
    await unsuspendAccount(context, account);
    expect(await errnoOf(client.sessionStatus(owner))).toBe(110);
    expect(await errnoOf(client.resetAccount(reset))).toBe(110);
    expect(await kBOf(await client.login(credentials))).toBe(kB);
  });

  test('a lock that fails or loses a race never leaves a locked account signed in', async () => {
    const { context } = service.fixture;
    const user = await plainUser(service);
    const lockWith = (setPassword: typeof context.store.setPassword) =>
      suspendAccount(
        { ...context, store: Object.create(context.store, { setPassword: { value: setPassword } }) },
        user.account,
      );
    await expect(lockWith(() => Promise.reject(new Error('interrupted')))).rejects.toThrow('interrupted');
    expect(await errnoOf(user.login())).toBe('ok');
    expect(user.mailKinds()).not.toContain('account-suspended');

    let racingSetup: Promise<unknown> | undefined;
    await lockWith(async (...write) => {
      racingSetup ??= secure(user);
      await racingSetup;
      return context.store.setPassword(...write);
    });
    expect([await errnoOf(user.login()), await errnoOf(user.client.sessionStatus(user.owner))]).toEqual([121, 110]);
    expect(await removeSecondFactor(context, user.account)).toBe('changed');
  });

  test('a sign-up cannot replace a locked, unverified account', async () => {
    const credentials = { email: 'locked@example.org', password: 'first' };
    const { uid } = await clientOf(service).createAccount(credentials);
    await suspendAccount(service.fixture.context, { uid, normalizedEmail: credentials.email });
    expect(await errnoOf(clientOf(service).createAccount(credentials))).toBe(101);
  });

  test.each(['bounce', 'expiry'])('a locked, unverified account survives its %s', async (cause) => {
    const { context, clock } = service.fixture;
    const locked = `locked-${cause}@example.org`;
    const other = `other-${cause}@example.org`;
    const { uid } = await clientOf(service).createAccount({ email: locked, password: 'first' });
    await clientOf(service).createAccount({ email: other, password: 'first' });
    await suspendAccount(context, { uid, normalizedEmail: locked });
    const retention = { sessionIdleMs: DAY_MS, deadRowsRetentionMs: DAY_MS, eventsRetentionMs: DAY_MS };
    if (cause === 'bounce') for (const email of [locked, other]) await handleBounce({ kind: 'bounce', email }, context);
    // On Cassandra, the first scan starts at a random row.
    else
      for (let scan = 0; scan < 2; scan += 1)
        await context.store.prune({ ...retention, now: clock.now + 31 * DAY_MS, rowsMax: 1000 });
    expect(await context.store.accountByEmail(locked, 'unconfirmed')).toMatchObject({ uid });
    expect(await context.store.accountByEmail(other, 'unconfirmed')).toBeUndefined();
  });

  test('removing the second factor keeps the recovery key, and completes no pending sign-in', async () => {
    const { client, account, login, nextCode, mailKinds } = await securedUser();
    const pending = await login();
    expect(await removeSecondFactor(service.fixture.context, account)).toBe('changed');
    expect(await errnoOf(client.verifySessionCode(pending, nextCode()))).toBe(155);
    expect(await client.securityStatus(await login())).toMatchObject({
      hasTotp: false,
      backupCodes: 0,
      hasRecoveryKey: true,
    });
    expect(mailKinds().at(-1)).toBe('totp-removed');
  });
});

test('a sign-out whose write to Cassandra is lost is repeated', async () => {
  const backing = backingOver({
    client: faultyClient(memoryCluster().client, { setPasswordAndSecurityOverNull: ['lost'] }),
  });
  const service = await startAccountsService({ backing });
  try {
    const { client, account, owner } = await plainUser(service);
    await revokeAccountCredentials(service.fixture.context, account);
    expect(await errnoOf(client.sessionStatus(owner))).toBe(110);
  } finally {
    await service.close();
  }
});

test('a lock or sign-out changes nothing until account security is enabled', async () => {
  const { store, ...backing } = backingOver(memoryCluster());
  const service = await startAccountsService({
    backing: { ...backing, store: { ...store, isSecurityEnabled: async () => false } },
  });
  try {
    const { client, account, owner } = await plainUser(service);
    for (const action of [suspendAccount, revokeAccountCredentials])
      expect(await action(service.fixture.context, account)).toBe('not-enabled');
    expect(await errnoOf(client.sessionStatus(owner))).toBe('ok');
  } finally {
    await service.close();
  }
});
