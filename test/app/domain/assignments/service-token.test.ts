/** Checks tokens, node secrets and payloads against vectors from Mozilla's tokenlib and mozservices. */

import { expect, test } from '@jest/globals';
import { type NodeSecrets, nodeSecretsSchema, secretsOf } from '../../../../app/domain/assignments/node-secrets.ts';
import { createTokenSigner } from '../../../../app/domain/assignments/service-token.ts';
import {
  endpointOf,
  REVOCATION_RETENTION_MS,
  readValidAt,
  tokenPayload,
} from '../../../../app/domain/assignments/token-payload.ts';

const SECRET = '0123456789abcdef'.repeat(4);
const PAYLOAD = {
  node: 'https://node1.example.com',
  uid: 12345,
  expires: 1700000300,
  fxa_uid: '00000000000000000000000000000001',
  fxa_kid: '1700000000000-qqqqqqqqqqqqqqqqqqqqqg',
  hashed_fxa_uid: 'a'.repeat(32),
  hashed_device_id: 'b'.repeat(32),
  salt: 'a1b2c3',
};

test('the token and key match the test vector', () =>
  expect(createTokenSigner(SECRET)(PAYLOAD)).toEqual({
    id: 'eyJub2RlIjoiaHR0cHM6Ly9ub2RlMS5leGFtcGxlLmNvbSIsInVpZCI6MTIzNDUsImV4cGlyZXMiOjE3MDAwMDAzMDAsImZ4YV91aWQiOiIwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMSIsImZ4YV9raWQiOiIxNzAwMDAwMDAwMDAwLXFxcXFxcXFxcXFxcXFxcXFxcXFxcWciLCJoYXNoZWRfZnhhX3VpZCI6ImFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhIiwiaGFzaGVkX2RldmljZV9pZCI6ImJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiIiwic2FsdCI6ImExYjJjMyJ9wyrPI2eeCdVSLsz64G5TrzgRanPaZIh0OXGtu2sp1_E=',
    key: 'cMnqq2iy99F0rqxnVZEh-RPUsT5f2L2yXvhvV7mBPXU=',
  }));

test('derived node secrets match the test vectors, newest last', () => {
  const masters: NodeSecrets = { kind: 'derived', masters: ['0'.repeat(64), 'f'.repeat(64)] };
  expect(secretsOf(masters, 'https://node1.example.com')).toEqual([
    '81af20ae238d75382f387e3369d3c56cec1088dfcc947a0604f0368eadb6098f',
    'f86d28fcd6a584763cd9ec34b39c84a0039d9a1e226a083ece8fe142443b7239',
  ]);
  expect(secretsOf(masters, 'https://node2.example.com')).toEqual([
    '8896ad463ade7cda532b17509884bd31e903ebe033674087310b3711568127d9',
    'b7a85ad583370a88364ca7ad5c98378648b563d8a15e165f487c4933b1bd17b9',
  ]);
});

test('listed secrets are sorted by age, and an unlisted node has none', () => {
  const old = { since: 1, secret: 'o'.repeat(32) };
  const young = { since: 2, secret: 'y'.repeat(32) };
  const listed: NodeSecrets = { kind: 'listed', nodes: { 'https://a': [young, old] } };
  expect(secretsOf(listed, 'https://a')).toEqual([old.secret, young.secret]);
  expect(secretsOf(listed, 'https://b')).toEqual([]);
});

test('rejects a secret that contains a list separator', () =>
  expect(nodeSecretsSchema.safeParse({ kind: 'shared', secrets: [`${'a'.repeat(32)},b`] }).success).toBe(false));

test('the user, key and device ids in the payload match the test vector', () => {
  const user = {
    email: '00000000000000000000000000000001@accounts.example',
    uid: 7,
    node: 'https://node1.example.com',
    generation: 1700000000001n,
    keysChangedAt: 1700000000000n,
    clientState: 'aa'.repeat(16),
    deviceId: undefined,
  };
  const made = { metricsKey: 'secret0', expiresAt: 1700000300, salt: 'a1b2c3' };
  expect(tokenPayload(user, made)).toEqual({
    node: 'https://node1.example.com',
    uid: 7,
    expires: 1700000300,
    fxa_uid: '00000000000000000000000000000001',
    fxa_kid: '1700000000000-qqqqqqqqqqqqqqqqqqqqqg',
    hashed_fxa_uid: 'da17663d5bdec3a90d394dbd5555c7af',
    hashed_device_id: '0d6df71fc5a0089815c8dc4d74549a08',
    salt: 'a1b2c3',
  });
  const older = { ...user, keysChangedAt: 0n, generation: 42n, clientState: '' };
  expect(tokenPayload(older, made)).toMatchObject({ fxa_kid: '0000000000042-' });
});

test("builds the endpoint from the service's pattern", () => {
  const place = { node: 'https://node1.example.com', uid: 7, service: 'sync-1.5' };
  expect(endpointOf('{node}/1.5/{uid}', place)).toBe('https://node1.example.com/1.5/7');
});

test("an older release's token counts as a day old at its expiry, and a revocation outlasts it by two hours", () =>
  expect([readValidAt({ expires: 86_401 }), REVOCATION_RETENTION_MS]).toEqual([1000, 93_600_000]));
