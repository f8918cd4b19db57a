/** Tests how the token server verifies tokens of 64 hex digits with an external accounts service. */

import { randomBytes } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { getGlobalDispatcher } from 'undici';
import { createOAuthAuthenticator } from '../../../../app/services/tokenserver/proofs/oauth.ts';
import { createPublishedKeys } from '../../../../app/services/tokenserver/proofs/published-keys.ts';
import { createVerificationLimit } from '../../../../app/services/tokenserver/proofs/remote-verification.ts';
import { type AccountsStandIn, startAccountsStandIn } from '../../../support/accounts-stand-in.ts';

const UID = 'ab'.repeat(16);
const KNOWN_KEY = 'cd';
const madeUp = () => randomBytes(32).toString('hex');

let accounts: AccountsStandIn;
/** Resolves to the user or the error code. */
let verify: (token: string, clientState?: string) => Promise<string>;
beforeEach(async () => {
  accounts = await startAccountsStandIn();
  const { url } = accounts;
  const limit = createVerificationLimit(() => 0);
  limit.noteAdmitted({ email: `${UID}@a`, clientState: KNOWN_KEY });
  for (let key = 0; key <= 10_000; key += 1) limit.noteAdmitted({ email: 'changes-keys@a', clientState: `key ${key}` });
  const authenticate = createOAuthAuthenticator({
    url,
    issuer: url,
    keys: createPublishedKeys(url).getKey,
    acceptsOpaqueTokens: true,
    limit,
    usersHost: 'a',
    agent: getGlobalDispatcher(),
    now: Date.now,
  });
  verify = (token, clientState = 'ef') =>
    authenticate(token, { keysChangedAt: 1n, clientState }).then(
      ({ email }) => email,
      ({ code }) => code,
    );
});
afterEach(() => {
  jest.restoreAllMocks();
  accounts.stop();
});

test('each token costs one call, whether it is valid or not', async () => {
  const tokens = [accounts.issueOpaque(UID), accounts.issueOpaque(UID, 'profile'), madeUp()];
  const expected = [`${UID}@a`, 'INVALID_CREDENTIALS', 'INVALID_CREDENTIALS'];
  expect(await Promise.all([...tokens, ...tokens].map((token) => verify(token)))).toEqual([...expected, ...expected]);
  expect(await Promise.all(tokens.map((token) => verify(token)))).toEqual(expected);
  expect(accounts.state.requests).toEqual(Array(3).fill('/v1/verify'));
});

test('a revoked token is rejected five minutes after its verification, even if it is in use', async () => {
  const clock = jest.spyOn(performance, 'now').mockReturnValue(1000);
  const token = accounts.issueOpaque(UID);
  await verify(token);
  accounts.state.failure = { status: 401, body: '{}' };
  const verifyAt = async (time: number) => {
    clock.mockReturnValue(time);
    // The cache keeps its last reading of the clock until a timer of 1 ms has fired.
    await wait(1);
    return verify(token);
  };
  expect([await verifyAt(301_000), await verifyAt(301_001)]).toEqual([`${UID}@a`, 'INVALID_CREDENTIALS']);
});

test('after a key change, only the new client state bypasses the shared verification limit', () => {
  const limit = createVerificationLimit(() => 0);
  for (const clientState of ['old', 'new']) limit.noteAdmitted({ email: `${UID}@a`, clientState });
  for (let sent = 0; sent < 30; sent += 1) limit.mayCall('');
  expect([limit.mayCall('old'), limit.mayCall('new')]).toEqual([false, true]);
});

test.each(['ab'.repeat(31), 'ab'.repeat(33), 'xy'.repeat(32)])('%s is rejected without a call', async (token) =>
  expect([await verify(token), accounts.state.requests]).toEqual(['INVALID_CREDENTIALS', []]),
);

test.each([
  { status: 503, body: '' },
  { status: 403, body: '{}' },
  { status: 406, body: '' },
  { status: 429, body: '{"errno":114}' },
  { status: 404, body: '{}' },
  { status: 302, body: '' },
  { status: 400, body: '<html>a proxy</html>' },
  { status: 200, body: '<html>maintenance</html>' },
])('%j does not make a token invalid, and is not cached', async (failure) => {
  const token = accounts.issueOpaque(UID);
  accounts.state.failure = failure;
  expect(await verify(token)).toBe('ISSUER_UNAVAILABLE');
  accounts.state.failure = undefined;
  expect(await verify(token)).toBe(`${UID}@a`);
});

test("made-up tokens cause 30 calls, and do not use up an admitted user's", async () => {
  for (let sent = 0; sent < 100; sent += 1)
    expect(await verify(madeUp())).toBe(sent < 30 ? 'INVALID_CREDENTIALS' : 'ISSUER_UNAVAILABLE');
  for (let sent = 0; sent < 20; sent += 1)
    expect(await verify(accounts.issueOpaque(UID), KNOWN_KEY)).toBe(sent < 10 ? `${UID}@a` : 'ISSUER_UNAVAILABLE');
  expect(accounts.state.requests).toHaveLength(40);
});
