/** Tests the admin page's notes with the last release without them, and with the first release that wrote them. */

import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { startBox } from '../../tools/rigs/box.ts';
import { startAccountsStandIn } from '../support/accounts-stand-in.ts';
import { revealToken, signInAsAdmin } from '../support/admin.ts';
import { piclIdp } from '../support/cli/picl-idp.ts';
import { downloadTab, requestStorageToken, uploadTab } from '../support/sync-requests.ts';
import { tempDir } from '../support/temp-dir.ts';
import { fileOf, unpack } from './released.ts';

const ANA = 'a0'.repeat(16);

test('0.6.0 serves, backs up and restores a server with notes, which survive with the last sync', async () => {
  await using cleanup = new AsyncDisposableStack();
  const accounts = cleanup.adopt(await startAccountsStandIn(), ({ stop }) => void stop());
  const parent = tempDir();
  const programs = tempDir();
  for (const archive of ['services.tar.gz', 'box.tar.gz']) unpack(fileOf('a597e2b', archive), programs);
  const program = join(programs, 'picl-idp.js');
  const released = { command: [process.execPath, program, 'start'] as const };
  const start = async (folderName: string, release = {}) => {
    const parameters = ['--admin', '--accounts', accounts.url];
    const box = await startBox({ ...release, dataFolder: join(parent, folderName), parameters });
    const stop = async () => void (await box.stop({ keepData: true }));
    cleanup.defer(stop);
    const storageToken = async () => (await requestStorageToken(box.tokensUrl, await accounts.sign(ANA))).body;
    return { stop, storageToken, signIn: async () => signInAsAdmin(box, await revealToken(box)) };
  };
  const run = (words: readonly [string, string], folderName: string, cli?: string) =>
    piclIdp([words[0], join(parent, words[1]), '--data', join(parent, folderName), '--json'], {}, cli);

  const current = await start('data');
  const admin = await current.signIn();
  await admin.call('users', { action: 'allow', uid: ANA });
  await admin.call('notes', { uid: ANA, note: 'Ana’s laptop' });
  const token = await current.storageToken();
  const beforeUpload = Date.now();
  await uploadTab(token, 'a', 'a tab');
  const [{ lastUploadAt }] = (await admin.call('users')).body.users;
  // Sync timestamps have hundredths of a second.
  expect(lastUploadAt).toBeGreaterThan(beforeUpload - 10);
  expect(lastUploadAt).toBeLessThanOrEqual(Date.now());
  expect(await piclIdp(['users', 'list', '--data', join(parent, 'data')], {}, program)).toMatchObject({ code: 0 });
  expect(JSON.parse((await run(['backup', 'new.tar.gz'], 'data')).stdout).leftOut).toEqual([]);
  await current.stop();

  expect(await piclIdp(['backup', '--verify', join(parent, 'new.tar.gz')], {}, program)).toMatchObject({ code: 0 });
  expect(await run(['restore', 'new.tar.gz'], 'restored', program)).toMatchObject({ code: 0 });
  for (const folderName of ['data', 'restored']) {
    const box = await start(folderName, released);
    expect(await downloadTab(await box.storageToken(), 'a')).toBe('a tab');
    await box.stop();
  }

  expect(await run(['backup', 'old.tar.gz'], 'restored', program)).toMatchObject({ code: 0 });
  expect(await run(['restore', 'old.tar.gz'], 'upgraded')).toMatchObject({ code: 0 });
  const upgraded = await (await start('upgraded')).signIn();
  expect((await upgraded.call('users')).body.users).toMatchObject([{ note: 'Ana’s laptop', lastUploadAt }]);
}, 180_000);

test('a note of 0.7.0 is shown after an upgrade, and after a restore of its backup', async () => {
  await using cleanup = new AsyncDisposableStack();
  const accounts = cleanup.adopt(await startAccountsStandIn(), ({ stop }) => void stop());
  const parent = tempDir();
  const programs = tempDir();
  for (const archive of ['services.tar.gz', 'box.tar.gz']) unpack(fileOf('0fb4384', archive), programs);
  const program = join(programs, 'picl-idp.js');
  // A data folder reveals its admin token only once.
  const tokens = new Map<string, string>();
  const start = async (folderName: string, release = {}) => {
    const parameters = ['--admin', '--accounts', accounts.url];
    const box = await startBox({ ...release, dataFolder: join(parent, folderName), parameters });
    const stop = async () => void (await box.stop({ keepData: true }));
    cleanup.defer(stop);
    const token = tokens.get(folderName) ?? (await revealToken(box));
    tokens.set(folderName, token);
    return { stop, admin: await signInAsAdmin(box, token) };
  };

  const released = await start('data', { command: [process.execPath, program, 'start'] });
  await released.admin.call('users', { action: 'allow', uid: ANA });
  await released.admin.call('notes', { uid: ANA, note: 'Ana’s laptop' });
  await released.stop();
  const backup = join(parent, 'backup.tar.gz');
  await piclIdp(['backup', backup, '--data', join(parent, 'data')], {}, program);
  await piclIdp(['restore', backup, '--data', join(parent, 'restored')]);

  for (const folderName of ['data', 'restored']) {
    const { admin, stop } = await start(folderName);
    expect((await admin.call('users')).body.users).toMatchObject([{ note: 'Ana’s laptop' }]);
    await stop();
  }
}, 180_000);
