/** Tests the OAuth client registry and the scopes that each client is granted. */

import { describe, expect, test } from '@jest/globals';
import { decideScope } from '../../../../app/domain/oauth/authorization.ts';
import { addedClients, allClients } from '../../../../app/domain/oauth/clients.ts';

const SYNC = 'https://identity.mozilla.com/apps/oldsync';
const VPN = 'https://identity.mozilla.com/apps/vpn';
const ANDROID = 'a2270f727f45f648';
const THUNDERBIRD = '8269bacd7bbc7f80';
const THUNDERBIRD_SYNC = 'https://identity.thunderbird.net/apps/sync';
const LOCKWISE = 'e7ce535d93522896';
const NOTES = { id: 'ab'.repeat(8), name: 'Notes', redirectUri: 'https://notes.example/', scope: 'profile' };

const read = (...clients: readonly object[]) => allClients(addedClients.parse(JSON.stringify(clients)));
const scopeOf = (clientId: string, scope: string, clients = read(NOTES)) => {
  const judged = decideScope(clients, { clientId, scope });
  return judged.refusal ?? judged.scope;
};

describe('a browser', () => {
  test('gets the supported subset of its requested scopes', () => {
    expect(scopeOf(ANDROID, `profile ${VPN} ${SYNC}`)).toBe(`profile ${SYNC}`);
    expect(scopeOf(ANDROID, VPN)).toBe('INVALID_SCOPES');
  });

  test('gets the Sync scopes by default', () => expect(scopeOf(ANDROID, '')).toBe(`profile ${SYNC}`));

  test("gets only its own application's Sync scope", () => {
    expect(scopeOf(THUNDERBIRD, '')).toBe(`profile ${THUNDERBIRD_SYNC}`);
    expect(scopeOf(THUNDERBIRD, SYNC)).toBe('INVALID_SCOPES');
    expect(scopeOf(ANDROID, `profile ${THUNDERBIRD_SYNC}`)).toBe('profile');
  });

  test('added by the operator behaves like a built-in one', () => {
    const channel = 'urn:ietf:wg:oauth:2.0:oob:oauth-redirect-webchannel';
    const clients = read({ ...NOTES, redirectUri: channel, scope: `profile ${SYNC}`, isBrowser: true });
    expect(scopeOf(NOTES.id, `${VPN} ${SYNC}`, clients)).toBe(SYNC);
  });
});

describe('a non-browser client', () => {
  test('is rejected if any scope is not allowed', () =>
    expect(scopeOf(NOTES.id, `profile ${SYNC}`)).toBe('INVALID_SCOPES'));

  test('gets its registered scopes by default', () => expect(scopeOf(NOTES.id, '')).toBe('profile'));
});

test('a configured client overrides a built-in one and inherits isBrowser', () => {
  const clients = read({ ...NOTES, id: LOCKWISE });
  expect(clients.get(LOCKWISE)).toEqual({ ...NOTES, id: LOCKWISE, isBrowser: true });
});

test.each([
  ['a Firefox client id', [{ ...NOTES, id: ANDROID }]],
  ['a duplicate id', [NOTES, NOTES]],
  ['an empty scope', [{ ...NOTES, scope: '' }]],
])('rejects a client list with %s', (_what, clients) =>
  expect(addedClients.safeParse(JSON.stringify(clients)).success).toBe(false),
);
