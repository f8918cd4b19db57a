/** The backlog that a backup leaves in the write-ahead log is checkpointed by a thread, not by the next commit. */

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from '@jest/globals';
import { pino } from 'pino';
import { startCheckpoints } from '../../../../app/services/syncstorage/sqlite/checkpoints.ts';
import { createCleaner } from '../../../../app/services/syncstorage/sqlite/cleaner.ts';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { watchOpenFiles } from '../../../../app/storage/sqlite/open-files.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { until } from '../../../../tools/waiting.ts';
import { tempDir } from '../../../support/temp-dir.ts';

test('commits stop checkpointing while the backlog is large, resume once it is gone, and the log shrinks', async () => {
  const folder = tempDir(memoryTmpdir());
  const file = join(folder, 'records.sqlite');
  const database = openRecords(file);
  const checkpoints = startCheckpoints(database, watchOpenFiles(database, { file }), pino({ enabled: false }));
  const isInline = () => database.prepare('PRAGMA wal_autocheckpoint').get()?.['wal_autocheckpoint'] !== 0;
  try {
    const snapshot = new DatabaseSync(file, { readOnly: true });
    snapshot.exec('BEGIN; SELECT count(*) FROM sqlite_schema');
    database.exec('INSERT INTO probe (id, filler) VALUES (1, zeroblob(60000000))');
    await until('the thread', () => !isInline());
    expect(statSync(`${file}-wal`).size).toBeGreaterThan(60_000_000);
    snapshot.close();
    await until('the end of the thread', isInline);
    await until('a small log', () => statSync(`${file}-wal`).size <= 33_554_432);
  } finally {
    await checkpoints.stop();
    database.close();
  }
});

test('the cleaner truncates the file by 2 MiB at a time, also after a backup', () => {
  const folder = tempDir(memoryTmpdir());
  const file = join(folder, 'records.sqlite');
  using database = openRecords(file);
  database.exec('INSERT INTO probe (id, filler) VALUES (1, zeroblob(12000000)); DELETE FROM probe');
  const { clean } = createCleaner(database, () => 0);
  {
    using snapshot = new DatabaseSync(file, { readOnly: true });
    snapshot.exec('BEGIN; SELECT count(*) FROM sqlite_schema');
    while (clean());
  }
  const sizes = [statSync(file).size];
  while (clean()) sizes.push(statSync(file).size);
  const truncations = sizes.slice(1).map((size, index) => (sizes[index] ?? 0) - size);
  const mebibytes = truncations.filter((bytes) => bytes > 0).map((bytes) => Math.round(bytes / 1_048_576));
  expect(mebibytes).toEqual([2, 2, 2, 2, 2]);
});
