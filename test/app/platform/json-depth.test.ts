/** The bound on the nesting depth of JSON, alone and in the body parsers of the HTTP servers. */

import { describe, expect, test } from '@jest/globals';
import { createHttpServer } from '../../../app/platform/http/http-server.ts';
import { keepRawBody } from '../../../app/platform/service-call/verifier.ts';
import { isJsonTooDeep, parseBoundedJson } from '../../../app/platform/text/json-depth.ts';

const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth);

describe('the depth of JSON text', () => {
  test.each([
    ['1', 0],
    ['[]', 1],
    ['[{},{},[]]', 2],
    ['{"a":{"b":[1]},"c":{}}', 3],
    ['["[[[{{{"]', 1],
    ['["]]]",[[]]]', 3],
    [String.raw`["\"[[[["]`, 1],
    [String.raw`["\\",[[]]]`, 3],
    [String.raw`["\\\"[[[["]`, 1],
    ['["[[[[', 1],
  ])('of %s is %i', (text, depth) => {
    expect(isJsonTooDeep(text, depth)).toBe(false);
    expect(isJsonTooDeep(`[${text}]`, depth)).toBe(true);
  });

  test('may be 64 by default', () => {
    expect(JSON.stringify(parseBoundedJson(nested(64)))).toBe(nested(64));
    expect(() => parseBoundedJson(nested(65))).toThrow('JSON is nested more than 64 levels deep');
  });
});

describe.each([
  ['the default body parser', () => undefined],
  ['the body parser that keeps the raw bytes', keepRawBody],
])('%s', (_name, prepare) => {
  const post = async (payload: string) => {
    const app = createHttpServer({ bodyBytesMax: 100_000, drainMs: 0 });
    prepare(app);
    app.post('/', async ({ body }) => ({ body }));
    const response = await app.inject({
      method: 'POST',
      url: '/',
      headers: { 'content-type': 'application/json' },
      payload,
    });
    await app.close();
    return { status: response.statusCode, ...response.json<object>() };
  };

  test('accepts 64 levels', async () => {
    expect(await post(nested(64))).toEqual({ status: 200, body: JSON.parse(nested(64)) });
  });

  test.each([65, 20_000])('rejects %i levels with 400 and names the limit', async (depth) => {
    expect(await post(nested(depth))).toMatchObject({
      status: 400,
      message: 'Invalid JSON in request body: JSON is nested more than 64 levels deep',
    });
  });

  test('does not quote a malformed body', async () => {
    expect(await post('{secret')).toMatchObject({ status: 400, message: 'Invalid JSON in request body' });
  });
});
