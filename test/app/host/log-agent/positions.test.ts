/** Tests rewinding the agent's read offsets, which makes it resend unacknowledged lines. */

import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { readPositions, rewindPositions } from '../../../../app/host/log-agent/positions.ts';
import { tempDir } from '../../../support/temp-dir.ts';

let folder: string;
let segment: string;
beforeEach(() => {
  folder = tempDir();
  segment = join(folder, '1.log');
  mkdirSync(join(folder, 'notes'));
});

const writeState = (text: string, name = 'imfile-state:17') => writeFileSync(join(folder, 'notes', name), text);
const saveOffset = (offset: number) =>
  writeState(JSON.stringify({ filename: segment, prev_was_nl: 0, curr_offs: offset, strt_offs: offset }));

async function offsetAfter(lines: number): Promise<number | undefined> {
  await rewindPositions(join(folder, 'notes'), lines);
  return (await readPositions(join(folder, 'notes')))[0]?.offset;
}

test.each([
  ['the start of the last line', 'one\ntwo\nthree\n', 14, 1, 8],
  ['the start of the second-to-last line', 'one\ntwo\nthree\n', 14, 2, 4],
  ['the start of a file with too few lines', 'one\ntwo\nthree\n', 14, 9, 0],
  ['the start of a partly read line', 'one\ntwo\nthree\n', 10, 1, 8],
  ['an earlier line when there are empty lines', 'one\n\n\ntwo\n\n', 11, 2, 0],
  ['the start of a very long line', `${'a'.repeat(100_000)}\n${'b'.repeat(100_000)}\nc\n`, 200_004, 2, 100_001],
])('rewinds to %s', async (_what, text, offset, lines, expected) => {
  writeFileSync(segment, text);
  saveOffset(offset);
  expect(await offsetAfter(lines)).toBe(expected);
});

test('rewinds only once until the agent saves a new offset', async () => {
  writeFileSync(segment, 'one\ntwo\nthree\n');
  saveOffset(14);
  expect([await offsetAfter(1), await offsetAfter(1)]).toEqual([8, 8]);
  saveOffset(14);
  expect(await offsetAfter(2)).toBe(4);
});

test('deletes the state file of a missing segment, whose inode can be reused', async () => {
  saveOffset(14);
  expect(await offsetAfter(1)).toBeUndefined();
  expect(readdirSync(join(folder, 'notes'))).toEqual([]);
});

test('ignores corrupt state files and a missing directory', async () => {
  writeState('');
  writeState('{ "filename": "/var/lo', 'imfile-state:18');
  writeState('{ "filename": 17 }', 'imfile-state:19');
  expect(await readPositions(join(folder, 'notes'))).toEqual([]);
  expect(await readPositions(join(folder, 'nowhere'))).toEqual([]);
});
