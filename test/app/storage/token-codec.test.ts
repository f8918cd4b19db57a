/** Tests the stored formats of tokens. The values are written out, because released versions read and write them too. */

import { describe, expect, test } from '@jest/globals';
import type { OneTimeTokenKind } from '../../../app/storage/records.ts';
import {
  decodeOrigin,
  decodeToken,
  encodeOrigin,
  encodeToken,
  parentTokenId,
  type SessionOrigin,
  shortLivedReason,
  type TokenContent,
} from '../../../app/storage/token-codec.ts';
import { accountOf, sessionOf } from './records.ts';

type Row = [name: string, payload: string | null, triesLeft: number, content: TokenContent];

const COMMON = { storedId: 'a1', uid: 'b2', sealedHawkKey: 'c3', generation: 4, createdAt: 5, deadAt: 6 };
const ID = '0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef';
const CHALLENGE = 'E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM';
const KEY_FETCH = { kind: 'keyFetchToken', bundle: 'beef', waitsFor: undefined, isPasswordOnly: false } as const;
const FORGOT = { kind: 'passwordForgotToken', sealedTokenAndCode: 'k1.c0de', triesLeft: 3 } as const;
const PENDING = { kind: 'pendingSession', reason: undefined, service: undefined } as const;

const decode = (kind: OneTimeTokenKind, payload: string | null, triesLeft = 0) =>
  decodeToken(kind, { ...COMMON, kind, payload, triesLeft });

describe('a one-time token', () => {
  const written: Row[] = [
    ['key fetch', 'beef', 0, KEY_FETCH],
    ['key fetch without a second factor', 'beef', 1, { ...KEY_FETCH, isPasswordOnly: true }],
    ['key fetch of a pending session', `beef.${ID}`, 0, { ...KEY_FETCH, waitsFor: ID }],
    ['key fetch of a short-lived session', `beef.${ID}`, 1, { ...KEY_FETCH, waitsFor: ID, isPasswordOnly: true }],
    ['key fetch without keys', null, 0, { ...KEY_FETCH, bundle: undefined }],
    ['password change', null, 0, { kind: 'passwordChangeToken' }],
    ['password forgot', 'k1.c0de.c38940622e63', 3, { ...FORGOT, typedEmail: 'É@b.c' }],
    ['password forgot with one try', 'k1.c0de.6140622e63', 1, { ...FORGOT, typedEmail: 'a@b.c', triesLeft: 1 }],
    ['reset', 'É@b.c', 0, { kind: 'accountResetToken', typedEmail: 'É@b.c' }],
    ['reset without an address', null, 0, { kind: 'accountResetToken', typedEmail: undefined }],
    ['pending session', null, 0, PENDING],
    ['pending session for a service', 'sync', 0, { ...PENDING, service: 'sync' }],
    ['pending session for an empty service', '', 0, { ...PENDING, service: '' }],
    ['pending pairing', 'phone_pairing', 0, { ...PENDING, reason: 'phone_pairing' }],
    ['pending password history', 'password_history', 0, { ...PENDING, reason: 'password_history' }],
    [
      'authorization code',
      `{"clientId":"5882386c6d801776","scope":"profile","codeChallenge":"${CHALLENGE}","keysJwe":"a.b","isOffline":true,"sessionStoredId":"${ID}","authAt":7}`,
      0,
      {
        kind: 'authorizationCode',
        grant: {
          clientId: '5882386c6d801776',
          scope: 'profile',
          codeChallenge: CHALLENGE,
          keysJwe: 'a.b',
          isOffline: true,
          sessionStoredId: ID,
          authAt: 7,
        },
      },
    ],
  ];
  const onlyRead: Row[] = [
    ['password forgot of the first release', 'k1.c0de', 3, { ...FORGOT, typedEmail: undefined }],
    ['password forgot without a payload', null, 3, { ...FORGOT, sealedTokenAndCode: '.', typedEmail: undefined }],
    ['key fetch with an unknown flag', 'beef', 2, KEY_FETCH],
  ];

  test.each(written)('is encoded: %s', (_name, payload, triesLeft, content) => {
    expect(encodeToken(content)).toStrictEqual({ kind: content.kind, payload, triesLeft });
  });

  test.each([...written, ...onlyRead])('is decoded: %s', (_name, payload, triesLeft, content) => {
    expect(decode(content.kind, payload, triesLeft)).toStrictEqual({ ...COMMON, ...content });
  });

  test.each([null, '', '{}'])('is not decoded as an authorization code with the payload %j', (payload) => {
    expect(() => decode('authorizationCode', payload)).toThrow(/JSON|clientId/);
  });

  test('is not decoded as another kind', () => {
    const record = { ...COMMON, kind: 'passwordChangeToken', payload: null, triesLeft: 0 } as const;
    expect(() => decodeToken('accountResetToken', record)).toThrow(
      'expected a stored accountResetToken, but got a passwordChangeToken',
    );
  });

  test.each([
    ['pendingSession', 'phone_pairing', 'phone_pairing'],
    ['pendingSession', 'password_history', 'password_history'],
    ['pendingSession', 'sync', undefined],
    ['pendingSession', null, undefined],
    ['accountResetToken', 'phone_pairing', undefined],
  ] as const)('of kind %s with the payload %j has the short-lived reason %s', (kind, payload, reason) => {
    expect(shortLivedReason(decode(kind, payload))).toBe(reason);
  });
});

describe("a session's origin", () => {
  const origins: [stored: string | undefined, origin: SessionOrigin | undefined][] = [
    [undefined, undefined],
    ['phone_pairing', { kind: 'shortLivedLogin', reason: 'phone_pairing' }],
    ['password_history', { kind: 'shortLivedLogin', reason: 'password_history' }],
    ['password-change', { kind: 'inheritedDevice' }],
    [ID, { kind: 'parentToken', storedId: ID }],
  ];

  test.each(origins)('is stored as %s for %j', (stored, origin) => {
    expect(encodeOrigin(origin)).toBe(stored);
    expect(decodeOrigin({ origin: stored })).toStrictEqual(origin);
  });

  test.each([
    [undefined, undefined, undefined],
    ['phone_pairing', 'phone_pairing', undefined],
    ['password_history', 'password_history', undefined],
    ['password-change', undefined, undefined],
    [ID, undefined, ID],
  ])('%s gives the short-lived reason %s and the parent token %s', (origin, reason, parentId) => {
    const session = sessionOf(1, accountOf(1), { origin });
    expect([shortLivedReason(session), parentTokenId(session)]).toEqual([reason, parentId]);
  });
});
