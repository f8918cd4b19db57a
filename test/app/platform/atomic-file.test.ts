/** Tests the atomic file writers: what they flush, and what they leave after a failure or a kill. */

import fs from 'node:fs';
import fsPromises from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { replaceFileSync, writeFileAtomically } from '../../../app/platform/files/atomic-file.ts';
import { tempDir } from '../../support/temp-dir.ts';

let folder: string;
let path: string;
beforeEach(() => {
  folder = tempDir();
  path = join(folder, 'state');
  fs.writeFileSync(path, 'old');
});
afterEach(() => {
  jest.restoreAllMocks();
});

/** Returns the content of each file in the folder, by name. */
function readFolder(): Record<string, string> {
  return Object.fromEntries(fs.readdirSync(folder).map((name) => [name, fs.readFileSync(join(folder, name), 'utf8')]));
}

/** Describes a flush of the descriptor, with the content that readers see at that moment. */
function describeFlush(descriptor: number): string {
  const kind = fs.fstatSync(descriptor).isDirectory() ? 'folder' : 'file';
  return `${kind}, while readers see ${fs.readFileSync(path, 'utf8')}`;
}

describe('writeFileAtomically', () => {
  test('flushes the file before the rename, and the folder after it', async () => {
    const flushes: string[] = [];
    const { open } = fsPromises;
    jest.spyOn(fsPromises, 'open').mockImplementation(async (target, flags, mode) => {
      const handle = await open(target, flags, mode);
      handle.sync = async () => {
        flushes.push(describeFlush(handle.fd));
      };
      return handle;
    });
    await writeFileAtomically(path, 'new');
    expect(flushes).toEqual(['file, while readers see old', 'folder, while readers see new']);
    expect(readFolder()).toEqual({ state: 'new' });
  });

  test('keeps the old file and removes the temporary file after a failure', async () => {
    const setAccess = () => Promise.reject(new Error('cannot chown'));
    await expect(writeFileAtomically(path, 'new', { setAccess })).rejects.toThrow('cannot chown');
    expect(readFolder()).toEqual({ state: 'old' });
  });

  test('as the only writer, removes a leftover temporary file without following it', async () => {
    fs.writeFileSync(join(folder, 'other'), 'kept');
    fs.symlinkSync(join(folder, 'other'), `${path}.new`);
    await writeFileAtomically(path, 'new', { isOnlyWriter: true });
    expect(readFolder()).toEqual({ state: 'new', other: 'kept' });
  });
});

describe('replaceFileSync', () => {
  const create = (temporary: string) => fs.writeFileSync(temporary, 'new', { flag: 'wx' });

  test('flushes the file before the rename, and the folder after it', () => {
    const flushes: string[] = [];
    jest.spyOn(fs, 'fsyncSync').mockImplementation((descriptor) => {
      flushes.push(describeFlush(descriptor));
    });
    replaceFileSync(path, create);
    expect(flushes).toEqual(['file, while readers see old', 'folder, while readers see new']);
  });

  test('keeps the old file and removes the temporary file after a failure', () => {
    const createAndFail = (temporary: string) => {
      create(temporary);
      throw new Error('cannot chown');
    };
    expect(() => replaceFileSync(path, createAndFail)).toThrow('cannot chown');
    expect(readFolder()).toEqual({ state: 'old' });
  });

  test('removes a leftover temporary file', () => {
    fs.writeFileSync(`${path}.new`, 'partial');
    replaceFileSync(path, create);
    expect(readFolder()).toEqual({ state: 'new' });
  });
});
