/** Tests on a real box which events of an account and commands of the operator erase the password history. */

import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { purge } from '../../../app/cli/assignments/purge.ts';
import { createAccountsClient } from '../../../app/client/client.ts';
import { SYNC_SERVICE } from '../../../app/domain/assignments/services.ts';
import { runStart, startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { eventually } from '../../../tools/waiting.ts';
import { captureCommand, piclIdp } from '../../support/cli/picl-idp.ts';
import {
  type Credentials,
  createUserWithVersion,
  queryRecords,
  signInBoth,
  signInDevice,
  unerasedVersions,
} from '../../support/password-history-box.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(180_000);

const HISTORY = '/password-history';
const NEW_PASSWORD = 'another password';
const folder = tempDir();
const dataFolder = join(folder, 'data');

let box: TestBox;
/** Each start takes new ports, and so also moves the server to another URL. */
async function start(...parameters: string[]): Promise<void> {
  box = await startBox({ dataFolder, parameters: ['--storage-port', '0', '--password-history', '30', ...parameters] });
}
beforeAll(() => start());
afterAll(() => box?.stop());

const client = () => createAccountsClient({ url: box.accountsUrl });
const versionsOf = (name: string) => unerasedVersions(dataFolder).filter((text) => String(text).endsWith(` ${name}`));
const expectErased = (name: string) => eventually(() => expect(versionsOf(name)).toEqual([]));
async function operate(...parameters: string[]): Promise<string> {
  const { code, stdout, stderr } = await piclIdp([...parameters, '--data', dataFolder]);
  if (code !== 0) throw new Error(`picl-idp exited with ${code}: ${stderr}`);
  return stdout;
}
async function resetPassword({ email }: Credentials, recoveryKey?: string): Promise<Credentials> {
  const [link = ''] = /http\S+/.exec(await operate('accounts', 'reset-link', email)) ?? [];
  const { token = '', code = '' } = Object.fromEntries(new URL(link).searchParams);
  const accountResetToken = await client().verifyForgotCode(token, code);
  await client().resetAccount({ accountResetToken, email, newPassword: NEW_PASSWORD, recoveryKey });
  return { email, password: NEW_PASSWORD };
}

test("a device's token gets no version", async () => {
  const ana = await createUserWithVersion(box, 'ana');
  expect((await ana.device('GET', HISTORY)).status).toBe(403);
});

test('a password change and a reset with the recovery key keep it', async () => {
  const { credentials } = await createUserWithVersion(box, 'ben');
  const { email } = credentials;
  await client().changePassword({ email, oldPassword: credentials.password, newPassword: 'a changed password' });
  const changed = { email, password: 'a changed password' };
  expect(await (await signInBoth(box, changed)).payloads()).toEqual(['old of ben']);

  const { sessionToken, keyFetchToken = '', unwrapBkey } = await client().login({ ...changed, keys: true });
  const { kB } = await client().fetchKeys({ keyFetchToken, unwrapBkey });
  const recoveryKey = await client().createRecoveryKey(sessionToken, { kB });
  const recovered = await resetPassword(changed, recoveryKey);
  expect(await (await signInBoth(box, recovered)).payloads()).toEqual(['old of ben']);
});

test('a reset with new keys erases it at the next sync, and the purge makes no new versions', async () => {
  const { credentials } = await createUserWithVersion(box, 'cleo');
  await signInDevice(box, await resetPassword(credentials));
  await expectErased('cleo');
  // The command line allows no age below a day.
  const options = { data: dataFolder, service: SYNC_SERVICE, json: false, olderThan: 0, force: false, dryRun: false };
  expect((await captureCommand((output) => purge(options, output))).stdout).toContain('data of 1 users deleted');
  expect(versionsOf('cleo')).toEqual([]);
});

test('deleting the Sync data erases it', async () => {
  const { credentials, sessionToken } = await createUserWithVersion(box, 'dan');
  await client().deleteSyncData({ ...credentials, sessionToken });
  expect(versionsOf('dan')).toEqual([]);
});

test('deleting an account erases it, even if it has only versions, and deletes the off switch', async () => {
  const eva = await createUserWithVersion(box, 'eva');
  await eva.device('DELETE', '/storage');
  const fay = await createUserWithVersion(box, 'fay');
  await fay.page('PUT', HISTORY, { body: { isEnabled: false } });
  const owners = () => queryRecords(dataFolder, 'SELECT owner FROM passwordHistoryAccounts');
  expect(owners()).toContain(fay.uid);
  for (const { credentials } of [eva, fay]) await client().destroyAccount(credentials);
  await expectErased('eva');
  await eventually(() => expect(owners().filter((owner) => owner === eva.uid || owner === fay.uid)).toEqual([]));
});

test('`nodes reset` erases it at the next sync, and keeps the off switch', async () => {
  const gus = await createUserWithVersion(box, 'gus');
  const hal = await createUserWithVersion(box, 'hal');
  await hal.page('PUT', HISTORY, { body: { isEnabled: false } });
  await operate('nodes', 'reset', box.storageUrl);
  await signInDevice(box, gus.credentials);
  await expectErased('gus');
  const renewed = await signInBoth(box, hal.credentials);
  await renewed.save('a', 'first', 'second');
  expect(await renewed.list()).toMatchObject({ isEnabled: false, versions: [] });
});

test('a backup and a new URL keep it, and so does a restore, with a later off switch', async () => {
  const ida = await createUserWithVersion(box, 'ida');
  const jon = await createUserWithVersion(box, 'jon');
  const backup = join(folder, 'backup.tar.gz');
  await operate('backup', backup);
  await jon.page('PUT', HISTORY, { body: { isEnabled: false } });
  await ida.save('a', 'newer of ida');
  await box.stop({ keepData: true });
  await start('--separate-processes');
  expect(await (await signInBoth(box, ida.credentials)).payloads()).toEqual(['current of ida', 'old of ida']);

  await box.stop({ keepData: true });
  await operate('restore', backup, '--keep-passwords');
  expect(versionsOf('jon')).toEqual([]);
  await start();
  expect(await (await signInBoth(box, ida.credentials)).payloads()).toEqual(['current of ida', 'old of ida']);
  expect(await (await signInBoth(box, jon.credentials)).list()).toMatchObject({ isEnabled: false, versions: [] });
});

test('a rescued copy keeps it, but one that was set aside gets the present one and its off switch', async () => {
  const kim = await createUserWithVersion(box, 'kim');
  // An older copy does not know the URLs that the storage service has had since.
  const samePort = ['--storage-port', new URL(box.storageUrl).port];
  const copyAs = (state: string) => {
    const copy = join(dataFolder, `records.sqlite.${state}-2027-01-02T15-04-05-678Z`);
    copyFileSync(join(dataFolder, 'records.sqlite'), copy);
    return copy;
  };
  await box.stop({ keepData: true });
  const setAside = copyAs('set-aside');
  await operate('restore', copyAs('rescued'));
  await start(...samePort);
  const signedIn = await signInBoth(box, kim.credentials);
  expect(await signedIn.payloads()).toEqual(['old of kim']);

  await signedIn.page('PUT', HISTORY, { body: { isEnabled: false } });
  await box.stop({ keepData: true });
  expect(await operate('restore', setAside)).toContain('Sync data comes from the copy');
  expect(versionsOf('kim')).toEqual([]);
  await start(...samePort);
  expect(await (await signInBoth(box, kim.credentials)).list()).toMatchObject({ isEnabled: false, versions: [] });
});

test('a box without the built-in storage service refuses the option', async () => {
  const production = ['--production', '--public-url', 'https://accounts.example.org', '--no-mail'];
  const options = ['--data', join(folder, 'other'), '--port', '0', ...production, '--password-history', '30'];
  expect(await runStart(options)).toMatchObject({
    code: 78,
    err: expect.stringMatching(/--password-history .*needs the built-in storage service/),
  });
});
