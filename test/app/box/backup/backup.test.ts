/**
 * Tests `picl-idp backup` and `restore`: the archive, the restored data, and the state that must not be rolled back.
 */

import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp, mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { copyData } from '../../../../app/box/backup/create/copy-data-folder.ts';
import { openDataFolder } from '../../../../app/box/data-folder/data-folder.ts';
import { ANAS, command, fillRecords, GLOBAL, META, record, syncIdIn } from '../../../support/cli/backups.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';
import { makeStoppedBox, type StoppedBox, stoppedBoxAt, testFolder } from '../../../support/cli/stopped-box.ts';
import { accountOf, CREATED_AT, deviceOf, REQUESTER, sessionOf, tokenOf } from '../../storage/records.ts';

const run = promisify(execFile);

const ANA = accountOf(1);
const BEN = accountOf(2);

let folder: Awaited<ReturnType<typeof testFolder>>;
let box: StoppedBox;
let file: string;
beforeEach(async () => {
  folder = await testFolder();
  file = join(folder.path, 'box.tar.gz');
  box = await makeStoppedBox(join(folder.path, 'data'));
  await box.withAccounts(async (store) => {
    for (const [index, account] of [ANA, BEN].entries()) {
      const session = sessionOf(index + 1, account);
      await store.createAccount(await box.seal(account), { replacesUid: undefined, events: [] });
      await store.createSession(session, { normalizedEmail: account.normalizedEmail, events: [] });
      await store.registerDevice(deviceOf(index + 1, session));
      await store.createOneTimeToken(tokenOf('passwordForgotToken', index + 1, account), account);
    }
  });
  fillRecords(box, ANA.uid);
});
afterEach(() => folder.remove());

const backUp = () => command('backup', file, '--data', box.folder);
const restore = (to = box.folder, ...options: string[]) => command('restore', file, '--data', to, ...options);
const refused = (pattern: RegExp) => ({ code: 1, stderr: expect.stringMatching(pattern) });

