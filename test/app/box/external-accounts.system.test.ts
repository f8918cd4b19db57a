/** Runs a real box with `--accounts`, against a stand-in that issues tokens in the format of Mozilla's. */

import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import type { JWTPayload } from 'jose';
import { findPorts } from '../../../app/box/network/ports.ts';
import { runStart, startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { until } from '../../../tools/waiting.ts';
import { type AccountsStandIn, startAccountsStandIn } from '../../support/accounts-stand-in.ts';
import { piclIdp } from '../../support/cli/picl-idp.ts';
import { callStorageNode } from '../../support/storage-node.ts';
import { downloadTab, requestStorageToken, uploadTab } from '../../support/sync-requests.ts';
import { createSyncUser } from '../../support/sync-user.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(120_000);

const ANA = 'a0'.repeat(16);
const BOB = 'b0'.repeat(16);
const folder = tempDir();
let dataFolder = join(folder, 'data');
let accounts: AccountsStandIn;
let box: TestBox;
let metricsPort: number;

/** Each start has new ports, so the server's URL changes too. */
async function restart(...parameters: string[]): Promise<void> {
  await box?.stop({ keepData: true });
  box = await startBox({ dataFolder, parameters: ['--accounts', accounts.url, ...parameters] });
}
beforeAll(async () => {
  accounts = await startAccountsStandIn();
  ({ metricsPort } = await findPorts({ metricsPort: 0 }));
  await restart('--storage-quota', '1', '--metrics-port', String(metricsPort));
});
afterAll(async () => {
  await box?.stop();
  accounts.stop();
});

const run = (...parameters: string[]) => piclIdp([...parameters, '--data', dataFolder]);
const listUsers = async () => JSON.parse((await run('users', 'list', '--json')).stdout).users;
const userOf = (uid: string) => `${uid}@${new URL(accounts.url).host}`;

const requestToken = async (uid: string, claims?: JWTPayload) =>
  requestStorageToken(box.tokensUrl, await accounts.sign(uid, claims));
const upload = async (id: string, payload: string) => uploadTab((await requestToken(ANA)).body, id, payload);
const download = async () => downloadTab((await requestToken(ANA)).body, 'a');

test('runs only three services, prints one preference, and asks the accounts service only for its keys', async () => {
  const services = [...box.logs().matchAll(/"service":"([\w-]+)".*"msg":"listening"/g)].map(([, name]) => name);
  expect(services.toSorted()).toEqual(['dbwriter', 'syncstorage', 'tokenserver']);
  expect(box.printed()).toContain(`firefox services.sync.tokenServerURI=${box.tokensUrl}\n`);
  expect(await (await fetch(`${box.accountsUrl}/__heartbeat__`)).json()).toEqual({});
  expect((await fetch(`${box.accountsUrl}/v1/account/create`, { method: 'POST' })).status).toBe(404);
  expect((await run('accounts', 'invite', 'ana@example.org')).stderr).toContain('manage them with picl-idp users');
  expect(accounts.state.requests).toEqual(['/v1/jwks']);
});

test('rejects a user, and logs the command that admits them without a restart', async () => {
  expect(await requestToken(ANA)).toMatchObject({ status: 401, body: { status: 'new-users-disabled' } });
  await until('the log line', () => box.logs().includes(`picl-idp users allow ${ANA}`));
  expect(await listUsers()).toEqual([]);
  expect((await run('users', 'allow', ` ${ANA.toUpperCase()} `)).stdout).toBe(`allowed ${ANA}\n`);
  expect(await upload('a', 'a tab')).toBe(200);
  expect((await requestToken(BOB)).status).toBe(401);
});

test('checks JWTs locally and opaque tokens remotely, and accepts no BrowserID', async () => {
  for (const claims of [{ iss: 'https://accounts.example.org' }, { scope: 'profile' }, { exp: 1_700_000_000 }])
    expect(await requestToken(ANA, claims)).toMatchObject({ status: 401, body: { status: 'invalid-credentials' } });
  for (const authorization of [`Bearer ${'ab'.repeat(32)}`, 'BrowserID a.b.c~d.e.f'])
    expect((await fetch(box.tokensUrl, { headers: { authorization } })).status).toBe(401);
  expect((await requestStorageToken(box.tokensUrl, accounts.issueOpaque(ANA))).status).toBe(200);
  expect(accounts.state.requests).toEqual(['/v1/jwks', '/v1/verify', '/v1/verify']);
});

test("a stranger's flood logs ten warnings, and does not hide the next user", async () => {
  const noisy = 'c0'.repeat(16);
  const next = 'd0'.repeat(16);
  for (const uid of [...Array(50).fill(noisy), next]) expect((await requestToken(uid)).status).toBe(401);
  await until('the log line', () => box.logs().includes(`picl-idp users allow ${next}`));
  expect(box.logs().split(`picl-idp users allow ${noisy}`)).toHaveLength(11);
});

test('lists users with their storage, enforces the quota, and reports metrics', async () => {
  await run('users', 'allow', BOB);
  expect(await listUsers()).toEqual([
    { user: userOf(ANA), state: 'active', allowed: true, admitted: true, storageBytes: 5 },
    { user: userOf(BOB), state: 'never synced', allowed: true, admitted: true, storageBytes: 0 },
  ]);
  expect(await upload('b', 'x'.repeat(1_500_000))).toBe(403);
  const readMetrics = async () => (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
  await until('the metrics', async () => (await readMetrics()).includes('tokenserver'), { timeoutMs: 70_000 });
});

test('disallow rejects a stored user', async () => {
  expect((await requestToken(BOB)).status).toBe(200);
  await run('users', 'disallow', userOf(BOB));
  expect((await requestToken(BOB)).status).toBe(401);
  expect((await run('users', 'list')).stdout).toMatch(new RegExp(`^${userOf(BOB)} +active +no +0 KiB +no$`, 'm'));
});

test('keeps the data through a restart at another URL, while the accounts service is down', async () => {
  accounts.state.failure = { status: 502, body: '' };
  await restart('--storage-port', '0');
  expect(await download()).toBe('a tab');
  expect((await fetch(`${box.accountsUrl}/__heartbeat__`)).status).toBe(200);
  accounts.state.failure = undefined;
});

test('a backup restores the data, the list and the record, and is in a format that older releases refuse', async () => {
  const backup = join(folder, 'backup.tar.gz');
  expect((await run('backup', backup)).stdout).not.toContain('Left out');
  expect(JSON.parse(execFileSync('tar', ['-xOf', backup, 'contents.json'], { encoding: 'utf8' })).format).toBe(2);
  await box.stop();
  dataFolder = join(folder, 'restored');
  expect((await run('restore', backup)).stdout).not.toMatch(/sign in again|Two-step/);
  for (const parameters of [[], ['--accounts', 'http://127.0.0.1:1']])
    expect(await runStart(['--data', dataFolder, '--port', '0', '--mail-port', '0', ...parameters])).toMatchObject({
      code: 78,
      err: expect.stringContaining(`was created with an --accounts URL on ${new URL(accounts.url).host}, and cannot`),
    });
  await restart();
  expect([await download(), (await requestToken(BOB)).status]).toEqual(['a tab', 401]);
});

test('store move keeps the record and the users, and a restore afterwards keeps newer users', async () => {
  const backup = join(folder, 'before-move.tar.gz');
  await run('backup', backup);
  await box.stop({ keepData: true });
  expect(await run('store', 'move', '--from', 'sqlite', '--to', 'mysql')).toMatchObject({ code: 0 });
  expect((await runStart(['--data', dataFolder, '--port', '0', '--mail-port', '0', '--store', 'mysql'])).code).toBe(78);
  await restart('--store', 'mysql');
  expect(await download()).toBe('a tab');
  await box.stop({ keepData: true });
  expect(await run('store', 'move', '--from', 'mysql', '--to', 'sqlite', '--overwrite')).toMatchObject({ code: 0 });
  expect((await run('restore', backup)).stdout).toContain('Its newer users were kept');
  await restart();
  expect(await download()).toBe('a tab');
});

test('--sign-up open admits everyone, and purge deletes the data of a retired user', async () => {
  await restart('--sign-up', 'open');
  expect((await requestToken(BOB)).status).toBe(200);
  expect((await run('users', 'disallow', ANA)).stderr).toContain('can still sync: --sign-up open admits everyone');
  const { body: token } = await requestToken(ANA);
  await run('users', 'retire', ANA);
  expect((await run('users', 'allow', ANA)).stderr).toContain('still cannot sync, because they are retired');
  expect((await requestToken(ANA)).status).toBe(401);
  using database = new DatabaseSync(join(dataFolder, 'accounts.sqlite'), { timeout: 5000 });
  database.exec('UPDATE users SET replaced_at = replaced_at - 8 * 86400000');
  expect((await callStorageNode(token)).body).toHaveProperty('tabs');
  expect(JSON.parse((await run('purge', '--json')).stdout)).toMatchObject({ deleted: 1, failed: 0 });
  expect((await callStorageNode(token)).body).toEqual({});
  expect(await listUsers()).toContainEqual(expect.objectContaining({ user: userOf(ANA), state: 'retired' }));
});

test('a folder with local accounts cannot get external ones', async () => {
  await box.stop({ keepData: true });
  dataFolder = join(folder, 'local');
  box = await startBox({ dataFolder });
  await createSyncUser(box, 'ana@example.org');
  await box.stop({ keepData: true });
  expect((await run('users', 'allow', ANA)).stderr).toContain('no box has run with --accounts');
  expect(await runStart(['--data', dataFolder, '--port', '0', '--accounts', accounts.url])).toMatchObject({
    code: 78,
    err: expect.stringMatching(/was created for local accounts.*pass --data with an empty folder/),
  });
});

test.each(['sqlite', 'mysql'])('on %s, a folder changes its accounts until it has a user', async (store) => {
  dataFolder = join(folder, `unused-${store}`);
  const mistyped = ['--store', store, '--accounts', accounts.url.replace('127.0.0.1', 'localhost')];
  for (const parameters of [mistyped, ['--store', store]])
    await (await startBox({ dataFolder, parameters })).stop({ keepData: true });
  await restart('--store', store, '--sign-up', 'open');
  expect((await requestToken(ANA)).status).toBe(200);
  await box.stop({ keepData: true });
  expect(await runStart(['--data', dataFolder, '--port', '0', ...mistyped])).toMatchObject({
    code: 78,
    err: expect.stringContaining('its users would lose their Sync data'),
  });
});

test('a folder that has only its secrets keeps its record', async () => {
  cpSync(join(folder, 'restored/secrets'), join(folder, 'secrets-only/secrets'), { recursive: true });
  expect((await runStart(['--data', join(folder, 'secrets-only'), '--port', '0', '--mail-port', '0'])).code).toBe(78);
});
