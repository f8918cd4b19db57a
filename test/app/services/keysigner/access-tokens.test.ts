/** Tests the claims and limits of the access tokens that the keysigner signs, without a webhead's checks before it. */

import { expect, test } from '@jest/globals';
import { decodeJwt, decodeProtectedHeader } from 'jose';
import { signingKeysInMemory } from '../../../../app/services/keysigner/signing-keys.ts';
import { callKeysigner, keysignerServer, limitOf, NOW, REQUEST } from '../../../support/keysigner.ts';
import { RFC_KEY_SET } from '../../../support/rfc7515-key.ts';

const TOKEN_REQUEST = {
  uid: REQUEST.uid,
  clientId: '5882386c6d801776',
  scope: 'profile',
  sessionStoredId: 'c0'.repeat(32),
  generation: 2,
  keysChangedAt: 1,
  lifeSeconds: 600,
};
const keys = signingKeysInMemory(RFC_KEY_SET);
const app = keysignerServer(keys, { tokenKeys: { ...keys, kid: () => 'tokens' }, now: () => NOW + 999 });
const sign = (changes = {}, server = app) =>
  callKeysigner(server, { ...TOKEN_REQUEST, ...changes }, { url: '/v1/access-tokens' });

test('a token has the requested claims, a unique id, and another key than a certificate', async () => {
  const { accessToken } = (await sign()).body;
  expect(decodeJwt(accessToken)).toEqual({
    iss: 'https://accounts.example:9000',
    aud: '5882386c6d801776',
    sub: REQUEST.uid,
    client_id: '5882386c6d801776',
    scope: 'profile',
    sid: 'c0'.repeat(32),
    jti: expect.stringMatching(/^[0-9a-f]{32}$/),
    iat: 1_700_000_000,
    exp: 1_700_000_600,
    'fxa-generation': 2,
    'fxa-keysChangedAt': 1,
  });
  expect((await sign()).body.accessToken).not.toBe(accessToken);
  expect(decodeProtectedHeader(accessToken)).toEqual({ alg: 'RS256', typ: 'at+jwt', kid: 'tokens' });
  expect(decodeProtectedHeader((await callKeysigner(app, REQUEST)).body.cert).kid).toBe('rfc7515-a2');
});

test.each([
  [599_999, 1_700_000_599],
  [601_000, 1_700_000_600],
])('with %i ms left of a password history session, a token expires at %i', async (leftMs, exp) => {
  const { body } = await sign({ passwordHistory: { startsAt: NOW - 5, expiresAt: NOW + leftMs } });
  expect(decodeJwt(body.accessToken)).toMatchObject({ exp, password_history_at: NOW - 5 });
});

test.each([
  ['lifeSeconds', 21_600, 21_601],
  ['lifeSeconds', 1, 0],
  ['generation', NOW + 86_400_999, NOW + 86_401_000],
  ['generation', 0, -1],
  ['keysChangedAt', NOW + 86_400_999, NOW + 86_401_000],
  ['keysChangedAt', 0, -1],
  ['scope', 'a'.repeat(1024), 'a'.repeat(1025)],
  ['scope', 'a', ''],
  ['uid', REQUEST.uid, `${REQUEST.uid}@other.example`],
  ['clientId', 'a'.repeat(16), 'a'.repeat(17)],
  ['sessionStoredId', 'a'.repeat(64), 'a'.repeat(63)],
  ['issuer', undefined, 'https://other.example'],
])('%s accepts a valid value and rejects an invalid one (%#)', async (field, allowed, rejected) =>
  expect([(await sign({ [field]: allowed })).status, (await sign({ [field]: rejected })).status]).toEqual([200, 400]),
);

test.each([
  [true, 200],
  [false, 400],
])('with allowsFutureTimes %s, a generation from the future gets %i', async (allowsFutureTimes, status) =>
  expect((await sign({ generation: NOW + 86_400_001 }, keysignerServer(keys, { allowsFutureTimes }))).status).toBe(
    status,
  ),
);

test("tokens and certificates share an account's limit, which does not affect other accounts", async () => {
  const limited = keysignerServer(keys, { perUid: limitOf(1) });
  await callKeysigner(limited, REQUEST);
  expect([(await sign({}, limited)).status, (await sign({ uid: 'ee'.repeat(16) }, limited)).status]).toEqual([
    429, 200,
  ]);
});
