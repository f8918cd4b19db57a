/** The access token verifier accepts and rejects the same tokens as jose. */

import { generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { expect, test } from '@jest/globals';
import { createLocalJWKSet, errors, jwtVerify } from 'jose';
import { verifyAccessToken } from '../../../app/platform/crypto/access-token-verifier.ts';

const NOW = 1_700_000_000;
const issuer = 'https://accounts.example';
const createKeys = (modulusLength = 2048) => generateKeyPairSync('rsa', { modulusLength });
const trusted = createKeys();
const untrusted = createKeys();
const short = createKeys(1024);
const keys = createLocalJWKSet({
  keys: [
    { ...trusted.publicKey.export({ format: 'jwk' }), kid: 'k1' },
    { ...short.publicKey.export({ format: 'jwk' }), kid: 'short' },
  ],
});
const CLAIMS = { iss: issuer, sub: 'user', iat: NOW, exp: NOW + 1 };
const encode = (value: unknown) => Buffer.from(JSON.stringify(value)).toString('base64url');

function tokenOf(header: object, claims: unknown = CLAIMS, key: KeyObject = trusted.privateKey): string {
  const input = `${encode({ alg: 'RS256', typ: 'at+jwt', kid: 'k1', ...header })}.${encode(claims)}`;
  return `${input}.${sign('sha256', Buffer.from(input), key).toString('base64url')}`;
}
const withClaims = (changes: object) => tokenOf({}, { ...CLAIMS, ...changes });
const verifyWithOurs = (token: string) => verifyAccessToken(token, { keys, issuer, now: NOW * 1000 + 999 });
const verifyWithJose = (token: string) =>
  jwtVerify(token, keys, {
    issuer,
    algorithms: ['RS256'],
    typ: 'at+jwt',
    requiredClaims: ['exp'],
    currentDate: new Date(NOW * 1000 + 999),
  });

test.each([
  ['in its last second', tokenOf({})],
  ['in its first second', withClaims({ nbf: NOW })],
  ['with the full media type', tokenOf({ typ: 'application/AT+JWT' })],
])('accepts a token %s', async (_what, token) => {
  expect(await verifyWithOurs(token)).toMatchObject(CLAIMS);
  expect((await verifyWithJose(token)).payload).toMatchObject(CLAIMS);
});

test.each([
  ['that has just expired', withClaims({ exp: NOW })],
  ['that never expires', withClaims({ exp: undefined })],
  ['whose expiry is text', withClaims({ exp: String(NOW + 1) })],
  ['that is not valid yet', withClaims({ nbf: NOW + 1 })],
  ['whose start is null', withClaims({ nbf: null })],
  ['whose issue time is text', withClaims({ iat: 'now' })],
  ['of another issuer', withClaims({ iss: `${issuer}.org` })],
  ['without an issuer', withClaims({ iss: undefined })],
  ['whose claims are a list', tokenOf({}, [CLAIMS])],
  ['of another type', tokenOf({ typ: 'JWT' })],
  ['without a type', tokenOf({ typ: undefined })],
  ['that names another algorithm', tokenOf({ alg: 'PS256' })],
  ['with a critical extension', tokenOf({ crit: ['other'], other: 1 })],
  ['of an unknown key', tokenOf({ kid: 'k2' })],
  ['signed by another key', tokenOf({}, CLAIMS, untrusted.privateKey)],
  [
    'that brings its own key',
    tokenOf({ jwk: untrusted.publicKey.export({ format: 'jwk' }) }, CLAIMS, untrusted.privateKey),
  ],
  ['signed by a short key', tokenOf({ kid: 'short' }, CLAIMS, short.privateKey)],
  ['with changed claims', tokenOf({}).replace(encode(CLAIMS), encode({ ...CLAIMS, sub: 'other' }))],
  ['without a signature', tokenOf({}).replace(/[^.]+$/, '')],
  ['with a fourth part', `${tokenOf({})}.a`],
  ['with a character that is not base64url', `${tokenOf({})}!`],
])('rejects a token %s', async (_what, token) => {
  await expect(verifyWithOurs(token)).rejects.toBeInstanceOf(errors.JOSEError);
  await expect(verifyWithJose(token)).rejects.toBeDefined();
});

test.each(['', 'ab'.repeat(32), 'a.b.c', `${encode({})}.e30.e30`])('reports that "%s" is not a JWT', (token) =>
  expect(verifyWithOurs(token)).rejects.toBeInstanceOf(errors.JWSInvalid),
);
