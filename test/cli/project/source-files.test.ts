/** Tests which files count as release sources. */

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { isSourceName, sourceFilesBelow } from '../../../cli/project/source-files.ts';
import { tempDir } from '../../support/temp-dir.ts';

test.each([
  '.DS_Store',
  '._log.ts',
  '.log.ts.swp',
  '.#log.ts',
  '#log.ts#',
  'log.ts~',
  'log.ts.orig',
  'log.ts.rej',
  'log.ts.bak',
  '4913',
  'Thumbs.db',
  'log.ts___jb_tmp___',
  'log.LOCAL.4711.ts',
])('%s is ignored', (name) => expect(isSourceName(`app/platform/${name}`)).toBe(false));

test.each(['log.ts', 'picl-idp.caddyfile', 'style.css', 'swap.ts', 'tmp.ts'])('%s is a source', (name) =>
  expect(isSourceName(name)).toBe(true),
);

test('skips dangling symlinks and hidden directories but includes untracked files', () => {
  const root = tempDir();
  mkdirSync(join(root, 'app/.idea'), { recursive: true });
  mkdirSync(join(root, 'app/box'));
  for (const file of ['app/.idea/x.ts', 'app/box/new.ts', 'app/old.ts']) writeFileSync(join(root, file), '');
  symlinkSync('nobody@host.1', join(root, 'app/gone.ts'));
  symlinkSync('old.ts', join(root, 'app/linked.ts'));
  expect([...sourceFilesBelow(root, 'app')].sort()).toEqual(['app/box/new.ts', 'app/linked.ts', 'app/old.ts']);
});
