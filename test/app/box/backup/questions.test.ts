/** Tests that a restore at a terminal follows the operator's reply. */

import { copyFileSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { command, fillRecords, PASSWORDS, record } from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox } from '../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const { isTTY } = process.stdin;

let box: StoppedBox;
let archive: string;
let reply: 'yes' | 'no' | 'canceled';

jest.doMock('../../../../app/platform/terminal/ask.ts', () => ({
  askYesNo: async () => reply === 'yes',
  askWithDefaultYes: async () => reply,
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
  reply = 'no';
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

test('newer passwords stay after a canceled question and after a yes', async () => {
  reply = 'canceled';
  await expect(restore(archive)).rejects.toThrow('the question got neither yes nor no');
  reply = 'yes';
  await restore(archive);
  expect(saved()).toBe('new');
});
