/** `picl-idp backup` and `restore` as processes: with pipes, terminals, mounts, and another user's files. */

import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmod, chown, cp, lstat, mkdir, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { ANAS, command, fillRecords, record } from '../../../support/cli/backups.ts';
import {
  makeStoppedBox,
  makeUnrelatedBox,
  type StoppedBox,
  stoppedBoxAt,
  testFolder,
} from '../../../support/cli/stopped-box.ts';
import { accountOf } from '../../storage/records.ts';

const KEYRING = 'secrets/sealing-keyring.json';
const SERVICE_USER = 61_234;
const PICL = `${process.execPath} ${process.cwd()}/app/cli/picl-idp.ts`;
/** Mounts in a private namespace end with its process. */
const UNSHARE = ['unshare', '--map-root-user', '--mount'];
const canMount = spawnSync('unshare', [...UNSHARE.slice(1), 'mount', '--bind', '.', '.']).status === 0;
const hasScript = spawnSync('script', ['-qec', 'true', '/dev/null']).status === 0;
jest.setTimeout(120_000);

let folder: Awaited<ReturnType<typeof testFolder>>;
let box: StoppedBox;
beforeEach(async () => {
  folder = await testFolder();
  await mkdir(at('tmp'));
  box = await makeStoppedBox(at('data'));
  fillRecords(box, (await box.addAccount(accountOf(1))).uid);
});
afterEach(() => folder.remove());

const at = (name: string) => join(folder.path, name);
const bookmarkIn = (name: string) =>
  stoppedBoxAt(at(name)).withRecords((records) => records.record(ANAS, 'a')?.payload);

function shell(script: string, before: readonly string[] = []) {
  const commandLine = [...before, 'bash', '--norc', '-euo', 'pipefail', '-c', script];
  const [program = '', ...parameters] = commandLine;
  const env = { ...process.env, TMPDIR: at('tmp'), NODE_COMPILE_CACHE: join(process.cwd(), '.cache/node') };
  const { status, stdout, stderr } = spawnSync(program, parameters, { cwd: folder.path, env, encoding: 'utf8' });
  return { status, stdout, stderr };
}

describe('the file name -', () => {
  test('pipes a backup into a restore and into a verification, and leaves no file', async () => {
    const piped = shell(`${PICL} backup - --json | tee copy | ${PICL} restore - --data other`);
    expect(piped).toMatchObject({ status: 0, stdout: expect.stringMatching(/All users must sign in again/) });
    expect(JSON.parse(piped.stderr)).toMatchObject({ file: '-', bytes: (await stat(at('copy'))).size, accounts: 1 });
    expect(bookmarkIn('other')).toBe('sealed');
    expect(shell(`${PICL} backup --verify - < copy`).stdout).toMatch(/^standard input can be restored/);
    expect((await readdir(folder.path)).sort()).toEqual(['copy', 'data', 'other', 'tmp']);
    expect(await readdir(at('tmp'))).toEqual([]);
  });

  test('fails when the reader exits early, or the writer does', async () => {
    box.withRecords((records) => records.write(ANAS, [record('large', randomBytes(700_000).toString('hex'))]));
    const broken = shell(`${PICL} backup - | head -c 1000 > part`);
    expect(broken).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(/^picl-idp: the backup is incomplete.*EPIPE/),
    });
    expect(await readdir(at('tmp'))).toEqual([]);
    expect(shell(`cat part | ${PICL} restore -`)).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(/truncated/),
    });
  });

  (hasScript ? test : test.skip).each(['backup', 'restore'])('is refused by %s on a terminal', (name) => {
    const ran = shell(`script -qec '${PICL} ${name} -' /dev/null`);
    expect(ran).toMatchObject({ status: 1, stdout: expect.stringMatching(/standard (in|out)put is a terminal/) });
  });
});

test('a restore changes nothing while a process that outlived its box has the records open', async () => {
  await command('backup', at('backup'), '--data', box.folder);
  const orphan = new DatabaseSync(at('data/records.sqlite'));
  orphan.exec("UPDATE records SET payload = 'newer' WHERE id = 'a'");
  const refused = shell(`${PICL} restore backup`);
  orphan.close();
  expect(refused).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/another process has .*records\.sqlite open/),
  });
  expect(bookmarkIn('data')).toBe('newer');
});

