/** Tests the project's own lint rules, in biome.grit. */

import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from '@jest/globals';
import { tempDir } from './support/temp-dir.ts';

function lint(source: string) {
  const root = tempDir();
  for (const file of ['biome.json', 'biome.grit']) cpSync(file, join(root, file));
  mkdirSync(join(root, 'app'));
  writeFileSync(join(root, 'app/example.ts'), source);
  return spawnSync(resolve('node_modules/.bin/biome'), ['lint', 'app/example.ts'], { cwd: root, encoding: 'utf8' });
}

test.each([
  ['export const [a, b] = [1, 2];', 'Declare each variable'],
  ['export const list = [...[1, 2], 3];', 'instead of spreading a literal'],
  ['export const largest = Math.max(...[1, 2]);', 'instead of spreading a literal'],
  ['export const object = { ...{ a: 1 }, b: 2 };', 'instead of spreading a literal'],
])('rejects %s', (source, message) => {
  expect(lint(source)).toMatchObject({ status: 1, stderr: expect.stringContaining(message) });
});

test('accepts swaps, conditional spreads and the destructuring of a value', () => {
  const source = `export function example(pair: [number, number], isOn: boolean) {
    let [a, b] = pair;
    [a, b] = [b, a];
    return { list: [a, ...(isOn ? [b] : []), ...[a, b].map(String)], ...(isOn && { a }) };
  }`;
  expect(lint(source)).toMatchObject({ status: 0 });
});
