/** Tests upload formats, validation and size limits. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { LIMITS } from '../../../../../app/services/syncstorage/limits.ts';
import type { OpenService, ProtocolService, SendRequest } from '../support/storage-service.ts';

export function writingCases(open: OpenService): void {
  let service: ProtocolService;
  let send: SendRequest;
  beforeEach(async () => {
    service = await open();
    send = service.user(7);
  });
  afterEach(() => service.close());

  const post = async (body: unknown, headers: Readonly<Record<string, string>> = {}) =>
    send('POST', '/storage/tabs', { body, headers });
  const stored = async () => (await send('GET', '/storage/tabs?sort=oldest')).json;
  const sized = (id: string, bytes: number) => ({ id, payload: 'x'.repeat(bytes) });

  describe('the Content-Type', () => {
    test.each(['application/json', 'text/plain', 'text/plain;charset=UTF-8', 'Application/JSON; charset=utf-8'])(
      'may be %s',
      async (type) => {
        expect((await post([{ id: 'a' }], { 'content-type': type })).status).toBe(200);
        expect((await send('PUT', '/storage/tabs/b', { body: {}, headers: { 'content-type': type } })).status).toBe(
          200,
        );
      },
    );

    test.each(['application/octet-stream', 'text/html', 'json'])('may not be %s', async (type) => {
      const { status, text } = await post([{ id: 'a' }], { 'content-type': type });
      expect([status, text]).toEqual([415, '0']);
      expect((await send('PUT', '/storage/tabs/b', { body: {}, headers: { 'content-type': type } })).status).toBe(415);
      expect(await stored()).toEqual([]);
    });
  });

  describe('application/newlines', () => {
    const lines = { 'content-type': 'application/newlines' };

    test.each([
      ['{"id":"a"}\n{"id":"b"}', ['a', 'b']],
      ['{"id":"a","payload":"1\\n2"}\n', ['a']],
      ['', []],
    ])('%j stores the records %j', async (body, ids) => {
      expect((await post(body, lines)).status).toBe(200);
      expect(await stored()).toEqual(ids);
    });

    test.each(['\n', '{"id":"a"}\n\n{"id":"b"}', '{}', '[]', '[{"id":"a"}]'])('%j is rejected', async (body) =>
      expect((await post(body, lines)).text).toBe('8'),
    );

    test('is rejected for PUT', async () =>
      expect((await send('PUT', '/storage/tabs/a', { body: '{}', headers: lines })).status).toBe(415));
  });

  describe('the entire upload is rejected with code 8 for', () => {
    test.each([
      ['invalid JSON', '[{"id":"a"}'],
      ['an empty body', ''],
      ['a body that is not an array', { id: 'a' }],
      ['an entry that is not an object', [{ id: 'a' }, 'b']],
      ['an entry that is null', [{ id: 'a' }, null]],
      ['a record without an id', [{ id: 'a' }, { payload: 'b' }]],
      ['a non-string id', [{ id: 'a' }, { id: 5 }]],
      ['a duplicate id', [{ id: 'a' }, { id: 'a' }]],
    ])('%s', async (_, body) => {
      const { status, text } = await post(body);
      expect([status, text]).toEqual([400, '8']);
      expect((await send('GET', '/info/collections')).text).toBe('{}');
    });
  });

  test.each(['', 'a\nb', 'a\n', '\tb', 'é', 'i'.repeat(65)])('the invalid id %j fails only that record', async (id) => {
    expect((await post([{ id: 'good' }, { id }])).json).toMatchObject({
      success: ['good'],
      failed: { [id]: 'invalid id' },
    });
    expect(await stored()).toEqual(['good']);
  });

  test('a failed record is reported even if its id is __proto__', async () =>
    expect((await post([{ id: '__proto__', payload: 1 }])).text).toContain('"failed":{"__proto__":"invalid payload"}'));

  describe('payloads with an all-zero IV', () => {
    const payload = JSON.stringify({ ciphertext: 'c', IV: 'AAAAAAAAAAAAAAAAAAAAAA==', hmac: 'd' });

    test('are rejected in the crypto collection', async () => {
      const responses = [
        await send('PUT', '/storage/crypto/keys', { body: { payload } }),
        await send('POST', '/storage/crypto', { body: [{ id: 'keys', payload }] }),
      ];
      expect(responses.map(({ status, text }) => [status, text])).toEqual([
        [400, '8'],
        [400, '8'],
      ]);
    });

    test('are accepted in other collections', async () =>
      expect((await post([{ id: 'keys', payload }])).status).toBe(200));
  });

  test('/info/configuration returns the published limits', async () => {
    const { text, headers } = await send('GET', '/info/configuration');
    expect(JSON.parse(text)).toEqual({
      max_post_bytes: 2_621_440,
      max_post_records: 100,
      max_record_payload_bytes: 2_621_440,
      max_request_bytes: 2_625_536,
      max_total_bytes: 262_144_000,
      max_total_records: 10_000,
    });
    expect(headers['x-last-modified']).toBe('0.00');
  });

  describe('limits are inclusive', () => {
    test('100 records per request are stored, and the rest are marked for retry', async () => {
      const body = Array.from({ length: 102 }, (_, index) => ({ id: `r${index}` }));
      const { json } = await post(body);
      expect(json).toMatchObject({ failed: { r100: 'retry bso', r101: 'retry bso' } });
      expect(await stored()).toHaveLength(100);
    });

    test('2.5 MiB of payloads per request are stored, counted in bytes', async () => {
      const body = [
        sized('a', LIMITS.max_post_bytes - 4),
        { id: 'b', payload: 'éé' },
        { id: 'c', payload: 'x' },
        { id: 'd' },
      ];
      expect((await post(body)).json).toMatchObject({
        success: ['a', 'b'],
        failed: { c: 'retry bytes', d: 'retry bytes' },
      });
    });

    test('a single record may be 2.5 MiB', async () => {
      const put = async (bytes: number) => send('PUT', '/storage/tabs/a', { body: sized('a', bytes) });
      expect((await put(LIMITS.max_record_payload_bytes)).status).toBe(200);
      const { status, text } = await put(LIMITS.max_record_payload_bytes + 1);
      expect([status, text]).toEqual([413, '17']);
    });

    test('a request body may be 2.5 MiB plus 4 KiB', async () => {
      const ofBytes = (bytes: number) => '[]'.padEnd(bytes);
      expect((await post(ofBytes(LIMITS.max_request_bytes))).status).toBe(200);
      const { status, text } = await post(ofBytes(LIMITS.max_request_bytes + 1));
      expect([status, text]).toEqual([413, '17']);
    });
  });

  describe('the size header', () => {
    test.each([
      ['x-weave-records', 100],
      ['x-weave-bytes', 2_621_440],
      ['x-weave-total-records', 10_000],
      ['x-weave-total-bytes', 262_144_000],
    ])('%s may be up to %d', async (name, max) => {
      const responses = await Promise.all(
        [`${max}`, `${max + 1}`, 'many', '-1'].map((value) => post([], { [name]: value })),
      );
      expect(responses.map(({ status, text }) => (status === 200 ? status : text))).toEqual([200, '17', '0', '0']);
    });
  });
}
