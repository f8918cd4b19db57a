/** Tests the keysigner's signing, validation, limits and audit log. */

import { createHash } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { type SigningKeys, signingKeysInMemory } from '../../../../app/services/keysigner/signing-keys.ts';
import { callKeysigner, keysignerServer, limitOf, NOW, REQUEST } from '../../../support/keysigner.ts';
import { RFC_KEY, RFC_KEY_SET } from '../../../support/rfc7515-key.ts';

/** Generated with OpenSSL from the same key, claims and time. */
const CERTIFICATE = [
  'eyJhbGciOiJSUzI1NiIsImtpZCI6InJmYzc1MTUtYTIifQ',
  'eyJpc3MiOiJhY2NvdW50cy5leGFtcGxlOjkwMDAiLCJpYXQiOjE2OTk5OTk5OTAwMDAsImV4cCI6MTcwMDAyMTYwMDAwMCwicHVibGljLWtleSI6eyJhbGdvcml0aG0iOiJSUyIsIm4iOiIxMjM0NTY3ODkwIiwiZSI6IjY1NTM3In0sInByaW5jaXBhbCI6eyJlbWFpbCI6ImEwYTFhMmEzYTRhNWE2YTdhOGE5YWFhYmFjYWRhZWFmQGFjY291bnRzLmV4YW1wbGU6OTAwMCJ9LCJmeGEtZ2VuZXJhdGlvbiI6MTYwMDAwMDAwMDAwMSwiZnhhLWxhc3RBdXRoQXQiOjE2NTAwMDAwMDAsImZ4YS12ZXJpZmllZEVtYWlsIjoiYW5kcsOpQGV4YW1wbGUub3JnIiwiZnhhLWRldmljZUlkIjoiYjBiMWIyYjNiNGI1YjZiN2I4YjliYWJiYmNiZGJlYmYiLCJmeGEtdG9rZW5WZXJpZmllZCI6dHJ1ZSwiZnhhLWtleXNDaGFuZ2VkQXQiOjE2MDAwMDAwMDAwMDB9',
  'l4vazWhW6DT00y-Oe_opAyyeoxiiEfSKAxv8zL-6gdwr7s-jNArWyyDNwWeLgHZDRXkRUNtE48XIYTUJskqpqBAxgPamoyGdiMtgnu9lDGGvJ38G_LtB7wd_yij61bYS99mUR1E-qM_5vF9bNWLvf_OXkR-wXp6lmf6eSbFetw6_AoGWh5GthN6CcP1rVCj0tis_GcktGHJ7fCPCnN-m1VLompsMenYvryusZoCI3-FnusuCKCXgWPNxKHzIbBqO6VNjB7TvDNHsbjZdn_CyuppMVNkGzcbaaBvgPNt5LkVTUGh4RP8ifQTODqOYP6r0L-D1j5-RC414KjbKZunFMA',
].join('.');

const keys = signingKeysInMemory(RFC_KEY_SET);

describe('a certificate', () => {
  test("matches OpenSSL's output byte for byte", async () =>
    expect(await callKeysigner(keysignerServer(keys), REQUEST)).toMatchObject({
      status: 200,
      body: { cert: CERTIFICATE },
    }));

  test('is logged with its uid and key fingerprint, without the email address', async () => {
    const lines: string[] = [];
    await callKeysigner(keysignerServer(keys, { lines }), REQUEST);
    const fingerprint = createHash('sha256').update('{"algorithm":"RS","n":"1234567890","e":"65537"}').digest('hex');
    expect(lines.map((line) => JSON.parse(line))).toEqual([
      {
        audit: 'certificate-signed',
        caller: 'webhead',
        uid: 'a0a1a2a3a4a5a6a7a8a9aaabacadaeaf',
        kid: 'rfc7515-a2',
        durationMs: 21_600_000,
        generation: 1_600_000_000_001,
        publicKey: fingerprint.slice(0, 16),
      },
    ]);
  });

  test('has a key fingerprint that does not depend on field order', async () => {
    const lines: string[] = [];
    const app = keysignerServer(keys, { lines });
    await callKeysigner(app, REQUEST);
    await callKeysigner(app, { ...REQUEST, publicKey: { e: '65537', n: '1234567890', algorithm: 'RS' } });
    const [first, second] = lines.map((line) => JSON.parse(line).publicKey);
    expect(second).toBe(first);
  });
});