describe('a backup', () => {
  test('writes a private tar archive and leaves no temporary files', async () => {
    // Run the real CLI here. The other tests call the commands in process.
    const { stdout } = await piclIdp(['backup', file, '--data', box.folder, '--json']);
    const { size, mode } = await stat(file);
    expect(JSON.parse(stdout)).toMatchObject({ file, bytes: size, data: box.folder });
    expect(mode & 0o777).toBe(0o600);
    expect((await readdir(folder.path)).sort()).toEqual(['box.tar.gz', 'data']);
    const { stdout: names } = await run('tar', ['-tzf', file]);
    const files = ['accounts.sqlite', 'backups', 'contents.json', 'records.sqlite', 'secrets/sealing-keyring.json'];
    expect(names.split('\n')).toEqual(expect.arrayContaining(files));
  });

  test('is a consistent snapshot despite concurrent writes', async () => {
    const copy = stoppedBoxAt(join(folder.path, 'copy'));
    await mkdir(copy.folder);
    const copied = copyData(box.folder, copy.folder, () => undefined);
    box.withRecords((records) => records.write(ANAS, [record('late', 'sealed')]));
    box.addSyncUser(102, BEN.uid);
    await copied;
    expect(copy.withRecords((records) => [...records.counts(101)])).toEqual(
      Object.entries({ bookmarks: 1, crypto: 1, meta: 1 }),
    );
    expect(copy.rows('SELECT uid FROM users')).toEqual([{ uid: 101 }]);
  });

  test('skips and lists files that a restore would reject', async () => {
    const secrets = join(box.folder, 'secrets');
    for (const name of ['smtp-login.json', 'smtp-login.json~', '.DS_Store', 'smtp login.json', 'a.json.0f.new'])
      await writeFile(join(secrets, name), '{}');
    await mkdir(join(secrets, 'folder'));
    await writeFile(join(box.folder, 'notes.txt'), '');
    const { stdout } = await backUp();
    expect(stdout).toMatch(/Left out: "notes\.txt", "secrets\//);
    for (const name of ['.DS_Store', 'folder', 'smtp login.json', 'smtp-login.json~'])
      expect(stdout).toContain(`secrets/${name}`);
    expect(stdout).not.toMatch(/\.new|smtp-login\.json(?!~)/);
    const other = join(folder.path, 'other');
    await restore(other);
    expect(await readFile(join(other, 'secrets/smtp-login.json'), 'utf8')).toBe('{}');
  });

  test('rejects an existing target file and a folder without data', async () => {
    await writeFile(file, 'precious');
    await expect(backUp()).rejects.toMatchObject(
      refused(/^picl-idp: .*box\.tar\.gz exists and will not be overwritten\n$/),
    );
    expect(await readFile(file, 'utf8')).toBe('precious');
    const elsewhere = command('backup', join(folder.path, 'b'), '--data', folder.path);
    await expect(elsewhere).rejects.toMatchObject(refused(/^picl-idp: no box has run on .*--data\n$/));
  });

  test('rejects a box that uses Cassandra', async () => {
    const ring = join(folder.path, 'with-ring');
    await mkdir(join(ring, 'ring'), { recursive: true });
    await expect(command('backup', file, '--data', ring)).rejects.toMatchObject(refused(/accounts in Cassandra/));
    // A running box that has switched from SQLite to Cassandra.
    await mkdir(join(box.folder, 'ring'));
    const { unlock } = await openDataFolder(box.folder);
    await expect(backUp()).rejects.toMatchObject(refused(/accounts in Cassandra/));
    unlock();
    await backUp();
  });
});

describe('a restore into a folder with newer accounts', () => {
  test('restores records, but not old passwords, revoked sessions or deleted accounts', async () => {
    await backUp();
    const changed = await box.seal({ ...ANA, generation: CREATED_AT + 5, authSalt: 'cc'.repeat(32) });
    await box.withAccounts(async (store) => {
      const { generation, authSalt, verifierVersion, sealedSecrets } = changed;
      const password = { generation, authSalt, verifierVersion, sealedSecrets, keysChangedAt: CREATED_AT };
      await store.setPassword(ANA, { seenGeneration: CREATED_AT, password, events: [] });
      await store.deleteAccount(BEN, { deadAt: CREATED_AT + 6, onlyUnverified: false, events: [] });
    });
    box.withRecords((records) => records.deleteCollections(101, 'bookmarks'));

    expect((await restore()).stdout).toMatch(/newer accounts, account passwords and sessions were kept/);
    expect(box.withRecords((records) => records.record(ANAS, 'a')?.payload)).toBe('sealed');
    await box.withAccounts(async (store) => {
      expect(await store.accountByUid(ANA.uid, REQUESTER)).toMatchObject({
        generation: CREATED_AT + 5,
        authSalt: changed.authSalt,
      });
      expect(await store.accountByUid(BEN.uid, REQUESTER)).toBeUndefined();
    });
    expect(box.rows('SELECT deadAt FROM sessions')).toEqual([{ deadAt: CREATED_AT + 5 }, { deadAt: CREATED_AT + 6 }]);
  });

  test('keeps the data of newer users, and does not restore purged data', async () => {
    await backUp();
    box.addSyncUser(102, BEN.uid);
    const bens = { uid: 102, collection: 'bookmarks' };
    const written = box.withRecords((records) => records.write(bens, [record('b', 'of Ben')]));
    box.rows('UPDATE users SET nodeid = 0 WHERE uid = 101 RETURNING uid');
    await restore();
    box.withRecords((records) => {
      expect(records.record(bens, 'b')).toMatchObject({ payload: 'of Ben', modified: written });
      expect(records.collections(101)).toEqual([]);
    });
  });
});

describe('a restore into a folder without newer accounts', () => {
  test('restores accounts and secrets, and revokes every session, token and code', async () => {
    await backUp();
    const other = stoppedBoxAt(join(folder.path, 'other'));
    expect((await restore(other.folder)).stdout).toMatch(/All users must sign in again/);
    expect(other.rows('SELECT * FROM accounts')).toEqual(box.rows('SELECT * FROM accounts'));
    expect(other.rows('SELECT uid FROM accounts ORDER BY uid')).toEqual([{ uid: ANA.uid }, { uid: BEN.uid }]);
    expect(other.rows('SELECT 1 FROM sessions WHERE deadAt IS NULL')).toEqual([]);
    expect(other.rows('SELECT 1 FROM oneTimeTokens WHERE deadAt IS NULL')).toEqual([]);
    expect(other.rows('SELECT 1 FROM devices')).toEqual([]);
    // New signing keys invalidate everything that was signed before.
    (await openDataFolder(other.folder)).unlock();
    for (const name of ['secrets/key-set.json', 'secrets/token-key-set.json'])
      expect(await readFile(join(other.folder, name))).not.toEqual(await readFile(join(box.folder, name)));
    const keyring = 'secrets/sealing-keyring.json';
    expect(await readFile(join(other.folder, keyring))).toEqual(await readFile(join(box.folder, keyring)));
    for (const name of [keyring, 'accounts.sqlite', 'records.sqlite'])
      expect((await stat(join(other.folder, name))).mode & 0o777).toBe(0o600);
  });

  test('replaces a recreated accounts database and moves it aside', async () => {
    await backUp();
    await rm(join(box.folder, 'accounts.sqlite'));
    await box.withAccounts((store) => store.ping());
    expect((await restore()).stdout).toMatch(/All users must sign in again/);
    expect(box.rows('SELECT uid FROM accounts')).toHaveLength(2);
    const aside = (await readdir(box.folder)).filter((name) => name.startsWith('before-restore-'));
    expect(stoppedBoxAt(join(box.folder, aside[0] ?? '')).rows('SELECT uid FROM accounts')).toEqual([]);
  });

  test('replaces the accounts in an older copy of the folder', async () => {
    await cp(box.folder, join(folder.path, 'older'), { recursive: true });
    await backUp();
    const { stdout } = await restore(join(folder.path, 'older'), '--yes');
    expect(stdout).toMatch(/All users must sign in again/);
    expect(stdout).toMatch(/accounts were replaced, because this backup is not listed in .*backups\./);
  });

  test('keeps a node secret that was rotated after the backup', async () => {
    await backUp();
    const secrets = join(box.folder, 'secrets/token-signing.json');
    const { metricsKey } = JSON.parse(await readFile(secrets, 'utf8'));
    const nodes = { 'https://node.example': [{ since: 5, secret: 'd'.repeat(64) }] };
    const renewed = JSON.stringify({ metricsKey, nodeSecrets: { kind: 'listed', nodes } });
    await writeFile(secrets, renewed);
    await writeFile(join(box.folder, 'accounts.sqlite'), 'x'.repeat(4096));
    await restore();
    expect(await readFile(secrets, 'utf8')).toBe(renewed);
    expect(box.rows('SELECT uid FROM accounts')).toHaveLength(2);
  });
});

describe('a restore changes nothing', () => {
  const unchanged = async (pattern: RegExp) => {
    const before = (await readdir(box.folder)).sort();
    await expect(restore()).rejects.toMatchObject(refused(pattern));
    expect((await readdir(box.folder)).sort()).toEqual(before);
    expect(box.withRecords((records) => syncIdIn(records.record(META, 'global')?.payload))).toBe(GLOBAL.syncID);
  };

  test('while a box is running', async () => {
    await backUp();
    const { unlock } = await openDataFolder(box.folder);
    await unchanged(/^picl-idp: a box is running on .*: stop it first/);
    unlock();
  });

  test('if the file is truncated, modified or not a backup', async () => {
    await backUp();
    const good = await readFile(file);
    await writeFile(file, good.subarray(0, good.length / 2));
    await unchanged(/cannot be restored: it is damaged, truncated, or not a backup/);
    const tar = gunzipSync(good);
    tar[tar.indexOf('sealed keys')] = 0;
    await writeFile(file, gzipSync(tar));
    await unchanged(/cannot be restored: records\.sqlite in it is damaged/);
    await writeFile(file, 'no backup');
    await unchanged(/cannot be restored: it is damaged, truncated, or not a backup/);
    await rm(file);
    await run('tar', ['-czf', file, '-C', box.folder, 'secrets']);
    await unchanged(/cannot be restored: it is not a picl-idp backup/);
  });

  test('if a newer release created the file', async () => {
    await backUp();
    const unpacked = join(folder.path, 'unpacked');
    await mkdir(unpacked);
    await run('tar', ['-xzf', file, '-C', unpacked]);
    await writeFile(join(unpacked, 'contents.json'), '{"format":3}');
    await run('tar', ['-czf', file, '-C', unpacked, '.']);
    await unchanged(/cannot be restored: a newer release created it/);
  });
});

test('the next start of the box completes an interrupted restore', async () => {
  await backUp();
  const other = join(folder.path, 'other');
  await restore(other);
  // Simulate a crash after the first of two files was installed.
  const ready = join(box.folder, 'restore.ready');
  await mkdir(ready);
  await rename(join(other, 'records.sqlite'), join(ready, 'records.sqlite'));
  await expect(command('backup', join(folder.path, 'b'), '--data', box.folder)).rejects.toMatchObject(
    refused(/a restore into .* was interrupted/),
  );
  (await openDataFolder(box.folder)).unlock();
  expect(existsSync(ready)).toBe(false);
  expect(box.withRecords((records) => syncIdIn(records.record(META, 'global')?.payload))).not.toBe(GLOBAL.syncID);
});
