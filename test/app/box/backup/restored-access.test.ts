/** Tests what a backup and a restore do with the allow list, the notes and the accounts host of a box with external accounts. */

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { openAccessFiles } from '../../../../app/box/external-accounts/access-files.ts';
import { readNotes, writeNote } from '../../../../app/box/users/notes.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { command } from '../../../support/cli/backups.ts';
import { makeStoppedBox } from '../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const LIST = 'secrets/allowed-users.json';
const NOTES = 'secrets/user-notes.json';
const UID = 'a0'.repeat(16);
const SIGNING = 'secrets/token-signing.json';
const WENT_BACK = expect.stringContaining('allow list went back');

let parent: string;
const at = (name: string) => join(parent, 'data', name);
const read = (name: string) => JSON.parse(readFileSync(at(name), 'utf8'));
const setHost = (accountsHost: string) =>
  writeFileSync(at(SIGNING), JSON.stringify({ ...read(SIGNING), accountsHost }));
const backUp = () => command('backup', join(parent, 'box.tar.gz'), '--data', at(''));
const restore = async (...options: string[]) =>
  JSON.parse((await command('restore', join(parent, 'box.tar.gz'), '--data', at(''), '--json', ...options)).stdout);

beforeEach(async () => {
  parent = tempDir(memoryTmpdir());
  await makeStoppedBox(at(''));
  setHost('accounts.example');
  await openAccessFiles(at(''), 'closed');
  writeFileSync(at(LIST), '{"uids":["ana","bob"]}');
});

test.each<[string, () => void, string[]]>([
  ['nothing', () => undefined, ['bob']],
  ['the accounts', () => rmSync(at('accounts.sqlite')), ['bob']],
  ['the list', () => rmSync(at(LIST)), ['ana', 'bob']],
  ['the format of the list', () => writeFileSync(at(LIST), '["bob"]'), ['ana', 'bob']],
  ['the list of backups', () => rmSync(at('backups')), ['ana', 'bob']],
])('after the loss of %s, a restore keeps the newer list or says that it went back', async (_what, lose, uids) => {
  await backUp();
  writeFileSync(at(LIST), '{"uids":["bob"]}');
  lose();
  const { warnings } = await (existsSync(at('backups')) ? restore() : restore('--yes'));
  expect(read(LIST)).toEqual({ uids });
  if (uids.includes('ana')) expect(warnings).toContainEqual(WENT_BACK);
  else expect(warnings).not.toContainEqual(WENT_BACK);
});

test.each<[string, () => void, string]>([
  ['nothing', () => undefined, 'newer'],
  ['the accounts', () => rmSync(at('accounts.sqlite')), 'newer'],
  ['the notes', () => rmSync(at(NOTES)), 'older'],
  ['the format of the notes', () => writeFileSync(at(NOTES), '[]'), 'older'],
  ['the folder', () => rmSync(at(''), { recursive: true }), 'older'],
])('after the loss of %s, a restore leaves the newest intact notes', async (_what, lose, note) => {
  await writeNote(at(''), UID, 'older');
  await backUp();
  await writeNote(at(''), UID, 'newer');
  lose();
  await restore();
  expect([...(await readNotes(at('')))]).toEqual([[UID, note]]);
});

test('a restore says that the notes in its backup are damaged', async () => {
  writeFileSync(at(NOTES), '{"notes":');
  await backUp();
  rmSync(at(''), { recursive: true });
  expect((await restore()).warnings).toContainEqual(expect.stringContaining('notes on users are damaged'));
});

test('the notes cannot outgrow a backup, and concurrent changes are all kept', async () => {
  const uidOf = (number: number) => String(number).padStart(32, '0');
  const note = '語'.repeat(100);
  const notes = Object.fromEntries(Array.from({ length: 772 }, (_, number) => [uidOf(number), note]));
  writeFileSync(at(NOTES), JSON.stringify({ notes }));
  await Promise.all([772, 773, 774].map((number) => writeNote(at(''), uidOf(number), note)));
  await expect(writeNote(at(''), UID, note)).rejects.toThrow('The notes have reached 256 KiB');
  await backUp();
  rmSync(at(NOTES));
  await restore();
  expect((await readNotes(at(''))).size).toBe(775);
});

test('a lost list fails the backup, and its restore begins an empty one', async () => {
  rmSync(at(LIST));
  await expect(backUp()).rejects.toMatchObject({ stderr: expect.stringMatching(/written .*users\.json is missing/) });
  expect((await restore()).warnings).toEqual([expect.stringContaining('went back to empty')]);
  expect(read(LIST)).toEqual({ uids: [] });
});

test("restored users keep their accounts host, even if the emptied folder's has changed", async () => {
  await backUp();
  rmSync(at('accounts.sqlite'));
  setHost('other.example');
  await restore();
  expect(read(SIGNING).accountsHost).toBe('accounts.example');
});

test('a backup without the record of its accounts host is not restored as one with local accounts', async () => {
  rmSync(at(SIGNING));
  await expect(backUp()).rejects.toMatchObject({ code: 1 });
  await expect(restore()).rejects.toMatchObject({ stderr: expect.stringContaining('names its accounts service') });
  expect(existsSync(at(SIGNING))).toBe(false);
});
