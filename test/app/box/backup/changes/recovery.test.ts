/** Tests what the change record does for a restore, and for a data folder that is empty or has gone back in time. */

import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { refuseEmptyFolder } from '../../../../../app/box/backup/changes/start-check.ts';
import { decryptAccounts } from '../../../../../app/box/backup/contents/accounts.ts';
import { decodeKeyring } from '../../../../../app/services/dbwriter/keyring.ts';
import { command } from '../../../../support/cli/backups.ts';
import { makeRecordedBox, type RecordedBox } from '../../../../support/cli/recorded-box.ts';
import { makeUnrelatedBox } from '../../../../support/cli/stopped-box.ts';
import { accountOf } from '../../../storage/records.ts';

const ANA = 1;
const BEN = 2;
const CARA = 3;
const DAN = 4;
const WENT_BACK = expect.stringContaining('Account passwords also went back');
const CHANGES = [
  { uid: accountOf(ANA).uid, address: 'user1@example.org', kind: 'password' },
  { uid: accountOf(BEN).uid, address: 'user2@example.org', kind: 'deleted' },
  { uid: accountOf(DAN).uid, address: 'user4@example.org', kind: 'created' },
];

let box: RecordedBox;
let archive: string;
let carasSession: string;
const read = (name: string) => readFileSync(join(box.folder, name), 'utf8');

beforeEach(async () => {
  box = await makeRecordedBox();
  for (const user of [ANA, BEN]) await box.signUp(user);
  carasSession = await box.signUp(CARA);
  archive = await box.backUp();
  await box.run();
});

/** Cara changes nothing. @returns the accounts afterwards */
async function changeAccounts() {
  await box.changePassword(ANA);
  await box.deleteAccount(BEN);
  await box.signUp(DAN);
  await box.run();
  return box.accounts();
}

