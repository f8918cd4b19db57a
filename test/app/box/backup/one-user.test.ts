/** Tests what `restore --user` decides, asks and refuses. */

import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { beforeEach, expect, test } from '@jest/globals';
import { readFolderKeyring } from '../../../../app/box/backup/contents/keyrings.ts';
import type { SealingKeyring } from '../../../../app/domain/accounts/sealing.ts';
import { openSecurity, type Security, sealSecurity } from '../../../../app/domain/accounts/security.ts';
import { checkDecryption } from '../../../../app/services/dbwriter/decryption-check.ts';
import { createKeyring } from '../../../../app/services/dbwriter/keyring.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { ANAS, command, fillRecords, GLOBAL, META, PASSWORDS, record } from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox } from '../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { accountOf } from '../../storage/records.ts';

const ANA = accountOf(1);
const BEN = accountOf(2);
const BENS = { uid: 102, collection: 'bookmarks' };
const LATER = 4_000_000_000_000;

let root: string;
let box: StoppedBox;
const at = (name: string) => join(box.folder, name);
const backUp = (name = 'backup') => command('backup', join(root, name), '--data', box.folder);
const restore = (user: string, ...options: string[]) =>
  command('restore', join(root, 'backup'), '--data', box.folder, '--user', user, ...options);
const report = async (user: string, ...options: string[]) =>
  JSON.parse((await restore(user, '--yes', '--json', ...options)).stdout);
const write = (target: typeof ANAS, id: string, payload: string) =>
  box.withRecords((records) => records.write(target, [record(id, payload)]));
const read = (target: typeof ANAS, id: string) => box.withRecords((records) => records.record(target, id)?.payload);
const changeAna = (values: string) => box.rows(`UPDATE accounts SET ${values} WHERE uid = '${ANA.uid}'`);
const readKeyring = async () => (await readFolderKeyring(box.folder)) as SealingKeyring;
const readDatabases = (folder = box.folder) =>
  ['accounts', 'records'].map((name) => readFileSync(join(folder, `${name}.sqlite`)));
const deleteAccount = (account: typeof ANA) =>
  box.withAccounts((store) => {
    const events = [{ kind: 'delete', uid: account.uid, at: Date.now(), details: {} } as const];
    return store.deleteAccount(account, { deadAt: Date.now(), onlyUnverified: false, events });
  });

function queryRecords(sql: string) {
  using database = new DatabaseSync(at('records.sqlite'));
  return database.prepare(sql).all();
}

function currentUid(owner: string): number {
  return Number(box.rows(`SELECT uid FROM users WHERE email LIKE '${owner}@%' AND replaced_at IS NULL`)[0]?.['uid']);
}

async function resetAna(): Promise<void> {
  const { sealedSecrets } = await box.seal({ ...ANA, generation: LATER });
  changeAna(`generation = ${LATER}, keysChangedAt = ${LATER}, sealedSecrets = '${sealedSecrets}'`);
}

async function setSecurity(security: Security): Promise<void> {
  const deps = { keyring: await readKeyring(), random: randomBytes, now: Date.now };
  changeAna(`sealedSecurity = '${sealSecurity(ANA, security, deps)}'`);
}

beforeEach(async () => {
  root = tempDir(memoryTmpdir());
  box = await makeStoppedBox(join(root, 'data'));
  box.addNode();
  for (const account of [ANA, BEN]) await box.addAccount(account);
  fillRecords(box, ANA.uid);
  write(PASSWORDS, 'bank', 'old');
  box.addSyncUser(BENS.uid, BEN.uid);
  write(BENS, 'a', 'of Ben');
});

test('replacing data needs --yes, a dry run changes nothing, and the replaced files are kept', async () => {
  await backUp();
  write(ANAS, 'a', 'later');
  await resetAna();
  const before = readDatabases();
  await expect(restore(ANA.email)).rejects.toThrow(/Replace the present account and Sync data of .* pass --yes/);
  await expect(restore(ANA.email, '--yes', '--keep-accounts')).rejects.toThrow('the account must go back');
  expect((await restore(ANA.email, '--dry-run')).stdout).toMatch(/The account goes back.*signed out.*dry run/s);
  expect(Buffer.concat(readDatabases()).equals(Buffer.concat(before))).toBe(true);
  const { replaced } = await report(ANA.email.toUpperCase());
  expect(Buffer.concat(readDatabases(replaced)).equals(Buffer.concat(before))).toBe(true);
  expect(readdirSync(box.folder).filter((name) => /restore\.|\.user|\.backup|manifest/.test(name))).toEqual([]);
  expect([read(ANAS, 'a'), read(BENS, 'a')]).toEqual(['sealed', 'of Ben']);
});

test('deleted data returns without a question, and an ordinary restore then leaves it', async () => {
  await backUp();
  box.deleteSyncedData(ANAS.uid);
  await restore(ANA.email);
  await command('restore', join(root, 'backup'), '--data', box.folder);
  expect(read(ANAS, 'a')).toBe('sealed');
});

test.each([
  [[], 'new'],
  [['--no-keep-passwords'], 'old'],
])('with %j the password is %s, a type stays off, and only her dates are dropped', async (options, password) => {
  await backUp();
  write(PASSWORDS, 'bank', 'new');
  write(META, 'global', JSON.stringify({ ...GLOBAL, engines: {}, declined: ['bookmarks'] }));
  queryRecords(`INSERT INTO passwordDates VALUES ('${ANA.uid}', 'a', 1, 1, NULL), ('${BEN.uid}', 'a', 1, 1, NULL)`);
  expect((await report(ANA.email, ...options)).storages).toMatchObject([{ typesStayOff: ['bookmarks'] }]);
  expect([read(PASSWORDS, 'bank'), read(ANAS, 'a')]).toEqual([password, undefined]);
  expect(queryRecords('SELECT owner FROM passwordDates').map(({ owner }) => owner)).toEqual([BEN.uid]);
});

