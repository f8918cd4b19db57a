/** What a start does when a file of the data folder is missing, damaged, or from another box. */

import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, rmSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { openCassandraSecrets } from '../../../../app/box/cassandra/secrets.ts';
import { checkData, writeKeyringCanary, writeRecordsMarker } from '../../../../app/box/data-folder/data-checks.ts';
import { openDataFolder } from '../../../../app/box/data-folder/data-folder.ts';
import { toStartFailure } from '../../../../app/box/start-errors.ts';
import { encryptSecrets } from '../../../../app/services/dbwriter/commands/account-secrets.ts';
import { createKeyring, readKeyring } from '../../../../app/services/dbwriter/keyring.ts';
import { explainWriteError } from '../../../../app/storage/sqlite/errors.ts';
import { until } from '../../../../tools/waiting.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const KEYRING = 'secrets/sealing-keyring.json';
const SIGNING = 'secrets/token-signing.json';

let folder: string;
const at = (name: string) => join(folder, name);
const currentKeyring = async () => (await readKeyring(`file:${at(KEYRING)}`)).keyring;
const replaceKeyring = () => writeFileSync(at(KEYRING), JSON.stringify(createKeyring()));

beforeEach(async () => {
  folder = tempDir();
  (await openDataFolder(folder)).unlock();
});

/** Runs the checks of a start. @returns its log lines, or its exit code and message */
async function start(store: 'sqlite' | 'cassandra' = 'sqlite', needsRecords = true) {
  try {
    const data = await openDataFolder(folder);
    data.unlock();
    return [...data.notices, ...(await checkData(data, { store, keyring: await currentKeyring(), needsRecords }))];
  } catch (error) {
    return toStartFailure(error) ?? error;
  }
}
const refusal = (text: string) => ({ exitCode: 78, message: expect.stringContaining(text) });

function execute(file: string, sql: string): void {
  const database = new DatabaseSync(at(file));
  database.exec(sql);
  database.close();
}

async function addAccount(uid: string): Promise<void> {
  const secrets = { kA: Buffer.alloc(32), wrapWrapKb: Buffer.alloc(32), verifyHash: Buffer.alloc(32) };
  const sealed = encryptSecrets(
    secrets,
    { uid, generation: 1 },
    { keyring: await currentKeyring(), random: randomBytes },
  );
  execute(
    'accounts.sqlite',
    `CREATE TABLE IF NOT EXISTS accounts (uid, generation, sealedSecrets, verified, sealedSecurity, lockedAt, deadAt);
     INSERT INTO accounts VALUES ('${uid}', 1, '${sealed}', 1, NULL, NULL, NULL)`,
  );
}

test('a first start with secrets that were provided, or that was interrupted, goes on and says so', async () => {
  expect(await start()).toEqual([`${folder} has no database yet: starting without any accounts`]);
});

test('databases that are empty mounted files, or links to files yet to be created, do not prevent a first start', async () => {
  rmSync(at('secrets'), { recursive: true });
  writeFileSync(at('accounts.sqlite'), '');
  symlinkSync(at('on-a-large-disk.sqlite'), at('records.sqlite'));
  expect(await start()).toEqual([`${folder} has no database yet: starting without any accounts`]);
});

test('a running box locks its folder again after the lock file is deleted, and releases that lock', async () => {
  const { unlock } = await openDataFolder(folder);
  rmSync(at('box.writer'));
  await until('the new lock file', () => existsSync(at('box.writer')));
  expect(await start()).toEqual({
    exitCode: 75,
    message: `another box is running on the data folder ${folder}; stop that server first`,
  });
  unlock();
  expect(await start()).toEqual([`${folder} has no database yet: starting without any accounts`]);
});

