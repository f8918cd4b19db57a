/** Tests password resets with a recovery key, also after a restore that replays the journal. */

import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { SYNC_SERVICE } from '../../../../app/domain/assignments/services.ts';
import { suspendAccount, unsuspendAccount } from '../../../../app/services/dbwriter/commands/operator-actions.ts';
import { createReset } from '../../../../app/services/webhead/pages/browser/retries.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { parseJournalEntry, toJournalEntries } from '../../../../app/storage/journal/entries.ts';
import { replayEntry } from '../../../../app/storage/journal/replay.ts';
import type { Store } from '../../../../app/storage/open.ts';
import type { SealedAccountRecord } from '../../../../app/storage/records.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { bearer } from '../../../support/bearer-fetch.ts';
import { clientOf, errnoOf, plainUser, secure } from '../../../support/secured-user.ts';
import { CONTEXT } from '../../../support/store-fixture.ts';
import { assignUser, findUser, STORES } from '../../../support/stores.ts';

describe.each(STORES)('on $name', ({ open }) => {
  let service: AccountsService;
  beforeAll(async () => {
    service = await startAccountsService({ backing: await open(), remote: true });
  });
  afterAll(() => service.close());
  const securedUser = () => plainUser(service).then(secure);

  test('a reset with the key keeps kB and its timestamp, revokes sessions, and uses up the key', async () => {
    const { client, owner, email, account, kB, kBOf, startReset, mailKinds } = await plainUser(service);
    const keysChangedAt = async () => (await service.fixture.reader.accountByUid(account.uid, CONTEXT))?.keysChangedAt;
    const before = await keysChangedAt();
    const replaced = await client.createRecoveryKey(owner, { kB });
    const key = await client.createRecoveryKey(owner, { kB });
    const changed = await client.changePassword({
      email,
      oldPassword: 'first',
      newPassword: 'forgotten',
      sessionToken: owner,
    });
    const reset = await startReset();
    expect(await errnoOf(client.resetAccount({ ...reset, recoveryKey: replaced }))).toBe(159);
    await client.resetAccount({ ...reset, recoveryKey: key.toLowerCase().replace(/.{4}/g, '$& ') });
    expect(await kBOf(await client.login({ email, password: 'second', keys: true }))).toBe(kB);
    expect(await keysChangedAt()).toBe(before);
    expect(await errnoOf(client.sessionStatus(changed?.sessionToken ?? ''))).toBe(110);
    expect(mailKinds().at(-1)).toBe('recovery-key-used');
    expect(await errnoOf(client.resetAccount({ ...(await startReset()), recoveryKey: key }))).toBe(158);
  });

  test('a mistyped key uses up neither the link nor the code', async () => {
    const { client, email, owner, backupCodes, recoveryKey, clock } = await securedUser();
    await client.sendForgotCode(email);
    const { token = '', code = '' } = service.fixture.mails.findLast((mail) => mail.kind === 'reset-password') ?? {};
    const submit = createReset(client, { token, code, email });
    const input = { newPassword: 'second', code: backupCodes[0] };
    expect(await errnoOf(submit({ ...input, recoveryKey: 'a typo' }))).toBe(159);
    expect((await client.securityStatus(owner)).backupCodes).toBe(8);
    clock.now += 20 * 60_000;
    expect((await submit({ ...input, recoveryKey })).outcome).toBe('set');
    expect(await errnoOf(client.startReset(token, code))).toBe(110);
  });

  test('a key whose reset failed outlives sign-ins and password changes', async () => {
    const { client, email, owner, kB, startReset, login } = await plainUser(service);
    const recoveryKey = await client.createRecoveryKey(owner, { kB });
    const { context } = service.fixture;
    const setPassword = () => Promise.reject(new StoreUnavailable('down'));
    const store = new Proxy(context.store, {
      get: (real, name) => (name === 'setPassword' ? setPassword : Reflect.get(real, name)),
    });
    const failing = jest.replaceProperty(context, 'store', store);
    expect(await errnoOf(client.resetAccount({ ...(await startReset()), recoveryKey }))).toBe(201);
    failing.restore();
    await client.changePassword({ email, oldPassword: 'first', newPassword: 'first' });
    expect((await client.securityStatus(await login())).hasRecoveryKey).toBe(true);
  });

  test('a reset without the key replaces kB and removes the key', async () => {
    const { client, owner, email, kB, kBOf, startReset, mailKinds } = await plainUser(service);
    await client.createRecoveryKey(owner, { kB });
    await client.resetAccount(await startReset());
    const session = await client.login({ email, password: 'second', keys: true });
    expect(await kBOf(session)).not.toBe(kB);
    expect((await client.securityStatus(session.sessionToken)).hasRecoveryKey).toBe(false);
    expect(mailKinds().at(-1)).toBe('recovery-key-removed');
  });

  test('a reset cannot choose kB without the id of the key', async () => {
    const { client, startReset, nextCode } = await securedUser();
    const { accountResetToken } = await startReset();
    await client.verifyResetCode(accountResetToken, nextCode());
    const request = {
      method: 'POST',
      url: '/v1/account/reset',
      headers: bearer('accountResetToken', accountResetToken),
    } as const;
    const send = async (fields: object) =>
      (
        await service.app.inject({ ...request, payload: { authPW: 'a'.repeat(64), wrapKb: 'a'.repeat(64), ...fields } })
      ).json().errno;
    expect([await send({}), await send({ recoveryKeyId: 'a'.repeat(32) })]).toEqual([108, 159]);
  });

  test('a restore keeps a later second factor, used code, recovery key and lock, in any order of replay', async () => {
    const { store, context } = service.fixture;
    const user = await plainUser(service);
    const backup = (await store.confirmedAccount(user.account, CONTEXT)) as SealedAccountRecord;
    const { client, owner, backupCodes, credentials, secret } = await secure(user);
    await client.verifySessionCode(owner, backupCodes[0]);
    await suspendAccount(context, user.account);
    const lines = toJournalEntries(await store.eventsAfter(undefined, 1000)).map((entry) => JSON.stringify(entry));
    expect(lines.join()).not.toContain(secret);
    const entries = lines.flatMap((line) => parseJournalEntry(line) ?? []);
    for (const order of [entries, entries.toReversed()]) {
      const restored = await startAccountsService({ backing: await open() });
      try {
        const target = restored.fixture.store as Store;
        await target.createAccount(backup, { replacesUid: undefined, events: [] });
        for (const entry of order) await replayEntry(entry, { store: target, accountsHost: 'host', now: Date.now });
        const after = clientOf(restored);
        expect(await errnoOf(after.login(credentials))).toBe(121);
        await unsuspendAccount(restored.fixture.context, user.account);
        const { sessionToken } = await after.login(credentials);
        expect(await after.verifySessionCode(sessionToken, backupCodes[0])).toBe(false);
        expect(await after.verifySessionCode(sessionToken, backupCodes[1])).toBe(true);
        expect((await after.securityStatus(sessionToken)).hasRecoveryKey).toBe(true);
      } finally {
        await restored.close();
      }
    }
  });

  test('after a restore, token servers reject credentials from before a lock, but not those of a new sign-in', async () => {
    const { store, context, clock } = service.fixture;
    const { account, credentials, kB } = await plainUser(service);
    const backup = (await store.confirmedAccount(account, CONTEXT)) as SealedAccountRecord;
    clock.now += 1000;
    await suspendAccount(context, account);
    await unsuspendAccount(context, account);
    const entries = toJournalEntries(await store.eventsAfter(undefined, 1000)).flatMap(
      (entry) => parseJournalEntry(JSON.stringify(entry)) ?? [],
    );
    const restored = await startAccountsService({ backing: await open() });
    try {
      const target = restored.fixture.store as Store;
      const syncUser = `${account.uid}@host`;
      const node = 'https://storage.example';
      await target.createAccount(backup, { replacesUid: undefined, events: [] });
      await target.addNode(SYNC_SERVICE, { node, capacity: 10 });
      await assignUser(target, syncUser, { node, keysAt: backup.generation });
      await Promise.all(
        entries.map((entry) => replayEntry(entry, { store: target, accountsHost: 'host', now: Date.now })),
      );
      const lowestAccepted = Number((await findUser(target, syncUser))?.generation);
      expect(lowestAccepted).toBeGreaterThan(backup.generation);
      const client = clientOf(restored);
      expect((await client.fetchKeys({ keyFetchToken: '', ...(await client.login(credentials)) })).kB).toBe(kB);
      expect((await target.confirmedAccount(account, CONTEXT))?.generation).toBeGreaterThan(lowestAccepted);
    } finally {
      await restored.close();
    }
  });
});
