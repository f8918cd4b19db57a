/** Tests that each operation of an account store reaches only the account, token or device that it names. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { createConfirmCommands } from '../../../app/dbwriter-protocol/confirm-commands.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import type { SealedAccountRecord } from '../../../app/storage/records.ts';
import { EMPTY_STORES, type OpenedStore } from '../../support/stores.ts';
import { accountOf, CREATED_AT, deviceOf, freshRecords, passwordOf, REQUESTER, sessionOf, tokenOf } from './records.ts';

const LATER = CREATED_AT + 1;
const REVOCATION = { deadAt: LATER };
const LOCK = { lockedAt: LATER, sealedUnlockCode: 'a.01' };

let store: AccountStore;

/** All accounts have the same generation and secrets, so that only the uid tells them apart. */
async function addAccount(number: number): Promise<SealedAccountRecord> {
  const account = accountOf(number, { locale: null, sealedSecrets: 'a.00' });
  await store.createAccount(account, { replacesUid: undefined, events: [] });
  return account;
}

async function addClient(number: number, account: SealedAccountRecord, deviceNumber = number) {
  const session = sessionOf(number, account);
  const device = deviceOf(deviceNumber, session);
  const token = tokenOf('passwordForgotToken', number, account);
  await store.createSession(session, { normalizedEmail: account.normalizedEmail, events: [] });
  await store.registerDevice(device);
  await store.createOneTimeToken(token, account);
  const message = { command: 'open', payload: `${number}`, sender: null, createdAt: CREATED_AT };
  const index = await store.addDeviceCommand({ uid: account.uid, deviceId: device.id, ...message });
  return { account, session, device, token, index: Number(index) };
}
type Client = Awaited<ReturnType<typeof addClient>>;

async function readClient({ account, session, device, token }: Client) {
  return {
    account: await store.sealedAccountByUid(account.uid, REQUESTER),
    session: await store.sessionWithAccount(session.storedId, REQUESTER),
    token: await store.oneTimeTokenWithAccount(token.kind, token.storedId, REQUESTER),
    devices: (await store.devicesOf(account)).filter((entry) => entry.device.id === device.id),
    commands: await store.deviceCommands(device),
  };
}

type Write = [name: string, write: (client: Client, indexes: number[]) => Promise<unknown>];

const ACCOUNT_WRITES: Write[] = [
  [
    'setPassword',
    ({ account }) =>
      store.setPassword(account, { seenGeneration: CREATED_AT, password: passwordOf(1, LATER), events: [] }),
  ],
  [
    'setSecurity',
    ({ account }) =>
      store.setSecurity(account, { seen: undefined, sealedSecurity: 'a.01.1', secondFactorAt: undefined, events: [] }),
  ],
  ['resealSecrets', ({ account }) => store.resealSecrets(account, { seen: 'a.00', sealedSecrets: 'b.00' })],
  [
    'rememberSpelling',
    ({ account }) => store.rememberSpelling(account, { generation: CREATED_AT, spelling: account.normalizedEmail }),
  ],
  ['markVerified', ({ account }) => store.markVerified(account, { unlock: true, events: [] })],
  ['lockAccount', ({ account }) => store.lockAccount(account, LOCK)],
  ['backfillLocale', ({ account }) => store.backfillLocale(account, 'de')],
  [
    'deleteAccount',
    ({ account }) => store.deleteAccount(account, { ...REVOCATION, onlyUnverified: false, events: [] }),
  ],
];

const CLIENT_WRITES: Write[] = [
  ['touchSession', ({ session }) => store.touchSession(session.storedId, { lastAccessAt: LATER, userAgent: 'new' })],
  ['killSession', ({ session }) => store.killSession(session.storedId, REVOCATION)],
  ['takeOneTimeToken', ({ token }) => store.takeOneTimeToken(token.kind, token.storedId, REVOCATION)],
  ['spendTry', ({ token }) => store.spendTry(token.storedId)],
  [
    'updateDevice',
    ({ device: { uid, id, sessionStoredId } }) => store.updateDevice({ uid, id, sessionStoredId, name: 'new' }),
  ],
  ['killDevice', ({ device }) => store.killDevice(device, REVOCATION)],
  ['a delivery', ({ device }, given) => store.acknowledgeDeviceCommands(device, { given, seen: [], givenAt: LATER })],
  [
    'an acknowledgment',
    ({ device }, seen) => store.acknowledgeDeviceCommands(device, { given: [], seen, givenAt: LATER }),
  ],
];

