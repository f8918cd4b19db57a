/** Tests what the recorder writes to the backup folder, and how it copes with that folder's disk. */

import { existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { makeRecordedBox, type RecordedBox } from '../../../../support/cli/recorded-box.ts';
import { accountOf } from '../../../storage/records.ts';

const ANA = 1;
const BEN = 2;

let box: RecordedBox;
let archive: string;
const nameOf = (user: number) => `${accountOf(user).uid}.json`;
const fileOf = (user: number) => join(box.recordPath(), nameOf(user));
const changeFiles = () => readdirSync(box.recordPath()).filter((name) => !/^(state|keyring)\.json$/.test(name));
const inodes = () =>
  readdirSync(box.recordPath()).map((name) => [name, statSync(join(box.recordPath(), name)).ino] as const);

beforeEach(async () => {
  box = await makeRecordedBox();
  for (const user of [ANA, BEN]) await box.signUp(user);
  archive = await box.backUp();
});

test('an account has one private file however often it changes, and a deletion leaves only its uid', async () => {
  for (let count = 0; count < 3; count += 1) {
    await box.changePassword(ANA);
    await box.run();
  }
  expect(changeFiles()).toEqual([nameOf(ANA)]);
  expect(JSON.parse(readFileSync(fileOf(ANA), 'utf8')).account).toEqual(box.accounts()[0]);
  expect([box.recordPath(), fileOf(ANA)].map((path) => statSync(path).mode & 0o777)).toEqual([0o700, 0o600]);

  await box.deleteAccount(ANA);
  await box.run();
  expect(JSON.parse(readFileSync(fileOf(ANA), 'utf8'))).toEqual({
    number: expect.any(Number),
    uid: accountOf(ANA).uid,
  });
});

test("a change rewrites only its account's file and the state, and without one the disk is not touched", async () => {
  let accesses = 0;
  const recorder = box.makeRecorder({ checkFolder: async () => void accesses++ });
  for (const user of [ANA, BEN]) await box.changePassword(user);
  await recorder.flush();
  const before = new Map(inodes());
  await box.signIn(BEN);
  await recorder.flush();
  expect(accesses).toBe(1);

  await box.changePassword(ANA);
  await recorder.flush();
  expect(
    inodes()
      .filter(([name, inode]) => before.get(name) !== inode)
      .map(([name]) => name),
  ).toEqual([nameOf(ANA), 'state.json']);
});

test('a change stays until every archive has it, also a deletion whose row was pruned', async () => {
  await box.deleteAccount(ANA);
  await box.run();
  await box.changePassword(BEN);
  box.rows('DELETE FROM accounts WHERE deadAt IS NOT NULL');
  expect(box.rows('SELECT uid FROM accountChanges')).toEqual([{ uid: accountOf(BEN).uid }]);
  await box.backUp();
  await box.run();
  expect(changeFiles()).toEqual([nameOf(ANA), nameOf(BEN)]);
  rmSync(archive);
  await box.run();
  expect(changeFiles()).toEqual([]);
});

test('a missing disk is reported and not created, and its return is followed by the missed changes', async () => {
  const recorder = box.makeRecorder();
  await recorder.flush();
  renameSync(box.backups, `${box.backups}.away`);
  await box.changePassword(ANA);
  await recorder.flush();
  expect(recorder.failure()).toMatchObject({ error: { code: 'ENOENT' } });
  expect(existsSync(box.backups)).toBe(false);

  renameSync(`${box.backups}.away`, box.backups);
  await recorder.flush();
  expect(recorder.failure()).toBeUndefined();
  expect(changeFiles()).toEqual([nameOf(ANA)]);
});

test('nothing is written to a folder that fails its check', async () => {
  await box.makeRecorder({ checkFolder: () => Promise.reject(new Error('belongs to another user')) }).flush();
  expect(readdirSync(box.backups)).toHaveLength(1);
});

test.each([nameOf(ANA), 'state.json', 'keyring.json'])('a start repairs a damaged %s', async (name) => {
  await box.changePassword(ANA);
  await box.run();
  const file = join(box.recordPath(), name);
  const intact = JSON.parse(readFileSync(file, 'utf8'));
  writeFileSync(file, '\0\0');
  await box.run();
  expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject({
    ...intact,
    ...(name === 'state.json' && { runId: expect.any(String), updatedAt: expect.any(Number) }),
  });
});

test('with the accounts in MySQL, the record has neither accounts nor keys', async () => {
  await box.changePassword(ANA);
  await box.makeRecorder({ hasAccounts: false }).flush();
  expect(readdirSync(box.recordPath())).toEqual(['state.json']);
});
