/** Tests the pairing routes, and the life of a pairing session. */

import { hash } from 'node:crypto';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { ANDROID_ID, SESSION_SCOPE } from '../../../../app/domain/oauth/scopes.ts';
import { mailText } from '../../../../app/mail/texts.ts';
import type { AccountStore } from '../../../../app/storage/ports.ts';
import { until } from '../../../../tools/waiting.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { AUTHORIZATION_REQUEST, redemption, SYNC, signedBy } from '../../../support/oauth-client.ts';
import { clientOf, errnoOf, plainUser, secure } from '../../../support/secured-user.ts';
import { openEmbeddedBacking } from '../../../support/store-fixture.ts';

const MINUTE_MS = 60_000;
const token = 'ab'.repeat(32);
const tokenHash = hash('sha256', Buffer.from(token, 'hex'));

let accounts: AccountsService;
beforeAll(async () => {
  accounts = await startAccountsService({ remote: true });
});
afterAll(() => accounts.close());

type User = Awaited<ReturnType<typeof plainUser>>;
const pairingLogin = async ({ client, credentials }: User) =>
  (await client.login({ ...credentials, reason: 'phone_pairing' })).sessionToken;

async function startPairing(service = accounts) {
  const user = await plainUser(service);
  const session = await pairingLogin(user);
  return { ...user, session, ...(await user.client.createPairing(session, tokenHash)) };
}

async function authorizePhone(session: string, service = accounts, remoteAddress = '192.0.2.7') {
  const request = { ...AUTHORIZATION_REQUEST, client_id: ANDROID_ID, scope: `${SYNC} ${SESSION_SCOPE}` };
  const { code } = await clientOf(service).authorize(session, request);
  return async () => {
    const payload = { ...redemption(code), client_id: ANDROID_ID };
    const headers = { 'user-agent': 'Mozilla/5.0 (Android 16) Firefox/157.0' };
    const response = await service.app.inject({
      method: 'POST',
      url: '/v1/oauth/token',
      payload,
      headers,
      remoteAddress,
    });
    return response.json<{ session_token: string; errno?: number }>();
  };
}