test("after a reset, the address and recovery key go back, but the mailbox and the operator's lock stay", async () => {
  const recoveryKey = { idHash: 'aa', data: 'bb', keysChangedAt: ANA.keysChangedAt };
  await setSecurity({ recoveryKey });
  await backUp();
  await resetAna();
  changeAna("email = 'new@example.org', normalizedEmail = 'new@example.org'");
  await setSecurity({ suspendedAt: 7, recoveryKey: { ...recoveryKey, keysChangedAt: LATER } });
  expect((await report('new@example.org')).revertedAddresses).toEqual([
    { present: 'new@example.org', restored: ANA.email },
  ]);
  const account = await box.withAccounts((store) =>
    store.sealedAccountByEmail(ANA.normalizedEmail, { clientAddress: '' }),
  );
  expect(account).toMatchObject({ generation: LATER + 1, keysChangedAt: ANA.keysChangedAt });
  const security = { suspendedAt: 7, recoveryKey, mailbox: 'new@example.org', minGeneration: LATER + 1 };
  expect(openSecurity(account ?? ANA, await readKeyring())).toEqual(security);
});

test('an account is encrypted with the present keyring, which stays as it is', async () => {
  await backUp();
  const keyring = JSON.stringify(createKeyring());
  writeFileSync(at('secrets/sealing-keyring.json'), keyring);
  expect((await report(ANA.email)).account).toBe('damaged');
  const [account = {}] = box.rows(`SELECT * FROM accounts WHERE uid = '${ANA.uid}'`);
  expect(checkDecryption(account, await readKeyring())).toBe('complete');
  expect(readFileSync(at('secrets/sealing-keyring.json'), 'utf8')).toBe(keyring);
});

test("a deleted account gets new uids for Firefox's and Thunderbird's data, and its history stays off", async () => {
  box.addSyncUser(103, `${ANA.uid}:thunderbird`);
  write({ ...ANAS, uid: 103 }, 'a', 'of Thunderbird');
  queryRecords(`INSERT INTO passwordHistoryAccounts VALUES ('${ANA.uid}', 0, 0)`);
  await backUp();
  await deleteAccount(ANA);
  queryRecords('DELETE FROM passwordHistoryAccounts');
  queryRecords("INSERT INTO owners VALUES (2000000000, 'lost in a restore')");
  await restore(ANA.email);
  const uids = [ANA.uid, `${ANA.uid}:thunderbird`].map(currentUid);
  expect(uids).toEqual([2_000_000_001, 2_000_000_002]);
  expect(uids.map((uid) => read({ ...ANAS, uid }, 'a'))).toEqual(['sealed', 'of Thunderbird']);
  expect(box.rows("SELECT 1 FROM events WHERE kind = 'delete'")).toEqual([]);
  expect(queryRecords('SELECT isEnabled FROM passwordHistoryAccounts')).toMatchObject([{ isEnabled: 0 }]);
});

test('an account that has never synced returns too', async () => {
  const cem = await box.addAccount(accountOf(3));
  await backUp();
  await expect(restore(cem.email)).rejects.toThrow('the backup has no Sync data that this user could read');
  await deleteAccount(cem);
  expect(await report(cem.email)).toMatchObject({ account: 'deleted', storages: [] });
});

test('an external account is named by its uid, and its reset cannot be undone', async () => {
  box.rows('DELETE FROM accounts');
  await backUp();
  box.deleteSyncedData(ANAS.uid);
  expect(await report(ANA.uid)).toMatchObject({ user: ANA.uid, account: 'kept' });
  expect(read(ANAS, 'a')).toBe('sealed');
  box.rows(`UPDATE users SET client_state = 'bb' WHERE uid = ${ANAS.uid}`);
  await expect(report(ANA.uid)).rejects.toThrow('no restore undoes a reset at the accounts service');
});

test.each([
  ['has another server id', () => writeFileSync(at('backups'), 'b'.repeat(32)), 'is not of the server in'],
  ['has lost its Sync database', () => rmSync(at('records.sqlite')), 'First restore without --user'],
  ['has lost its accounts', () => rmSync(at('accounts.sqlite')), 'First restore without --user'],
  ['has retired the user', () => box.rows('UPDATE users SET generation = 9223372036854775807'), 'is retired'],
  ['has moved the user', () => box.rows("UPDATE nodes SET node = 'https://other.example'"), 'is on another node'],
  [
    'has given the address to another account of the backup',
    async () => {
      await deleteAccount(ANA);
      box.rows(`UPDATE accounts SET normalizedEmail = '${ANA.normalizedEmail}' WHERE uid = '${BEN.uid}'`);
    },
    `Pass --user ${ANA.uid} for the one that had it then`,
  ],
])('a folder that %s is refused', async (_state, change, reason) => {
  await backUp();
  await change();
  await expect(report(ANA.email)).rejects.toThrow(reason);
  expect(readdirSync(box.folder).filter((name) => name.includes('restore'))).toEqual([]);
});

test('an unknown address is refused', async () => {
  await backUp();
  await expect(report('nobody@example.org')).rejects.toThrow('no account has the address nobody@example.org');
});
