/** The one-shot hashes equal those of node:crypto's streaming classes. */

import { createHash, createHmac } from 'node:crypto';
import { expect, test } from '@jest/globals';
import { hmacSha256Text, sha256 } from '../../../app/platform/crypto/hmac.ts';
import { hawkPayloadHash } from '../../../app/platform/hawk/mac.ts';

test('SHA-256 gives the bytes of the test vector of FIPS 180', () => {
  expect(sha256('abc').toString('hex')).toBe('ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad');
});

test.each(['base64', 'hex'] as const)('an HMAC as %s is that of node:crypto, also with a long key', (encoding) => {
  const key = Buffer.alloc(131, 0xaa);
  expect(hmacSha256Text(key, 'é', encoding)).toBe(createHmac('sha256', key).update('é').digest(encoding));
});

test.each([0, 2000, 2001, 4001])('a Hawk payload of %d characters has one hash as text and as bytes', (length) => {
  const text = 'é'.repeat(length);
  const expected = createHash('sha256').update(`hawk.1.payload\ntext/plain\n${text}\n`).digest('base64');
  expect(hawkPayloadHash('text/plain', text)).toBe(expected);
  expect(hawkPayloadHash('text/plain', Buffer.from(text))).toBe(expected);
});