describe('with accounts in SQLite', () => {
  beforeEach(async () => {
    await addAccount('aa');
    execute('records.sqlite', 'CREATE TABLE users (uid); INSERT INTO users VALUES (1)');
    writeRecordsMarker(at('records.sqlite'));
  });

  test('a complete folder opens without a log line', async () => expect(await start()).toEqual([]));

  test('a security record that does not decrypt is reported, and does not prevent the start', async () => {
    execute('accounts.sqlite', "UPDATE accounts SET sealedSecurity = 'lost.00.1'");
    expect(await start()).toEqual([expect.stringContaining('does not open 1 of 1 checked accounts')]);
  });

  test('without secrets, both irreplaceable files are named and nothing is created', async () => {
    rmSync(at('secrets'), { recursive: true });
    const failure = await start();
    for (const name of [KEYRING, SIGNING]) expect(failure).toEqual(refusal(`${at(name)} is missing, but`));
    expect(readdirSync(at('secrets'))).toEqual([]);
  });

  test.each([
    'webhead-dbwriter',
    'webhead-keysigner',
    'tokenserver-dbwriter',
    'operator-dbwriter',
    'dbwriter-syncstorage',
    'key-set',
    'token-key-set',
  ])('%s.json is created again if it is missing, and reported if it is truncated', async (name) => {
    const path = at(`secrets/${name}.json`);
    rmSync(path);
    expect(await start()).toEqual([`${path} was missing, and a new one was created`]);
    truncateSync(path, 10);
    expect(await start()).toEqual({ exitCode: 78, message: expect.stringMatching(`${path} is not JSON.*Delete it`) });
  });

  test.each([
    [KEYRING, 0],
    [KEYRING, 60],
    [SIGNING, 0],
  ])('%s cut to %i bytes must be restored', async (name, bytes) => {
    truncateSync(at(name), bytes);
    const message = expect.stringMatching(`${at(name)} is not JSON.*picl-idp restore`);
    expect(await start()).toEqual({ exitCode: 78, message });
  });

  test('a link to a secret that is not mounted is not replaced', async () => {
    rmSync(at('secrets/key-set.json'));
    symlinkSync(at('unmounted'), at('secrets/key-set.json'));
    expect(await start()).toEqual(refusal('symbolic link whose target is missing'));
  });

  test('another keyring stops the start', async () => {
    replaceKeyring();
    expect(await start()).toEqual(refusal(`${at(KEYRING)} does not open the accounts`));
  });

  test('a keyring that opens only the newer accounts is a warning', async () => {
    replaceKeyring();
    await addAccount('bb');
    expect(await start()).toEqual([expect.stringContaining('does not open 1 of 2 checked accounts')]);
  });

  describe.each(['accounts.sqlite', 'records.sqlite'])('%s', (name) => {
    test.each([
      ['missing', (path: string) => rmSync(path)],
      ['empty', (path: string) => truncateSync(path, 0)],
      ['damaged', (path: string) => writeFileSync(path, Buffer.alloc(8192, 1))],
    ])('stops the start if it is %s', async (state, change) => {
      change(at(name));
      expect(await start()).toEqual(refusal(`${at(name)} is ${state}`));
    });
  });

  test('missing records are accepted with another storage node, or once the marker is deleted', async () => {
    rmSync(at('records.sqlite'));
    expect(await start('sqlite', false)).toEqual([]);
    rmSync(at('records.sqlite.expected'));
    expect(await start()).toEqual([]);
  });
});

describe('with accounts in Cassandra', () => {
  beforeEach(async () => {
    const data = await openDataFolder(folder);
    data.unlock();
    await openCassandraSecrets(data.secretsFolder, '127.0.0.1');
    mkdirSync(at('ring/data'), { recursive: true });
    await writeKeyringCanary(data, await currentKeyring());
  });

  test('a complete folder opens, also one of an earlier release', async () => {
    expect(await start('cassandra')).toEqual([]);
    rmSync(at('ring/keyring-check'));
    expect(await start('cassandra')).toEqual([]);
  });

  test.each([KEYRING, 'secrets/ring-role-operator.json', 'ring/data'])('a missing %s stops the start', async (name) => {
    rmSync(at(name), { recursive: true });
    expect(await start('cassandra')).toEqual(refusal(at(name)));
    expect(existsSync(at(name))).toBe(false);
  });

  test('another keyring stops the start', async () => {
    replaceKeyring();
    expect(await start('cassandra')).toEqual(refusal(`${at(KEYRING)} does not open the accounts`));
  });

  test('a start without --store cassandra warns that the accounts are not used', async () => {
    expect(await start()).toEqual([expect.stringContaining('only used with the store cassandra')]);
  });
});

test('a file system without memory maps is not reported as a full disk', () => {
  // This is what SQLite throws on mergerfs with cache.files=off.
  const error = Object.assign(new Error('disk I/O error'), { errcode: 5386 });
  expect(toStartFailure(explainWriteError(error, '/data/records.sqlite'))?.message).toMatch(/mmap.*cache\.files/);
});

test('a full disk exits with 75, so that the supervisor tries again', () => {
  const error = Object.assign(new Error('full'), { code: 'ENOSPC', path: '/data/operators.json.0a1b2c.new' });
  expect(toStartFailure(error)).toEqual({
    exitCode: 75,
    message: '/data/operators.json cannot be used: the disk is full (ENOSPC); free some space',
  });
});
