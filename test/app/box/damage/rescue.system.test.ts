/** Replaces the databases of a running box, and follows its advice. */

import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, cpSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { createAccountsClient } from '../../../../app/client/client.ts';
import { runStart, startBox, type TestBox } from '../../../../tools/rigs/box.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { eventually, until } from '../../../../tools/waiting.ts';
import { fileOf, unpack } from '../../../releases/released.ts';
import { findAccess } from '../../../releases/users.ts';
import { revealToken, signInAsAdmin } from '../../../support/admin.ts';
import { fixedPorts } from '../../../support/ports.ts';
import { downloadTab, keyIdAt, requestStorageToken, uploadTab } from '../../../support/sync-requests.ts';
import { tempDir } from '../../../support/temp-dir.ts';

jest.setTimeout(300_000);

const PROGRAM = [process.execPath, 'app/cli/picl-idp.ts'];

let root: string;
let folder: string;
let portOptions: readonly string[];
let box: TestBox;
let sessionToken: string;

beforeEach(async () => {
  root = tempDir(memoryTmpdir());
  folder = join(root, 'data');
  portOptions = (await fixedPorts()).options;
});
afterEach(() => stop());

async function start(parameters: readonly string[] = []): Promise<void> {
  box = await startBox({ dataFolder: folder, parameters: [...portOptions, ...parameters] });
}
const stop = async () => void (await box.stop({ keepData: true }));
const findCopies = () => readdirSync(folder).filter((name) => name.includes('.rescued-'));
const untilLogged = (text: string) => until(text, () => box.logs().includes(text));

/** Uses the session of the sign-up, so it fails if that was revoked. */
async function storageToken() {
  const { accessToken, rotated } = await findAccess(createAccountsClient({ url: box.accountsUrl }), sessionToken);
  return (await requestStorageToken(box.tokensUrl, accessToken, keyIdAt(rotated))).body;
}

/** Leaves a stopped box with the tab `new`, and an older state of its folder with the tab `old`. */
async function prepareData(): Promise<void> {
  await start();
  const account = { email: 'ana@example.org', password: 'a password', preVerified: true };
  ({ sessionToken } = await createAccountsClient({ url: box.accountsUrl }).createAccount(account));
  expect(await uploadTab(await storageToken(), 'tab', 'old')).toBe(200);
  await stop();
  cpSync(folder, join(root, 'older'), { recursive: true });
  await start();
  expect(await uploadTab(await storageToken(), 'tab', 'new')).toBe(200);
  await stop();
}

function replaceByOlder(name: string): void {
  copyFileSync(join(root, 'older', name), join(root, 'incoming'));
  renameSync(join(root, 'incoming'), join(folder, name));
}

/** Runs a command as the box has printed it. */
function runPrinted(line: string): string {
  const command = line.trim().replace(/^(npx )?picl-idp/, PROGRAM.join(' '));
  return execFileSync('sh', ['-c', command], { encoding: 'utf8' });
}

/** @returns the commands that a refused start prints */
async function refusedStart(): Promise<readonly string[]> {
  const { code, err } = await runStart(['--data', folder, ...portOptions, '--mail-port', '0']);
  expect(code).toBe(78);
  return err.split('\n').filter((line) => line.startsWith('  '));
}

test.each([
  ['restore', false, 'new'],
  ['set aside', true, 'old'],
])('the printed commands %s both copies, and the user stays signed in', async (_choice, setsAside, tab) => {
  await prepareData();
  await start();
  expect(await uploadTab(await storageToken(), 'only in the log', 'x')).toBe(200);
  for (const name of ['accounts.sqlite', 'records.sqlite']) replaceByOlder(name);
  await until('both copies', () => findCopies().filter((name) => name.endsWith('Z')).length === 2);
  await box.kill();
  const commands = (await refusedStart()).filter((line) => line.includes('--set-aside') === setsAside);
  expect(commands).toHaveLength(2);
  for (const line of commands) runPrinted(line);
  await start();
  expect(await downloadTab(await storageToken(), 'tab')).toBe(tab);
});

test('a server that started before its disk was mounted leaves the real databases alone', async () => {
  await prepareData();
  renameSync(folder, join(root, 'disk'));
  await start();
  renameSync(folder, join(root, 'covered'));
  renameSync(join(root, 'disk'), folder);
  await untilLogged('no copy is saved: restart the server');
  await stop();
  expect(findCopies()).toEqual([]);
  await start();
  expect(await downloadTab(await storageToken(), 'tab')).toBe('new');
});

test('real databases that are copied over those of an empty server survive its log', async () => {
  await prepareData();
  rmSync(folder, { recursive: true });
  await start();
  cpSync(join(root, 'older/secrets'), join(folder, 'secrets'), { recursive: true });
  for (const name of ['accounts.sqlite', 'records.sqlite']) replaceByOlder(name);
  await stop();
  await start();
  expect(await downloadTab(await storageToken(), 'tab')).toBe('old');
});