describe('a pairing session', () => {
  test('is the only kind that can create a mailbox: not a fresh sign-in, and not a session from OAuth', async () => {
    const user = await plainUser(accounts);
    const { session_token: ofPairedPhone } = await (await authorizePhone(await pairingLogin(user)))();
    const { session_token: ofApp } = await (await authorizePhone(await user.login()))();
    for (const session of [await user.login(), ofPairedPhone, ofApp])
      expect(await errnoOf(user.client.createPairing(session, tokenHash))).toBe(1101);
  });

  test('needs a verified account', async () => {
    const client = clientOf(accounts);
    const credentials = { email: 'unverified@example.org', password: 'first' };
    await client.createAccount(credentials);
    const { sessionToken } = await client.login({ ...credentials, reason: 'phone_pairing' });
    expect(await errnoOf(client.createPairing(sessionToken, tokenHash))).toBe(104);
  });

  test('needs the second factor, and counts its five minutes from the password', async () => {
    const user = await secure(await plainUser(accounts));
    const session = await pairingLogin(user);
    expect(await errnoOf(user.client.createPairing(session, tokenHash))).toBe(138);
    await user.client.verifySessionCode(session, user.nextCode());
    expect((await user.client.createPairing(session, tokenHash)).expiresInMs).toBe(4.5 * MINUTE_MS);
  });

  test('spends no backup code once the password is five minutes old', async () => {
    const user = await secure(await plainUser(accounts));
    const session = await pairingLogin(user);
    user.clock.now += 5 * MINUTE_MS;
    expect(await errnoOf(user.client.verifySessionCode(session, user.backupCodes[0]))).toBe(110);
    expect((await user.client.securityStatus(user.owner)).backupCodes).toBe(user.backupCodes.length);
  });

  test('spends backup codes, but leaves the last one for a sign-in, which can create new ones', async () => {
    const user = await secure(await plainUser(accounts));
    const { client, backupCodes, owner } = user;
    const [last, ...others] = backupCodes;
    for (const code of others) expect(await client.verifySessionCode(await pairingLogin(user), code)).toBe(true);
    expect(await errnoOf(client.verifySessionCode(await pairingLogin(user), last))).toBe(1104);
    expect((await client.securityStatus(owner)).backupCodes).toBe(1);
    expect(await client.verifySessionCode(await user.login(), last)).toBe(true);
    expect((await client.securityStatus(owner)).backupCodes).toBe(0);
  });

  test('does not release the keys after its expiry', async () => {
    const user = await secure(await plainUser(accounts));
    const session = await user.client.login({ ...user.credentials, reason: 'phone_pairing' });
    await user.client.verifySessionCode(session.sessionToken, user.nextCode());
    user.clock.now += 5 * MINUTE_MS;
    expect(await errnoOf(user.kBOf(session))).toBe(110);
  });

  test('expires with its mailbox and its code after five minutes, and leaves no entry', async () => {
    const { client, clock, session, id, owner } = await startPairing();
    const redeem = await authorizePhone(session);
    clock.now += 5 * MINUTE_MS - 1;
    expect(await client.attachedClients(owner)).toHaveLength(2);
    expect(await client.pairingStatus(id)).toEqual({ state: 'waiting' });
    clock.now += 1;
    expect(await client.attachedClients(owner)).toHaveLength(1);
    expect(await errnoOf(client.sessionStatus(session))).toBe(110);
    expect(await errnoOf(client.pairingStatus(id))).toBe(1102);
    expect((await redeem()).errno).toBe(172);
  });

  test('ends at the first redemption, and the phone stays signed in beyond its expiry', async () => {
    const { client, clock, session, id } = await startPairing();
    const first = await authorizePhone(session);
    const second = await authorizePhone(session);
    const phone = await first();
    expect(await errnoOf(client.sessionStatus(session))).toBe(110);
    expect((await second()).errno).toBe(172);
    expect(await client.pairingStatus(id)).toEqual({ state: 'paired' });
    clock.now += 60 * MINUTE_MS;
    expect(await errnoOf(client.sessionStatus(phone.session_token))).toBe('ok');
  });

  test('takes the phone with it if another device signs its entry out', async () => {
    const { client, session, owner } = await startPairing();
    const entries = (await client.attachedClients(owner)).filter(({ isCurrentSession }) => !isCurrentSession);
    const phone = await (await authorizePhone(session))();
    for (const entry of entries) await errnoOf(client.endAttachedClient(owner, entry));
    expect(await errnoOf(client.sessionStatus(phone.session_token))).toBe(110);
  });

  test('reports the phone to the other devices, and by email even if its address and browser are known', async () => {
    const service = await startAccountsService({ limits: true });
    try {
      const user = await plainUser(service);
      const { client, owner } = user;
      await (await authorizePhone(await pairingLogin(user), service))();
      const session = await pairingLogin(user);
      service.fixture.mails.length = 0;
      await client.putDevice(owner, { name: 'Laptop', type: 'desktop' });
      const phone = await (await authorizePhone(session, service))();
      expect(service.fixture.mails.at(-1)).toMatchObject({
        kind: 'new-sign-in',
        detail: 'Firefox, Android, 192.0.2.7',
      });
      await client.putDevice(phone.session_token, { name: 'Phone', type: 'mobile' });
      await client.devices(owner);
      expect(service.pushed.at(-1)).toMatchObject({
        devices: [{ name: 'Laptop' }],
        payload: expect.stringContaining('device_connected'),
      });
    } finally {
      await service.close();
    }
  });
});

