/** Tests how batch uploads on SQLite handle another program's lock and a cleaner that has not run yet. */

import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as wait } from 'node:timers/promises';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { createSqliteStore } from '../../../../app/services/syncstorage/sqlite/store.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { NODE, START, serveStore } from './support/storage-service.ts';

let file: string;
let service: ReturnType<typeof serveStore>;
const flushFile = jest.fn(async (): Promise<void> => undefined);
const post = (query: string, body: readonly object[] = []) =>
  service.user(7)('POST', `/storage/forms?${query}`, { body });

beforeEach(() => {
  file = join(tempDir(memoryTmpdir()), 'records.sqlite');
  const options = { address: NODE, quotaBytes: undefined, now: () => START / 10, flushFile };
  service = serveStore(createSqliteStore(openRecords(file), options), { ms: START }, {});
});
afterEach(() => service.close());

test.each(['before it', 'during its flush'])('a commit waits for a lock that is taken %s', async (time) => {
  const { batch } = (await post('batch=true', [{ id: 'a' }])).json as { batch: string };
  using other = new DatabaseSync(file);
  const locked = Promise.withResolvers<void>();
  const lock = async () => locked.resolve(other.exec('BEGIN IMMEDIATE'));
  if (time === 'before it') await lock();
  else flushFile.mockImplementationOnce(lock);
  const status = post(`batch=${batch}&commit=true`).then((response) => response.status);
  await locked.promise;
  expect(await Promise.race([status, wait(300, 'waiting')])).toBe('waiting');
  other.exec('COMMIT');
  expect(await status).toBe(200);
  expect((await service.user(7)('GET', '/storage/forms')).json).toEqual(['a']);
});

test('up to 200 discarded batches do not count toward the limit', async () => {
  const fillAndDelete = async () => {
    let started = 0;
    while (started <= 200 && (await post('batch=true')).status === 202) started += 1;
    await service.admin.deleteData(7);
    return started;
  };
  expect([await fillAndDelete(), await fillAndDelete(), await fillAndDelete()]).toEqual([200, 200, 0]);
});
