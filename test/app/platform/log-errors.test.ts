/** Tests error serialization and redaction for the log. */

import { expect, test } from '@jest/globals';
import { describeError, describeReason, redactSecrets } from '../../../app/platform/log/log-errors.ts';
import { leakedSecrets } from '../../support/leaked-secrets.ts';

const TOKEN = 'ab'.repeat(32);

test('includes the causes and the nearest error code', () => {
  const refused = Object.assign(new TypeError('connect ECONNREFUSED 10.0.0.1:9042'), { code: 'ECONNREFUSED' });
  const error = new Error('the store is down', { cause: new Error('no Cassandra node responds', { cause: refused }) });
  expect(describeError(error)).toEqual({
    type: 'Error',
    message: 'the store is down: no Cassandra node responds: connect ECONNREFUSED 10.0.0.1:9042',
    code: 'ECONNREFUSED',
    cause: ['Error', 'TypeError'],
    stack: expect.stringMatching(/^Error: the store is down\n(?:.*\n)*caused by: TypeError: connect ECONNREFUSED/),
  });
});

test('uses the first error of an AggregateError', () => {
  const error = new AggregateError([new Error('connect ECONNREFUSED ::1:25'), new Error('another')]);
  expect(describeError(error)).toMatchObject({ message: 'connect ECONNREFUSED ::1:25', cause: ['Error'] });
});

test('omits other error properties, in which drivers store requests', () => {
  const error = Object.assign(new Error('refused'), {
    headers: { authorization: TOKEN },
    errno: -111,
    query: 'SELECT',
  });
  expect(Object.keys(describeError(error))).toEqual(['type', 'message', 'stack']);
});

test.each([undefined, null, 'a text', 7, { message: 'no error' }])(
  'serializes the thrown value %p like an error',
  (thrown) => expect(describeError(thrown)).toEqual({ type: typeof thrown, message: String(thrown) }),
);

test('bounds the output for a circular cause and a huge message', () => {
  const error = new Error('x'.repeat(1_000_000));
  error.cause = error;
  expect(JSON.stringify(describeError(error)).length).toBeLessThan(10_100);
});

test('truncates a long reason at a word boundary', () => {
  expect(describeReason(`${'word '.repeat(399)}jane@example.org`)).toBe(`${'word '.repeat(399)}…`);
  expect(describeReason('x'.repeat(1_000_000))).toBe('…');
});

test.each([
  ["Duplicate entry 'jane+a@example.org' for key 'email'", "Duplicate entry '…@…' for key 'email'"],
  ['550 5.1.1 <jane@example.org>: unknown', '550 5.1.1 <…@…>: unknown'],
  ['GET /v1/verify?email=jane%40example.org&uid=1', 'GET /v1/verify?email=…@…'],
  [`no row ${TOKEN}`, 'no row …'],
  ['code 0123456789abcdef0123456789abcdef', 'code …'],
  ['Hawk id="fxs_1", ts="1", nonce="a", mac="b="', 'Hawk …'],
  ['Authorization: Bearer abc.def', 'Authorization: Bearer …'],
  ['token eyJhbGciOiJSUzI1NiJ9.eyJzdWIiOiIxIn0.c2ln~eyJh.b is old', 'token … is old'],
  ['read from 203.0.113.7:4711', 'read from (address):4711'],
  ['read from 2001:db8::7', 'read from (address)'],
  ['read from ::ffff:203.0.113.57', 'read from (address)'],
  ['read from ::ffff:203.0.113.57:4711.', 'read from (address):4711.'],
  ['read from 2001:db8:1:2:3:4:5:6:443', 'read from (address):443'],
  ['read from 2001:db8:1:2:3:4:5:6:54711, late', 'read from (address):54711, late'],
  ['read from [2001:db8::7]:443', 'read from [(address)]:443'],
  ['peer:203.0.113.57', 'peer:(address)'],
  ['GET "/v1/verify_email?uid=1&code=4711&x=1"', 'GET "/v1/verify_email?uid=1&code=…&x=1"'],
  [
    'GET /oauth?next=https%3A%2F%2Fa.test%2F%3Ftoken%3Dabc%26x%3D1',
    'GET /oauth?next=https%3A%2F%2Fa.test%2F%3Ftoken%3D…%26x%3D1',
  ],
  ['https://a.test/#access_token=abc', 'https://a.test/#access_token=…'],
  ['550 <"jane doe"@example.org>', '550 <…@…>'],
  ['550 <"jane \\"j\\" doe"@example.org>', '550 <…@…>'],
  ['550 <sales/jane@example.org>', '550 <…@…>'],
  ['GET /v1/account/jane@example.org', 'GET /v1/account/…@…'],
])('redacts %p to %p', (text, masked) => {
  expect(redactSecrets(text)).toBe(masked);
  expect(leakedSecrets(masked, [])).toEqual([]);
});

test.each([
  'connect ECONNREFUSED 10.20.30.40:9042',
  'connect ECONNREFUSED ::1:443',
  'connect ECONNREFUSED ::ffff:10.20.30.40:9042',
  'listen EADDRINUSE: address already in use :::443',
  'ended with code=1, "a" and "b"',
  'listen EADDRINUSE 0.0.0.0:443',
  'since 10:15:01, release 0123456789ab',
  'at run (file:///opt/picl-idp/node_modules/@aws-sdk/client.js:10:15)',
  'at run (node_modules/@aws-sdk/client.js:10:15)',
  'internal-picl-idp-loadtest-dbwriter-1234567890.us-east-1.elb.amazonaws.com',
])('does not redact %p', (text) => expect(redactSecrets(text)).toBe(text));
