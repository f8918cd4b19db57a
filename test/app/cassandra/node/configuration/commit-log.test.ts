/** Tests the removal of empty commit log segments after a full disk. */

import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { removeEmptySegments } from '../../../../../app/cassandra/node/configuration/commit-log.ts';
import { tempDir } from '../../../../support/temp-dir.ts';

const SEGMENT_BYTES = 3 * 2 ** 20 + 7;
/** A Cassandra 5 segment header: version, ID and empty parameters. */
const HEADER = Buffer.from('00000008000001a29f3465e900027b7dcdebde3a', 'hex');

let data: string;
beforeEach(() => {
  data = tempDir();
});

const segment = (...written: readonly { readonly bytes: Buffer; readonly at: number }[]) => {
  const file = Buffer.alloc(SEGMENT_BYTES);
  for (const { bytes, at } of written) bytes.copy(file, at);
  return file;
};

test('removes only segments that are all zeros', () => {
  const files = {
    'CommitLog-8-1.log': segment({ bytes: HEADER, at: 0 }),
    'CommitLog-8-2.log': segment(),
    'CommitLog-8-3.log': segment({ bytes: Buffer.from([1]), at: SEGMENT_BYTES - 1 }),
    'CommitLog-8-4.log': Buffer.alloc(0),
    'other.log': segment(),
  };
  mkdirSync(join(data, 'commitlog'));
  for (const [name, bytes] of Object.entries(files)) writeFileSync(join(data, 'commitlog', name), bytes);
  expect([...removeEmptySegments(data)].sort()).toEqual(['CommitLog-8-2.log', 'CommitLog-8-4.log']);
  expect(readdirSync(join(data, 'commitlog')).sort()).toEqual(['CommitLog-8-1.log', 'CommitLog-8-3.log', 'other.log']);
});

test('tolerates a missing commit log directory', () => expect(removeEmptySegments(data)).toEqual([]));
