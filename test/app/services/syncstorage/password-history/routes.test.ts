/** Tests who may use the routes of the password history, and what they accept. */

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { HISTORY, type HistoryUser, historyUser, PASSWORDS, storedAfterCleanup } from '../support/password-history.ts';
import { openStorageService, START, type StorageService } from '../support/storage-service.ts';

const META = '/storage/meta/global';

let service: StorageService;
let ana: HistoryUser;
beforeEach(async () => {
  service = openStorageService({ passwordHistoryDays: 30 });
  ana = historyUser(service, 7, 'ana');
  await ana.save('a', 'old', 'new');
});
afterEach(() => service.close());

const HISTORY_REQUESTS = [
  ['GET', undefined],
  ['DELETE', undefined],
  ['PUT', { isEnabled: false }],
] as const;

test.each(HISTORY_REQUESTS)("a device's token cannot %s the history", async (method, body) => {
  expect(await ana.device(method, HISTORY, { body })).toMatchObject({ status: 403, text: '0' });
  expect(await ana.list()).toMatchObject({ isEnabled: true, versions: [{ payload: 'old' }] });
});

test("a device's token finds no version in a collection", async () => {
  await ana.device('DELETE', PASSWORDS);
  expect((await ana.device('GET', `${PASSWORDS}?full=1`)).json).toEqual([]);
  expect((await ana.device('GET', '/info/collections')).json).toStrictEqual({});
});

test("the page's token can read the passwords and their keys, and upload passwords", async () => {
  await ana.saveKeys('keys');
  await ana.device('PUT', META, { body: { payload: '{"engines":{}}' } });
  const paths = ['/info/collections', '/info/configuration', META, '/storage/crypto/keys', PASSWORDS, `${PASSWORDS}/a`];
  for (const path of paths) expect([path, (await ana.page('GET', path)).status]).toEqual([path, 200]);
  const upload = await ana.page('POST', `${PASSWORDS}?batch=true&commit=true`, { body: [{ id: 'a', payload: 'old' }] });
  expect(upload.json).toMatchObject({ success: ['a'] });
});

test.each([
  ['GET', '/info/quota'],
  ['GET', '/info/collection_counts'],
  ['GET', '/storage/bookmarks'],
  ['GET', '/storage/bookmarks/keys'],
  ['GET', '/storage/crypto'],
  ['GET', '/storage/meta/keys'],
  ['GET', '/storage/tabs/..%2Fpasswords'],
  ['GET', '/info/collection_usage'],
  ['GET', '/storage/passwords2'],
  ['GET', '/storage/crypto/global'],
  ['PUT', '/storage/crypto/keys'],
  ['DELETE', '/storage/crypto/keys'],
  ['POST', '/storage/bookmarks'],
  ['POST', '/storage/meta'],
  ['POST', '/storage/crypto'],
  ['PUT', META],
  ['PUT', `${PASSWORDS}/a`],
  ['DELETE', `${PASSWORDS}/a`],
  ['DELETE', PASSWORDS],
  ['DELETE', '/storage'],
  ['DELETE', ''],
] as const)("the page's token cannot %s %s", async (method, path) => {
  expect((await ana.page(method, path)).status).toBe(403);
});

test("the page's reads leave the lease alone", async () => {
  const lease = () => service.database.prepare('SELECT lease FROM leases').all();
  await ana.device('PUT', META, { body: { payload: '{"syncID":"a","storageVersion":5}' } });
  service.clock.ms += 120_000;
  await service.user(7, { fxa_uid: 'ana', salt: 'successor' })('DELETE', '/storage');
  const before = lease();
  expect(before).toEqual([{ lease: expect.stringContaining('trustedTokenId') }]);
  await ana.page('GET', META);
  expect(lease()).toEqual(before);
});

test.each(HISTORY_REQUESTS)(
  "a revoked token, another account's token and one without an account cannot %s the history",
  async (method, body) => {
    expect((await historyUser(service, 7, 'ben').page(method, HISTORY, { body })).status).toBe(401);
    expect((await service.user(7, { password_history_at: START })(method, HISTORY, { body })).status).toBe(403);
    await service.admin.revokeTokens(7, START + 1);
    expect((await ana.page(method, HISTORY, { body })).status).toBe(401);
    expect(await storedAfterCleanup(service)).toEqual(['old']);
  },
);

test('browsers must not store a listing', async () => {
  expect((await ana.page('GET', HISTORY)).headers['cache-control']).toBe('no-store');
});

test.each(['x', '1', '1-', '-1-2', '1-2-3', `${'9'.repeat(16)}-1`])('the offset %s gets 400', async (offset) => {
  expect((await ana.page('GET', `${HISTORY}?offset=${offset}`)).status).toBe(400);
});

test.each(['', '{', 'null', '{}', '{"isEnabled":"false"}', '{"isEnabled":0}', '{"isEnabled":false,"days":1}'])(
  'the switch rejects the body "%s"',
  async (body) => {
    expect((await ana.page('PUT', HISTORY, { body })).status).toBe(400);
    expect(await ana.payloads()).toEqual(['old']);
  },
);
