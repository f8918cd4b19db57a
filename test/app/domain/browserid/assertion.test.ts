/** Tests assertion verification, including interoperability with Mozilla's libraries in both directions. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import {
  AssertionRefused,
  type AttestedUser,
  checkCertificateTimes,
  readBackedAssertion,
  validateAndExtractUser,
} from '../../../../app/domain/browserid/assertion.ts';
import { createAssertionKey, makeAssertion, signClaims } from '../../../../app/domain/browserid/assertion-maker.ts';
import { createSignatureVerifier } from '../../../../app/domain/browserid/signatures.ts';
import type { BrowserIdAlgorithm } from '../../../../app/domain/browserid/verification-key.ts';
import {
  ALGORITHMS,
  createSharedKey,
  makeLibraryAssertion,
  type SharedKey,
  verifyByLibrary,
} from '../../../../tools/rigs/browserid-library.ts';

const AUDIENCE = 'https://token.services.mozilla.com';
const NOW = Date.now();
const verifier = createSignatureVerifier();

interface Trust {
  readonly audience?: string;
  readonly now?: number;
  readonly issuerKeys: readonly unknown[];
}

/** Runs all of a relying service's checks in order. */
function verify(text: string, { audience = AUDIENCE, now = NOW, issuerKeys }: Trust): AttestedUser {
  const backed = readBackedAssertion(text);
  const user = validateAndExtractUser(backed, { audience, now });
  checkCertificateTimes(backed, now);
  const keys = issuerKeys.map((key) => JSON.stringify(key));
  const { certificate, assertion } = backed;
  const signed = { certificate: certificate.signed, assertion: assertion.signed };
  if (!verifier.check({ ...signed, issuerKeys: keys, userKey: user.userKey }))
    throw new AssertionRefused('signature', 'a signature is wrong');
  return user;
}

function outcomeOf(text: string, trust: Trust): string {
  try {
    verify(text, trust);
    return 'accepted';
  } catch (error) {
    if (error instanceof AssertionRefused) return error.fault;
    throw error;
  }
}

describe("the sample assertion from the original token server's library", () => {
  const { issuerKey, assertion } = JSON.parse(
    readFileSync(join(process.cwd(), 'test/app/domain/browserid/sample-assertion.json'), 'utf8'),
  );
  const trust = { issuerKeys: [issuerKey] };

  test('is accepted with all its claims', () =>
    expect(verify(assertion, trust)).toMatchObject({
      email: 'test1@example.com',
      issuer: 'example.com',
      claims: {
        'fxa-generation': 1700000000000,
        'fxa-keysChangedAt': 1690000000000,
        'fxa-tokenVerified': true,
        'fxa-deviceId': 'dev1',
      },
    }));
  test('is rejected for another host, scheme or port', () => {
    for (const audience of ['https://other.example', 'http://token.services.mozilla.com', `${AUDIENCE}:444`])
      expect(outcomeOf(assertion, { ...trust, audience })).toBe('audience');
  });
  test('expires at the exact millisecond', () => {
    expect(outcomeOf(assertion, { ...trust, now: 32503679999999 })).toBe('accepted');
    expect(outcomeOf(assertion, { ...trust, now: 32503680000000 })).toBe('expired');
  });
  test('is rejected if any character changes', () =>
    fc.assert(
      fc.property(fc.nat(assertion.length - 1), fc.constantFrom(...'aZ0-_.~'), (at, character) => {
        const changed = assertion.slice(0, at) + character + assertion.slice(at + 1);
        // The trailing bits of a base64url part can be unused.
        expect(bytesOfParts(changed) === bytesOfParts(assertion) || outcomeOf(changed, trust) !== 'accepted').toBe(
          true,
        );
      }),
      { numRuns: 2000 },
    ));
});

/** Decodes each part of an assertion to hex. */
const bytesOfParts = (assertion: string) =>
  assertion
    .split(/([.~])/)
    .map((part) => (/^[.~]$/.test(part) ? part : Buffer.from(part, 'base64url').toString('hex')))
    .join('');

