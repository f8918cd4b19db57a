/** Tests the admin page's API on a real box: who may call it, and what survives a restart, a reset and a restore. */

import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { startBox, type TestBox } from '../../../../tools/rigs/box.ts';
import { until } from '../../../../tools/waiting.ts';
import { type AccountsStandIn, startAccountsStandIn } from '../../../support/accounts-stand-in.ts';
import { callAdmin, printedAdminUrl, revealToken, signInAsAdmin } from '../../../support/admin.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';
import { fixedPorts } from '../../../support/ports.ts';
import { requestStorageToken, uploadTab } from '../../../support/sync-requests.ts';
import { tempDir } from '../../../support/temp-dir.ts';

jest.setTimeout(120_000);

const ANA = 'a0'.repeat(16);
const BOB = 'b0'.repeat(16);
type Admin = Awaited<ReturnType<typeof signInAsAdmin>>;

const loggedActions = (box: TestBox) =>
  [...box.logs().matchAll(/^.*"msg":"admin action"}$/gm)]
    .map(([line]) => JSON.parse(line))
    .map(({ command, uid, outcome }) => `${command} ${uid} ${outcome}`);

describe('with local accounts', () => {
  const folder = tempDir();
  const dataFolder = join(folder, 'data');
  let box: TestBox;
  let token: string;
  let admin: Admin;
  const run = (...parameters: string[]) => piclIdp([...parameters, '--data', dataFolder]);
  const start = async (parameters = ['--admin']) => {
    box = await startBox({ dataFolder, parameters });
  };
  const stop = () => box?.stop({ keepData: true });
  beforeAll(async () => {
    await start();
    token = await revealToken(box);
    admin = await signInAsAdmin(box, ` ${token.toUpperCase()}\n`);
  });
  afterAll(stop);

  test.each([
    'GET /admin',
    'GET /admin/',
    'GET /admin/api/status',
    'OPTIONS /admin/api/sign-in',
    'POST /admin/api/sign-in',
    'GET /admin/1.0/sync/1.5',
    'GET /admin/%zz',
  ])('%s has no CORS header or cookie, and cannot be framed or cached', async (request) => {
    const [method = '', path] = request.split(' ');
    const headers = { origin: 'https://other.example', 'access-control-request-method': 'POST' };
    const response = await fetch(box.accountsUrl + path, { method, headers });
    expect([...response.headers.keys()].filter((name) => /^access-control|cookie/.test(name))).toEqual([]);
    expect(response.headers.get('content-security-policy')).toContain("frame-ancestors 'none'");
    expect(response.headers.get('cache-control')).toBe('no-store');
  });

  test('only the main port serves it', async () => {
    for (const url of [box.tokensUrl, box.storageUrl]) expect((await fetch(new URL('/admin', url))).status).toBe(404);
  });

  test('changes what the commands show, and logs each change without the address or the link', async () => {
    const invited = await admin.call('accounts', { action: 'invite', account: ' Ana@example.org ' });
    const { uid } = (await admin.call('accounts?search=ANA')).body.users[0];
    const act = async (action: string) => (await admin.call('accounts', { action, account: uid })).body.message;
    expect(await act('lock')).toBe('locked and signed out everywhere');
    expect((await run('accounts', 'show', uid)).stdout).toMatch(/state +locked/);
    expect(await act('reset-link')).toBe('the account is locked; use “Unlock” first');
    expect((await admin.call(`accounts?search=${uid}`)).body.users).toMatchObject([{ email: 'Ana@example.org' }]);
    expect([await act('unlock'), await act('delete')]).toEqual(['unlocked', 'deleted']);
    await until('the log lines', () => loggedActions(box).length === 5);
    expect(loggedActions(box).map((line) => line.replace(uid, 'UID'))).toEqual([
      'invite UID link',
      'lock UID changed',
      'reset-link UID locked',
      'unlock UID changed',
      'delete UID changed',
    ]);
    const linkToken = new URL(invited.body.link.url).searchParams.get('token');
    for (const secret of [token, admin.session, linkToken, 'Ana@']) expect(box.logs()).not.toContain(secret);
  });

  test.each([
    [{ action: 'invite', account: '"ana@example.org"' }, '“"ana@example.org"” is not an email address'],
    [{ action: 'delete', account: 'ana@example.org' }, 'account: expected 32 hexadecimal digits'],
    [{ action: 'constructor', account: ANA }, 'action: '],
    [[], 'body: '],
  ])('rejects %j, and names the field', async (body, message) => {
    expect(await admin.call('accounts', body)).toEqual({
      status: 400,
      body: { message: expect.stringContaining(message) },
    });
  });

  test('shows a failing health check with its reason and its fix', async () => {
    const keyring = join(dataFolder, 'secrets/sealing-keyring.json');
    const failure = async () =>
      (await admin.call('status')).body.checks.find(({ name }: { name: string }) => name === 'keyring').failure;
    expect(await failure()).toBeNull();
    renameSync(keyring, join(folder, 'keyring'));
    await until('the failure', async () => (await failure()) !== null);
    expect(await failure()).toEqual({
      reason: expect.stringContaining(keyring),
      fix: expect.stringMatching(/^Put the original/),
    });
    renameSync(join(folder, 'keyring'), keyring);
  });

  test('says how to turn backups on', async () => {
    expect((await admin.call('status')).body.backups).toBeNull();
    expect(await admin.call('backups', {})).toMatchObject({
      status: 409,
      body: { message: expect.stringContaining('--backups') },
    });
  });

  test('a reset ends the sessions at once, and neither a restart nor a restore revives the token', async () => {
    const backup = join(folder, 'backup.tar.gz');
    expect((await run('backup', backup)).stdout).not.toContain('Left out');
    expect(execFileSync('tar', ['-tzf', backup], { encoding: 'utf8' })).not.toContain('admin');
    const newToken = await revealToken(box, (await run('admin', 'reset-token')).stdout.trim());
    expect((await admin.call('status')).status).toBe(401);
    await signInAsAdmin(box, newToken);
    await stop();
    expect((await run('restore', backup)).code).toBe(0);
    await start();
    expect(printedAdminUrl(box)).toBe(`${box.accountsUrl}/admin`);
    await expect(signInAsAdmin(box, token)).rejects.toThrow('not the admin token');
    await signInAsAdmin(box, newToken);
    const files = readdirSync(dataFolder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
    expect(files.filter(({ parentPath, name }) => readFileSync(join(parentPath, name)).includes(newToken))).toEqual([]);

    await stop();
    rmSync(dataFolder, { recursive: true });
    await run('restore', backup);
    await start();
    await expect(signInAsAdmin(box, token)).rejects.toThrow('not the admin token');
    expect(printedAdminUrl(box)).toContain('#code=');
  });

  test('a damaged token file stops only the admin page, and only the log names it', async () => {
    await stop();
    writeFileSync(join(dataFolder, 'admin-token.json'), '{"tok');
    await start();
    expect(box.logs()).toContain('picl-idp admin reset-token');
    await expect(signInAsAdmin(box, token)).rejects.toThrow(/^The request failed. The server’s log has the reason.$/);
    expect((await fetch(`${box.accountsUrl}/__heartbeat__`)).status).toBe(200);
  });

  test('does not exist without --admin', async () => {
    await stop();
    await start([]);
    expect((await fetch(`${box.accountsUrl}/admin`)).status).toBe(404);
    expect((await callAdmin(box, 'sign-in', { body: { token } })).status).toBe(404);
    expect(printedAdminUrl(box)).toBe('');
  });
});

test('the log tells clients apart by address and by session, also after a restart, and holds no address', async () => {
  const options = { dataFolder: join(tempDir(), 'data'), parameters: ['--admin', '--proxies', '1'] };
  let box = await startBox(options);
  await using _stop = { [Symbol.asyncDispose]: async () => void (await box.stop()) };
  const token = await revealToken(box);
  const post = async (address: string, path: string, body: object, session = '') => {
    const headers = {
      'x-forwarded-for': address,
      authorization: `Bearer ${session}`,
      'content-type': 'application/json',
    };
    return (
      await fetch(`${box.accountsUrl}/admin/api/${path}`, { method: 'POST', headers, body: JSON.stringify(body) })
    ).json();
  };
  const { session } = await post('203.0.113.1', 'sign-in', { token });
  await post('203.0.113.2', 'sign-in', { token: 'wrong' });
  await post('203.0.113.2', 'accounts', { action: 'invite', account: 'ana@example.org' }, session);
  await box.stop({ keepData: true });
  const earlierLogs = box.logs();
  box = await startBox(options);
  await post('203.0.113.1', 'sign-in', { token });
  await until('the log line', () => box.logs().includes('the admin signed in'));
  const logs = earlierLogs + box.logs();
  const lines = logs.matchAll(/^.*"msg":"(the admin signed in|refused an admin sign-in|admin action)"}$/gm);
  const [signIn, refusal, action, laterSignIn] = [...lines].map(([line]) => JSON.parse(line));
  expect(signIn).toMatchObject({
    client: expect.stringMatching(/^[0-9a-f]{12}$/),
    caller: expect.stringMatching(/^admin-/),
  });
  expect(refusal.client).not.toBe(signIn.client);
  expect(action).toMatchObject({ client: refusal.client, caller: signIn.caller });
  expect(laterSignIn.client).toBe(signIn.client);
  expect(laterSignIn.caller).not.toBe(signIn.caller);
  expect(logs).not.toContain('203.0.113');
});

