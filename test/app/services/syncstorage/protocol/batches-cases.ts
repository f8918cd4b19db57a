/** Tests batch uploads, which span several requests and become visible atomically. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import type { OpenService, ProtocolService, SendRequest, StorageResponse } from '../support/storage-service.ts';

const TWO_HOURS = 7_200_000;

export function batchesCases(open: OpenService): void {
  let service: ProtocolService;
  let send: SendRequest;
  beforeEach(async () => {
    service = await open();
    send = service.user(7);
    await send('PUT', '/storage/tabs/old', { body: { payload: 'x', sortindex: 3 } });
    service.clock.ms += 1000;
  });
  afterEach(() => service.close());

  const post = async (query: string, body: readonly object[] = [], collection = 'tabs') =>
    send('POST', `/storage/${collection}?${query}`, { body });
  const start = async (body: readonly object[] = [], collection = 'tabs') => {
    const { json } = await post('batch=true', body, collection);
    return encodeURIComponent((json as { batch: string }).batch);
  };
  const summarize = ({ status, text, headers }: StorageResponse) => [status, text, headers['x-last-modified']];
  const stored = async () => (await send('GET', '/storage/tabs?full=1&sort=oldest')).json;

  test.each(['batch=true', 'batch=TRUE', 'batch=', 'batch'])(
    '?%s starts a batch without changing the collection',
    async (query) => {
      const response = await post(query, [{ id: 'a' }, { id: 'b', ttl: -1 }]);
      expect(response.status).toBe(202);
      expect(response.json).toEqual({ batch: expect.any(String), success: ['a'], failed: { b: 'invalid ttl' } });
      expect(response.headers['x-last-modified']).toBe('1700000000.00');
    },
  );

  test('the commit makes all records visible with one timestamp', async () => {
    const batch = await start([{ id: 'a', payload: '1' }]);
    const second = await post(`batch=${batch}`, [{ id: 'b', payload: '2' }]);
    expect(second.status).toBe(202);
    expect(encodeURIComponent((second.json as { batch: string }).batch)).toBe(batch);
    expect(await stored()).toHaveLength(1);
    expect((await send('GET', '/info/collections')).text).toBe('{"tabs":1700000000.00}');
    service.clock.ms += 1000;
    const last = await post(`batch=${batch}&commit=true`, [{ id: 'c', payload: '3' }]);
    expect(summarize(last)).toEqual([200, '{"modified":1700000002.00,"success":["c"],"failed":{}}', '1700000002.00']);
    expect(await stored()).toEqual([
      { id: 'old', modified: 1_700_000_000, payload: 'x', sortindex: 3 },
      { id: 'a', modified: 1_700_000_002, payload: '1' },
      { id: 'b', modified: 1_700_000_002, payload: '2' },
      { id: 'c', modified: 1_700_000_002, payload: '3' },
    ]);
  });

  test('a new collection appears only on commit, which may have an empty body', async () => {
    const batch = await start([{ id: 'a' }], 'bookmarks');
    expect((await send('GET', '/info/collection_counts')).text).toBe('{"tabs":1}');
    expect((await post(`batch=${batch}&commit=true`, [], 'bookmarks')).status).toBe(200);
    expect((await send('GET', '/info/collection_counts')).text).toBe('{"bookmarks":1,"tabs":1}');
  });

  test.each(['batch=true&commit=true', 'commit=True&batch='])(
    '?%s uploads and commits in one request',
    async (query) => {
      const response = await post(query, [{ id: 'a' }]);
      expect(summarize(response)).toEqual([
        200,
        '{"modified":1700000001.00,"success":["a"],"failed":{}}',
        '1700000001.00',
      ]);
    },
  );

  describe('a batch request is rejected with 400', () => {
    test.each(['commit=true', 'batch=true&commit=yes', 'batch=unknown', 'batch=unknown&commit=true'])(
      '?%s',
      async (query) => {
        const { status, text } = await post(query, [{ id: 'a' }]);
        expect([status, text]).toEqual([400, '0']);
        expect(await stored()).toHaveLength(1);
      },
    );

    test('after the batch was committed', async () => {
      const batch = await start([{ id: 'a' }]);
      await post(`batch=${batch}&commit=true`);
      expect((await post(`batch=${batch}`, [{ id: 'b' }])).status).toBe(400);
      expect((await post(`batch=${batch}&commit=true`)).status).toBe(400);
    });

    test('for another collection or user, without affecting the batch', async () => {
      const batch = await start([{ id: 'a' }]);
      const body = [{ id: 'b' }];
      expect((await post(`batch=${batch}&commit=true`, body, 'bookmarks')).status).toBe(400);
      expect((await service.user(8)('POST', `/storage/tabs?batch=${batch}&commit=true`, { body })).status).toBe(400);
      expect((await post(`batch=${batch}&commit=true`)).status).toBe(200);
      expect((await send('GET', '/storage/tabs')).json).toEqual(['a', 'old']);
    });

    test.each([
      ['a device', () => send('DELETE', '/storage')],
      ['a dbwriter', () => service.admin.deleteData(7)],
    ])("after %s has deleted all of the user's data", async (_name, deleteAll) => {
      const batch = await start([{ id: 'a' }], 'forms');
      await service.user(8)('POST', '/storage/forms?batch=true', { body: [{ id: 'kept' }] });
      await deleteAll();
      expect((await post(`batch=${batch}`, [{ id: 'b' }], 'forms')).status).toBe(400);
      expect((await post(`batch=${batch}&commit=true`, [], 'forms')).status).toBe(400);
      while (await service.admin.clean());
      expect(await service.sql('SELECT id FROM batchRecords')).toEqual([{ id: 'kept' }]);
    });

    test('after two hours', async () => {
      const used = await start([{ id: 'a' }]);
      const late = await start([{ id: 'b' }]);
      service.clock.ms += TWO_HOURS - 10;
      await service.admin.clean();
      expect((await post(`batch=${used}&commit=true`)).status).toBe(200);
      service.clock.ms += 10;
      expect((await post(`batch=${late}&commit=true`)).status).toBe(400);
      while (await service.admin.clean());
      expect(await service.sql('SELECT count(*) AS count FROM batchRecords')).toEqual([{ count: 0 }]);
    });
  });

  test("a uid with only an open batch is listed among its owner's data, until that is deleted", async () => {
    await service.user(8, { fxa_uid: 'ana' })('POST', '/storage/forms?batch=true', { body: [{ id: 'a' }] });
    expect(await service.admin.uidsOf('ana')).toEqual([8]);
    await service.admin.deleteData(8);
    expect(await service.admin.uidsOf('ana')).toEqual([]);
  });

  describe('a record that is sent twice in a batch', () => {
    test('keeps its omitted fields and does not affect other records', async () => {
      const batch = await start([
        { id: 'a', payload: '1', sortindex: 1 },
        { id: 'b', payload: '2' },
      ]);
      await post(`batch=${batch}`, [{ id: 'a', payload: '3' }]);
      await post(`batch=${batch}&commit=true`, [{ id: 'a', sortindex: 4 }]);
      expect(await stored()).toEqual([
        { id: 'old', modified: 1_700_000_000, payload: 'x', sortindex: 3 },
        { id: 'a', modified: 1_700_000_001, payload: '3', sortindex: 4 },
        { id: 'b', modified: 1_700_000_001, payload: '2' },
      ]);
    });

    test('keeps the ttl from an earlier request', async () => {
      const batch = await start([{ id: 'old', ttl: 0 }]);
      await post(`batch=${batch}&commit=true`, [{ id: 'old', sortindex: 4 }]);
      expect(await stored()).toEqual([]);
    });
  });

  test('fields that a batch omits keep their stored values', async () => {
    const batch = await start([{ id: 'old', payload: 'y' }]);
    await post(`batch=${batch}&commit=true`);
    expect(await stored()).toEqual([{ id: 'old', modified: 1_700_000_001, payload: 'y', sortindex: 3 }]);
  });

  test('a ttl starts at the commit', async () => {
    const batch = await start([{ id: 'old', ttl: 10 }]);
    service.clock.ms += 60_000;
    await post(`batch=${batch}&commit=true`);
    service.clock.ms += 9990;
    expect(await stored()).toEqual([{ id: 'old', modified: 1_700_000_000, payload: 'x', sortindex: 3 }]);
    service.clock.ms += 10;
    expect(await stored()).toEqual([]);
  });

  test('every batch request checks X-If-Unmodified-Since', async () => {
    const headers = { 'x-if-unmodified-since': '1700000000.00' };
    const batch = await start([{ id: 'a' }]);
    await send('PUT', '/storage/tabs/other', { body: {} });
    for (const query of [`batch=${batch}`, `batch=${batch}&commit=true`])
      expect((await send('POST', `/storage/tabs?${query}`, { body: [{ id: 'b' }], headers })).status).toBe(412);
    expect((await send('GET', '/storage/tabs')).json).toEqual(['other', 'old']);
  });

  test('a batch is limited to 10,000 records', async () => {
    const batch = await start();
    await service.sql('UPDATE batches SET records = 9999');
    expect((await post(`batch=${batch}`, [{ id: 'a' }])).status).toBe(202);
    const { status, text } = await post(`batch=${batch}`, [{ id: 'b' }]);
    expect([status, text]).toEqual([400, '17']);
  });

  test('a batch is limited to 250 MiB', async () => {
    const batch = await start();
    await service.sql('UPDATE batches SET bytes = 262143999');
    expect((await post(`batch=${batch}`, [{ id: 'a', payload: 'x' }])).status).toBe(202);
    expect((await post(`batch=${batch}&commit=true`, [{ id: 'b', payload: 'x' }])).text).toBe('17');
    expect((await post(`batch=${batch}&commit=true`)).status).toBe(200);
  });
}