describe('after a lost data folder', () => {
  test('a restore from the backup folder has the current accounts, and retires the Sync user of a deleted one', async () => {
    const current = await changeAccounts();
    box.lose();
    const { accountChanges, warnings, plan } = await box.restore(box.backups);
    expect(box.accounts()).toEqual(current);
    expect(box.sessions()).toEqual([]);
    expect(accountChanges).toEqual({ outcome: 'applied', changes: CHANGES });
    expect(warnings).toEqual([expect.stringContaining('last recorded at 20')]);
    expect(plan.groups.deletedAccount).toEqual({ count: 1, users: ['user2@example.org'] });
    expect(box.rows('SELECT uid FROM users WHERE replaced_at IS NOT NULL')).toEqual([{ uid: BEN }]);
    await box.run();
  });

  test('two accounts can have swapped their addresses', async () => {
    box.changeAddress(ANA, 'spare@example.org');
    box.changeAddress(BEN, 'user1@example.org');
    box.changeAddress(ANA, 'user2@example.org');
    await box.run();
    box.lose();
    await box.restore(box.backups);
    expect(box.accounts().map(({ email }) => email)).toEqual([
      'user2@example.org',
      'user1@example.org',
      'user3@example.org',
    ]);
  });

  test('a password under a key that no archive has still works', async () => {
    const keyring = JSON.parse(read('secrets/sealing-keyring.json'));
    const rotated = { ...keyring, currentKeyId: '2', keys: { ...keyring.keys, 2: 'ab'.repeat(32) } };
    writeFileSync(join(box.folder, 'secrets/sealing-keyring.json'), JSON.stringify(rotated));
    await changeAccounts();
    box.lose();
    await box.restore(box.backups);
    const decrypted = decryptAccounts(
      join(box.folder, 'accounts.sqlite'),
      decodeKeyring(JSON.parse(read('secrets/sealing-keyring.json'))),
    );
    expect(decrypted).toMatchObject({ count: 3, damaged: 0 });
  });

  test("on a server's first day, the record alone has its users", async () => {
    box = await makeRecordedBox();
    await box.backUp();
    await box.signUp(ANA);
    await box.run();
    const current = box.accounts();
    box.lose();
    await expect(refuseEmptyFolder(box.startCheck)).rejects.toThrow('has no users');
    await box.restore(box.backups);
    expect(box.accounts()).toEqual(current);
  });

  test('a named archive lists what it skips, and --apply-changes applies that until the server has run', async () => {
    const earlier = box.accounts();
    const current = await changeAccounts();
    box.lose();
    const { stdout } = await command('restore', archive, '--data', box.folder);
    expect(stdout).toMatch(
      /SKIPPED.*--apply-changes.*\n +user1@example.org has a new password\n +user2@example.org was deleted\n/,
    );
    expect(box.accounts()).toEqual(earlier);
    expect((await box.restore(box.backups)).accountChanges).toEqual({ outcome: 'skipped', changes: CHANGES });
    expect(box.accounts()).toEqual(earlier);
    await box.restore(archive, '--apply-changes');
    expect(box.accounts()).toEqual(current);
  });

  test('skipped changes never return, although a later archive has them', async () => {
    const earlier = box.accounts();
    await changeAccounts();
    await box.backUp();
    box.lose();
    expect((await box.restore(archive)).warnings).toContainEqual(WENT_BACK);
    await box.run();
    for (const parameters of [[box.backups], [archive, '--apply-changes']]) {
      box.lose();
      await box.restore(...parameters);
      expect(box.accounts()).toEqual(earlier);
    }
  });

  test('the newest record counts, although the archive is from an off-site copy', async () => {
    cpSync(box.backups, `${box.backups}-off-site`, { recursive: true });
    const current = await changeAccounts();
    renameSync(box.backups, `${box.folder}-backups`);
    box.lose();
    await box.restore(`${box.backups}-off-site`);
    expect(box.accounts()).toEqual(current);
  });

  test('skipped changes do not return from an off-site copy that never deletes a file', async () => {
    const mirror = () => cpSync(box.backups, `${box.backups}-off-site`, { recursive: true });
    const earlier = box.accounts();
    await changeAccounts();
    mirror();
    box.lose();
    await box.restore(archive);
    await box.run();
    mirror();
    box.lose();
    await box.restore(`${box.backups}-off-site`);
    expect(box.accounts()).toEqual(earlier);
  });

  test('a record that cannot be read does not stop the restore of a named archive', async () => {
    const state = join(box.recordPath(), 'state.json');
    rmSync(state);
    mkdirSync(state);
    box.lose();
    await expect(box.restore(box.backups)).rejects.toThrow('EISDIR');
    expect((await box.restore(archive)).warnings).toEqual([WENT_BACK]);
  });

  test('without a record, the warning stays, and --apply-changes fails', async () => {
    rmSync(box.recordPath(), { recursive: true });
    box.lose();
    await expect(box.restore(archive, '--apply-changes')).rejects.toThrow('found no recorded changes');
    expect(await box.restore(box.backups)).toMatchObject({
      accountChanges: { outcome: 'none' },
      warnings: [WENT_BACK],
    });
  });

  test('an archive from before the pruned changes gets a warning', async () => {
    await changeAccounts();
    await box.backUp();
    renameSync(archive, `${archive}.away`);
    await box.run();
    renameSync(`${archive}.away`, archive);
    box.lose();
    const { warnings } = await box.restore(archive, '--apply-changes');
    expect(warnings).toEqual([expect.stringContaining('do not reach back far enough')]);
  });

  test.each([
    ['is damaged', () => '{"number":'],
    ['cannot be decrypted', (text: string) => text.replace('"sealedSecrets":"1.', '"sealedSecrets":"9.')],
  ])('a change that %s stops the restore, until its file is moved away', async (reason, damage) => {
    await changeAccounts();
    const file = join(box.recordPath(), `${accountOf(ANA).uid}.json`);
    writeFileSync(file, damage(readFileSync(file, 'utf8')));
    // Intact accounts need no changes.
    await box.restore(box.backups, '--dry-run');
    box.lose();
    await expect(box.restore(box.backups)).rejects.toThrow(`${reason}. To go on without it, move ${file}`);
    expect(existsSync(join(box.folder, 'accounts.sqlite'))).toBe(false);
    rmSync(file);
    expect((await box.restore(box.backups)).accountChanges.changes).toEqual(CHANGES.slice(1));
  });

  test('an empty folder is refused until it is accepted, and then gets none of the users', async () => {
    await changeAccounts();
    box.lose();
    await makeUnrelatedBox(box.folder);
    await expect(refuseEmptyFolder(box.startCheck)).rejects.toThrow(
      new RegExp(`picl-idp restore ${box.backups}\n.*picl-idp restore ${box.backups} --accept\n`),
    );
    expect(await box.restore(box.backups, '--accept')).toMatchObject({ state: 'empty' });
    await refuseEmptyFolder(box.startCheck);
    expect(box.accounts()).toEqual([]);
  });
});

