/** The box as a system service: its own user, a read-only checkout, a group-writable volume, mounted secrets, and commands under sudo. Needs root. */

import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  globSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import { findPorts } from '../../../app/box/network/ports.ts';
import { until } from '../../../tools/waiting.ts';
import { checkout } from '../../support/stacks/checkout.ts';
import { runAsService, type ServiceRun } from './children/system-service.ts';

jest.setTimeout(240_000);

const USER = 61_234;
const AS_USER = ['setpriv', `--reuid=${USER}`, `--regid=${USER}`, '--clear-groups'];

let folder: string;
let data: string;
let box: ServiceRun | undefined;

beforeAll(() => {
  asRoot('release');
  folder = mkdtempSync(join(tmpdir(), 'picl-idp-test-'));
  chmodSync(folder, 0o755);
  data = join(folder, 'volume');
  for (const path of [data, join(folder, 'tmp')]) {
    mkdirSync(path);
    chownSync(path, 0, USER);
    chmodSync(path, 0o2770);
  }
});
afterEach(() => box?.stop());
afterAll(() => rmSync(folder, { recursive: true }));

/** The user can write neither the checkout nor a home folder. */
async function start(parameters: readonly string[] = [], wrapper = AS_USER): Promise<ServiceRun> {
  const env = { HOME: '/nonexistent', TMPDIR: join(folder, 'tmp') };
  const all = ['--data', data, '--port', '0', '--mail-port', '0', ...parameters];
  box = await runAsService(all, { wrapper, env: wrapper === AS_USER ? env : {} });
  return box;
}

async function post({ url, output }: ServiceRun, route: 'create' | 'login'): Promise<number> {
  if (url === undefined) throw new Error(output());
  const body = JSON.stringify({ email: 'ana@example.org', authPW: 'ab'.repeat(32) });
  const headers = { 'content-type': 'application/json' };
  return (await fetch(`${url}/v1/account/${route}`, { method: 'POST', headers, body })).status;
}

const asRoot = (...words: string[]) =>
  execFileSync(process.execPath, ['bin/picl-idp.cjs', ...words], { stdio: 'pipe' });
const filesOfRoot = () =>
  readdirSync(data, { recursive: true, encoding: 'utf8' }).filter((name) => lstatSync(join(data, name)).uid !== USER);

test('a first start works on a group-writable volume, from a read-only checkout', async () => {
  expect(await post(await start(), 'create')).toBe(200);
  expect(statSync(data).mode & 0o7777).toBe(0o2770);
  expect(statSync(join(data, 'accounts.sqlite')).mode & 0o777).toBe(0o600);
});

test('a read-only checkout that nobody has built exits with 78, and a start by root builds it for its owner', async () => {
  const root = checkout(join(folder, 'unbuilt'));
  const inCheckout = ['env', `--chdir=${root}`];
  const { exitCode, output } = await start([], [...inCheckout, ...AS_USER]);
  expect([exitCode, output()]).toEqual([78, expect.stringContaining(`run "npm run release" in ${root} as its owner`)]);

  chownSync(root, USER, USER);
  await (await start(['--help'], inCheckout)).stop();
  const built = globSync(`${root}/{dist,.cache}/**`);
  expect(built).toContainEqual(expect.stringMatching(/\/box\.js$/));
  expect(built.filter((path) => lstatSync(path).uid !== USER)).toEqual([]);
});

test('commands that root runs leave every file to the service', async () => {
  const running = await start();
  const node = /^storage (\S+)$/m.exec(running.output())?.[1] ?? '';
  asRoot('secrets', 'rotate', node, '--in', '0', '--data', data);
  asRoot('nodes', 'add', `${node}/other`, '--capacity', '1', '--data', data);
  await running.stop();
  asRoot('keys', 'prepare', '--file', join(data, 'secrets/key-set.json'));
  asRoot('keys', 'create', '--file', join(data, 'secrets/spare.json'));
  asRoot('migrate', '--store', 'sqlite', '--file', join(data, 'accounts.sqlite'), '--dry-run');
  expect(filesOfRoot()).toEqual([]);
  for (const name of ['accounts.sqlite', 'new.sqlite'])
    asRoot('migrate', '--store', 'sqlite', '--file', join(data, name));
  expect(filesOfRoot()).toEqual([]);
});