describe('rejects a request and names the invalid field', () => {
  test.each([
    ['for an excessive duration', { durationMs: 21_600_001 }, 'durationMs'],
    ['for a negative duration', { durationMs: -1 }, 'durationMs'],
    ['for a fractional duration', { durationMs: 0.5 }, 'durationMs'],
    ['for an invalid uid', { uid: 'zz' }, 'uid'],
    ['for a caller-supplied domain', { domain: 'evil.example' }, 'body'],
    ['for caller-supplied claims', { 'fxa-tokenVerified': false }, 'body'],
    ['for a key that lacks a number', { publicKey: { algorithm: 'RS', n: '1' } }, 'publicKey.e'],
    ['for a key with an unknown field', { publicKey: { algorithm: 'RS', n: '1', e: '3', x: '1' } }, 'publicKey'],
    ['for a missing email address', { email: undefined }, 'email'],
    ['for a timestamp sent as a string', { lastAuthAt: '6' }, 'lastAuthAt'],
    ['for an invalid device id', { deviceId: '' }, 'deviceId'],
  ])('%s', async (_name, changes, field) => {
    const lines: string[] = [];
    const { status, body } = await callKeysigner(keysignerServer(keys, { lines }), { ...REQUEST, ...changes });
    expect(status).toBe(400);
    expect(body.faults).toEqual([expect.stringContaining(`${field}: `)]);
    expect(lines.join()).not.toContain('certificate-signed');
  });

  test('for arbitrary JSON, never returning 500', async () => {
    const app = keysignerServer(keys);
    const field = fc.constantFrom(...Object.keys(REQUEST), '__proto__', 'constructor');
    const mutated = fc
      .tuple(field, fc.jsonValue())
      .map(
        ([name, value]) => `${JSON.stringify(REQUEST).slice(0, -1)},${JSON.stringify(name)}:${JSON.stringify(value)}}`,
      );
    await fc.assert(
      fc.property(fc.oneof(fc.json(), mutated), async (text) => {
        const { status, body } = await callKeysigner(app, text);
        expect([200, 400]).toContain(status);
        if (status === 200)
          expect(JSON.parse(Buffer.from(body.cert.split('.')[1], 'base64url').toString()).iss).toBe(
            'accounts.example:9000',
          );
      }),
      { numRuns: 500 },
    );
  });

  test('for invalid JSON or an oversized body', async () => {
    const app = keysignerServer(keys);
    expect((await callKeysigner(app, '{"uid":')).status).toBe(400);
    expect((await callKeysigner(app, JSON.stringify({ ...REQUEST, email: 'x'.repeat(16_384) }))).status).toBe(413);
  });
});

describe('limits', () => {
  test('the per-account limit returns Retry-After, is logged and does not use the shared quota', async () => {
    const lines: string[] = [];
    const app = keysignerServer(keys, { lines, perUid: limitOf(2), perCaller: limitOf(4) });
    const responses = [];
    for (let count = 0; count < 10; count += 1) responses.push(await callKeysigner(app, REQUEST));
    expect(responses.map(({ status }) => status)).toEqual([200, 200, ...Array.from({ length: 8 }, () => 429)]);
    expect(responses[9]).toMatchObject({ body: { retryAfter: 30 }, headers: { 'retry-after': '30' } });
    expect(lines[2]).toContain('"audit":"signature-refused"');
    const other = { ...REQUEST, uid: 'cd'.repeat(16) };
    expect((await callKeysigner(app, other)).status).toBe(200);
    expect((await callKeysigner(app, other)).status).toBe(200);
    expect((await callKeysigner(app, { ...REQUEST, uid: 'ee'.repeat(16) })).status).toBe(429);
  });

  test('the concurrency limit returns 503 until a signature completes', async () => {
    const waiting: (() => void)[] = [];
    const slow: SigningKeys = { ...keys, sign: () => new Promise((resolve) => waiting.push(() => resolve('c2ln'))) };
    const app = keysignerServer(slow, { signaturesMax: 2 });
    const first = callKeysigner(app, REQUEST);
    const second = callKeysigner(app, REQUEST);
    while (waiting.length < 2) await new Promise((resolve) => setImmediate(resolve));
    expect(await callKeysigner(app, REQUEST)).toMatchObject({ status: 503, headers: { 'retry-after': '5' } });
    for (const finish of waiting.splice(0)) finish();
    expect((await Promise.all([first, second])).map(({ status }) => status)).toEqual([200, 200]);
    const third = callKeysigner(app, REQUEST);
    while (waiting.length < 1) await new Promise((resolve) => setImmediate(resolve));
    waiting[0]?.();
    expect((await third).status).toBe(200);
  });
});

test('an unexpected error returns a generic 500 and frees its slot', async () => {
  const lines: string[] = [];
  const broken: SigningKeys = { ...keys, sign: () => Promise.reject(new TypeError('inner workings')) };
  const app = keysignerServer(broken, { lines, signaturesMax: 1 });
  for (const _ of [1, 2])
    expect(await callKeysigner(app, REQUEST)).toMatchObject({ status: 500, body: { error: 'internal error' } });
  expect(lines).toHaveLength(2);
});

test('rejects future account timestamps, which would lock the user out', async () => {
  const app = keysignerServer(keys);
  for (const name of ['generation', 'keysChangedAt']) {
    const { status, body } = await callKeysigner(app, { ...REQUEST, [name]: NOW + 86_400_001 });
    expect([status, body.faults]).toEqual([400, [expect.stringContaining(name)]]);
  }
  await app.close();
});

test('serves keys to authenticated callers and health checks to anyone', async () => {
  const app = keysignerServer(keys);
  const { body } = await callKeysigner(app, '', { method: 'GET', url: '/v1/keys' });
  const published = [{ kid: 'rfc7515-a2', n: RFC_KEY.n, e: 'AQAB' }];
  expect(body).toEqual({ keys: published, tokenKeys: published });
  for (const url of ['/__lbheartbeat__', '/__heartbeat__']) {
    const response = await app.inject({ method: 'GET', url });
    expect([response.statusCode, response.json()]).toEqual([200, {}]);
  }
});