describe('a data folder that has gone back in time', () => {
  test.each([
    ['a later change of an account', () => box.changePassword(ANA)],
    ['a later Sync write', () => box.write(ANA, 'passwords', 'bank', 'new')],
    ['the later backup', () => box.backUp()],
    ['a later restore', () => box.restore(box.backups)],
  ])('is noticed by %s', async (sign, act) => {
    const goBack = box.snapshot();
    await act();
    await box.run();
    goBack();
    await expect(box.checkStart()).rejects.toThrow(`${box.backups} has ${sign}`);
  });

  test('is noticed if the snapshot was taken between a restore and the next start', async () => {
    await box.restore(box.backups);
    const goBack = box.snapshot();
    await box.run();
    await changeAccounts();
    goBack();
    await expect(box.checkStart()).rejects.toThrow('has gone back in time');
  });

  test('is not noticed if the backup folder cannot be read', async () => {
    const goBack = box.snapshot();
    await changeAccounts();
    goBack();
    renameSync(box.backups, `${box.backups}.away`);
    await expect(box.checkStart()).resolves.toBeUndefined();
    await expect(refuseEmptyFolder(box.startCheck)).resolves.toBeUndefined();
  });

  test.each([
    ['accepting it', ['--accept']],
    ['a restore', []],
  ])('%s applies the changes, revives no session or token, and makes every device upload', async (_how, parameters) => {
    // The backup has no data of this user.
    const lostDevice = await box.signUp(5);
    const goBack = box.snapshot();
    box.signOut(lostDevice);
    const current = await changeAccounts();
    goBack();
    const signingKeys = read('secrets/token-key-set.json');

    await box.restore(box.backups, ...parameters, '--dry-run');
    await expect(box.checkStart()).rejects.toThrow('has gone back in time');
    const { accountChanges } = await box.restore(box.backups, ...parameters);
    expect(accountChanges.changes).toEqual([
      { uid: accountOf(5).uid, address: 'user5@example.org', kind: 'signOut' },
      ...CHANGES,
    ]);
    expect(box.accounts()).toEqual(current);
    expect(box.sessions()).toEqual([carasSession]);
    expect([ANA, CARA, 5].map(box.syncId)).toEqual(Array(3).fill(expect.stringMatching(/^(?!a{12}).{12}$/)));
    expect(read('secrets/token-key-set.json')).not.toBe(signingKeys);
    expect(existsSync(join(box.folder, 'old-node-secrets'))).toBe(true);
    expect(box.rows("SELECT seq FROM sqlite_sequence WHERE name = 'users'")[0]?.['seq']).toBeGreaterThan(1_000_000);
    await box.run();
  });

  test('accepting a folder from before a restore revives none of the sessions which that restore revoked', async () => {
    const goBack = box.snapshot();
    box.lose();
    await box.restore(box.backups);
    await box.run();
    goBack();
    const { warnings } = await box.restore(box.backups, '--accept');
    expect(warnings).toEqual([expect.stringContaining('All users must sign in again')]);
    expect(box.sessions()).toEqual([]);
  });

  test('a record that is mounted late is kept, and stops the next start despite newer writes', async () => {
    const goBack = box.snapshot();
    const current = await changeAccounts();
    goBack();
    const recorder = box.makeRecorder();
    box.signOut(carasSession);
    box.write(CARA, 'tabs', 'a', 'newer');
    box.write(CARA, 'tabs', 'b', 'newer');
    await recorder.flush();
    expect(recorder.failure()).toMatchObject({ error: { message: expect.stringContaining('has gone back in time') } });
    await expect(box.checkStart()).rejects.toThrow('has a later change of an account');
    await box.restore(box.backups, '--accept');
    expect(box.accounts()).toEqual(current);
    await box.run();
  });

  test('accepting a folder that is older than the record needs --yes, and revokes every session', async () => {
    const goBack = box.snapshot();
    await changeAccounts();
    await box.backUp();
    rmSync(archive);
    await box.run();
    goBack();
    await expect(box.restore(box.backups, '--accept')).rejects.toThrow('do not reach back');
    await box.restore(box.backups, '--accept', '--yes');
    expect(box.sessions()).toEqual([]);
  });

  test('a named archive that skips a sign-out still revokes that session', async () => {
    const goBack = box.snapshot();
    box.signOut(carasSession);
    await box.run();
    goBack();
    expect((await box.restore(archive)).warnings).toContainEqual(WENT_BACK);
    expect(box.sessions()).toEqual([]);
  });

  test('the restore of only a Sync database does not accept its accounts', async () => {
    const [replaced] = (await box.restore(box.backups)).allReplaced;
    await box.run();
    const goBack = box.snapshot();
    await changeAccounts();
    goBack();
    renameSync(box.backups, `${box.folder}-backups`);
    await box.restore(join(replaced, 'records.sqlite'));
    renameSync(`${box.folder}-backups`, box.backups);
    await expect(box.checkStart()).rejects.toThrow('has a later change of an account');
  });

  test('accepting the original after a trial restore brings back no earlier password or deleted account', async () => {
    const current = await changeAccounts();
    const returnToOriginal = box.snapshot();
    box.lose();
    await box.restore(archive);
    for (const user of [ANA, BEN]) box.signOut(await box.signIn(user));
    await box.run();
    returnToOriginal();
    await box.restore(box.backups, '--accept');
    expect(box.accounts()).toEqual(current);
  });

  test('a snapshot that 0.10.0 has changed since is not older than the record', async () => {
    const goBack = box.snapshot();
    await box.changePassword(ANA);
    await box.run();
    goBack();
    for (const { name } of box.rows("SELECT name FROM sqlite_schema WHERE type = 'trigger'"))
      box.rows(`DROP TRIGGER ${name}`);
    box.rows('DROP TABLE accountChanges');
    await expect(box.checkStart()).rejects.toThrow('has a later change of an account');
    box.rows(`UPDATE accounts SET deadAt = ${Date.now()}, normalizedEmail = NULL WHERE uid = '${accountOf(ANA).uid}'`);
    const current = box.accounts();
    await box.checkStart();
    await box.withAccounts((store) => store.ping());
    await box.record();
    await box.backUp();
    box.lose();
    await box.restore(box.backups);
    expect(box.accounts()).toEqual(current);
  });

  test("--user refuses it, because that would skip the other users' changes", async () => {
    const goBack = box.snapshot();
    await changeAccounts();
    goBack();
    await expect(box.restore(archive, '--user', 'user3@example.org', '--yes')).rejects.toThrow('has gone back in time');
  });

  test('--accept refuses a backup folder that shows nothing, so that a typing error skips no change', async () => {
    const goBack = box.snapshot();
    await changeAccounts();
    goBack();
    const other = await makeRecordedBox();
    await other.signUp(ANA);
    await other.backUp();
    await expect(box.restore(other.backups, '--accept')).rejects.toThrow('there is nothing to accept');
    await expect(box.checkStart()).rejects.toThrow('has gone back in time');
  });
});

