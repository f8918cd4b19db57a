/** Checks that the log scanner detects secrets, so that an empty result in other tests is meaningful. */

import { expect, test } from '@jest/globals';
import { leakedSecrets } from './leaked-secrets.ts';

const HARMLESS = '{"level":30,"service":"webhead","pid":4,"uid":"00112233445566778899aabbccddeeff","ms":3}';

test('finds nothing in a normal log line', () => expect(leakedSecrets(HARMLESS, ['a password'])).toEqual([]));

test.each([
  ['an email address', 'mail to some.one+x@example.org bounced', 'some.one+x@example.org'],
  ['a URL-encoded email address', 'GET /v1/complete?email=some.one%40example.org', 'some.one%40example.org'],
  ['a token', `{"token":"${'0a'.repeat(32)}"}`, '0a'.repeat(32)],
  ['a bearer token ID', `Bearer fxs_${'0a'.repeat(32)}`, '0a'.repeat(32)],
  ['an uppercase key bundle', `bundle ${'0A'.repeat(96)} broke`, '0A'.repeat(96)],
  ['a Hawk header', '{"authorization":"Hawk id=\\"x\\""}', 'Hawk id='],
  ['a password', '{"body":"with a password in it"}', 'a password'],
])('finds %s', (_name, line, secret) => {
  const found = leakedSecrets(`${HARMLESS}\n${line}\n`, ['a password']);
  expect(found).toContainEqual({ secret, line });
});
