/** Tests the limits of scopes, authorization requests, access tokens and lineages. */

import { expect, test } from '@jest/globals';
import { decideAuthorization, decideRefreshScope } from '../../../../app/domain/oauth/authorization.ts';
import { checkRedemption, deriveRefreshToken } from '../../../../app/domain/oauth/authorization-code.ts';
import { addedClients, allClients } from '../../../../app/domain/oauth/clients.ts';
import { lineageFrom } from '../../../../app/domain/oauth/holders.ts';
import { isGranted, parseScopes, SYNC_SCOPE } from '../../../../app/domain/oauth/scopes.ts';

const NOTES = {
  id: '0123456789abcdef',
  name: 'Notes',
  redirectUri: 'https://notes.example/back',
  scope: 'profile notes',
  isBrowser: false,
};
/** From RFC 7636, appendix B. */
const PKCE = {
  codeVerifier: 'dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk',
  codeChallenge: 'E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM',
};

test.each([
  ['profile', 'profile:email', true],
  ['profile:write', 'profile:email', true],
  ['profile:write', 'profile:write', true],
  ['profile', 'profile:write', false],
  ['profile', 'profile:email:write', false],
  ['profile', 'profiles', false],
  ['profile', 'other:profile', false],
  ['profile:email', 'profile', false],
  ['profile:email', 'profile:uid', false],
  ['profile:write:email', 'profile:email', false],
  [SYNC_SCOPE, `${SYNC_SCOPE}:tabs`, false],
  [SYNC_SCOPE, `${SYNC_SCOPE}/tabs`, false],
])('the scope %s grants %s: %s', (granted, scope, expected) => {
  expect(isGranted(scope, [granted])).toBe(expected);
});

test('a scope list has 1 to 16 names of at most 128 printable characters', () => {
  const names = (count: number) => Array.from({ length: count }, (_, index) => `s${index}`).join(' ');
  expect([names(16), 'a'.repeat(128), 'a  a'].map((text) => parseScopes(text)?.length)).toEqual([16, 1, 1]);
  expect(['', names(17), 'a'.repeat(129), 'a b"', 'a\\', 'a\tb'].filter(parseScopes)).toEqual([]);
});

test.each([
  ['', 'profile'],
  ['profile:uid', 'profile:uid'],
  ['profile notes', undefined],
  ['profile withdrawn', undefined],
])('a refresh for %j gets %j, within both the grant and the client', (requested, expected) => {
  expect(decideRefreshScope(NOTES, { granted: 'profile withdrawn', requested })).toBe(expected);
});

test.each<[object, string | undefined]>([
  [{}, undefined],
  [{ redirectUri: 'https://notes.example/back/other' }, 'INCORRECT_REDIRECT_URI'],
  [{ redirectUri: 'https://notes.example/' }, 'INCORRECT_REDIRECT_URI'],
  [{ redirectUri: '' }, 'INCORRECT_REDIRECT_URI'],
  [{ responseType: 'code token' }, 'INVALID_RESPONSE_TYPE'],
  [{ codeChallenge: undefined }, 'MISSING_PKCE_PARAMETERS'],
  [{ codeChallengeMethod: undefined }, 'MISSING_PKCE_PARAMETERS'],
  [{ codeChallengeMethod: 'plain' }, 'MISSING_PKCE_PARAMETERS'],
  [{ acrValues: 'AAL10' }, 'UNSUPPORTED_ACR_VALUES'],
])('an authorization request with %p is refused with %s', (changes, refusal) => {
  const request = { ...NOTES, ...PKCE, clientId: NOTES.id, responseType: 'code', codeChallengeMethod: 'S256' };
  expect(decideAuthorization(allClients([NOTES]), { ...request, ...changes }).refusal).toBe(refusal);
});

test.each([
  ['http://localhost:8080/', true],
  ['http://127.0.0.1/', true],
  ['http://[::1]/', true],
  ['org.example.notes:/back', true],
  ['http://localhost.example/', false],
  ['https://notes.example/#back', false],
  ['https://user@notes.example/', false],
  ['https://:password@notes.example/', false],
  ['javascript:void(0.1)', false],
])('a client may register the redirect URI %s: %s', (redirectUri, expected) => {
  expect(addedClients.safeParse(JSON.stringify([{ ...NOTES, redirectUri }])).success).toBe(expected);
});

test('a PKCE challenge is not its own verifier', () => {
  const grant = { ...PKCE, clientId: NOTES.id, scope: 'profile', isOffline: false };
  expect(checkRedemption(grant, grant)).toBeUndefined();
  expect(checkRedemption(grant, { ...grant, codeVerifier: PKCE.codeChallenge })).toBe('wrong-verifier');
});

test('a refresh token is derived from both the code and the seed', () => {
  expect(deriveRefreshToken({ code: 'aa', seed: 'bb' })).toBe(
    'b812fbee8d4c14366913c1521d9955bb7f4e1d83c87f7e338466c8bd2361339c',
  );
});

test('a lineage stops growing at eight holders', () => {
  expect(lineageFrom({ storedId: 's', lineage: '1 2 3 4 5 6 7' }, '8')).toBe('1 2 3 4 5 6 7 8');
  expect(lineageFrom({ storedId: 's', lineage: '1 2 3 4 5 6 7 8' }, '9')).toBe('1 2 3 4 5 6 7 8');
});
