/** Tests when the token server fetches an accounts service's keys, and what it does if that fails. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { getGlobalDispatcher } from 'undici';
import { createLogger } from '../../../../app/platform/log.ts';
import { createOAuthAuthenticator } from '../../../../app/services/tokenserver/proofs/oauth.ts';
import { type AccountsStandIn, startAccountsStandIn } from '../../../support/accounts-stand-in.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const UID = 'ab'.repeat(16);
const DOWN = { status: 503, body: '' };

let accounts: AccountsStandIn;
let now: number;
let file: string;
beforeEach(async () => {
  accounts = await startAccountsStandIn();
  file = join(tempDir(), 'keys.json');
  now = Date.now();
  jest.spyOn(Date, 'now').mockImplementation(() => now);
});
afterEach(() => {
  jest.restoreAllMocks();
  accounts.stop();
});

/** Returns a function that resolves to `accepted` or the error code. */
function startServer(url = accounts.url) {
  const keysFile = { file, log: createLogger({ service: 'test', write: () => undefined }) };
  const options = { url, issuer: accounts.url, keysFile, usersHost: 'a', agent: getGlobalDispatcher(), now: () => now };
  const authenticate = createOAuthAuthenticator(options);
  return async (token: string | Promise<string>) =>
    authenticate(await token, { keysChangedAt: 1n, clientState: 'ab' }).then(
      () => 'accepted',
      ({ code }) => code,
    );
}

test.each([
  ['up', undefined, 'INVALID_CREDENTIALS'],
  ['down', DOWN, 'ISSUER_UNAVAILABLE'],
])('unknown keys cause three fetches, then four a minute, while the service is %s', async (_, failure, expected) => {
  const verify = startServer();
  accounts.state.failure = failure;
  for (let second = 0; second <= 61; second += 1, now += 1000)
    expect(await Promise.all(['a', 'b'].map((kid) => verify(accounts.sign(UID, {}, kid + second))))).toEqual([
      expected,
      expected,
    ]);
  expect(accounts.state.requests).toEqual(Array(7).fill('/v1/jwks'));
});

test('a new key works at once, and the withdrawn one no longer', async () => {
  const verify = startServer();
  const old = await accounts.sign(UID);
  expect(await verify(old)).toBe('accepted');
  await accounts.rotate();
  expect([await verify(accounts.sign(UID)), await verify(old)]).toEqual(['accepted', 'INVALID_CREDENTIALS']);
});

test('a withdrawn key is rejected after ten minutes', async () => {
  const verify = startServer();
  const old = await accounts.sign(UID);
  await verify(old);
  await accounts.rotate();
  now += 600_001;
  expect(await verify(old)).toBe('INVALID_CREDENTIALS');
});

test.each([
  DOWN,
  { status: 429, body: '{}' },
  { status: 302, body: '' },
  { status: 200, body: '<html>maintenance</html>' },
  { status: 200, body: '{}' },
  { status: 200, body: '{"keys":[]}' },
])('known keys outlast %j and a restart, and unknown ones are not called invalid', async (failure) => {
  await startServer()(accounts.sign(UID));
  accounts.state.failure = failure;
  for (const verify of [startServer(), startServer()])
    expect([await verify(accounts.sign(UID)), await verify(accounts.sign(UID, {}, 'new'))]).toEqual([
      'accepted',
      'ISSUER_UNAVAILABLE',
    ]);
});

test('stored keys are ignored if they are damaged, or of another server', async () => {
  await startServer()(accounts.sign(UID));
  expect(await startServer(`${accounts.url}/other`)(accounts.sign(UID))).toBe('ISSUER_UNAVAILABLE');
  writeFileSync(file, '{');
  expect(await startServer()(accounts.sign(UID))).toBe('accepted');
});