describe.each(EMPTY_STORES)('%s', (storeName, open) => {
  let opened: OpenedStore;
  let own: Client;
  let foreign: Client;
  beforeAll(async () => {
    opened = await open();
    ({ store } = opened);
  });
  beforeEach(async () => {
    freshRecords();
    own = await addClient(1, await addAccount(1));
    // Device ids are unique only within an account.
    foreign = await addClient(2, await addAccount(2), 1);
  });
  afterAll(() => opened.close());

  async function expectOnlyOwnChanged(write: Write[1], others: readonly Client[]): Promise<void> {
    const clients = [own, ...others];
    const [ownBefore, ...othersBefore] = await Promise.all(clients.map(readClient));
    await write(
      own,
      clients.map(({ index }) => index),
    );
    expect(await readClient(own)).not.toEqual(ownBefore);
    expect(await Promise.all(others.map(readClient))).toEqual(othersBefore);
  }

  test.each(ACCOUNT_WRITES)('%s leaves another account untouched', (_name, write) =>
    expectOnlyOwnChanged(write, [foreign]),
  );

  test.each(CLIENT_WRITES)('%s leaves other clients untouched, in this account and another', async (_name, write) =>
    expectOnlyOwnChanged(write, [foreign, await addClient(3, own.account)]),
  );

  test('unlockAccount leaves another account locked', async () => {
    for (const { account } of [own, foreign]) await store.lockAccount(account, LOCK);
    await expectOnlyOwnChanged(({ account }) => store.unlockAccount(account), [foreign]);
  });

  test("lists and counts hold only the account's own live rows", async () => {
    await store.killSession((await addClient(3, own.account)).session.storedId, REVOCATION);
    expect(await store.countSessions(own.account)).toBe(1);
    expect(await store.sessionsOf(own.account)).toMatchObject([{ storedId: own.session.storedId }]);
    expect(await store.devicesOf(own.account)).toMatchObject([{ device: own.device }]);
    expect(await store.deviceCommands(own.device)).toMatchObject([{ payload: '1' }]);
  });

  // Only the SQL stores have this query.
  if (storeName === 'SQLite')
    test('the newest reset link is not a token of another account, kind or generation', async () => {
      await store.createOneTimeToken(
        tokenOf('passwordForgotToken', 3, foreign.account, { createdAt: LATER }),
        foreign.account,
      );
      await store.createOneTimeToken(tokenOf('accountResetToken', 4, own.account, { createdAt: LATER }), own.account);
      expect(await store.newestForgotTokenAt(own.account)).toBe(CREATED_AT);
      expect(await store.newestForgotTokenAt({ ...own.account, generation: LATER })).toBeNull();
    });

  test('a confirming read returns the record that it names, without the secrets', async () => {
    const { confirmRead } = createConfirmCommands(store);
    const { sealedSecrets, sealedEmailCode, sealedUnlockCode, ...account } = own.account;
    const session = { ...own.session, deviceId: own.device.id };
    for (const [kind, key, record] of [
      ['email', account.normalizedEmail, account],
      ['uid', account.uid, account],
      ['session', session.storedId, { account, token: session }],
      ['passwordForgotToken', own.token.storedId, { account, token: own.token }],
    ] as const)
      expect(await confirmRead({ kind, key })).toEqual({ outcome: 'read', record });
  });

  test('clearing a counter keeps the others', async () => {
    const record = { hits: 1, windowStartedAt: CREATED_AT, blockedUntil: 0, expiresAt: CREATED_AT + 60_000 };
    for (const key of ['aa', 'bb']) await store.changeLimit(key, { now: CREATED_AT, change: () => record });
    await store.changeLimit('aa', { now: CREATED_AT, change: () => undefined });
    expect(await store.changeLimit('bb', { now: CREATED_AT, change: (stored) => stored })).toEqual(record);
  });

  test("a full message queue does not block another account's device", async () => {
    const send = ({ device }: Client, payload: string) =>
      store.addDeviceCommand({
        uid: device.uid,
        deviceId: device.id,
        command: 'open',
        payload,
        sender: null,
        createdAt: LATER,
      });
    await send(own, 'x'.repeat(1_599_999));
    expect(await send(own, 'x')).toBeUndefined();
    expect(await send(foreign, 'x')).toBeGreaterThan(foreign.index);
  });

  test('a token is neither found nor used up as another kind', async () => {
    expect(await store.oneTimeTokenWithAccount('accountResetToken', own.token.storedId, REQUESTER)).toBeUndefined();
    expect(await store.takeOneTimeToken('accountResetToken', own.token.storedId, REVOCATION)).toBe(false);
  });
});
