/** Tests the per-user storage quota and the limits on collections and batches. */

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { OpenService, ProtocolService, SendRequest, StorageResponse } from '../support/storage-service.ts';

/** Each record counts as its payload plus 200 bytes. */
const QUOTA = 10_000;
const RESERVE = 10_485_760;
const TWO_HOURS = 7_200_000;

export function quotaCases(open: OpenService): void {
  let service: ProtocolService;
  let send: SendRequest;
  beforeEach(async () => {
    service = await open({ quotaBytes: QUOTA });
    send = service.user(7);
  });
  afterEach(() => service.close());

  const sized = (id: string, bytes: number) => ({ id, payload: 'x'.repeat(bytes) });
  const post = (body: readonly object[], query = '') => send('POST', `/storage/tabs${query}`, { body });
  const begin = async (body: readonly object[]) => post(body, '?batch=true');
  const summarize = ({ status, text }: StorageResponse) => (status < 300 ? status : `${status} ${text}`);

  test('/info/quota reports the usage and the quota', async () => {
    await post([sized('a', 3896)]);
    expect((await send('GET', '/info/quota')).text).toBe('[4,9.765625]');
  });

  test('uploads over the quota are rejected with code 14, and uploads that fit are accepted', async () => {
    await post([sized('a', 8800)]);
    const responses = [
      await post([sized('b', 801)]),
      await send('PUT', '/storage/tabs/b', { body: sized('b', 801) }),
      await begin([sized('b', 801)]),
      await post([sized('b', 800)]),
    ];
    expect(responses.map(summarize)).toEqual(['403 14', '403 14', '403 14', 200]);
  });

  const put = async (collection: string, id: string, bytes: number) =>
    summarize(await send('PUT', `/storage/${collection}/${id}`, { body: sized(id, bytes) }));

  test.each(['passwords', 'meta', 'crypto', 'clients'])('a full quota does not block %s', async (collection) => {
    await post([sized('a', 9800)]);
    const started = await send('POST', `/storage/${collection}?batch=true`, { body: [sized('a', 600)] });
    const { batch } = started.json as { batch: string };
    const committed = await send('POST', `/storage/${collection}?batch=${batch}&commit=true`, { body: [] });
    expect([summarize(started), summarize(committed), await put(collection, 'b', 600)]).toEqual([202, 200, 200]);
    expect([await put('history', 'a', 0), await put('Passwords', 'a', 0)]).toEqual(['403 14', '403 14']);
  });

  test.each([
    ['the quota is unused', 0, QUOTA],
    ['other data fills the quota', QUOTA, 0],
    ['other data exceeds a lowered quota by more than the reserve', 3 * RESERVE, 0],
  ])('the essential collections and their batches share one reserve if %s', async (_name, otherBytes, freeBytes) => {
    await post([]);
    await put('clients', 'a', 0);
    await send('POST', '/storage/passwords?batch=true', { body: [sized('a', 100)] });
    // Simulates stored data. With the two records above, 1,000 bytes are left.
    await service.sql(`UPDATE collections SET bytes = ${otherBytes} WHERE name = 'tabs'`);
    await service.sql(`UPDATE collections SET bytes = ${RESERVE + freeBytes - 1500} WHERE name = 'clients'`);
    expect([await put('passwords', 'b', 801), await put('passwords', 'b', 800)]).toEqual(['403 14', 200]);
    expect([await put('crypto', 'keys', 0), await put('passwords', 'b', 800)]).toEqual(['403 14', 200]);
  });

  test('a record can be replaced by one of the same size through POST, PUT or a batch', async () => {
    await post([sized('a', 9000)]);
    expect(summarize(await post([sized('a', 9000)]))).toBe(200);
    expect(summarize(await send('PUT', '/storage/tabs/a', { body: sized('a', 9000) }))).toBe(200);
    expect(summarize(await post([sized('a', 9000)], '?batch=true&commit=true'))).toBe(200);
    const first = await begin([sized('a', 9000)]);
    const { batch } = first.json as { batch: string };
    expect([summarize(first), summarize(await post([], `?batch=${batch}&commit=true`))]).toEqual([202, 200]);
    expect(summarize(await post([sized('b', 9000)]))).toBe('403 14');
  });

  test('open batches count toward the quota until they expire', async () => {
    expect([await begin([sized('a', 6000)]), await begin([sized('a', 6000)])].map(summarize)).toEqual([202, '403 14']);
    expect(summarize(await post([sized('b', 6000)]))).toBe('403 14');
    expect(summarize(await service.user(8)('PUT', '/storage/tabs/a', { body: sized('a', 6000) }))).toBe(200);
    service.clock.ms += TWO_HOURS;
    while (await service.admin.clean());
    expect(summarize(await begin([sized('a', 6000)]))).toBe(202);
  });

  test('several batches that replace the same record cannot bypass the quota', async () => {
    await post([sized('a', 9000)]);
    const responses = [await begin([sized('a', 9000)]), await begin([sized('a', 9000)])];
    expect(responses.map(summarize)).toEqual([202, '403 14']);
  });

  test('empty records count toward the quota', async () => {
    const empty = (count: number) => Array.from({ length: count }, (_, index) => ({ id: `r${index}` }));
    expect([await post(empty(51)), await post(empty(50)), await post([{ id: 'new' }])].map(summarize)).toEqual([
      '403 14',
      200,
      '403 14',
    ]);
    expect(summarize(await post([{ id: 'r1', sortindex: 5 }]))).toBe(200);
  });

  test('deleted and expired records free quota', async () => {
    await post([sized('a', 4000), { ...sized('b', 4000), ttl: 60 }]);
    expect(summarize(await post([sized('c', 4000)]))).toBe('403 14');
    await send('DELETE', '/storage/tabs/a');
    expect(summarize(await post([sized('c', 4000)]))).toBe(200);
    service.clock.ms += 60_000;
    while (await service.admin.clean());
    expect(summarize(await post([sized('d', 4000)]))).toBe(200);
    await send('DELETE', '/storage/tabs');
    expect(summarize(await post([sized('e', 9800)]))).toBe(200);
  });

  test('a user over a lowered quota can replace records but not grow them', async () => {
    await post([sized('a', 5000), sized('b', 4000)]);
    // Simulate data that was stored under a larger quota.
    await service.sql('UPDATE collections SET bytes = bytes + 8000');
    expect(summarize(await post([sized('a', 5000)]))).toBe(200);
    expect(summarize(await post([sized('a', 5001)]))).toBe('403 14');
  });

  test('a record that is both in a batch and in its last request is replaced only once', async () => {
    await post([sized('a', 4000), sized('b', 5000)]);
    const { batch } = (await begin([sized('a', 0)])).json as { batch: string };
    expect(summarize(await post([sized('a', 8000)], `?batch=${batch}&commit=true`))).toBe('403 14');
  });

  test('each byte of an id beyond 16 counts as 5, in a batch too, until the record is deleted', async () => {
    const used = async () => ((await send('GET', '/info/quota')).json as [number])[0] * 1024;
    const id = 'i'.repeat(64);
    await post([{ id }]);
    expect(await used()).toBe(440);
    await begin([{ id }]);
    expect(await used()).toBe(880);
    await send('DELETE', `/storage/tabs/${id}`);
    expect(await used()).toBe(440);
  });

  test('concurrent uploads cannot exceed the quota together', async () => {
    const responses = await Promise.all(['a', 'b', 'c'].map((id) => post([sized(id, 6000)])));
    expect(responses.map(summarize)).toEqual([200, '403 14', '403 14']);
  });

  test('uploading and deleting faster than the cleaner works does not fill the disk', async () => {
    for (let round = 0; round < 20; round += 1) {
      expect(summarize(await post([sized('a', 9000)]))).toBe(200);
      await send('DELETE', '/storage/tabs');
      await send('POST', '/storage/empty', { body: [] });
      await send('DELETE', '/storage');
    }
    const left = 'SELECT (SELECT count(*) FROM records) AS records, count(*) AS collections FROM deletedCollections';
    expect(await service.sql(left)).toEqual([{ records: 0, collections: 1 }]);
  });

  test('a user has at most 100 collections, and then only essential ones', async () => {
    const { batch } = (await begin([])).json as { batch: string };
    for (let index = 0; index < 100; index += 1) await send('POST', `/storage/c${index}`, { body: [] });
    const responses = [
      await post([]),
      await begin([]),
      await post([], `?batch=${batch}&commit=true`),
      await send('PUT', '/storage/tabs/a', { body: {} }),
      await send('PUT', '/storage/c99/a', { body: {} }),
      await send('PUT', '/storage/passwords/a', { body: {} }),
    ];
    expect(responses.map(summarize)).toEqual(['403 14', '403 14', '403 14', '403 14', 200, 200]);
    expect(summarize(await service.user(8)('PUT', '/storage/tabs/a', { body: {} }))).toBe(200);
  });

  test('a user has at most 200 uncommitted batches, and can still upload in one request', async () => {
    for (let index = 0; index < 200; index += 1) expect(summarize(await begin([]))).toBe(202);
    expect([await begin([]), await post([], '?batch=true&commit=true')].map(summarize)).toEqual(['503 0', 200]);
    expect(summarize(await service.user(8)('POST', '/storage/tabs?batch=true', { body: [] }))).toBe(202);
    service.clock.ms += TWO_HOURS;
    await service.admin.clean();
    expect(summarize(await begin([]))).toBe(202);
  });

  test('a user who has more collections from an earlier release can read, change and delete them', async () => {
    const rows = Array.from({ length: 150 }, (_, index) => `(7, 'c${index}', 1)`);
    await service.sql('INSERT INTO users (uid, modified) VALUES (7, 1)');
    await service.sql(`INSERT INTO collections (uid, name, modified) VALUES ${rows}`);
    expect(Object.keys((await send('GET', '/info/collections')).json as object)).toHaveLength(150);
    const responses = [
      await send('PUT', '/storage/c149/a', { body: {} }),
      await send('GET', '/storage/c149/a'),
      await send('DELETE', '/storage/c149'),
      await send('DELETE', '/storage'),
      await post([]),
    ];
    expect(responses.map(summarize)).toEqual([200, 200, 200, 200, 200]);
  });

  test('only the payloads that an upload replaces make room for it', async () => {
    await service.user(8)('PUT', '/storage/tabs/b', { body: sized('b', 9000) });
    await service.user(9)('POST', '/storage/tabs?batch=true', { body: [sized('a', 1)] });
    await post([sized('a', 9000)]);
    expect(summarize(await post([{ id: 'a', sortindex: 1 }, sized('b', 601)]))).toBe('403 14');
    expect([await post([sized('a', 9801)]), await post([sized('a', 9800)])].map(summarize)).toEqual(['403 14', 200]);
  });
}