describe("a pairing's notice", () => {
  let service: AccountsService;
  let user: User;
  let store: AccountStore;
  /** Replaces methods of the store for the service. */
  let overrides: Partial<AccountStore>;
  beforeEach(async () => {
    const embedded = await openEmbeddedBacking();
    store = embedded.store;
    overrides = {};
    const get = (_: AccountStore, name: keyof AccountStore) => overrides[name] ?? store[name];
    const backing = { ...embedded, store: new Proxy(store, { get }) };
    service = await startAccountsService({ limits: true, exempt: ['127.0.0.1'], backing });
    user = await plainUser(service);
  });
  afterEach(() => service.close());
  const pair = async (phone: number) => (await authorizePhone(await pairingLogin(user), service, `192.0.2.${phone}`))();
  const waiting = () => service.fixture.store.waitingPairingMail(user.account.uid);
  const notices = () => service.fixture.mails.filter((mail) => 'pairings' in mail).map((mail) => mailText(mail, 'en'));

  const phonesIn = ({ body }: { body: string }) =>
    [...body.matchAll(/192\.0\.2\.(\d+)/g)].map(([, phone]) => Number(phone));
  const pairAndSend = async (phone: number) => {
    await pair(phone);
    await until('an empty queue', async () => (await waiting()) === undefined);
  };
  const retryAll = async (queuedAt: number) => {
    const { queue } = service.fixture;
    const mails = await store.waitingMails(Math.floor(queuedAt / MINUTE_MS), { after: '', limit: 10 });
    for (const mail of mails) await queue.tryAgain(mail);
  };

  test('says that it was a pairing, and is not held back by the limit on sign-in notices', async () => {
    const { queue, mails } = service.fixture;
    const signIn = { kind: 'new-sign-in', to: user.email, context: {} } as const;
    for (let count = 0; count < 5; count += 1)
      await queue.post(signIn, { account: { ...user.account, generation: 1 } });
    await until('the sign-in notices', async () => mails.filter(({ kind }) => kind === 'new-sign-in').length === 3);
    for (const phone of [3, 4, 5]) await pairAndSend(phone);
    expect(notices()).toHaveLength(3);
    expect(notices().at(-1)).toMatchObject({
      subject: 'Firefox Account: A phone was paired by QR code',
      body: expect.stringMatching(/your account: Firefox, Android, 192\.0\.2\.5 \(2023-11-14 22:13 UTC\)\.$/),
    });
  });

  test('waits after three in 15 minutes, and is then sent with the others that waited', async () => {
    const queuedAt = user.clock.now;
    for (const phone of [1, 2, 3]) await pairAndSend(phone);
    for (const phone of [4, 5]) await pair(phone);
    await retryAll(queuedAt);
    expect(notices().map(phonesIn)).toEqual([[1], [2], [3]]);
    user.clock.now += 20 * MINUTE_MS;
    await retryAll(queuedAt);
    expect(notices().map(phonesIn)).toEqual([[1], [2], [3], [4, 5]]);
  });

  test('does not replace a waiting one that cannot be read', async () => {
    const { transport } = service.fixture;
    transport.gone = true;
    await pair(1);
    overrides.waitingPairingMail = () => Promise.reject(new Error('the read failed'));
    await pair(2);
    transport.gone = false;
    await until('the retries', async () => {
      await retryAll(user.clock.now);
      return notices().length === 2;
    });
    expect(notices().flatMap(phonesIn).sort()).toEqual([1, 2]);
  });

  test('stays queued if it replaces a waiting one in a queue that is over its limit', async () => {
    const { transport } = service.fixture;
    transport.gone = true;
    await pair(1);
    // Leaves no room, as if 10,000 other emails were waiting.
    overrides.addMail = (mail, { waitingMax }) => store.addMail(mail, { waitingMax: waitingMax - 10_000 });
    await pair(2);
    transport.gone = false;
    await until('the retry', async () => {
      await retryAll(user.clock.now);
      return notices().length > 0;
    });
    expect(notices().map(phonesIn)).toEqual([[1, 2]]);
  });

  test('names the first ten phones of a mail outage, counts the others, and survives a later sign-in notice', async () => {
    const { transport, queue } = service.fixture;
    transport.gone = true;
    await pair(1);
    await Promise.all([2, 3, 4, 5, 6, 7, 8, 9, 10].map(pair));
    await pair(11);
    await pair(12);
    await queue.post(
      { kind: 'new-sign-in', to: user.email, context: {} },
      { account: { ...user.account, generation: 1 } },
    );
    await until(
      'the failure',
      async () => (await store.mailFailedAt({ ...user.account, kind: 'pairing' })) !== undefined,
    );
    transport.gone = false;
    await until('the retry', async () => {
      const queued = await waiting();
      return queued === undefined || (await queue.tryAgain(queued)) === 'left';
    });
    const [{ body = '' } = {}, ...others] = notices();
    const phones = [...body.matchAll(/192\.0\.2\.(\d+)/g)].map(([, phone]) => Number(phone));
    expect([phones.sort((a, b) => a - b), others]).toEqual([[1, 2, 3, 4, 5, 6, 7, 8, 9, 10], []]);
    expect(body).toMatch(/; 2 more\.$/);
  });
});

