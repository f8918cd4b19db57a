/** Tests that a restore at a terminal follows the operator's reply. */

import { copyFileSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { command, fillRecords, PASSWORDS, record } from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox } from '../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const { isTTY } = process.stdin;

let box: StoppedBox;
let archive: string;

jest.doMock('node:readline/promises', () => ({
  createInterface: () => ({ question: async () => 'no', once: () => undefined, close: () => undefined }),
}));

const restore = (...parameters: string[]) => command('restore', ...parameters, '--data', box.folder);
const save = (payload: string) => box.withRecords((records) => records.write(PASSWORDS, [record('a', payload)]));
const saved = () => box.withRecords((records) => records.record(PASSWORDS, 'a')?.payload);

beforeEach(async () => {
  const root = tempDir(memoryTmpdir());
  archive = join(root, 'box.tar.gz');
  box = await makeStoppedBox(join(root, 'data'));
  fillRecords(box, 'ana');
  save('old');
  await command('backup', archive, '--data', box.folder);
  save('new');
  process.stdin.isTTY = true;
});
afterEach(() => {
  process.stdin.isTTY = isTTY;
});

test("a refusal keeps another server's data", async () => {
  writeFileSync(join(box.folder, 'backups'), 'b'.repeat(32));
  await expect(restore(archive)).rejects.toThrow('nothing was restored');
  expect(saved()).toBe('new');
});

test('after a refusal, a rescued copy is neither installed nor set aside', async () => {
  const copy = join(box.folder, 'records.sqlite.rescued-2027-01-02T15-04-05-678Z');
  copyFileSync(join(box.folder, 'records.sqlite'), copy);
  save('present');
  for (const options of [[], ['--set-aside']])
    await expect(restore(copy, ...options)).rejects.toThrow('nothing was changed');
  expect([saved(), existsSync(copy)]).toEqual(['present', true]);
});

test("without a terminal, only --yes replaces another server's users", async () => {
  process.stdin.isTTY = false;
  writeFileSync(join(box.folder, 'backups'), 'b'.repeat(32));
  await expect(restore(archive)).rejects.toThrow(/nothing was restored.* another server: .* pass --yes/);
  await restore(archive, '--dry-run');
  expect(saved()).toBe('new');
  await restore(archive, '--yes');
  expect(saved()).toBe('old');
});

test('without a terminal, only --yes replaces intact accounts whose folder has no list of backups', async () => {
  process.stdin.isTTY = false;
  rmSync(join(box.folder, 'backups'));
  await expect(restore(archive)).rejects.toThrow(/nothing was restored.*backups is missing.* pass --yes/);
  await restore(archive, '--dry-run');
  expect(JSON.parse((await restore(archive, '--yes', '--json')).stdout)).toMatchObject({ accounts: 'restored' });
});

test('nothing is asked about newer passwords, which stay', async () => {
  await restore(archive);
  expect(saved()).toBe('new');
});