describe('with external accounts and a path prefix', () => {
  const backups = tempDir();
  let accounts: AccountsStandIn;
  let box: TestBox;
  let token: string;
  let admin: Admin;
  beforeAll(async () => {
    accounts = await startAccountsStandIn();
    const { port, options: ports } = await fixedPorts();
    const url = `http://127.0.0.1:${port}/sync`;
    const parameters = ['--admin', '--backups', backups, '--accounts', accounts.url, '--url', url, ...ports];
    box = await startBox({ parameters });
    token = await revealToken(box);
    admin = await signInAsAdmin(box, token);
  });
  afterAll(async () => {
    await box?.stop();
    accounts?.stop();
  });

  const requestToken = async (uid: string) => requestStorageToken(box.tokensUrl, await accounts.sign(uid));
  const act = async (action: string, uid: string) => (await admin.call('users', { action, uid })).body.message;
  const rejectedUids = async () => (await admin.call('rejected-users')).body.map(({ uid }: { uid: string }) => uid);

  test('the accounts route and /admin without the prefix get 404', async () => {
    expect((await admin.call('accounts')).status).toBe(404);
    expect((await fetch(new URL('/admin', box.accountsUrl))).status).toBe(404);
  });

  test('lists only authenticated users as rejected, until the page or a command allows them', async () => {
    await requestStorageToken(box.tokensUrl, await accounts.sign('c0'.repeat(16), { exp: 1 }));
    for (const uid of [ANA, BOB, ANA]) expect((await requestToken(uid)).status).toBe(401);
    expect((await admin.call('rejected-users')).body).toMatchObject([
      { uid: ANA, address: '127.0.0.1', userAgent: 'node' },
      { uid: BOB },
    ]);
    expect(await act('allow', ANA)).toBe('allowed');
    await piclIdp(['users', 'allow', BOB, '--data', box.dataFolder]);
    expect(await rejectedUids()).toEqual([]);
    expect(await uploadTab((await requestToken(ANA)).body, 'a', 'a tab')).toBe(200);
    expect((await admin.call('users')).body.users).toMatchObject([
      { state: 'active', admitted: true, storageBytes: 5, lastUploadAt: expect.any(Number) },
      { state: 'never synced', admitted: true, lastUploadAt: null },
    ]);
  });

  test('disallows and retires', async () => {
    expect(await act('retire', BOB)).toBe('has never synced here, and so cannot be retired');
    expect(await act('disallow', BOB)).toBe('disallowed');
    expect(await act('retire', ANA)).toBe('retired');
    expect([(await requestToken(ANA)).status, (await requestToken(BOB)).status]).toEqual([401, 401]);
    expect(await rejectedUids()).toEqual([BOB]);
    await until('the log line', () => loggedActions(box).includes(`retire ${ANA} retired`));
  });

  test('loses none of several concurrent changes', async () => {
    const uids = [...'123456'].map((digit) => digit.repeat(32));
    expect(await Promise.all(uids.map((uid) => act('allow', uid)))).toEqual(Array(6).fill('allowed'));
    for (const uid of uids) expect((await requestToken(uid)).status).toBe(200);
  });

  test('allows a uid as it is pasted', async () => {
    const uid = 'd0'.repeat(16);
    for (const pasted of [` "${uid.toUpperCase()}",\n`, `${uid}@api.accounts.firefox.com`]) {
      expect(await act('allow', pasted)).toBe('allowed');
      expect(await act('disallow', uid)).toBe('disallowed');
    }
    expect(await act('allow', 'ana@example.org')).toBe('Invalid uid: expected 32 hexadecimal digits');
  });

  test('stores a note as one bounded line, and does not log it', async () => {
    const save = async (note: unknown) => (await admin.call('notes', { uid: ANA, note })).body.message;
    expect(await save(' Grandma\r\n\t👩‍🦳 ')).toBe('the note is saved');
    expect(await save('x'.repeat(101))).toBe('Invalid note: expected at most 100 characters');
    for (const note of ['\u001b[2J', '\u202eana', '\ud800'])
      expect(await save(note)).toContain('without control characters');
    expect((await admin.call('users?search=GRAND')).body.users).toMatchObject([{ note: 'Grandma 👩‍🦳' }]);
    expect(await save(' ')).toBe('the note is removed');
    expect((await admin.call('users?search=GRAND')).body.users).toEqual([]);
    await until('the log line', () => loggedActions(box).includes(`note ${ANA} removed`));
    expect(box.logs()).not.toContain('Grandma');
  });

  test('lists the users while the notes are damaged, and does not overwrite those', async () => {
    const file = join(box.dataFolder, 'secrets/user-notes.json');
    writeFileSync(file, '{"notes":{"a0');
    const warning = expect.stringContaining(`${file} is damaged`);
    const { body } = await admin.call(`users?search=${ANA}`);
    expect(body).toMatchObject({ users: [{ note: '' }], warning });
    expect(await admin.call('notes', { uid: ANA, note: 'Ana' })).toEqual({ status: 409, body: { message: warning } });
    expect(readFileSync(file, 'utf8')).toBe('{"notes":{"a0');
    rmSync(file);
  });

  test('backs up the allow list too, and serves no backup', async () => {
    const isIdle = async () => !(await admin.call('status')).body.backups.isRunning;
    await until('the end of a backup that the start caused', isIdle);
    await admin.call('backups', {});
    await until('the backup', isIdle);
    const archives = readdirSync(backups).filter((name) => name.endsWith('.tar.gz'));
    const newest = archives.sort().at(-1) ?? '';
    const tarArguments = ['-xzOf', join(backups, newest), '--wildcards', '*allowed-users.json'];
    expect(execFileSync('tar', tarArguments, { encoding: 'utf8' })).toContain('6'.repeat(32));
    expect((await admin.call(`backups/${newest}`)).status).toBe(404);
  });
});
