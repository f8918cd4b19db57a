/** Tests `restore --user` with a real box, and clients that encrypt their data with the account's key. */

import { createCipheriv, createDecipheriv, createHash } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { createAccountsClient } from '../../../../app/client/client.ts';
import { startBox, type TestBox } from '../../../../tools/rigs/box.ts';
import { command, damageOneAccount } from '../../../support/cli/backups.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';
import { stoppedBoxAt } from '../../../support/cli/stopped-box.ts';
import { type Credentials, createUserWithVersion, signInBoth } from '../../../support/password-history-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';

jest.setTimeout(480_000);

const IV = Buffer.alloc(16);
const NAMES = ['deleter', 'resetter', 'leaver', 'changer', 'bystander'] as const;
const folder = tempDir();
const dataFolder = join(folder, 'data');
const backup = join(folder, 'backup.tar.gz');

let box: TestBox;
const users = {} as Record<(typeof NAMES)[number], Awaited<ReturnType<typeof createUserWithVersion>>>;
const reports: Record<string, unknown> = {};
let bystandersMeta: unknown;
let sessionAfterReset: string;

const client = () => createAccountsClient({ url: box.accountsUrl });
const restore = async (user: string) =>
  JSON.parse((await command('restore', backup, '--data', dataFolder, '--user', user, '--yes', '--json')).stdout);

async function start(): Promise<void> {
  box = await startBox({ dataFolder, parameters: ['--storage-port', '0', '--password-history', '30'] });
}

/** Signs in a new device, which has one bookmark. */
async function signIn(credentials: Credentials) {
  const { keyFetchToken = '', unwrapBkey, sessionToken } = await client().login({ ...credentials, keys: true });
  const key = createHash('sha256')
    .update((await client().fetchKeys({ keyFetchToken, unwrapBkey })).kB)
    .digest();
  const user = await signInBoth(box, credentials);
  const read = async (path: string) => Object((await user.device('GET', `/storage/${path}`)).json).payload;
  return {
    ...user,
    sessionToken,
    read,
    saveBookmark: async (text: string) => {
      const cipher = createCipheriv('aes-256-cbc', key, IV);
      const payload = cipher.update(text, 'utf8', 'hex') + cipher.final('hex');
      expect((await user.device('PUT', '/storage/bookmarks/a', { body: { payload } })).status).toBe(200);
    },
    readBookmark: async () => {
      const decipher = createDecipheriv('aes-256-cbc', key, IV);
      return decipher.update(await read('bookmarks/a'), 'hex', 'utf8') + decipher.final('utf8');
    },
  };
}

async function resetPassword({ email }: Credentials, password: string): Promise<Credentials> {
  const { stdout } = await piclIdp(['accounts', 'reset-link', email, '--data', dataFolder]);
  const { token = '', code = '' } = Object.fromEntries(new URL(/http\S+/.exec(stdout)?.[0] ?? '').searchParams);
  const accountResetToken = await client().verifyForgotCode(token, code);
  await client().resetAccount({ accountResetToken, email, newPassword: password });
  return { email, password };
}

beforeAll(async () => {
  await start();
  for (const name of NAMES) {
    users[name] = await createUserWithVersion(box, name);
    await (await signIn(users[name].credentials)).saveBookmark(`of ${name}`);
  }
  await command('backup', backup, '--data', dataFolder);

  const { deleter, resetter, leaver, changer, bystander } = users;
  await client().deleteSyncData({ ...deleter.credentials, sessionToken: deleter.sessionToken });
  await resetter.save('b', 'saved after the backup');
  const afterReset = await signIn(await resetPassword(resetter.credentials, 'the password of the reset'));
  await afterReset.saveBookmark('under the new key');
  sessionAfterReset = afterReset.sessionToken;
  await client().destroyAccount(leaver.credentials);
  await changer.save('a', 'newer of changer');
  for (const { credentials } of [changer, bystander]) await (await signIn(credentials)).saveBookmark('later');
  bystandersMeta = (await bystander.device('GET', '/storage/meta/global')).json;
  await box.stop({ keepData: true });

  for (const name of NAMES.slice(0, -1)) reports[name] = await restore(users[name].credentials.email);
  await start();
});
afterAll(() => box?.stop());

