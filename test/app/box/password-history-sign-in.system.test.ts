/** Tests on real boxes that only a box with its own accounts puts the password history claim into a Sync token. */

import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { until } from '../../../tools/waiting.ts';
import { signInAsDevice, signInToPasswordHistory } from '../../support/password-history-access.ts';
import { fixedPorts } from '../../support/ports.ts';
import { callStorageNode } from '../../support/storage-node.ts';

jest.setTimeout(120_000);

const USER = { email: 'ana@example.org', password: 'a long password' };

let box: TestBox;
let external: TestBox;
beforeAll(async () => {
  const { port, options } = await fixedPorts();
  box = await startBox({ parameters: [...options, '--url', `http://127.0.0.1:${port}/sync`] });
  external = await startBox({ parameters: ['--accounts', box.accountsUrl, '--sign-up', 'open'] });
  await createAccountsClient({ url: box.accountsUrl }).createAccount({ ...USER, preVerified: true });
});
afterAll(() => Promise.all([box?.stop(), external?.stop()]));

const isRefused = async (token: Parameters<typeof callStorageNode>[0]) => (await callStorageNode(token)).status === 401;
const hasClaim = ({ id }: { id: string }) => Buffer.from(id, 'base64url').includes('"password_history_at":');

test("gives the page the devices' storage and key, until it or a device signs it out", async () => {
  const urls = { accountsUrl: box.accountsUrl, tokensUrl: `${box.accountsUrl}/1.0/sync/1.5` };
  await expect(signInToPasswordHistory(urls, USER)).rejects.toMatchObject({ name: 'NothingSynced' });
  const device = await signInAsDevice(box, USER);
  const clients = () => createAccountsClient({ url: box.accountsUrl }).attachedClients(device.sessionToken);
  const { length } = await clients();
  const { syncToken, syncKey, signOut } = await signInToPasswordHistory(urls, USER);
  expect([hasClaim(syncToken), hasClaim(device.syncToken)]).toEqual([true, false]);
  expect([syncToken.uid, Buffer.from(syncKey)]).toEqual([device.syncToken.uid, device.syncKey]);
  expect((await callStorageNode(syncToken)).status).toBe(200);
  await signOut();
  expect(await clients()).toHaveLength(length);
  await until('the token is refused', () => isRefused(syncToken));

  const leftOpen = await signInToPasswordHistory(urls, USER);
  expect(await isRefused(leftOpen.syncToken)).toBe(false);
  await createAccountsClient({ url: box.accountsUrl }).endOtherClients(device.sessionToken);
  await until('the token is refused', () => isRefused(leftOpen.syncToken));
  expect(await isRefused(device.syncToken)).toBe(false);
});

test('gets no Sync token from a box that only uses those accounts', async () => {
  const urls = { accountsUrl: box.accountsUrl, tokensUrl: external.tokensUrl };
  await expect(signInToPasswordHistory(urls, USER)).rejects.toThrow('status 401');
});
