/** Guards against bugs that have caused data loss or sync outages in other storage servers. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { HOUR_MS } from '../../../../../app/platform/durations.ts';
import type { OpenService, ProtocolService, SendRequest } from '../support/storage-service.ts';

export function trapsCases(open: OpenService): void {
  let service: ProtocolService;
  let send: SendRequest;
  beforeEach(async () => {
    service = await open();
    send = service.user(7);
  });
  afterEach(() => service.close());

  describe('failures never return 404, which would make clients wipe their data', () => {
    test.each(['/storage/meta/global', '/storage/crypto/keys', '/info/collections'])(
      'GET %s gets 503 with Retry-After while the database fails',
      async (path) => {
        await service.sql('ALTER TABLE collections RENAME TO lost_collections');
        const { status, headers, text } = await send('GET', path);
        expect([status, headers['retry-after'], text]).toEqual([503, '10', '0']);
      },
    );

    test.each([
      '/7/info/collections',
      '/sync/1.5/7/storage/meta/global',
      '//1.5/7/storage/crypto/keys?a=b',
      '/1.5/7/info/collections/',
    ])('GET %s, a path rewritten by a proxy, gets 503', async (path) =>
      expect((await service.app.inject(path)).statusCode).toBe(503),
    );
  });

  test.each([
    ['GET', '/storage/1.5/7/info/collections'],
    ['POST', '/sync/storage/1.5/7/storage/tabs?batch=true'],
    ['DELETE', '/storage/1.5/7'],
  ] as const)(
    '%s %s, a path of the Python server, gets 401, so that clients look up the new URL',
    async (method, url) => expect((await service.app.inject({ method, url })).statusCode).toBe(401),
  );

  test("a record is returned with its own timestamp, not its collection's", async () => {
    await send('PUT', '/storage/crypto/keys', { body: { payload: 'keys' } });
    await send('PUT', '/storage/crypto/other', { body: { payload: 'keys' } });
    const { headers, json } = await send('GET', '/storage/crypto/keys');
    expect([headers['x-last-modified'], json]).toEqual([
      '1700000000.00',
      expect.objectContaining({ modified: 1_700_000_000 }),
    ]);
  });

  test('writes and incremental reads still work after the clock is set back an hour', async () => {
    await send('PUT', '/storage/tabs/a', { body: { payload: '1' } });
    service.clock.ms -= HOUR_MS;
    const headers = { 'x-if-unmodified-since': '1700000000.00' };
    const written = await send('POST', '/storage/tabs', { body: [{ id: 'b', payload: '2' }], headers });
    expect([written.status, written.headers['x-weave-timestamp']]).toEqual([200, '1700000000.01']);
    expect((await send('GET', '/storage/tabs?newer=1700000000.00')).json).toEqual(['b']);
  });

  test('an empty ids parameter deletes nothing', async () => {
    await send('PUT', '/storage/tabs/a', { body: {} });
    expect((await send('DELETE', '/storage/tabs?ids=')).status).toBe(400);
    expect((await send('GET', '/storage/tabs')).json).toEqual(['a']);
  });

  test.each([
    ['Firefox-iOS-Sync/19.1b16203 (iPhone; iPhone OS 13.2.2) (Firefox)', 503],
    ['Firefox-iOS-Sync/9.0b1 (iPhone; iPhone OS 10.2) (Firefox)', 503],
    ['Firefox-iOS-Sync/20.0b1 (iPhone; iPhone OS 13.2.2) (Firefox)', 200],
    ['Firefox-iOS-Sync/108.1b24234 (iPad; iPhone OS 16.4.1) (Firefox)', 200],
    ['Firefox-iOS-Sync/0.0.1b1 (iPhone; iPhone OS 13.5) (Fennec)', 200],
  ])('%s gets %d, because versions before 20 crash on our headers', async (agent, status) =>
    expect((await send('GET', '/info/collections', { headers: { 'user-agent': agent } })).status).toBe(status),
  );
}
