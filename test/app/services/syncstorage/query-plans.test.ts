/** SQLite lists and counts records from its indexes. */

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { openStorageService, type SendRequest, type StorageService } from './support/storage-service.ts';

let service: StorageService;
let send: SendRequest;
beforeEach(() => {
  service = openStorageService();
  send = service.user(7);
});
afterEach(() => service.close());

test.each(['newest', 'oldest', 'index'])('sort=%s reads each page from an index without sorting', async (order) => {
  const queries: string[] = [];
  const { database } = service;
  const prepare = database.prepare.bind(database);
  database.prepare = (sql) => {
    queries.push(sql);
    return prepare(sql);
  };
  const payload = 'x'.repeat(200_000);
  await send('POST', '/storage/tabs', { body: ['a', 'b', 'c', 'd'].map((id) => ({ id, payload })) });
  const { headers } = await send('GET', `/storage/tabs?full=1&newer=0&sort=${order}&limit=3`);
  const [, lastId] = JSON.parse(Buffer.from(String(headers['x-weave-next-offset']), 'base64url').toString());
  expect(lastId).toBe(order === 'oldest' ? 'c' : 'b');
  expect(queries).toHaveLength(2);
  const plans = queries.flatMap((sql) =>
    prepare(`EXPLAIN QUERY PLAN ${sql}`)
      .all()
      .map(({ detail }) => detail),
  );
  // Each query must seek to its cursor, or every page would scan from the start of the collection.
  expect(plans).toEqual([
    expect.stringMatching(
      /^SEARCH records USING (COVERING )?INDEX recordsBy\w+ \(collection=\? AND \S+>\? AND \S+<\?\)$/,
    ),
    expect.stringMatching(
      /^SEARCH records USING (COVERING )?INDEX recordsBy\w+ \(collection=\? AND \S+=\? AND id[<>]\?\)$/,
    ),
  ]);
});

test('counting records uses a covering index', () => {
  const plan = service.database
    .prepare(
      'EXPLAIN QUERY PLAN SELECT count(id) FROM records WHERE collection = 1 AND (expires IS NULL OR expires > 2)',
    )
    .all();
  expect(plan).toEqual([expect.objectContaining({ detail: expect.stringContaining('COVERING INDEX') })]);
});
