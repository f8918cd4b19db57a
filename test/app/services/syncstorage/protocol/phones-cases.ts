/** Tests the additional requirements of Firefox for Android and iOS. */

import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { OpenService, ProtocolService, SendRequest } from '../support/storage-service.ts';

type Step = readonly [method: Parameters<SendRequest>[0], path: string, body?: unknown, since?: string];

export function phonesCases(open: OpenService): void {
  let service: ProtocolService;
  let send: SendRequest;
  beforeEach(async () => {
    service = await open();
    send = service.user(7);
  });
  afterEach(() => service.close());

  /** Sends requests like a mobile client, and checks the response headers on which its library depends. */
  async function sync(steps: readonly Step[]): Promise<unknown[]> {
    const bodies: unknown[] = [];
    for (const [method, path, body, since] of steps) {
      const headers = {
        accept: 'application/json',
        ...(since === undefined ? {} : { 'x-if-unmodified-since': since }),
      };
      const response = await send(method, path, { headers, ...(body === undefined ? {} : { body }) });
      if (response.status !== 404) {
        expect([200, 202]).toContain(response.status);
        expect(response.headers['x-last-modified']).toMatch(/^\d+\.\d\d$/);
      }
      // Mobile clients honor these headers with any status, and would abort the sync.
      expect(response.headers).not.toHaveProperty('retry-after');
      expect(response.headers).not.toHaveProperty('x-weave-backoff');
      bodies.push(response.json);
    }
    return bodies;
  }

  test("a user's first phone initializes the storage", async () => {
    const records = [
      { id: 'a', payload: '1', sortindex: null, ttl: null },
      { id: 'b', payload: '2' },
    ];
    const bodies = await sync([
      ['GET', '/info/configuration'],
      ['GET', '/info/collections'],
      ['GET', '/storage/meta/global'],
      ['DELETE', ''],
      ['PUT', '/storage/meta/global', { id: 'global', payload: 'engines' }, '0'],
      ['PUT', '/storage/crypto/keys', { id: 'keys', payload: 'keys' }, '0'],
      ['GET', '/info/configuration'],
      ['GET', '/info/collections'],
      ['GET', '/storage/meta/global'],
      ['GET', '/storage/crypto/keys'],
      ['POST', '/storage/bookmarks?batch=true&commit=true', records, '0'],
      ['DELETE', '/storage/history'],
    ]);
    expect(bodies.slice(1, 4)).toEqual([{}, 0, {}]);
    expect(bodies.slice(7)).toEqual([
      { meta: 1_700_000_000.01, crypto: 1_700_000_000.02 },
      { id: 'global', modified: 1_700_000_000.01, payload: 'engines' },
      { id: 'keys', modified: 1_700_000_000.02, payload: 'keys' },
      { modified: 1_700_000_000.03, success: ['a', 'b'], failed: {} },
      { modified: 1_700_000_000.04 },
    ]);
  });

  test('another phone reads new records and uploads a batch', async () => {
    await send('POST', '/storage/bookmarks', { body: [{ id: 'a', payload: '1' }] });
    const [, news, started] = await sync([
      ['GET', '/storage/clients?full=1'],
      ['GET', '/storage/bookmarks?full=1&newer=1699999999.99'],
      ['POST', '/storage/bookmarks?batch=true', [{ id: 'b' }], '1700000000'],
    ]);
    expect(news).toEqual([{ id: 'a', modified: 1_700_000_000, payload: '1' }]);
    const { batch } = started as { batch: string };
    await sync([['POST', `/storage/bookmarks?batch=${batch}&commit=true`, [{ id: 'c' }], '1700000000']]);
    expect((await send('GET', '/storage/bookmarks')).json).toEqual(['c', 'b', 'a']);
  });

  test('a large collection is returned in one response, because phones do not paginate', async () => {
    const uploads = 105;
    const each = 100;
    for (let upload = 0; upload < uploads; upload += 1) {
      const body = Array.from({ length: each }, (_, index) => ({ id: `${upload}-${index}`, payload: 'x'.repeat(100) }));
      await send('POST', '/storage/history', { body });
    }
    const { json, headers } = await send('GET', '/storage/history?full=1');
    expect(new Set((json as { id: string }[]).map(({ id }) => id)).size).toBe(uploads * each);
    expect(headers).not.toHaveProperty('x-weave-next-offset');
    // Counting the records first would block other requests.
    expect(headers).not.toHaveProperty('x-weave-records');
  });

  test('an upload at the advertised limits succeeds', async () => {
    const limits = (await send('GET', '/info/configuration')).json as Record<string, number>;
    const { max_post_records: records = 0, max_post_bytes: bytes = 0 } = limits;
    const payload = 'x'.repeat(Math.floor(bytes / records));
    const body = Array.from({ length: records }, (_, index) => ({ id: `record${index}`, payload }));
    expect((await send('POST', '/storage/history?batch=true&commit=true', { body })).json).toEqual({
      modified: 1_700_000_000,
      success: body.map(({ id }) => id),
      failed: {},
    });
  });
}
