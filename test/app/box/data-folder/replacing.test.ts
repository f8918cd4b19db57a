/** A restore that stops at any step of replacing files is completed by the next start, or has changed nothing. */

import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { realPathOf } from '../../../../app/box/data-folder/layout.ts';
import {
  completeRestore,
  isRestoreInterrupted,
  replaceData,
  startStaging,
} from '../../../../app/box/data-folder/replacing.ts';
import { otherFileSystemFolder, testFolder } from '../../../support/cli/stopped-box.ts';

const OLD = {
  'accounts.sqlite': 'old accounts',
  'accounts.sqlite-wal': 'old accounts log',
  'records.sqlite': 'old records',
  'records.sqlite-wal': 'old records log',
  'records.sqlite-shm': 'old records index',
  'records.sqlite-journal': 'old records journal',
  'secrets/a.json': 'old a',
  'secrets/b.json': 'old b',
};
const STAGED = { 'records.sqlite': 'new records', 'secrets/a.json': 'new a', 'secrets/c.json': 'new c' };
const NEW = {
  'accounts.sqlite': 'old accounts',
  'accounts.sqlite-wal': 'old accounts log',
  'secrets/b.json': 'old b',
  ...STAGED,
};
const REPLACED = ['old a', 'old records', 'old records index', 'old records journal', 'old records log'];

let folder: Awaited<ReturnType<typeof testFolder>>;
let volume: typeof folder;
beforeEach(async () => {
  folder = await testFolder();
  volume = await otherFileSystemFolder();
  // A stopped process loses nothing that it has not flushed.
  jest.spyOn(fs, 'fsyncSync').mockImplementation(() => undefined);
});
afterEach(async () => {
  jest.restoreAllMocks();
  await Promise.all([folder.remove(), volume.remove()]);
});

/** Side files are next to the real database. */
function pathOf(data: string, name: string): string {
  const [, base = name, suffix = ''] = /^(.*\.sqlite)(-.*)$/.exec(name) ?? [];
  return realPathOf(join(data, base)) + suffix;
}

function write(data: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(dirname(pathOf(data, name)), { recursive: true });
    fs.writeFileSync(pathOf(data, name), text);
  }
}

function read(data: string): Readonly<Record<string, string>> {
  const names = Object.keys({ ...OLD, ...STAGED }).filter((name) => fs.existsSync(pathOf(data, name)));
  return Object.fromEntries(names.map((name) => [name, fs.readFileSync(pathOf(data, name), 'utf8')]));
}

function filesBelow(...folders: readonly string[]): readonly string[] {
  const entries = folders.flatMap((one) => fs.readdirSync(one, { recursive: true, withFileTypes: true }));
  const files = entries
    .filter((entry) => entry.isFile())
    .map((entry) => realPathOf(join(entry.parentPath, entry.name)));
  return [...new Set(files)];
}

/**
 * Makes the nth change to the file system and all later ones throw. Nothing is cleaned up then, as after a kill.
 * @returns whether the nth change was reached
 */
function stoppedAt(step: number, run: () => unknown): boolean {
  let calls = 0;
  const spies = (['renameSync', 'rmSync', 'copyFileSync', 'mkdirSync'] as const).map((name) => {
    const original = fs[name] as (...parameters: unknown[]) => undefined;
    return jest.spyOn(fs, name).mockImplementation((...parameters: unknown[]) => {
      calls += 1;
      if (calls >= step) throw new Error('stopped');
      return original(...parameters);
    });
  });
  try {
    run();
  } catch (error) {
    if (calls < step) throw error;
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
  return calls >= step;
}

test.each<[string, readonly string[]]>([
  ['plain files', []],
  ['a linked database and a linked secrets folder', ['records.sqlite', 'secrets']],
  ['a linked secret', ['secrets/a.json']],
])('with %s, a stop at each step leaves all old or all new files, and loses none', async (_layout, links) => {
  const outcomes = new Set<string>();
  for (let step = 1, isStopped = true; isStopped; step += 1) {
    const data = join(folder.path, String(step));
    const remote = join(volume.path, String(step));
    fs.mkdirSync(join(remote, 'secrets'), { recursive: true });
    for (const name of links) {
      fs.mkdirSync(dirname(join(data, name)), { recursive: true });
      fs.symlinkSync(join(remote, name), join(data, name));
    }
    write(data, OLD);
    const staging = startStaging(data);
    write(staging, STAGED);
    isStopped = stoppedAt(step, () => replaceData(data, staging));
    const isCommitted = !fs.existsSync(staging);
    outcomes.add(`committed: ${isCommitted}, interrupted: ${isRestoreInterrupted(data)}`);
    completeRestore(data);

    expect({ step, files: read(data) }).toEqual({ step, files: isCommitted ? NEW : OLD });
    const all = filesBelow(data, remote);
    const aside = all.filter((path) => path.includes('before-restore-'));
    const texts = aside.map((path) => fs.readFileSync(path, 'utf8')).filter((text) => text !== 'new c');
    expect({ step, aside: texts.sort() }).toEqual({ step, aside: isCommitted ? REPLACED : [] });
    expect(all).toHaveLength(aside.length + Object.keys(read(data)).length);
    for (const name of links) expect(fs.readlinkSync(join(data, name))).toBe(join(remote, name));
  }
  expect([...outcomes]).toEqual([
    'committed: false, interrupted: false',
    'committed: true, interrupted: true',
    'committed: true, interrupted: false',
  ]);
});

test('the empty write-ahead log that release 0.2.0 staged does not replace that of the accounts', async () => {
  write(folder.path, OLD);
  write(join(folder.path, 'restore.ready'), { ...STAGED, 'accounts.sqlite-wal': '', 'accounts.sqlite-shm': '' });
  completeRestore(folder.path);
  expect(read(folder.path)).toEqual(NEW);
});

test('an interrupted restore waits for the volume of a linked database', async () => {
  const mounted = join(volume.path, 'mounted');
  const unmounted = join(volume.path, 'unmounted');
  fs.symlinkSync(join(mounted, 'records.sqlite'), join(folder.path, 'records.sqlite'));
  write(folder.path, OLD);
  const staging = startStaging(folder.path);
  write(staging, { 'records.sqlite': 'new records' });
  fs.renameSync(staging, join(folder.path, 'restore.ready'));
  fs.renameSync(mounted, unmounted);
  expect(() => completeRestore(folder.path)).toThrow(/restore into .* is incomplete/);
  fs.renameSync(unmounted, mounted);
  completeRestore(folder.path);
  expect(read(folder.path)['records.sqlite']).toBe('new records');
});
