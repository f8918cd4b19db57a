/** Tests how the uploads of the password history page differ from those of a device. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { type HistoryUser, historyUser, PASSWORDS } from '../support/password-history.ts';
import { openStorageService, type StorageService, WRONG_SIZES } from '../support/storage-service.ts';

const OVER_TOMBSTONES = `${PASSWORDS}?replaces=tombstones`;
const body = [{ id: 'a', payload: 'restored' }];

let service: StorageService;
let ana: HistoryUser;
const saveMeta = () => ana.device('PUT', '/storage/meta/global', { body: { payload: '{"engines":{"tabs":{}}}' } });
const livePayload = async () => (await ana.device('GET', `${PASSWORDS}/a`)).json;
beforeEach(async () => {
  service = openStorageService({ passwordHistoryDays: 30 });
  ana = historyUser(service, 7, 'ana');
  await saveMeta();
  await ana.saveKeys('keys');
  await ana.save('a', 'old', 'replaced');
});
afterEach(() => service.close());

test.each([
  ['page', OVER_TOMBSTONES, ['old']],
  ['page', PASSWORDS, ['replaced', 'old']],
  ['device', OVER_TOMBSTONES, ['replaced', 'old']],
] as const)("the %s's POST %s leaves the versions %j", async (sender, path, versions) => {
  await ana[sender]('POST', path, { body });
  expect(await livePayload()).toMatchObject({ payload: 'restored' });
  expect(await ana.payloads()).toEqual(versions);
  expect(service.database.prepare(WRONG_SIZES).all()).toEqual([]);
});

test("a restore over a tombstone keeps other logins, and another user's login with the same id", async () => {
  const ben = historyUser(service, 8, 'ben');
  await ben.save('a', 'of Ben');
  await ana.save('b', 'other');
  await ana.page('POST', OVER_TOMBSTONES, { body });
  expect((await ana.device('GET', PASSWORDS)).json).toEqual(['a', 'b']);
  expect((await ben.device('GET', `${PASSWORDS}/a`)).json).toMatchObject({ payload: 'of Ben' });
});

test('another value of `replaces` gets 400', async () => {
  expect((await ana.page('POST', `${PASSWORDS}?replaces=all`, { body })).status).toBe(400);
});

test('a restore from a full history evicts nothing', async () => {
  const ids = [...'bcdefghij'];
  for (const id of ids) await ana.save(id, id.repeat(1_150_000), 'tombstone'.repeat(5000));
  for (const id of ids) await ana.page('POST', OVER_TOMBSTONES, { body: [{ id, payload: 'restored' }] });
  expect((await ana.payloads()).map((payload) => payload[0]).join('')).toBe('jihgfedcbo');
});

test.each([
  [OVER_TOMBSTONES, ['restored', 'replaced', 'old']],
  [PASSWORDS, ['restored', 'brief', 'replaced', 'old']],
])('a login that POST %s restores loses its ttl, and leaves a version later', async (path, versions) => {
  await ana.device('POST', PASSWORDS, { body: [{ id: 'a', payload: 'brief', ttl: 60 }] });
  await ana.page('POST', path, { body });
  service.clock.ms += 61_000;
  expect(await livePayload()).toMatchObject({ payload: 'restored' });
  await ana.save('a', 'new');
  expect(await ana.payloads()).toEqual(versions);
});

describe("the page's X-If-Unmodified-Since", () => {
  const startAfresh = async () => {
    await ana.device('DELETE', '/storage');
    await saveMeta();
    await ana.saveKeys('new keys');
  };
  test.each([
    ['a wipe', 412, () => ana.device('DELETE', '/storage')],
    ['a fresh start', 412, startAfresh],
    ['a wipe of the passwords', 412, () => ana.device('DELETE', PASSWORDS)],
    ['new keys', 412, () => ana.saveKeys('new keys')],
    ['a new list of engines', 412, saveMeta],
    ['a new password', 412, () => ana.save('b', 'new')],
    ['an upload of tabs', 200, () => ana.device('PUT', '/storage/tabs/a', { body: { payload: 'tabs' } })],
  ])('after %s gets %i', async (_name, status, write) => {
    const readAt = String((await ana.page('GET', '/info/collections')).headers['x-last-modified']);
    await write();
    const response = await ana.page('POST', PASSWORDS, { body, headers: { 'x-if-unmodified-since': readAt } });
    expect(response.status).toBe(status);
  });
});