test('accounts that are copied in with their log keep the user that only this log has', async () => {
  const account = { email: 'ana@example.org', password: 'a password', preVerified: true };
  await start();
  await createAccountsClient({ url: box.accountsUrl }).createAccount(account);
  cpSync(folder, join(root, 'snapshot'), { recursive: true });
  await stop();
  rmSync(folder, { recursive: true });
  cpSync(join(root, 'snapshot/secrets'), join(folder, 'secrets'), { recursive: true });
  await start();
  await stop();
  await start();
  execFileSync('sh', ['-ec', 'mv data/accounts.sqlite original; cp snapshot/accounts.sqlite* data'], { cwd: root });
  await untilLogged('deleted or replaced');
  await stop();
  const [log, copied] = ['data', 'snapshot'].map((name) => readFileSync(join(root, name, 'accounts.sqlite-wal')));
  expect(log?.length).toBeGreaterThan(0);
  expect(log).toEqual(copied);
  // There is no copy if the server has moved its log aside between the two commands.
  if (findCopies().length > 0) for (const line of await refusedStart()) runPrinted(line);
  await start();
  await expect(createAccountsClient({ url: box.accountsUrl }).createAccount(account)).rejects.toThrow(
    /already exists/i,
  );
});

test('a backup fails while a database without users is replaced', async () => {
  await start(['--admin', '--backups', join(root, 'backups')]);
  const admin = await signInAsAdmin(box, await revealToken(box));
  cpSync(folder, join(root, 'older'), { recursive: true });
  replaceByOlder('records.sqlite');
  await eventually(async () => {
    await admin.call('backups', {});
    expect((await admin.call('status')).body.backups.failure?.reason).toContain('deleted or replaced');
  });
  await until('the monitor', async () => (await fetch(`${box.accountsUrl}/__backups__`)).status === 503);
});

test('a restore that is killed at any step loses neither side', async () => {
  await prepareData();
  await start();
  replaceByOlder('records.sqlite');
  await stop();
  const [name = ''] = findCopies();
  const [copy, present] = [name, 'records.sqlite'].map((file) => readFileSync(join(folder, file), 'base64'));
  cpSync(folder, join(root, 'rescued'), { recursive: true });
  const restore = (env = {}) => {
    const words = ['--import=./test/support/cli/backup-kill.ts', ...PROGRAM.slice(1), 'restore', join(folder, name)];
    return spawnSync(process.execPath, [...words, '--data', folder], { env: { ...process.env, ...env } });
  };
  let kills = 0;
  for (const phase of ['start', 'commit'])
    for (let step = 1; ; step += 1) {
      rmSync(folder, { recursive: true });
      cpSync(join(root, 'rescued'), folder, { recursive: true });
      if (restore({ KILL_AT: `SIGKILL:${phase}:${step}` }).signal === null) break;
      kills += 1;
      expect(restore().status).toBe(0);
      const replaced = readdirSync(folder).filter((entry) => entry.startsWith('before-restore-'));
      const [installed, ...kept] = ['', ...replaced].map((entry) =>
        readFileSync(join(folder, entry, 'records.sqlite'), 'base64'),
      );
      expect([installed === copy, kept.some((file) => file === present), findCopies()]).toEqual([true, true, []]);
    }
  expect(kills).toBeGreaterThan(5);
});

test('on a terminal, nothing changes without a yes', async () => {
  await prepareData();
  await start();
  replaceByOlder('records.sqlite');
  await stop();
  const line = `${PROGRAM.join(' ')} restore ${join(folder, String(findCopies()[0]))} --data ${folder}`;
  const reply = (input: string, option = '') =>
    spawnSync('script', ['-qec', `${line} ${option}`, '/dev/null'], { input, encoding: 'utf8' });
  expect(reply('n\n')).toMatchObject({ status: 1, stdout: expect.stringMatching(/last write.*\[y\/N\]/s) });
  expect(reply('\n', '--set-aside').status).toBe(1);
  expect(findCopies()).toHaveLength(1);
  expect([reply('y\n').status, findCopies()]).toEqual([0, []]);
});

test('a copy that 0.7.0 has saved causes only a warning, and can be restored', async () => {
  unpack(fileOf('0fb4384', 'rescued/data.tar.gz'), root);
  ({ sessionToken } = JSON.parse(readFileSync(fileOf('0fb4384', 'rescued/expected.json'), 'utf8')));
  await start();
  const [, command = ''] = /rescued copy from an earlier release.*?`(.*?)` to use it/.exec(box.logs()) ?? [];
  expect(await downloadTab(await storageToken(), 'tab')).toBe('old');
  await stop();
  renameSync(join(folder, 'records.sqlite'), join(root, 'moved'));
  expect(await runStart(['--data', folder])).toMatchObject({ code: 78, err: expect.stringContaining(command) });
  runPrinted(command);
  await start();
  expect([await downloadTab(await storageToken(), 'tab'), findCopies()]).toEqual(['new', []]);
});