describe.each(ALGORITHMS)('%s signatures', (algorithm: BrowserIdAlgorithm) => {
  let issuerKey: SharedKey;
  let userKey: SharedKey;
  const input = () => ({
    issuerKey,
    userKey,
    issuer: 'example.com',
    email: 'me@example.com',
    audience: AUDIENCE,
    expiresAt: NOW + 600_000,
  });
  beforeAll(async () => {
    issuerKey = await createSharedKey(algorithm);
    userKey = await createSharedKey(algorithm);
  });

  test("from browserid-crypto verify, but not with another issuer's key", async () => {
    const assertion = await makeLibraryAssertion(input());
    expect(verify(assertion, { issuerKeys: [userKey.publicKey, issuerKey.publicKey] }).email).toBe('me@example.com');
    expect(outcomeOf(assertion, { issuerKeys: [userKey.publicKey] })).toBe('signature');
  });

  test('from this project verify with browserid-local-verify', async () => {
    const document = { 'public-key': issuerKey.publicKey, authentication: '/sign_in', provisioning: '/provision' };
    const assertion = makeAssertion(input());
    expect(await verifyByLibrary({ assertion, audience: AUDIENCE, document })).toMatchObject({
      email: 'me@example.com',
      issuer: 'example.com',
    });
    expect(verify(assertion, { issuerKeys: [issuerKey.publicKey] }).issuer).toBe('example.com');
  });

  test('give the same results on the thread pool', async () => {
    const { certificate, assertion } = readBackedAssertion(makeAssertion(input()));
    const check = {
      certificate: certificate.signed,
      assertion: assertion.signed,
      userKey: userKey.publicKey,
    };
    const right = { ...check, issuerKeys: [JSON.stringify(issuerKey.publicKey)] };
    expect(await verifier.checkLater(right)).toBe(true);
    expect(await verifier.checkLater({ ...check, issuerKeys: [JSON.stringify(userKey.publicKey)] })).toBe(false);
    expect(await verifier.checkLater({ ...right, userKey: issuerKey.publicKey })).toBe(false);
  });
});

test('key parameters may have leading zeros', () => {
  const key = createAssertionKey(`0000${'17'.repeat(16)}`);
  const parties = { issuerKey: key, userKey: key, issuer: 'example.com', email: 'me@example.com' };
  const assertion = makeAssertion({ ...parties, audience: AUDIENCE, expiresAt: NOW + 600_000 });
  expect(verify(assertion, { issuerKeys: [key.publicKey] }).email).toBe('me@example.com');
});

