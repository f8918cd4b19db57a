/** Tests the response body and timestamp headers of each storage route. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import type { OpenService, ProtocolService, SendRequest, StorageResponse } from '../support/storage-service.ts';

export function routesCases(open: OpenService): void {
  let service: ProtocolService;
  let send: SendRequest;
  beforeEach(async () => {
    service = await open();
    send = service.user(7);
  });
  afterEach(() => service.close());

  const summarize = ({ status, text, headers }: StorageResponse) => [status, text, headers['x-last-modified']];

  describe('with two tabs written at .00 and a bookmark at .10', () => {
    beforeEach(async () => {
      const tabs = [
        { id: 'a', payload: 'x'.repeat(1024), sortindex: 5 },
        { id: 'b', payload: 'é'.repeat(256) },
      ];
      await send('POST', '/storage/tabs', { body: tabs });
      service.clock.ms += 100;
      await send('PUT', '/storage/bookmarks/c', { body: { payload: '"' } });
      service.clock.ms += 100;
    });

    test.each([
      ['/info/collections', '{"bookmarks":1700000000.10,"tabs":1700000000.00}', '1700000000.10'],
      ['/info/collections?v=1.155.0', '{"bookmarks":1700000000.10,"tabs":1700000000.00}', '1700000000.10'],
      ['/info/collection_counts', '{"bookmarks":1,"tabs":2}', '1700000000.10'],
      ['/info/collection_usage', '{"bookmarks":0.0009765625,"tabs":1.5}', '1700000000.10'],
      ['/info/quota', '[2.0869140625,null]', '1700000000.10'],
      ['/storage/tabs', '["b","a"]', '1700000000.00'],
      ['/storage/bookmarks?full=1', '[{"id":"c","modified":1700000000.10,"payload":"\\""}]', '1700000000.10'],
      ['/storage/nothing', '[]', '0.00'],
      ['/storage/bookmarks/c', '{"id":"c","modified":1700000000.10,"payload":"\\""}', '1700000000.10'],
    ])('GET %s', async (path, body, lastModified) => {
      const response = await send('GET', path);
      expect(summarize(response)).toEqual([200, body, lastModified]);
      expect(response.headers['content-type']).toMatch(/^application\/json/);
      expect(response.headers['x-weave-timestamp']).toBe('1700000000.20');
    });

    test.each([
      ['PUT', '/storage/tabs/c', { payload: 'z' }, '1700000000.20'],
      ['POST', '/storage/tabs', [{ id: 'c' }], '{"modified":1700000000.20,"success":["c"],"failed":{}}'],
      ['DELETE', '/storage/tabs/a', undefined, '{"modified":1700000000.20}'],
      ['DELETE', '/storage/tabs?ids=a,nothing', undefined, '{"modified":1700000000.20}'],
      ['DELETE', '/storage/tabs', undefined, '{"modified":1700000000.20}'],
      ['DELETE', '/storage/nothing', undefined, '{"modified":1700000000.20}'],
      ['DELETE', '/storage', undefined, '{}'],
      ['DELETE', '', undefined, '{}'],
    ] as const)(
      '%s %s uses the same timestamp in the body, the headers and the store',
      async (method, path, body, text) => {
        const response = await send(method, path, body === undefined ? {} : { body });
        expect(summarize(response)).toEqual([200, text, '1700000000.20']);
        expect(response.headers['x-weave-timestamp']).toBe('1700000000.20');
        expect((await send('GET', '/info/collections')).headers['x-last-modified']).toBe('1700000000.20');
      },
    );

    test("deleting a record keeps the others and updates the collection's timestamp", async () => {
      await send('DELETE', '/storage/tabs/a');
      expect(summarize(await send('GET', '/storage/tabs'))).toEqual([200, '["b"]', '1700000000.20']);
      expect((await send('DELETE', '/storage/tabs/a')).status).toBe(404);
    });

    test('deleting the last record leaves an empty collection', async () => {
      await send('DELETE', '/storage/tabs?ids=a,b');
      expect((await send('GET', '/info/collections')).text).toBe('{"bookmarks":1700000000.10,"tabs":1700000000.20}');
      expect((await send('GET', '/info/collection_counts')).text).toBe('{"bookmarks":1,"tabs":0}');
    });

    test('a deleted collection can be recreated without its old records', async () => {
      await send('DELETE', '/storage/tabs');
      expect((await send('GET', '/info/collections')).text).toBe('{"bookmarks":1700000000.10}');
      expect(summarize(await send('GET', '/storage/tabs'))).toEqual([200, '[]', '0.00']);
      await send('PUT', '/storage/tabs/a', { body: { sortindex: 1 } });
      expect((await send('GET', '/storage/tabs?full=1')).json).toEqual([
        { id: 'a', modified: 1_700_000_000.21, payload: '', sortindex: 1 },
      ]);
    });

    test.each(['/storage', ''])("DELETE %s deletes only this user's data", async (path) => {
      const other = service.user(8);
      await other('PUT', '/storage/tabs/a', { body: { payload: 'theirs' } });
      await send('DELETE', path);
      expect((await send('GET', '/info/collections')).text).toBe('{}');
      expect((await other('GET', '/storage/tabs')).text).toBe('["a"]');
    });
  });

  test('a new user has empty storage with timestamp 0', async () => {
    expect(summarize(await send('GET', '/info/collections'))).toEqual([200, '{}', '0.00']);
    expect(summarize(await send('GET', '/info/quota'))).toEqual([200, '[0,null]', '0.00']);
  });

  test('names and ids are percent-decoded once', async () => {
    await send('PUT', '/storage/a.b-c_D/%7Ba%2Fb%2525%7D', { body: { payload: 'x' } });
    expect((await send('GET', '/storage/a.b-c_D')).json).toEqual(['{a/b%25}']);
    expect((await send('GET', '/storage/a%2Eb-c_D/%7ba%2fb%2525%7d')).status).toBe(200);
  });

  test('collection names are limited to 32 characters, and ids to 64', async () => {
    const path = (name: number, id: number) => `/storage/${'n'.repeat(name)}/${'%41'.repeat(id)}`;
    expect((await send('PUT', path(32, 64), { body: {} })).status).toBe(200);
    expect((await send('PUT', path(33, 64), { body: {} })).status).toBe(404);
    expect((await send('PUT', path(32, 65), { body: {} })).status).toBe(404);
  });

  describe('errors have a numeric body and X-Weave-Timestamp', () => {
    test.each([
      ['GET', '/storage/tabs/nothing', 404],
      ['DELETE', '/storage/tabs/nothing', 404],
      ['GET', '/nothing', 404],
      ['GET', '/info/nothing', 404],
      ['GET', '/storage/no%20name', 404],
      ['GET', '/storage/tabs/a%0Ab', 404],
      ['GET', '/storage/tabs/%zz', 404],
      ['PATCH', '/storage/tabs', 405],
      ['POST', '/storage/tabs/a', 405],
      ['PUT', '/storage/tabs', 405],
      ['GET', '/storage', 405],
      ['DELETE', '/info/collections', 405],
    ] as const)('%s %s: %d', async (method, path, status) => {
      const response = await send(method, path);
      expect([response.status, response.text]).toEqual([status, '0']);
      expect(response.headers['content-type']).toMatch(/^application\/json/);
      expect(response.headers['x-weave-timestamp']).toBe('1700000000.00');
    });

    test('an eleven-digit uid gets 404', async () => {
      const { statusCode, body } = await service.app.inject('/1.5/12345678901/info/collections');
      expect([statusCode, body]).toEqual([404, '0']);
    });
  });

  describe('the health check', () => {
    test('needs no signature', async () => {
      const { statusCode, body } = await service.app.inject('/__heartbeat__');
      expect(statusCode).toBe(200);
      expect(JSON.parse(body)).toEqual({ status: 'Ok', database: 'Ok', version: expect.any(String) });
    });

    test('responds with 503 if the database fails', async () => {
      await service.sql('ALTER TABLE users RENAME TO lost_users');
      const { statusCode, body } = await service.app.inject('/__heartbeat__');
      expect([statusCode, JSON.parse(body)]).toEqual([
        503,
        { status: 'Err', database: 'Err', version: expect.any(String) },
      ]);
    });
  });
}