test('"Delete synced data" is undone, and the user stays signed in', async () => {
  expect(reports['deleter']).toMatchObject({ account: 'kept', warnings: [] });
  await client().sessionStatus(users.deleter.sessionToken);
  expect(await (await signIn(users.deleter.credentials)).readBookmark()).toBe('of deleter');
});

test('a reset is undone with its password and sessions, and a password that was saved before it stays', async () => {
  expect(reports['resetter']).toMatchObject({
    account: 'reset',
    storages: [{ newerPasswords: 'kept', hasOtherKeys: true }],
  });
  const { credentials, sessionToken } = users.resetter;
  for (const token of [sessionToken, sessionAfterReset])
    await expect(client().sessionStatus(token)).rejects.toMatchObject({ errno: 110 });
  const rejected = client().login({ ...credentials, password: 'the password of the reset' });
  await expect(rejected).rejects.toMatchObject({ errno: 103 });
  const device = await signIn(credentials);
  expect([await device.readBookmark(), await device.read('passwords/b')]).toEqual([
    'of resetter',
    'saved after the backup',
  ]);
});

test('a deleted account returns with its data, but without its sessions', async () => {
  expect(reports['leaver']).toMatchObject({ account: 'deleted' });
  await expect(client().sessionStatus(users.leaver.sessionToken)).rejects.toMatchObject({ errno: 110 });
  expect(await (await signIn(users.leaver.credentials)).readBookmark()).toBe('of leaver');
});

test('newer passwords and the password history stay, and devices get a new sync id', async () => {
  const device = await signIn(users.changer.credentials);
  expect([await device.readBookmark(), await device.read('passwords/a')]).toEqual(['of changer', 'newer of changer']);
  expect(await device.payloads()).toEqual(expect.arrayContaining(['old of changer', 'current of changer']));
  expect(JSON.parse(await device.read('meta/global')).syncID).not.toBe('a');
});

test('another user keeps their session, data, sync id and password history', async () => {
  await client().sessionStatus(users.bystander.sessionToken);
  const device = await signIn(users.bystander.credentials);
  expect([await device.readBookmark(), await device.payloads()]).toEqual(['later', ['old of bystander']]);
  expect((await device.device('GET', '/storage/meta/global')).json).toEqual(bystandersMeta);
});

test('restored users can upload, and no cleanup deletes their data at later starts', async () => {
  for (const name of NAMES) await (await signIn(users[name].credentials)).saveBookmark(`again ${name}`);
  await box.stop({ keepData: true });
  await start();
  // The deletion waits for a sweep of all uids that were left.
  await client().destroyAccount((await createUserWithVersion(box, 'visitor')).credentials);
  for (const name of NAMES) expect(await (await signIn(users[name].credentials)).readBookmark()).toBe(`again ${name}`);
});

test('a restored user can reset the password again, and sync under the new key', async () => {
  const device = await signIn(await resetPassword(users.resetter.credentials, 'a third password'));
  await device.saveBookmark('under the third key');
  expect(await device.readBookmark()).toBe('under the third key');
});

test('a damaged account works again', async () => {
  await box.stop({ keepData: true });
  const stopped = stoppedBoxAt(dataFolder);
  damageOneAccount(stopped);
  const [{ email } = {}] = stopped.rows('SELECT email FROM accounts WHERE deadAt IS NULL ORDER BY uid');
  expect(await restore(String(email))).toMatchObject({ account: 'damaged' });
  await start();
  const device = await signIn({ ...users.bystander.credentials, email: String(email) });
  expect(await device.readBookmark()).toBe(`of ${String(email).split('@')[0]}`);
});
