/** Long writes run in short steps, and are still atomic: for readers, after a crash, and in a snapshot. */

import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createBatches } from '../../../../app/services/syncstorage/sqlite/batches.ts';
import { prepareCommitStep } from '../../../../app/services/syncstorage/sqlite/commits.ts';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { createStorageWriter } from '../../../../app/services/syncstorage/sqlite/writer.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { openStorageService, type SendRequest, START, type StorageService } from './support/storage-service.ts';

const TABS = { uid: 7, collection: 'tabs' };
const MIB = 1_048_576;

let service: StorageService;
let ask: SendRequest;
let folder: string;
beforeEach(() => {
  service = openStorageService();
  ask = service.user(7);
  folder = tempDir();
});
afterEach(async () => {
  await service.close();
});

const now = () => service.clock.ms / 10;
const writer = () => service.writer;
const changes = (count: number, fields: { payload?: string; sortindex?: number; ttl?: number }) =>
  Array.from({ length: count }, (_, index) => ({
    id: `r${index}`,
    payload: undefined,
    sortindex: undefined,
    ttl: undefined,
    ...fields,
  }));
const countOf = (from: string, database = service.database) =>
  database.prepare(`SELECT count(*) AS count FROM ${from}`).get()?.['count'];

function openBatch(records: ReturnType<typeof changes>): string {
  const batches = createBatches(service.database, now);
  const batch = batches.start(TABS);
  Array.from(batches.add(batch, records));
  return batch;
}

describe.each([0, 1, 2])('a commit of 4,600 records that was interrupted after %d steps', (steps) => {
  beforeEach(() => {
    writer().write(TABS, changes(300, { payload: 'old' }));
    writer().commitBatch(TABS, openBatch(changes(4600, { payload: 'new' })));
    const applyStep = prepareCommitStep(service.database);
    for (let step = 0; step < steps; step += 1) applyStep();
    expect(countOf("records WHERE payload = 'new'")).toBe(2000 * steps);
  });

  test('is complete for the next reader, with one time', async () => {
    const records = (await ask('GET', '/storage/tabs?full=1')).json as { payload: string; modified: number }[];
    expect(records.map(({ payload, modified }) => `${payload} ${modified}`)).toEqual(
      Array(4600).fill('new 1700000000.01'),
    );
  });

  test('is completed by the writer of the next process', () => {
    Array.from(createStorageWriter(service.database, now).applyCommittedBatch(7));
    expect([countOf("records WHERE payload = 'new'"), countOf('batches')]).toEqual([4600, 0]);
  });

  test('is complete in a snapshot that a restore opens', () => {
    const file = join(folder, 'snapshot.sqlite');
    service.database.prepare('VACUUM INTO ?').run(file);
    using snapshot = openRecords(file);
    expect([countOf("records WHERE payload = 'new'", snapshot), countOf('batches', snapshot)]).toEqual([4600, 0]);
  });

  test('is completed by the cleaner, however old its batch is', () => {
    service.clock.ms += 86_400_000;
    while (service.clean());
    expect([countOf("records WHERE payload = 'new'"), countOf('batchRecords')]).toEqual([4600, 0]);
  });

  test('leaves nothing when the data is deleted meanwhile', async () => {
    writer().deleteCollections(7);
    await ask('PUT', '/storage/tabs/later', { body: {} });
    expect((await ask('GET', '/storage/tabs')).json).toEqual(['later']);
    while (service.clean());
    expect([countOf('records'), countOf('batchRecords'), countOf('batches')]).toEqual([1, 0, 0]);
  });
});

test('a commit to a large collection takes shorter steps, in upload order', () => {
  writer().write(TABS, changes(30_000, {}));
  writer().commitBatch(TABS, openBatch(changes(600, { payload: 'new' })));
  prepareCommitStep(service.database)();
  const rows = service.database.prepare("SELECT id FROM records WHERE payload = 'new' ORDER BY rowid").all();
  expect(rows.map(({ id }) => id)).toEqual(changes(250, {}).map(({ id }) => id));
});

test('during a commit other users read and write, and the same user waits for all of it', async () => {
  const batch = openBatch(changes(10_000, { payload: 'new' }));
  const committing = ask('POST', `/storage/tabs?batch=${batch}&commit=true`, { body: [] });
  while (countOf('records') === 0) await new Promise(setImmediate);
  const counting = ask('GET', '/info/collection_counts');
  expect((await service.user(8)('PUT', '/storage/tabs/a', { body: {} })).status).toBe(200);
  expect(countOf('batchRecords')).toBeGreaterThan(0);
  expect([(await counting).text, (await committing).status]).toEqual(['{"tabs":10000}', 200]);
});

