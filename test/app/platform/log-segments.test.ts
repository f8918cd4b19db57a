/** Tests log file naming, rotation and behavior on a full disk. */

import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { DAY_MS } from '../../../app/platform/durations.ts';
import { createLogger } from '../../../app/platform/log/log.ts';
import { createSegmentWriter } from '../../../app/platform/log/log-segments.ts';
import { testOnLinux } from '../../support/linux-only.ts';

const START = Date.UTC(2026, 11, 22, 10, 15, 0, 123);

let folder: string;
beforeEach(() => {
  folder = join(mkdtempSync(join(tmpdir(), 'picl-idp-logs-')), 'webhead');
  mkdirSync(folder);
});
afterEach(() => {
  delete process.env['LOGS_DIRECTORY'];
  rmSync(join(folder, '..'), { recursive: true });
});

const names = () => readdirSync(folder).toSorted();
const texts = () => names().map((name) => readFileSync(join(folder, name), 'utf8'));
const neverLost = () => {
  throw new Error('unexpected dropped lines');
};

test('names a file after its first write and the pid, and makes it group-readable', () => {
  const write = createSegmentWriter({ folder, onDropped: neverLost, now: () => START });
  expect(names()).toEqual([]);
  write('one\n');
  write('two\n');
  expect(names()).toEqual([`20261222T101500123Z-${process.pid}.log`]);
  expect(texts()).toEqual(['one\ntwo\n']);
  expect(statSync(join(folder, names()[0] ?? '')).mode & 0o777).toBe(0o640);
});

test('starts a new file at the size limit or after a day', () => {
  let at = START;
  const write = createSegmentWriter({ folder, onDropped: neverLost, now: () => at, bytesMax: 8 });
  for (const line of ['one\n', 'two\n', 'three\n']) {
    write(line);
    at += 1;
  }
  at += DAY_MS;
  write('four\n');
  expect(texts()).toEqual(['one\ntwo\n', 'three\n', 'four\n']);
});

test('starts a new file within 10 s if the current one is deleted', () => {
  let at = START;
  const write = createSegmentWriter({ folder, onDropped: neverLost, now: () => at });
  write('one\n');
  rmSync(join(folder, names()[0] ?? ''));
  at += 10_000;
  write('two\n');
  expect(texts()).toEqual(['two\n']);
});

test('drops unwritable lines without throwing, and logs their count after recovery', () => {
  process.env['LOGS_DIRECTORY'] = folder;
  const log = createLogger({ service: 'webhead' });
  renameSync(folder, `${folder}-away`);
  for (let line = 0; line < 3; line++) log.info('lost');
  renameSync(`${folder}-away`, folder);
  log.info('kept');
  log.info('kept too');
  const lines = texts().join('').trimEnd().split('\n');
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { msg: 'kept' },
    { level: 50, lostLines: 3 },
    { msg: 'kept too' },
  ]);
});

/** A script that simulates a temporarily full disk with a 1,000-byte file size limit. */
const CUT_WRITER = `
  import { spawnSync } from 'node:child_process';
  const { createSegmentWriter } = await import(process.argv[1]);
  process.on('SIGXFSZ', () => undefined);
  const limit = (bytes) => spawnSync('prlimit', ['--pid', String(process.pid), '--fsize=' + bytes + ':unlimited']);
  const write = createSegmentWriter({ folder: process.argv[2], onDropped: (lines) => write(lines + ' lost\\n') });
  write('a'.repeat(899) + '\\n');
  limit(1000);
  for (const letter of ['b', 'c', 'd']) write(letter.repeat(199) + '\\n');
  limit('unlimited');
  write('e\\n');
`;

testOnLinux('counts a partially written line as dropped, and starts the next on a new line', () => {
  const module = join(process.cwd(), 'app/platform/log/log-segments.ts');
  const flags = ['--input-type=module', '--eval', CUT_WRITER];
  const { status, signal, stderr } = spawnSync(process.execPath, [...flags, module, folder], { encoding: 'utf8' });
  expect({ status, signal, stderr }).toEqual({ status: 0, signal: null, stderr: '' });
  expect(texts()).toEqual([`${'a'.repeat(899)}\n${'b'.repeat(100)}\ne\n3 lost\n`]);
});