describe('assertion validation', () => {
  const issuerKey = createAssertionKey();
  const userKey = createAssertionKey();
  const trust = { issuerKeys: [issuerKey.publicKey] };
  const expiresAt = NOW + 600_000;
  const good = { issuerKey, userKey, issuer: 'example.com', email: 'me@example.com', audience: AUDIENCE, expiresAt };
  const [certificate = '', assertion = ''] = makeAssertion(good).split('~');
  const bundle = (value: unknown) => Buffer.from(JSON.stringify(value)).toString('base64url');
  const none = `${bundle({ alg: 'none' })}.${assertion.split('.')[1]}.`;

  test('accepts a valid assertion in either format', () => {
    expect(outcomeOf(makeAssertion(good), trust)).toBe('accepted');
    expect(outcomeOf(bundle({ certificates: [certificate], assertion }), trust)).toBe('accepted');
  });

  test.each([
    ['rejects arbitrary text', 'JUNK'],
    ['rejects a single character', 'J'],
    ['rejects an empty string', ''],
    ['rejects control characters', '\u0001\u0002'],
    ['rejects an empty object', '{}'],
    ['rejects an empty bundle', bundle({})],
    ['rejects a null bundle', bundle(null)],
    ['rejects an invalid JWS', 'a.b.c'],
    ['rejects a lone separator', '~'],
    ['rejects a missing assertion', `${certificate}~`],
    ['rejects a missing certificate', `~${assertion}`],
    ['rejects an extra JWS part', `${certificate}.x~${assertion}`],
    ['rejects claims that are an array', `${signClaims([1], issuerKey)}~${assertion}`],
    ['rejects claims that are not UTF-8', `${certificate}~${assertion.split('.')[0]}._w.${assertion.split('.')[2]}`],
    ['rejects alg none', `${certificate}~${none}`],
    ['rejects a missing email address', makeAssertion({ ...good, claims: { principal: {} } })],
    ['rejects an address with two at signs', makeAssertion({ ...good, email: 'a@b@example.com' })],
    ['rejects an unknown key algorithm', makeAssertion({ ...good, claims: { 'public-key': { algorithm: 'ES' } } })],
    ['rejects the name of a Thunderbird user', makeAssertion({ ...good, email: 'me:thunderbird@example.com' })],
    ['rejects an issuer with a path', makeAssertion({ ...good, issuer: 'example.com/a' })],
    ['rejects a missing expiry', makeAssertion({ ...good, claims: { exp: undefined } })],
    ['rejects a non-numeric issue time', makeAssertion({ ...good, claims: { iat: 'now' } })],
    ['rejects a non-numeric expiry', makeAssertion({ ...good, claims: { exp: 'never' } })],
  ])('%s', (_what, text) => expect(outcomeOf(text, trust)).toBe('malformed'));

  test.each([
    ['chain', 'a certificate chain', `${certificate}~${certificate}~${assertion}`],
    ['audience', 'an audience with a path', makeAssertion({ ...good, audience: `${AUDIENCE}/path` })],
    [
      'audience',
      'an audience with a username',
      makeAssertion({ ...good, audience: 'https://me@token.services.mozilla.com' }),
    ],
    ['audience', 'a longer host', makeAssertion({ ...good, audience: `${AUDIENCE}.example` })],
    ['audience', 'an audience with a query', makeAssertion({ ...good, audience: `${AUDIENCE}?a` })],
    ['audience', 'an audience with a fragment', makeAssertion({ ...good, audience: `${AUDIENCE}#a` })],
    ['audience', 'no audience', `${certificate}~${signClaims({ exp: expiresAt }, userKey)}`],
    ['expired', 'an expired assertion', makeAssertion({ ...good, expiresAt: NOW, claims: { exp: expiresAt } })],
    ['expired', 'an expired certificate', makeAssertion({ ...good, claims: { exp: NOW } })],
    ['expired', 'a certificate issued in the future', makeAssertion({ ...good, claims: { iat: NOW + 10_001 } })],
    ['signature', 'a certificate signed by another key', makeAssertion({ ...good, issuerKey: userKey })],
    [
      'signature',
      'a certificate for another key',
      makeAssertion({ ...good, claims: { 'public-key': issuerKey.publicKey } }),
    ],
    [
      'signature',
      'an unsupported key size',
      makeAssertion({ ...good, claims: { 'public-key': { ...userKey.publicKey, q: 'ff'.repeat(8) } } }),
    ],
    [
      'signature',
      'a huge exponent',
      makeAssertion({
        ...good,
        claims: { 'public-key': { algorithm: 'RS', n: `1${'3'.repeat(616)}`, e: '9'.repeat(600) } },
      }),
    ],
  ])('reports %s for %s', (fault, _what, text) => expect(outcomeOf(text, trust)).toBe(fault));

  test('tolerates small clock skew', () =>
    expect(outcomeOf(makeAssertion({ ...good, claims: { iat: NOW + 10_000 } }), trust)).toBe('accepted'));

  test('preserves integers above 2^53', () => {
    // Edit the JSON text, because JSON.stringify cannot write such an integer.
    const [header, payload = '', signature] = certificate.split('.');
    const text = Buffer.from(payload, 'base64url').toString().replace('{', '{"fxa-generation":9223372036854775807,');
    const long = `${header}.${Buffer.from(text).toString('base64url')}.${signature}`;
    const { certificate: read } = readBackedAssertion(`${long}~${assertion}`);
    expect(read.claims['fxa-generation']).toBe(9223372036854775807n);
    expect(read.claims['exp']).toBe(expiresAt);
  });
});

test('a part that is nested more than 64 levels deep is malformed', () => {
  const encode = (json: string) => Buffer.from(json).toString('base64url');
  const withDepth = (depth: number) => {
    const part = `${encode('{"alg":"RS256"}')}.${encode(`{"a":${'['.repeat(depth - 1)}${']'.repeat(depth - 1)}}`)}.AA`;
    return `${part}~${part}`;
  };
  expect(readBackedAssertion(withDepth(64)).certificate.signed.algorithm).toBe('RS256');
  expect(() => readBackedAssertion(withDepth(65))).toThrow('nested more than 64 levels deep');
});
