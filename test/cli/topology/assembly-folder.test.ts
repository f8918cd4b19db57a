/** Tests that an assembly is replaced as a unit, only after a successful synth, and never while it is locked. */

import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { AssemblyInUse, replaceAssembly } from '../../../cli/topology/assembly-folder.ts';
import { tempDir } from '../../support/temp-dir.ts';

let folder: string;
let output: string;
beforeEach(() => {
  folder = tempDir();
  output = join(folder, 'cdk.out');
});

/** Writes a single-file assembly. */
const write = (name: string, isGood = true) =>
  replaceAssembly(output, (made) => {
    mkdirSync(made);
    writeFileSync(join(made, name), '{}');
    return isGood;
  });

test('replaces the old assembly completely and leaves no temporary files', () => {
  expect([write('one.json'), write('two.json')]).toEqual([true, true]);
  expect(readdirSync(output)).toEqual(['two.json']);
  expect(readdirSync(folder)).toEqual(['cdk.out']);
});

test('a failed synth keeps the previous assembly', () => {
  write('good.json');
  expect(write('bad.json', false)).toBe(false);
  expect(readdirSync(output)).toEqual(['good.json']);
  expect(readdirSync(folder)).toEqual(['cdk.out']);
});

test.each(['read.1.1.lock', 'synth.lock'])('writes nothing while a running process holds %s', (lock) => {
  write('deployed.json');
  writeFileSync(join(output, lock), String(process.pid));
  expect(() => write('new.json')).toThrow(
    new AssemblyInUse(
      `${output} is in use by a CDK command (process ${process.pid}): try again after it exits, or choose another folder with --output`,
    ),
  );
  expect(readdirSync(output).sort()).toEqual(['deployed.json', lock].sort());
});

test('keeps the old assembly if a reader locks it during the synth', () => {
  write('deployed.json');
  const begin = () =>
    replaceAssembly(output, (made) => {
      mkdirSync(made);
      writeFileSync(join(output, 'read.1.1.lock'), String(process.pid));
      return true;
    });
  expect(begin).toThrow(AssemblyInUse);
  expect(readFileSync(join(output, 'deployed.json'), 'utf8')).toBe('{}');
});

test('ignores a stale lock', () => {
  write('deployed.json');
  // Above Linux's maximum process id.
  writeFileSync(join(output, 'read.4194305.1.lock'), '4194305');
  expect(write('new.json')).toBe(true);
});

test('restores the previous assembly if the swap fails', () => {
  write('good.json');
  // The callback writes nothing, so the rename fails.
  expect(() => replaceAssembly(output, () => true)).toThrow('ENOENT');
  expect(readdirSync(output)).toEqual(['good.json']);
  expect(readdirSync(folder)).toEqual(['cdk.out']);
});

test('restores the previous assembly after a synth was killed during the swap', () => {
  write('good.json');
  const left = join(folder, '.cdk.out-killed');
  mkdirSync(left);
  writeFileSync(join(output, 'synth.lock'), '4194305');
  renameSync(output, join(left, 'old'));
  expect(write('bad.json', false)).toBe(false);
  expect(readdirSync(output)).toEqual(['good.json']);
});
