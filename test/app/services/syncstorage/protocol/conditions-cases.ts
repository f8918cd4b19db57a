/** Tests timestamps and conditional requests. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { formatSyncTime, parseTime, toSyncTime } from '../../../../../app/services/syncstorage/times.ts';
import type { OpenService, ProtocolService, SendRequest } from '../support/storage-service.ts';

export function conditionsCases(open: OpenService): void {
  let service: ProtocolService;
  let send: SendRequest;
  beforeEach(async () => {
    service = await open();
    send = service.user(7);
  });
  afterEach(() => service.close());

  const write = async (id: string, headers = {}) =>
    send('PUT', `/storage/tabs/${id}`, { body: { payload: 'x' }, headers });

  describe('a timestamp', () => {
    test.each([
      [1_700_000_000_109, '1700000000.10'],
      [1_700_000_000_000, '1700000000.00'],
      [70, '0.07'],
    ])('of %d ms is formatted as %s', (ms, text) => expect(formatSyncTime(toSyncTime(ms))).toBe(text));

    test.each([
      ['0', 0],
      ['1700000000.1', 170_000_000_010],
      ['1700000000.29', 170_000_000_029],
      ['1700000000.299', 170_000_000_029],
      ['4102405200000', 410_240_520_000_000],
    ])('is parsed from %s', (text, time) => expect(parseTime(text)).toBe(time));

    test.each(['', '-1', 'x', '1e3', '1,5', ' 1', 'NaN', '0x10'])('is not parsed from "%s"', (text) =>
      expect(parseTime(text)).toBeUndefined(),
    );
  });

  test('writes within the same hundredth of a second get distinct timestamps', async () => {
    const responses = [await write('a'), await write('b'), await send('DELETE', '/storage/tabs/a'), await write('a')];
    const times = responses.map(({ headers }) => headers['x-last-modified']);
    expect(times).toEqual(['1700000000.00', '1700000000.01', '1700000000.02', '1700000000.03']);
  });

  test("different users' timestamps are independent", async () => {
    await write('a');
    expect((await service.user(8)('PUT', '/storage/tabs/a', { body: {} })).text).toBe('1700000000.00');
  });

  test('timestamps keep increasing after all data is deleted and the clock is set back', async () => {
    await write('a');
    await send('DELETE', '');
    service.clock.ms -= 3_600_000;
    expect((await write('a')).text).toBe('1700000000.02');
  });

  describe('X-If-Unmodified-Since', () => {
    beforeEach(async () => {
      await write('old');
      service.clock.ms += 1000;
      await write('new');
      service.clock.ms += 1000;
    });

    const REQUESTS = [
      ['GET', '/storage/tabs/old', '1700000000.00'],
      ['PUT', '/storage/tabs/old', '1700000000.00'],
      ['DELETE', '/storage/tabs/old', '1700000000.00'],
      ['GET', '/storage/tabs', '1700000001.00'],
      ['POST', '/storage/tabs', '1700000001.00'],
      ['DELETE', '/storage/tabs?ids=old', '1700000001.00'],
      ['DELETE', '/storage/tabs', '1700000001.00'],
      ['GET', '/info/collections', '1700000001.00'],
      ['DELETE', '/storage', '1700000001.00'],
      ['DELETE', '', '1700000001.00'],
    ] as const;
    const bodyFor = (method: string) =>
      ({ PUT: { body: { payload: 'y' } }, POST: { body: [{ id: 'old', payload: 'y' }] } })[method] ?? {};

    test.each(REQUESTS)('%s %s succeeds if nothing changed after %s', async (method, path, time) => {
      const headers = { 'x-if-unmodified-since': time };
      expect((await send(method, path, { ...bodyFor(method), headers })).status).toBe(200);
    });

    test.each(REQUESTS)('%s %s gets 412 and changes nothing for a time just before %s', async (method, path, time) => {
      const headers = { 'x-if-unmodified-since': formatSyncTime((parseTime(time) ?? 0) - 1) };
      const { status, text, headers: responseHeaders } = await send(method, path, { ...bodyFor(method), headers });
      expect([status, text, responseHeaders['x-last-modified']]).toEqual([412, '', time]);
      expect(responseHeaders['x-weave-timestamp']).toBe('1700000002.00');
      expect((await send('GET', '/storage/tabs?full=1&sort=oldest')).json).toEqual([
        { id: 'old', modified: 1_700_000_000, payload: 'x' },
        { id: 'new', modified: 1_700_000_001, payload: 'x' },
      ]);
    });

    test('0 allows only the creation of a new resource', async () => {
      const headers = { 'x-if-unmodified-since': '0' };
      expect((await write('old', headers)).status).toBe(412);
      expect((await write('third', headers)).status).toBe(200);
      expect((await send('POST', '/storage/tabs', { body: [], headers })).status).toBe(412);
      expect((await send('POST', '/storage/crypto', { body: [], headers })).status).toBe(200);
    });

    test('a far-future time, which Firefox sends with quick tab writes, always passes', async () => {
      expect((await write('old', { 'x-if-unmodified-since': '4102405200000' })).status).toBe(200);
    });

    test('any time passes for a deleted collection', async () => {
      await send('DELETE', '/storage/tabs');
      expect(
        (await send('POST', '/storage/tabs', { body: [], headers: { 'x-if-unmodified-since': '1' } })).status,
      ).toBe(200);
    });
  });

  describe('X-If-Modified-Since', () => {
    beforeEach(async () => void (await write('a')));

    test.each([
      '/info/collections',
      '/info/collection_counts',
      '/info/collection_usage',
      '/info/quota',
      '/storage/tabs',
      '/storage/tabs/a',
    ])('GET %s gets 304 unless the resource is newer', async (path) => {
      const since = (time: string) => send('GET', path, { headers: { 'x-if-modified-since': time } });
      expect((await since('1699999999.99')).status).toBe(200);
      const { status, text, headers } = await since('1700000000.00');
      expect([status, text, headers['x-last-modified']]).toEqual([304, '', '1700000000.00']);
    });

    test('is ignored for writes', async () =>
      expect((await write('a', { 'x-if-modified-since': '1800000000' })).status).toBe(200));

    test('cannot be combined with X-If-Unmodified-Since', async () => {
      const headers = { 'x-if-modified-since': '1', 'x-if-unmodified-since': '1' };
      expect((await send('GET', '/storage/tabs', { headers })).status).toBe(400);
    });
  });

  test.each(['x-if-modified-since', 'x-if-unmodified-since'])('%s must be a valid timestamp', async (name) => {
    for (const text of ['-3', 'yesterday', ''])
      expect((await send('GET', '/storage/tabs', { headers: { [name]: text } })).status).toBe(400);
  });
}
