/** Tests the steps and waiting periods of signing key rotation. */

import { generateKeyPairSync } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import {
  createKeySet,
  type KeySet,
  keySetSchema,
  PUBLISHED_AFTER_SIGNING_MS,
  PUBLISHED_BEFORE_SIGNING_MS,
  prepareNextKey,
  promoteNextKey,
  RotationRefused,
  retirePreviousKeys,
} from '../../../../app/services/keysigner/key-set.ts';
import { signingKeysInMemory } from '../../../../app/services/keysigner/signing-keys.ts';

const NOW = Date.UTC(2026, 0, 31);
const PROMOTED_AT = NOW + PUBLISHED_BEFORE_SIGNING_MS;

const firstSet = createKeySet(NOW);
const preparedSet = firstSet.then((set) => prepareNextKey(set, NOW));
const promotedSet = preparedSet.then((set) => promoteNextKey(set, PROMOTED_AT));
const states = ({ keys }: KeySet) => keys.map(({ state }) => state);
const published = (set: KeySet) =>
  signingKeysInMemory(set)
    .published()
    .map(({ kid }) => kid);

test('a key is published one day before it signs and two days after', () =>
  expect([PUBLISHED_BEFORE_SIGNING_MS, PUBLISHED_AFTER_SIGNING_MS]).toEqual([86_400_000, 172_800_000]));

test('a new set has one current key whose id contains the date', async () =>
  expect(await firstSet).toEqual({
    keys: [
      {
        kid: expect.stringMatching(/^2026-01-31-[0-9a-f]{8}$/),
        state: 'current',
        since: NOW,
        publicKeyPem: expect.stringMatching(/^-----BEGIN PUBLIC KEY-----/),
        privateKeyPem: expect.stringMatching(/^-----BEGIN PRIVATE KEY-----/),
      },
    ],
  }));

describe('a rotation', () => {
  test('first publishes the next key, which signs nothing yet', async () => {
    const [first, prepared] = await Promise.all([firstSet, preparedSet]);
    expect(states(prepared)).toEqual(['current', 'next']);
    expect(signingKeysInMemory(prepared).kid()).toBe(first.keys[0]?.kid);
    expect(published(prepared)).toEqual(prepared.keys.map(({ kid }) => kid));
  });

  test('rejects a second next key', async () =>
    expect(prepareNextKey(await preparedSet, NOW)).rejects.toThrow(/^key 2026-01-31-[0-9a-f]{8} is already prepared$/));

  test('rejects promotion within a day and reports the earliest time', async () => {
    const prepared = await preparedSet;
    expect(() => promoteNextKey(prepared, PROMOTED_AT - 1)).toThrow('may sign from 2026-02-01T00:00:00.000Z on');
  });

  test('has nothing to promote when no key was prepared', async () => {
    const first = await firstSet;
    expect(() => promoteNextKey(first, NOW)).toThrow('no key is prepared');
  });

  test('promotes the next key and keeps only the public part of the previous key', async () => {
    const [prepared, promoted] = await Promise.all([preparedSet, promotedSet]);
    const [firstKid, nextKid] = prepared.keys.map(({ kid }) => kid);
    expect(states(promoted)).toEqual(['previous', 'current']);
    expect(promoted.keys[0]).not.toHaveProperty('privateKeyPem');
    expect(keySetSchema.safeParse(promoted).success).toBe(true);
    expect(published(promoted)).toEqual([nextKid, firstKid]);
    expect(signingKeysInMemory(promoted).kid()).toBe(nextKid);
  });

  test('retires the previous key only after its certificates have expired', async () => {
    const promoted = await promotedSet;
    const retiredAt = PROMOTED_AT + PUBLISHED_AFTER_SIGNING_MS;
    expect(() => retirePreviousKeys(promoted, retiredAt - 1)).toThrow(RotationRefused);
    const retired = retirePreviousKeys(promoted, retiredAt);
    expect(states(retired)).toEqual(['current']);
    expect(() => retirePreviousKeys(retired, retiredAt)).toThrow('no previous key is old enough to be retired');
  });

  test('retires no next key, however old it is', async () => {
    const prepared = await preparedSet;
    expect(() => retirePreviousKeys(prepared, NOW + PUBLISHED_AFTER_SIGNING_MS)).toThrow(RotationRefused);
  });

  test('does not mutate its input', async () => {
    const before = JSON.stringify(await preparedSet);
    promoteNextKey(await preparedSet, PROMOTED_AT);
    expect(JSON.stringify(await preparedSet)).toBe(before);
  });
});

describe('a key set is rejected', () => {
  type Keys = KeySet['keys'];
  test.each([
    ['without keys', () => []],
    ['without a current key', (keys: Keys) => keys.map((key) => ({ ...key, state: 'previous' }))],
    ['with two current keys', (keys: Keys) => [...keys, ...keys.map((key) => ({ ...key, kid: 'b' }))]],
    [
      'with two next keys',
      (keys: Keys) => [...keys, ...['b', 'c'].flatMap((kid) => keys.map((key) => ({ ...key, kid, state: 'next' })))],
    ],
    ['with duplicate key ids', (keys: Keys) => [...keys, ...keys.map((key) => ({ ...key, state: 'previous' }))]],
    [
      'with a current key that lacks its private part',
      (keys: Keys) => keys.map(({ privateKeyPem: _gone, ...key }) => key),
    ],
    [
      'with a next key that lacks its private part',
      (keys: Keys) => [...keys, { ...keys[0], kid: 'b', state: 'next', privateKeyPem: undefined }],
    ],
    ['with an unknown field', (keys: Keys) => keys.map((key) => ({ ...key, expires: 1 }))],
    ['with a key that is not PEM', (keys: Keys) => keys.map((key) => ({ ...key, publicKeyPem: 'MIIB' }))],
  ])('%s', async (_name, change) =>
    expect(keySetSchema.safeParse({ keys: change((await firstSet).keys) }).success).toBe(false),
  );

  test('with a key that does not sign RS256', async () => {
    const { keys } = await firstSet;
    const { publicKey: publicKeyPem, privateKey: privateKeyPem } = generateKeyPairSync('ec', {
      namedCurve: 'P-256',
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    });
    expect(() => signingKeysInMemory({ keys: keys.map((key) => ({ ...key, publicKeyPem, privateKeyPem })) })).toThrow(
      RangeError,
    );
  });
});
