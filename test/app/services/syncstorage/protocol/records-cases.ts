/** Tests record field validation, partial updates and expiry. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import type { OpenService, ProtocolService, SendRequest } from '../support/storage-service.ts';

export function recordsCases(open: OpenService): void {
  let service: ProtocolService;
  let send: SendRequest;
  beforeEach(async () => {
    service = await open();
    send = service.user(7);
  });
  afterEach(() => service.close());

  const put = async (fields: object) => send('PUT', '/storage/tabs/a', { body: fields });
  const read = async () => (await send('GET', '/storage/tabs/a')).json;

  const INVALID_FIELDS = [
    ['a non-string payload', { payload: 42 }],
    ['a non-numeric sortindex', { sortindex: '1' }],
    ['a fractional sortindex', { sortindex: 1.5 }],
    ['a sortindex of ten digits', { sortindex: 1_000_000_000 }],
    ['a negative sortindex of ten digits', { sortindex: -1_000_000_000 }],
    ['a non-numeric ttl', { ttl: '1' }],
    ['a negative ttl', { ttl: -1 }],
    ['a ttl of ten digits', { ttl: 1_000_000_000 }],
    ['an unknown field', { colour: 'red' }],
    ['a field named after an Object.prototype property', { toString: 'x' }],
  ] as const;

  describe('a PUT is rejected with code 8 for', () => {
    test.each(INVALID_FIELDS)('%s', async (_, fields) => {
      const { status, text } = await put(fields);
      expect([status, text]).toEqual([400, '8']);
      expect((await send('GET', '/info/collections')).text).toBe('{}');
    });

    test.each(['', '{', '"text"', '42', 'null', '[]', '[{"id":"a"}]'])('the body %j', async (body) => {
      const { status, text } = await send('PUT', '/storage/tabs/a', { body });
      expect([status, text]).toEqual([400, '8']);
    });

    test.each([{ id: 'b' }, { id: ['a'] }])('an id that differs from the path: %j', async (fields) =>
      expect((await put(fields)).text).toBe('8'),
    );
  });

  test.each(INVALID_FIELDS)('%s fails only that record in a POST', async (_, fields) => {
    const body = [{ id: 'a', payload: 'x' }, { id: 'b', ...fields }, { id: 'c' }];
    const { status, json } = await send('POST', '/storage/tabs', { body });
    expect(status).toBe(200);
    expect(json).toMatchObject({ success: ['a', 'c'], failed: { b: expect.any(String) } });
    expect((await send('GET', '/storage/tabs')).json).toEqual(['c', 'a']);
  });

  test.each([0, 1, -999_999_999, 999_999_999])('a sortindex may be %d', async (sortindex) => {
    await put({ sortindex });
    expect(await read()).toEqual({ id: 'a', modified: 1_700_000_000, payload: '', sortindex });
  });

  test.each(['{"a":1}', 'line\nfeed', '\u0000', '漢字 🙂', '\\"</script>'])(
    'the payload %j round-trips unchanged',
    async (payload) => {
      await put({ payload });
      expect(await read()).toEqual({ id: 'a', modified: 1_700_000_000, payload });
    },
  );

  test('the `modified` and `collection` fields that Firefox echoes are ignored', async () => {
    expect((await put({ id: 'a', payload: 'x', modified: 12, collection: 'clients' })).status).toBe(200);
    expect(await read()).toEqual({ id: 'a', modified: 1_700_000_000, payload: 'x' });
  });

  describe('a partial update', () => {
    beforeEach(async () => {
      await put({ payload: 'x', sortindex: 3, ttl: 100 });
      service.clock.ms += 1000;
    });

    test.each([
      [{ payload: 'y' }, { payload: 'y', sortindex: 3, modified: 1_700_000_001 }],
      [
        { payload: 'y', sortindex: null, ttl: null },
        { payload: 'y', sortindex: 3, modified: 1_700_000_001 },
      ],
      [
        { sortindex: 4, payload: null },
        { payload: 'x', sortindex: 4, modified: 1_700_000_001 },
      ],
      [{ payload: '' }, { payload: '', sortindex: 3, modified: 1_700_000_001 }],
      [{ ttl: 50 }, { payload: 'x', sortindex: 3, modified: 1_700_000_000 }],
      [{}, { payload: 'x', sortindex: 3, modified: 1_700_000_000 }],
    ])('with %j keeps omitted and null fields', async (change, fields) => {
      await put(change);
      expect(await read()).toEqual({ id: 'a', ...fields });
      expect((await send('GET', '/info/collections')).text).toBe('{"tabs":1700000001.00}');
    });

    test('with a null ttl keeps the expiry', async () => {
      await put({ payload: 'y', ttl: null });
      service.clock.ms += 98_990;
      expect(await read()).toMatchObject({ payload: 'y' });
      service.clock.ms += 10;
      expect(await read()).toBe(0);
    });

    test('with a new ttl restarts the expiry', async () => {
      await put({ ttl: 200 });
      service.clock.ms += 199_990;
      expect(await read()).toMatchObject({ payload: 'x' });
      service.clock.ms += 10;
      expect(await read()).toBe(0);
    });
  });

  describe('an expired record is absent', () => {
    beforeEach(async () => {
      await put({ payload: 'x', sortindex: 3, ttl: 10 });
      service.clock.ms += 10_000;
    });

    test('for reads, counts and deletes', async () => {
      expect((await send('GET', '/storage/tabs')).text).toBe('[]');
      expect((await send('GET', '/storage/tabs?ids=a&full=1')).text).toBe('[]');
      expect((await send('GET', '/info/collections')).text).toBe('{"tabs":1700000000.00}');
      expect((await send('GET', '/info/collection_counts')).text).toBe('{"tabs":0}');
      expect((await send('DELETE', '/storage/tabs/a')).status).toBe(404);
    });

    test('for conditional requests', async () => {
      const headers = { 'x-if-unmodified-since': '0' };
      expect((await send('PUT', '/storage/tabs/a', { body: { payload: 'y' }, headers })).status).toBe(200);
    });

    test.each([{ sortindex: 4 }, { ttl: 100 }, {}])(
      'for the update %j, which revives none of its fields',
      async (change) => {
        await put(change);
        const { ttl: _, ...fields } = { ttl: 0, ...change };
        expect(await read()).toEqual({ id: 'a', modified: 1_700_000_010, payload: '', ...fields });
        service.clock.ms += 99_990;
        expect(await read()).toMatchObject({ payload: '' });
      },
    );

    test('from the database after cleanup', async () => {
      await service.admin.clean();
      expect(await service.sql('SELECT count(*) AS count FROM records')).toEqual([{ count: 0 }]);
    });
  });

  test('a record survives the cleanup and a partial update just before its expiry', async () => {
    await put({ payload: 'x', ttl: 10 });
    service.clock.ms += 9990;
    while (await service.admin.clean());
    await put({ sortindex: 1 });
    expect(await read()).toEqual({ id: 'a', modified: 1_700_000_009.99, payload: 'x', sortindex: 1 });
  });

  test('a record with ttl 0 expires immediately', async () => {
    expect((await put({ payload: 'x', ttl: 0 })).status).toBe(200);
    expect(await read()).toBe(0);
  });

  test('expiry uses the wall clock, so a record can still be updated after the clock is set back', async () => {
    await put({ payload: 'x', ttl: 1800 });
    service.clock.ms += 3_600_000;
    await send('PUT', '/storage/tabs/b', { body: {} });
    service.clock.ms -= 3_600_000;
    await put({ sortindex: 1 });
    expect(await read()).toEqual({ id: 'a', modified: 1_700_003_600.01, payload: 'x', sortindex: 1 });
  });

  test('a three-year ttl, as Firefox sends it, is honored', async () => {
    await put({ payload: 'x', ttl: 3 * 365 * 86_400 });
    service.clock.ms += 3 * 365 * 86_400_000 - 10;
    expect(await read()).toMatchObject({ payload: 'x' });
  });

  test('ids and payloads are stored exactly, whatever they mean in SQL', async () => {
    const ids = [' ', "'); --", '0', '00', '?', 'A', '\\', '__proto__', 'a', 'a '];
    const body = ids.map((id) => ({ id, payload: `${id}\0\u001a"😀?` }));
    const { batch } = (await send('POST', '/storage/tabs?batch=true', { body })).json as { batch: string };
    await send('POST', `/storage/tabs?batch=${batch}&commit=true`, { body });
    await send('POST', '/storage/Tabs', { body });
    for (const name of ['tabs', 'Tabs'])
      expect((await send('GET', `/storage/${name}?full=1&sort=oldest`)).json).toMatchObject(body);
  });
}