test('an account that --user has taken back survives the loss of the data folder', async () => {
  await box.deleteAccount(BEN);
  await box.backUp();
  await box.restore(archive, '--user', 'user2@example.org', '--yes');
  expect(await box.run()).toEqual(expect.stringContaining('.tar.gz'));
  expect(await box.run()).toBeUndefined();
  box.lose();
  await box.restore(box.backups);
  expect(box.accounts()).toHaveLength(3);
});

const setUrl = (accountsUrl: string) =>
  writeFileSync(
    join(box.folder, 'operators.json'),
    JSON.stringify({ accountsUrl, dbwriterUrl: '', operatorSecret: '', signingSecret: '' }),
  );

test('a running server takes its record back from a clone with another URL', async () => {
  setUrl('https://original.example');
  const current = await changeAccounts();
  const original = box.makeRecorder();
  await original.flush();
  const returnToOriginal = box.snapshot();
  setUrl('https://clone.example');
  await box.deleteAccount(CARA);
  await box.run();

  returnToOriginal();
  original.start();
  await original.stop();
  await box.run();
  box.lose();
  await box.restore(box.backups);
  expect(box.accounts()).toEqual(current);
});

test('a restored copy with another URL does not stop the original, which takes its record back', async () => {
  setUrl('https://original.example');
  const current = await changeAccounts();
  const returnToOriginal = box.snapshot();
  box.lose();
  await box.restore(archive);
  setUrl('https://copy.example');
  await box.changePassword(CARA);
  await box.run();
  await box.backUp();

  returnToOriginal();
  await box.run();
  box.lose();
  await box.restore(archive, '--apply-changes');
  expect(box.accounts()).toEqual(current);
});
