/** Unusual and oversized input, and the log lines of failures. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import type { OpenService, ProtocolService, SendRequest } from '../support/storage-service.ts';

export function inputsCases(open: OpenService): void {
  let service: ProtocolService;
  let ask: SendRequest;
  let lines: string[];
  beforeEach(async () => {
    lines = [];
    service = await open({ lines });
    ask = service.user(7);
  });
  afterEach(async () => {
    await service.close();
  });

  const ids = (count: number) => Array.from({ length: count }, (_, index) => ({ id: `r${index}` }));
  const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth);
  const logged = () => lines.map((line) => JSON.parse(line) as { statusCode?: number });

  test('a null id in a PUT counts as not sent', async () => {
    expect((await ask('PUT', '/storage/tabs/a', { body: { id: null, payload: 'x' } })).status).toBe(200);
    expect((await ask('GET', '/storage/tabs/a')).json).toMatchObject({ id: 'a', payload: 'x' });
  });

  test.each([
    ['1,001 records', JSON.stringify(ids(1001)), 'application/json', '17'],
    [
      '1,001 lines',
      ids(1001)
        .map((one) => JSON.stringify(one))
        .join('\n'),
      'application/newlines',
      '17',
    ],
    ['10,001 values in one field', `[{"id":"a","modified":[${Array(10_001).fill(0)}]}]`, 'application/json', '17'],
    ['17 levels', `[{"id":"a","modified":${nested(15)}}]`, 'application/json', '8'],
    ['17 levels after an escaped backslash', `[{"id":"a\\\\","modified":${nested(15)}}]`, 'application/json', '8'],
    ['a million levels', nested(1_000_000), 'application/json', '8'],
  ])('an upload with %s is rejected as a whole', async (_, body, type, code) => {
    const { status, text } = await ask('POST', '/storage/tabs', { body, headers: { 'content-type': type } });
    expect([status, text]).toEqual([400, code]);
  });

  test('a PUT has the same bound on nesting', async () =>
    expect((await ask('PUT', '/storage/tabs/a', { body: `{"modified":${nested(16)}}` })).status).toBe(400));

  test('of 1,000 records with all fields, 100 are stored and the others listed as failed', async () => {
    const body = ids(1000).map(({ id }) => ({
      id,
      payload: '',
      sortindex: 1,
      ttl: 9,
      modified: 1,
      collection: 'tabs',
    }));
    const { success, failed } = (await ask('POST', '/storage/tabs', { body })).json as { success: []; failed: object };
    expect([success.length, Object.keys(failed).length]).toEqual([100, 900]);
  });

  test('brackets, commas and quotes in a payload do not count', async () => {
    const payload = '[{",\\'.repeat(20_000);
    await ask('POST', '/storage/tabs', { body: [{ id: 'a', payload }] });
    expect((await ask('GET', '/storage/tabs/a')).json).toMatchObject({ payload });
  });

  test.each(['__proto__', 'constructor', 'toString'])('%s is an ordinary name', async (name) => {
    const failed = await ask('POST', `/storage/${name}`, { body: [{ id: name, ttl: -1 }] });
    expect(failed.text).toContain(`"failed":{"${name}":"invalid ttl"}`);
    const field = await ask('POST', `/storage/${name}`, { body: `[{"id":"a","${name}":{}}]` });
    expect(field.text).toContain(`"failed":{"a":"unknown field ${name}"}`);
    await ask('PUT', `/storage/${name}/${name}`, { body: { payload: 'x'.repeat(1024) } });
    expect((await ask('GET', `/storage/${name}?ids=${name}&${name}=1`)).json).toEqual([name]);
    for (const path of ['collection_counts', 'collection_usage'])
      expect((await ask('GET', `/info/${path}`)).text).toBe(`{"${name}":1}`);
  });

  describe('the log', () => {
    test('has a line for each failure, and none for an ordinary sync', async () => {
      await ask('GET', '/storage/meta/global');
      await ask('PUT', '/storage/tabs/a', { body: {} });
      await ask('GET', '/storage/tabs', { headers: { 'x-if-modified-since': '1800000000' } });
      expect(lines).toEqual([]);
      await ask('GET', '/nothing');
      await service.app.inject('/1.5/7/storage/%zz');
      await ask('PATCH', '/storage/tabs');
      await ask('GET', '/storage/tabs', { headers: { accept: 'text/html' } });
      await ask('GET', '/storage/tabs', { headers: { 'x-if-unmodified-since': '1' } });
      await ask('POST', '/storage/tabs', { body: 'x'.repeat(2_625_537) });
      await ask('POST', '/storage/tabs', { body: [], headers: { 'content-type': 'text/html' } });
      await ask('POST', '/storage/tabs', { body: [{ id: 'a', ttl: -1 }] });
      expect(logged().map(({ statusCode }) => statusCode)).toEqual([404, 404, 405, 406, 412, 413, 415, 200]);
    });

    test('has 10 lines of one client, and still the lines of others', async () => {
      for (let index = 0; index < 50; index += 1) await service.app.inject(`/1.5/7/${index}`);
      await ask('GET', '/storage/no%20collection');
      expect(logged().map(({ statusCode }) => statusCode)).toEqual(Array(11).fill(404));
    });
  });
}