test('a data folder that is a link, with secrets that are links as Kubernetes makes them, is backed up whole', async () => {
  await cp(at('data/secrets'), at('data/secrets-copy'), { recursive: true });
  await symlink('../secrets-copy', at('data/secrets/..data'));
  await rm(at(`data/${KEYRING}`));
  await symlink('..data/sealing-keyring.json', at(`data/${KEYRING}`));
  await chmod(at(`data/${KEYRING}`), 0o444);
  await symlink('data', at('link'));
  await command('backup', at('backup'), '--data', at('link'));
  await command('restore', at('backup'), '--data', at('other'));
  expect(await readFile(at(`other/${KEYRING}`))).toEqual(await readFile(at(`data/${KEYRING}`)));
  await rm(at('data/accounts.sqlite'));
  await command('restore', at('backup'), '--data', at('link'));
  expect((await lstat(at(`data/${KEYRING}`))).isSymbolicLink()).toBe(true);
  expect(box.rows('SELECT uid FROM accounts')).toHaveLength(1);
});

(canMount ? describe : describe.skip)('with mounts', () => {
  const mount = (path: string, options = 'rw') => `mount --bind -o ${options} ${path} ${path}`;

  test('the data folder, the secrets folder, a database and a secret are restored in place', async () => {
    await command('backup', at('backup'), '--data', box.folder);
    box.withRecords((records) => records.write(ANAS, [record('a', 'newer'.repeat(10_000))]));
    await writeFile(at('data/accounts.sqlite'), 'damaged');
    const keySet = await readFile(at('data/secrets/key-set.json'));
    const mounts = ['data', 'data/secrets', 'data/records.sqlite', 'data/secrets/key-set.json'].map((path) =>
      mount(path),
    );
    const ran = shell(`${mounts.join('; ')}; ${PICL} restore backup --json; ${PICL} backup next >&2`, UNSHARE);
    expect(ran.status).toBe(0);
    const { replaced, ...report } = JSON.parse(ran.stdout);
    expect(report).toMatchObject({
      accounts: 'restored',
      warnings: [expect.stringMatching(/because they were damaged/), expect.stringMatching(/^Two-step authentication/)],
    });
    expect(bookmarkIn('data')).toBe('sealed');
    expect(await readFile(at('data/secrets/key-set.json'))).not.toEqual(keySet);
    expect(await readFile(join(replaced, 'secrets/key-set.json'))).toEqual(keySet);
    expect(stoppedBoxAt(replaced).withRecords((records) => records.record(ANAS, 'a')?.payload)).toMatch(/^newer/);
  });

  test('read-only secrets stay, and the report names the signing keys that were not renewed', async () => {
    await cp(at('data/secrets'), at('other/secrets'), { recursive: true });
    const mounts = `${mount('data/secrets', 'ro')}; ${mount('other/secrets', 'ro')}`;
    const ran = shell(`${mounts}; ${PICL} backup - | ${PICL} restore - --data other --json`, UNSHARE);
    const named = JSON.parse(ran.stdout).warnings.map((warning: string) => warning.split(' ')[0]);
    expect(named).toEqual([
      'Two-step',
      'secrets/token-signing.json',
      'secrets/key-set.json',
      'secrets/token-key-set.json',
    ]);
    expect(bookmarkIn('other')).toBe('sealed');
  });

  test("a restore changes nothing where another box's keyring is mounted read-only", async () => {
    await command('backup', at('backup'), '--data', box.folder);
    const other = await makeUnrelatedBox(at('other'));
    const ran = shell(`${mount(`other/${KEYRING}`, 'ro')}; ${PICL} restore backup --data other`, UNSHARE);
    expect(ran).toMatchObject({ status: 1, stderr: expect.stringMatching(/sealing-keyring\.json must be replaced/) });
    expect(other.rows('SELECT uid FROM accounts')).toEqual([]);
  });
});

