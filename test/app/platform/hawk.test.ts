/** Tests Hawk signing and verification against @hapi/hawk, and strict header parsing. */

import { createHmac } from 'node:crypto';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { parseHawkHeader, writeHawkHeader } from '../../../app/platform/hawk/header.ts';
import { hawkMac, hawkPayloadHash, timingSafeEqualStrings, verifyHawkMac } from '../../../app/platform/hawk/mac.ts';
import { hawkNormalizedString } from '../../../app/platform/hawk/normalized.ts';

const hapiHawk = createRequire(join(process.cwd(), 'package.json'))('@hapi/hawk') as {
  client: { header(url: string | URL, method: string, options: object): { header: string } };
  server: { authenticate(request: object, credentials: () => Promise<object>, options?: object): Promise<unknown> };
};

const KEY = Buffer.alloc(32, 5);
const CREDENTIALS = { id: 'dh37fgj492je', key: KEY, algorithm: 'sha256' };
const word = fc.stringMatching(/^[\w !#$%&'()*+,./:;<=>?@[\]^`{|}~-]{1,20}$/);

test('verifies requests signed by @hapi/hawk, and rejects altered ones', () =>
  fc.assert(
    fc.property(
      word,
      fc.webPath(),
      fc.constantFrom('GET', 'POST'),
      fc.option(word, { nil: undefined }),
      (ext, path, method, app) => {
        const resource = path.startsWith('/') ? path : `/${path}`;
        const url = new URL(`http://example.org:8000${resource}`);
        const { header } = hapiHawk.client.header(url, method, {
          credentials: CREDENTIALS,
          ext,
          ...(app === undefined ? {} : { app, dlg: 'someone' }),
        });
        const parsed = parseHawkHeader(header);
        if (parsed === undefined) throw new Error(header);
        const signed = {
          method,
          resource: url.pathname,
          host: 'example.org',
          port: 8000,
        };
        expect(verifyHawkMac(KEY, parsed, signed)).toBe(true);
        expect(verifyHawkMac(KEY, parsed, { ...signed, port: 8001 })).toBe(false);
        expect(verifyHawkMac(KEY, parsed, { ...signed, host: 'example.com' })).toBe(false);
        expect(verifyHawkMac(KEY, { ...parsed, nonce: `${parsed.nonce}x` }, signed)).toBe(false);
        expect(verifyHawkMac(Buffer.alloc(32, 6), parsed, signed)).toBe(false);
      },
    ),
  ));

test.each(['[::1]', '::1'])('accepts an IPv6 host that was signed as %s', (host) => {
  const request = { method: 'GET', resource: '/', port: 9000 };
  const signed = { id: 'a', ts: '1800000000', nonce: 'abc' };
  const header = { ...signed, mac: hawkMac(KEY, { ...signed, ...request, host }) };
  expect(verifyHawkMac(KEY, header, { ...request, host: '[::1]' })).toBe(true);
  expect(verifyHawkMac(KEY, header, { ...request, host: '[::2]' })).toBe(false);
});

test('@hapi/hawk verifies our signature and payload hash', async () => {
  const payload = '{"a":"é"}';
  const ts = Math.floor(Date.now() / 1000);
  const hash = hawkPayloadHash('application/JSON; charset=utf-8', payload);
  const mac = hawkMac(KEY, {
    ts,
    nonce: 'abc',
    method: 'post',
    resource: '/x?y=z',
    host: 'Example.org',
    port: 80,
    hash,
  });
  const headers = {
    host: 'example.org:80',
    authorization: writeHawkHeader({ id: 'me', ts, nonce: 'abc', hash, mac }),
    'content-type': 'application/json',
  };
  const request = { method: 'POST', url: '/x?y=z', headers, connection: {} };
  await expect(hapiHawk.server.authenticate(request, async () => CREDENTIALS, { payload })).resolves.toBeDefined();
  await expect(hapiHawk.server.authenticate(request, async () => CREDENTIALS, { payload: '{}' })).rejects.toThrow(
    'Bad payload hash',
  );
});

test("the MAC matches node:crypto's HMAC", () =>
  fc.assert(
    fc.property(fc.uint8Array({ minLength: 1, maxLength: 64 }), fc.string(), (key, nonce) => {
      const artifacts = { ts: 1, nonce, method: 'GET', resource: '/', host: 'a', port: 1 };
      expect(hawkMac(key, artifacts)).toBe(
        createHmac('sha256', key).update(hawkNormalizedString(artifacts)).digest('base64'),
      );
    }),
  ));

describe('parseHawkHeader', () => {
  test.each([
    '',
    'Hawk',
    'Hawk id="a"',
    'Basic id="a", ts="1", nonce="b", mac="c"',
    'Hawk id="a", ts="1", nonce="b", mac="c", mac="d"',
    'Hawk id="a", ts="1", nonce="b", mac="c", foo="d"',
    'Hawk id="a", ts="x", nonce="b", mac="c"',
    'Hawk id="a", ts="1", nonce="b", mac="c" trailing',
    'Hawk id="", ts="1", nonce="b", mac="c"',
    'Hawk id="é", ts="1", nonce="b", mac="c"',
    `Hawk id="${'a'.repeat(5000)}", ts="1", nonce="b", mac="c"`,
  ])('rejects %j', (header) => expect(parseHawkHeader(header)).toBeUndefined());

  test('never throws on arbitrary input', () =>
    fc.assert(fc.property(fc.string(), (text) => void parseHawkHeader(`Hawk ${text}`))));
});

test('timingSafeEqualStrings compares length and content', () => {
  expect(timingSafeEqualStrings('abc', 'abc')).toBe(true);
  expect(timingSafeEqualStrings('abc', 'abd')).toBe(false);
  expect(timingSafeEqualStrings('abc', 'abcd')).toBe(false);
});