describe('a pairing mailbox', () => {
  test('passes one message each way, and accepts only a repetition after that', async () => {
    const { client, session, id, email } = await startPairing();
    expect(await client.pairingAccount({ id, token })).toEqual({ email });
    expect(await client.pairingRequest(session, id)).toBeUndefined();
    const request = (message: string) => errnoOf(client.sendPairingRequest({ id, token, message }));
    expect([await request('first'), await request('first'), await request('other')]).toEqual(['ok', 'ok', 1103]);
    expect(await client.pairingStatus(id)).toEqual({ state: 'requested' });
    expect(await client.pairingRequest(session, id)).toMatchObject({ message: 'first', clientAddress: '127.0.0.1' });
    const respond = (message: string) => errnoOf(client.sendPairingResponse(session, { id, message }));
    expect([await respond('code'), await respond('code'), await respond('other')]).toEqual(['ok', 'ok', 107]);
    expect(await client.pairingStatus(id)).toEqual({ state: 'approved', message: 'code' });
  });

  test.each([
    ['203.0.113.5', '203.0.113.5', true],
    ['2001:db8:0:1::5', '2001:db8:0:1::6', true],
    ['192.168.1.5', '192.168.1.6', true],
    ['203.0.113.5', '203.0.113.6', false],
    ['203.0.113.5', '2001:db8::6', undefined],
    ['192.168.1.5', '203.0.113.6', undefined],
    ['172.17.0.1', '172.17.0.1', undefined],
  ])('tells a computer at %s whether a phone at %s shares its network: %s', async (computer, phone, expected) => {
    const { session, id } = await startPairing();
    const payload = { id, token, message: 'a' };
    await accounts.app.inject({ method: 'POST', url: '/v1/pairing/request', payload, remoteAddress: phone });
    const url = `/v1/pairing/request?id=${id}`;
    const response = await accounts.app.inject({
      url,
      headers: signedBy(session, 'GET', url),
      remoteAddress: computer,
    });
    expect(response.json().request.isSameNetwork).toBe(expected);
  });

  test('accepts one of several phones that race', async () => {
    const { client, id } = await startPairing();
    const results = ['a', 'b', 'c'].map((message) => errnoOf(client.sendPairingRequest({ id, token, message })));
    expect((await Promise.all(results)).sort()).toEqual([1103, 1103, 'ok']);
  });

  test('is closed to a caller who has its id and the hash, but not the token', async () => {
    const { client, id } = await startPairing();
    expect(await errnoOf(client.pairingAccount({ id, token: tokenHash }))).toBe(1102);
    expect(await errnoOf(client.sendPairingRequest({ id, token: tokenHash, message: 'a' }))).toBe(1102);
    expect(await client.pairingStatus(id)).toEqual({ state: 'waiting' });
  });

  test("is closed to every other session, even the same account's", async () => {
    const { id, ...user } = await startPairing();
    for (const session of [user.owner, await pairingLogin(user), (await startPairing()).session]) {
      expect(await errnoOf(user.client.pairingRequest(session, id))).toBe(1102);
      expect(await errnoOf(user.client.sendPairingResponse(session, { id, message: 'a' }))).toBe(1102);
    }
  });

  test('holds messages of at most 4,096 characters', async () => {
    const { client, id } = await startPairing();
    const send = (length: number) => errnoOf(client.sendPairingRequest({ id, token, message: 'a'.repeat(length) }));
    expect([await send(4097), await send(4096)]).toEqual([107, 'ok']);
  });

  test.each<[string, (user: Awaited<ReturnType<typeof startPairing>>) => Promise<unknown>]>([
    ['its session is destroyed', ({ client, session }) => client.destroySession(session)],
    ['the user signs out everywhere else', ({ client, owner }) => client.endOtherClients(owner)],
    [
      'the password changes',
      ({ client, email }) => client.changePassword({ email, oldPassword: 'first', newPassword: 'second' }),
    ],
  ])('ends when %s', async (_event, end) => {
    const pairing = await startPairing();
    const { client, id } = pairing;
    await end(pairing);
    expect(await errnoOf(client.pairingAccount({ id, token }))).toBe(1102);
    expect(await client.pairingStatus(id)).toEqual({ state: 'canceled' });
  });
});
