/** Tests what the storage service tells a dbwriter about the owners of uids. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { listeningPort } from '../../../../app/platform/http/http-server.ts';
import { createServiceCaller, type ServiceCaller } from '../../../../app/platform/service-call/caller.ts';
import { createStorageClient, type StorageClient } from '../../../../app/services/syncstorage/client.ts';
import { HISTORY, historyUser } from './support/password-history.ts';
import { NODE, openStorageService } from './support/storage-service.ts';

const serviceCalls = { url: NODE, secrets: { current: { id: 'dbwriter-syncstorage-1', key: 'ef'.repeat(32) } } };
const service = openStorageService({
  serviceCalls,
  earlierNode: 'http://earlier.example.org',
  passwordHistoryDays: 30,
  clock: { ms: Date.now() },
});
const ana = historyUser(service, 7, 'ana');
const ben = historyUser(service, 8, 'ben');

let caller: ServiceCaller;
let client: StorageClient;

beforeAll(async () => {
  await service.app.listen({ host: '127.0.0.1', port: 0 });
  const contact = { host: '127.0.0.1', port: listeningPort(service.app) };
  caller = createServiceCaller({ ...serviceCalls, contact, connectionsMax: 1, callsMax: 10, timeoutMs: 60_000 });
  client = createStorageClient(caller);
  for (const user of [ana, ben]) await user.save('a', 'password');
});
afterAll(async () => {
  await caller.close();
  await service.close();
});

test("only a uid with another owner is foreign, and an owner's uids are at the current address", async () => {
  expect(await client.ownership({ owners: ['eva', 'ana'], uids: [7, 8, 9] })).toEqual({
    owned: [{ uid: 7, node: NODE }],
    foreignUids: [8],
  });
});

test("each account that was rejected at another's uid is reported once", async () => {
  for (const owner of ['ana', 'ben', 'ben', 'eva']) await service.user(7, { fxa_uid: owner })('GET', '/info/quota');
  expect(await client.takeConflicts()).toEqual([
    { uid: 7, owner: 'ben' },
    { uid: 7, owner: 'eva' },
  ]);
  expect(await client.takeConflicts()).toEqual([]);
});

test("an account's deletion removes only its own off switch", async () => {
  for (const user of [ana, ben]) await user.page('PUT', HISTORY, { body: { isEnabled: false } });
  await client.forgetAccount('ana');
  expect([(await ana.list()).isEnabled, (await ben.list()).isEnabled]).toEqual([true, false]);
});