(process.getuid?.() === 0 ? describe : describe.skip)('under sudo', () => {
  const foreignFiles = (name: string) => shell(`find ${name} -mindepth 1 ! -uid ${SERVICE_USER}`).stdout;
  /** Reads and writes as the service, which needs no access to the checkout for that. */
  const asService = (script: string) => {
    const { status, stderr } = spawnSync('sh', ['-ec', script], {
      cwd: folder.path,
      uid: SERVICE_USER,
      gid: SERVICE_USER,
    });
    return { status, stderr: String(stderr) };
  };
  beforeEach(async () => {
    await chmod(folder.path, 0o755);
    shell(`chown -R ${SERVICE_USER}:${SERVICE_USER} data; chown 0 data; chmod 2770 data`);
  });

  test("the files on root's group-writable volume keep belonging to the service", async () => {
    await command('backup', at('backup'), '--data', box.folder);
    expect(foreignFiles('data')).toBe('');
    await rm(at('data/accounts.sqlite'));
    await command('restore', at('backup'), '--data', box.folder);
    expect(foreignFiles('data')).toBe('');
    expect(await stat(box.folder)).toMatchObject({ uid: 0, mode: 0o42770 });
  });

  test("a new data folder belongs to its parent's owner, also after a second restore", async () => {
    await mkdir(at('home'));
    await chown(at('home'), SERVICE_USER, SERVICE_USER);
    await command('backup', at('backup'), '--data', box.folder);
    await command('restore', at('backup'), '--data', at('home/data'));
    expect(foreignFiles('home')).toBe('');
    await command('backup', at('next'), '--data', at('home/data'));
    await command('restore', at('next'), '--data', at('home/data'));
    expect(foreignFiles('home')).toBe('');
  });

  test('the service can use what is restored onto an empty group-writable volume', async () => {
    await command('backup', at('backup'), '--data', box.folder);
    await mkdir(at('other'));
    await chown(at('other'), 0, SERVICE_USER);
    await chmod(at('other'), 0o2770);
    await command('restore', at('backup'), '--data', at('other'));
    const use =
      'cd other; cat secrets/* >/dev/null; touch secrets/new; for f in *.sqlite *.writer backups; do : >>$f; done';
    expect(asService(use)).toEqual({ status: 0, stderr: '' });
    expect(shell('find other -perm /007 ! -name new').stdout).toBe('');
  });

  test("a restore does not follow the service's link to a file that only root may write", async () => {
    await command('backup', at('backup'), '--data', box.folder);
    await writeFile(at('of-root'), 'precious', { mode: 0o600 });
    expect(asService('ln -sf ../../of-root data/secrets/key-set.json').status).toBe(0);
    await expect(command('restore', at('backup'), '--data', box.folder)).rejects.toThrow(/the service cannot write/);
    expect(await readFile(at('of-root'), 'utf8')).toBe('precious');
  });

  test("a backup does not create a file through the service's link to a folder of root's", async () => {
    expect(asService('ln -s ../of-root data/backups').status).toBe(0);
    await expect(command('backup', at('backup'), '--data', box.folder)).rejects.toThrow(/the service cannot write/);
    expect(await readdir(folder.path)).not.toContain('of-root');
  });

  test.each([
    ['destination', 'echo planted > restore.ready/file; ln -s ../of-root file'],
    ['source', 'ln -s ../../of-root restore.ready/file'],
  ])("an interrupted restore is not completed when a %s is a link to a file of root's", async (_end, plant) => {
    await command('backup', at('backup'), '--data', box.folder);
    await writeFile(at('of-root'), 'precious', { mode: 0o600 });
    expect(asService(`cd data; mkdir restore.ready; ${plant}`).status).toBe(0);
    await expect(command('restore', at('backup'), '--data', box.folder)).rejects.toThrow(/is incomplete/);
    expect(await readFile(at('of-root'), 'utf8')).toBe('precious');
  });
});

(process.getuid?.() === 0 ? describe : describe.skip)("without capabilities, another user's backup", () => {
  const WITHOUT_CAPABILITIES = ['setpriv', '--bounding-set=-all', '--inh-caps=-all'];
  const FILE = 'copied/before-the-move.tar.gz';
  beforeEach(async () => {
    await mkdir(at('copied'));
    await command('backup', at(FILE), '--data', box.folder);
    await cp(at(FILE), at('on-the-host'));
    await chown(at(FILE), SERVICE_USER, SERVICE_USER);
  });

  test.each([
    ['restore copied', 'restore'],
    [`restore ${FILE}`, 'restore'],
    [`backup --verify ${FILE}`, 'backup --verify'],
  ])('makes %s name the owner, the user, and a command that works', (failing, advised) => {
    const { status, stderr } = shell(`cd tmp; ${PICL} ${failing.replace('copied', '../copied')}`, WITHOUT_CAPABILITIES);
    expect(status).toBe(1);
    expect(stderr).toContain(`${at(FILE)} has owner 61234:61234 and mode 600, and this process runs as uid 0`);
    expect(stderr).toContain(`docker compose run --rm -T picl-idp ${advised} - < FILE\n`);
    expect(stderr).not.toContain('Name one of these files');
    expect(shell(`cd tmp; ${PICL} ${advised} - < ../on-the-host`, WITHOUT_CAPABILITIES).status).toBe(0);
  });

  test('is explained in the same way if its folder is closed too', async () => {
    await chown(at('copied'), SERVICE_USER, SERVICE_USER);
    await chmod(at('copied'), 0o700);
    for (const path of ['copied', FILE])
      expect(shell(`${PICL} restore ${path} --data new`, WITHOUT_CAPABILITIES).stderr).toMatch(
        /copied has owner 61234:61234 and mode 700, .*\n.* restore - < FILE\n/,
      );
  });
});
