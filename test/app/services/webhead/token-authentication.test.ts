/** Tests the webhead's checks of tokens directly, because the dbwriter repeats them behind most routes. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { allClients } from '../../../../app/domain/oauth/clients.ts';
import { SYNC_SCOPE } from '../../../../app/domain/oauth/scopes.ts';
import { createTokenAuthentication } from '../../../../app/services/webhead/token-authentication.ts';
import {
  type CredentialChanges,
  type CredentialKind,
  type SeededUser,
  seedUser,
} from '../../../support/seeded-user.ts';
import { CONTEXT, openStoreFixture, PUBLIC_URL, type StoreFixture } from '../../../support/store-fixture.ts';

let fixture: StoreFixture;
let user: SeededUser;
beforeAll(async () => {
  fixture = await openStoreFixture();
  user = await seedUser(fixture);
});
afterAll(() => fixture.close());

const tokensAfter = (elapsedMs: number, skewSeconds?: number) =>
  createTokenAuthentication({
    reader: fixture.reader,
    clients: allClients([]),
    publicUrl: PUBLIC_URL,
    sessionIdleMs: 100_000,
    skewSeconds,
    now: () => fixture.clock.now + elapsedMs,
  });

async function requestWith(kind: CredentialKind, changes: CredentialChanges = {}) {
  return { ...(await user.add(kind, changes)).sign('/').proof, url: '/', ...CONTEXT };
}

const resultOf = (attempt: Promise<unknown>) =>
  attempt.then(
    () => 'accepted',
    (error: { code: string }) => error.code,
  );

async function authenticate(kind: CredentialKind, changes: CredentialChanges, elapsedMs = 0): Promise<string> {
  const tokens = tokensAfter(elapsedMs);
  const request = await requestWith(kind, changes);
  if (kind === 'sessionToken' || kind === 'refreshToken') return resultOf(tokens.sessionOrRefreshToken(request));
  if (kind === 'pendingSession') return resultOf(tokens.signIn(request, { expectsPending: true }));
  return resultOf(tokens.oneTimeToken(kind, request));
}

test.each<[CredentialKind, number]>([
  ['sessionToken', 100_000],
  ['refreshToken', 100_000],
  ['pendingSession', 899_999],
  ['passwordChangeToken', 899_999],
  ['accountResetToken', 899_999],
  ['passwordForgotToken', 3_599_999],
])('an unused %s is accepted for %d ms, unless it is revoked or of another generation', async (kind, ageMs) => {
  const { generation } = user.account;
  expect(await authenticate(kind, {}, ageMs)).toBe('accepted');
  expect(await authenticate(kind, {}, ageMs + 1)).toBe('INVALID_TOKEN');
  for (const flaw of [{ deadAt: fixture.clock.now }, { generation: generation - 1 }, { generation: generation + 1 }])
    expect(await authenticate(kind, flaw)).toBe('INVALID_TOKEN');
});

test.each<[CredentialKind, CredentialChanges]>([
  ['refreshToken', { scope: `profile ${SYNC_SCOPE}/tabs` }],
  ['refreshToken', { clientId: '00'.repeat(8) }],
  ['refreshToken', { clientId: null }],
  ['sessionToken', { clientId: '00'.repeat(8), scope: SYNC_SCOPE }],
])('a %s with %j is rejected', async (kind, changes) => {
  expect(await authenticate(kind, changes)).toBe('INVALID_TOKEN');
});

test.each([
  [-60_001, 'INVALID_TIMESTAMP'],
  [-60_000, 'accepted'],
  [60_000, 'accepted'],
  [60_001, 'INVALID_TIMESTAMP'],
])('strict Hawk with 60 s of skew gives a signature of age %d ms: %s', async (ageMs, result) => {
  expect(await resultOf(tokensAfter(ageMs, 60).session(await requestWith('sessionToken')))).toBe(result);
});

test('strict Hawk uses up a nonce only for its own token, and only with a valid signature', async () => {
  const { session } = tokensAfter(0, 60);
  const request = await requestWith('sessionToken');
  expect(await resultOf(session({ ...request, url: '/?other' }))).toBe('INVALID_SIGNATURE');
  expect(await resultOf(session(request))).toBe('accepted');
  expect(await resultOf(session(await requestWith('sessionToken')))).toBe('accepted');
  expect(await resultOf(session(request))).toBe('INVALID_NONCE');
});