test('a record whose life a committed batch extends is not cleaned away before the batch is applied', async () => {
  writer().write(TABS, changes(1, { payload: 'kept', ttl: 1 }));
  writer().commitBatch(TABS, openBatch(changes(1, { ttl: 100 })));
  service.clock.ms += 2000;
  while (service.clean());
  expect((await ask('GET', '/storage/tabs/r0')).json).toEqual({ id: 'r0', modified: START / 1000, payload: 'kept' });
});

describe('a small request about large records', () => {
  const large = changes(3, { payload: 'x'.repeat(MIB) });

  test.each([
    ['changes them', () => writer().write(TABS, changes(3, { sortindex: 1 })), 'records WHERE sortindex IS NULL'],
    ['deletes them', () => writer().deleteRecords(TABS, ['r0', 'r1', 'r2']), 'records'],
  ])('%s one per step', (_, write, untouched) => {
    writer().write(TABS, large);
    write();
    expect(Array.from(writer().applyCommittedBatch(7), () => countOf(untouched))).toEqual([2, 1, 0]);
  });

  test('is complete when it is acknowledged', async () => {
    writer().write(TABS, large);
    await ask('DELETE', '/storage/tabs?ids=r0,r1,r1,unknown');
    expect([countOf('records'), countOf('batches')]).toEqual([1, 0]);
  });

  test('leaves a batch that cannot be committed, if it is interrupted while it is added', async () => {
    const batch = openBatch(large);
    createBatches(service.database, now)
      .add(batch, changes(3, { sortindex: 1 }))
      .next();
    expect(countOf('batchRecords WHERE sortindex = 1')).toBe(1);
    expect((await ask('POST', `/storage/tabs?batch=${batch}&commit=true`, { body: [] })).status).toBe(400);
  });

  test('is cleaned up one record per step', () => {
    writer().write(TABS, large);
    writer().deleteCollections(7);
    service.clean();
    expect(countOf('records')).toBe(2);
  });
});

test('a batch that the cleaner has begun to delete cannot be committed when the clock is put back', async () => {
  const batch = openBatch(changes(600, {}));
  service.clock.ms += 7_200_000;
  service.clean();
  service.clock.ms = START;
  expect((await ask('POST', `/storage/tabs?batch=${batch}&commit=true`, { body: [] })).status).toBe(400);
});

describe('of 12,000 records of which the first 5,000 have expired', () => {
  beforeEach(() => {
    writer().write(
      TABS,
      changes(12_000, { payload: '' }).map((one, index) => ({
        ...one,
        id: String(100_000 + index),
        ttl: index < 5000 ? 1 : 100,
      })),
    );
    service.clock.ms += 1000;
  });

  test.each(['oldest', 'newest', 'index'])('sort=%s lists each live one once', async (order) => {
    const rising = Array.from({ length: 7000 }, (_, index) => String(105_000 + index));
    const expected = order === 'oldest' ? rising : rising.toReversed();
    expect((await ask('GET', `/storage/tabs?sort=${order}`)).json).toEqual(expected);
    const lines = await ask('GET', `/storage/tabs?sort=${order}`, { headers: { accept: 'application/newlines' } });
    expect(lines.text).toBe(expected.map((id) => `"${id}"\n`).join(''));
    const page = await ask('GET', `/storage/tabs?sort=${order}&offset=2500&limit=2500`);
    const rest = await ask('GET', `/storage/tabs?sort=${order}&offset=${page.headers['x-weave-next-offset']}`);
    expect([page.json, rest.json]).toEqual([expected.slice(2500, 5000), expected.slice(5000)]);
  });

  test.each(['oldest', 'newest', 'index'])(
    'sort=%s repeats none when one expires while a page is sent',
    async (order) => {
      service.app.addHook('onSend', async () => {
        service.database.exec("UPDATE records SET expires = 1 WHERE id = '108500'");
      });
      const page = await ask('GET', `/storage/tabs?sort=${order}&limit=5000`);
      const rest = await ask('GET', `/storage/tabs?sort=${order}&offset=${page.headers['x-weave-next-offset']}`);
      const ids = [page, rest].flatMap(({ json }) => json as string[]);
      expect([ids.length, new Set(ids).size]).toEqual([6999, 6999]);
    },
  );

  test('the live ones are counted', async () =>
    expect((await ask('GET', '/info/collection_counts')).text).toBe('{"tabs":7000}'));

  test('a filter that matches none gives an empty list', async () =>
    expect((await ask('GET', '/storage/tabs?sort=index&older=1')).text).toBe('[]'));
});