test('a start by root leaves every file to the service, even if it is killed', async () => {
  for (const name of ['logs', 'secrets/webhead-dbwriter.json']) rmSync(join(data, name), { recursive: true });
  const running = await start([], []);
  expect(await post(running, 'login')).toBe(200);
  process.kill(running.pid, 'SIGKILL');
  await running.stop();
  expect(filesOfRoot()).toEqual([]);
  expect(await post(await start(), 'login')).toBe(200);
});

test('secret files of root with modes 0440 and 0444 work', async () => {
  const keyring = join(folder, 'keyring.json');
  const login = join(folder, 'login.json');
  renameSync(join(data, 'secrets/sealing-keyring.json'), keyring);
  symlinkSync(keyring, join(data, 'secrets/sealing-keyring.json'));
  chownSync(keyring, 0, USER);
  chmodSync(keyring, 0o440);
  writeFileSync(login, '{"username":"a","password":"b"}');
  chmodSync(login, 0o444);
  const { smtp } = await findPorts({ smtp: 0 });
  expect(await post(await start(['--smtp', `127.0.0.1:${smtp}`, '--smtp-login', login]), 'login')).toBe(200);
});

test.each(['box.writer', 'accounts.sqlite', 'secrets', 'secrets/key-set.json'])(
  'a start that may not use %s exits with 78, and names the owner and the fix',
  async (name) => {
    const path = join(data, name);
    chownSync(path, 0, 0);
    const { exitCode, output } = await start();
    chownSync(path, USER, USER);
    expect(output()).toMatch(
      new RegExp(`^[^\\n]*permission denied.*${path} has owner 0:0 .*chown it to uid ${USER}.*\\n$`),
    );
    expect(exitCode).toBe(78);
  },
);

test('a first start on a full disk exits with 75, and says so', async () => {
  const fill = 'mount -t tmpfs -o size=64k none "$0" && head -c 65536 /dev/zero > "$0/filler" && exec "$@"';
  const { exitCode, output } = await start([], ['unshare', '--mount', 'sh', '-c', fill, data]);
  expect([exitCode, output()]).toEqual([75, expect.stringMatching(/^[^\n]*disk[^\n]* full[^\n]*\n$/)]);
});

test('a read-only data folder exits with 78, and says so', async () => {
  const protect = 'mount -t tmpfs -o ro none "$0" && exec "$@"';
  const { exitCode, output } = await start([], ['unshare', '--mount', 'sh', '-c', protect, data]);
  expect([exitCode, output()]).toEqual([78, expect.stringContaining('the file system is read-only')]);
});

test('an unknown option exits with 64, which the documented unit does not restart', async () => {
  expect((await start(['--prodution'])).exitCode).toBe(64);
});

test('production starts without its default backup folder, and uses none that another user has prepared', async () => {
  const { port } = await findPorts({ port: 0 });
  const parameters = ['--production', '--url', 'https://localhost:1', '--no-mail', '--port', String(port)];
  const running = await start(parameters);
  const monitor = async () => (await fetch(`http://127.0.0.1:${port}/__backups__`)).status;
  const backups = `${data}-backups`;
  expect(running.output()).toContain(`${backups} cannot be created (EACCES); create it for uid ${USER}`);
  expect(await monitor()).toBe(503);

  mkdirSync(backups);
  chmodSync(backups, 0o777);
  chownSync(backups, USER + 1, USER + 1);
  await running.stop();
  const restarted = await start(parameters);
  expect(restarted.output()).toContain(`${backups} belongs to another user (uid ${USER + 1})`);
  expect(await monitor()).toBe(503);

  chownSync(backups, USER, USER);
  await restarted.stop();
  const repaired = await start(parameters);
  await until('the first backup', () => repaired.output().includes('wrote and verified the backup'));
  expect(await monitor()).toBe(200);
});

test.each([0o500, 0o600, 0o000])('a start reports a backup folder whose mode has become %d', async (mode) => {
  const backups = join(folder, 'tmp', `backups-${mode}`);
  const first = await start(['--backups', backups]);
  await until('the first backup', () => first.output().includes('wrote and verified the backup'));
  await first.stop();
  chmodSync(backups, mode);
  const { url, output } = await start(['--backups', backups]);
  expect((await fetch(`${url}/__backups__`)).status).toBe(503);
  expect(output()).toContain(`chmod u+rwX ${backups}"`);
  expect(output()).not.toContain('vanished');
});
