/** Tests the encryption of pairing messages, and the validation of a phone's request. */

import { createDecipheriv, hash, hkdfSync } from 'node:crypto';
import { expect, test } from '@jest/globals';
import {
  createSecret,
  decryptMessage,
  deriveToken,
  encryptMessage,
  pairingUrl,
  parseFragment,
} from '../../../../app/services/webhead/pages/browser/pairing/encryption.ts';
import { parsePhoneRequest } from '../../../../app/services/webhead/pages/browser/pairing/phone-request.ts';

const code = { id: 'a'.repeat(22), secret: Buffer.alloc(32, 7).toString('base64url') };
const derive = (purpose: string) =>
  Buffer.from(hkdfSync('sha256', Buffer.alloc(32, 7), '', `picl-idp/pairing/1/${purpose}`, 32));

test('the token and the messages have the documented format', async () => {
  const token = derive('token');
  expect(await deriveToken(code.secret)).toEqual({ token: token.toString('hex'), tokenHash: hash('sha256', token) });
  const message = Buffer.from(await encryptMessage(code, 'request', { a: 1 }), 'base64url');
  const decipher = createDecipheriv('aes-256-gcm', derive('request'), message.subarray(0, 12));
  decipher.setAAD(Buffer.from(code.id)).setAuthTag(message.subarray(-16));
  expect(`${decipher.update(message.subarray(12, -16))}${decipher.final()}`).toBe('{"a":1}');
});

test('a message opens only unchanged, in its own mailbox and direction, and with its secret', async () => {
  const message = await encryptMessage(code, 'request', { a: 1 });
  expect(await decryptMessage(code, 'request', message)).toEqual({ a: 1 });
  expect(await decryptMessage(code, 'response', message)).toStrictEqual({});
  expect(await decryptMessage({ ...code, id: 'b'.repeat(22) }, 'request', message)).toStrictEqual({});
  expect(await decryptMessage({ ...code, secret: createSecret() }, 'request', message)).toStrictEqual({});
  for (const changed of [message.slice(4), 'a', ''])
    expect(await decryptMessage(code, 'request', changed)).toStrictEqual({});
});

test("the URL's fragment holds the code, and a shortened one is rejected", () => {
  const { hash: fragment } = new URL(pairingUrl('https://example.org/sync', code));
  expect(parseFragment(fragment)).toEqual(code);
  expect(parseFragment(fragment.slice(0, -1))).toBeUndefined();
});

const REQUEST = {
  client_id: 'a2270f727f45f648',
  scope: 'profile https://identity.mozilla.com/apps/oldsync https://identity.mozilla.com/tokens/session',
  state: 'c3RhdGU',
  code_challenge: 'c'.repeat(43),
  code_challenge_method: 'S256',
  access_type: 'offline',
  keys_jwk: 'a2V5',
  number: '012345',
};

test('a request loses the fields and scopes that a phone does not need', () => {
  const extras = { scope: `profile:write ${REQUEST.scope}`, keys_jwe: 'a..b.c.d', redirect_uri: 'https://example.org' };
  expect(parsePhoneRequest({ ...REQUEST, ...extras })).toEqual(REQUEST);
});

test.each([
  { client_id: '5882386c6d801776' },
  { client_id: ['a2270f727f45f648'] },
  { scope: 'profile https://identity.thunderbird.net/apps/sync' },
  { state: undefined },
  { code_challenge_method: 'plain' },
  { access_type: 'online' },
  { keys_jwk: '' },
  { number: '' },
  { number: '1' },
])('a request with %j is rejected', (change) => {
  expect(parsePhoneRequest({ ...REQUEST, ...change })).toBeUndefined();
});
