/** Tests routing when the public URL has a path prefix. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';

let accounts: AccountsService;
beforeAll(async () => {
  accounts = await startAccountsService({ publicUrl: 'https://accounts.example/auth' });
});
afterAll(async () => {
  await accounts?.close();
});

const statusOf = async (method: 'GET' | 'POST', url: string) => (await accounts.app.inject({ method, url })).statusCode;

test.each([
  ['POST', '/auth/v1/get_random_bytes', 200],
  ['GET', '/auth/__version__', 200],
  ['GET', '/auth', 200],
  ['GET', '/auth/', 200],
  ['GET', '/auth/settings', 200],
  // Firefox resolves this path relative to a public URL without a trailing slash.
  ['GET', '/settings', 200],
  ['GET', '/auth/__heartbeat__', 200],
  ['GET', '/auth/__lbheartbeat__', 200],
  ['GET', '/auth/v0/anything', 410],
  // Firefox and token servers use the configured URL, while relying services use the host root.
  ['GET', '/auth/.well-known/fxa-client-configuration', 200],
  ['GET', '/auth/.well-known/openid-configuration', 200],
  ['GET', '/auth/.well-known/browserid', 200],
  ['GET', '/auth/.well-known/browserid/sign_in.html', 200],
  ['GET', '/.well-known/fxa-client-configuration', 200],
  ['GET', '/.well-known/browserid', 200],
  // Load balancer health checks do not use the prefix.
  ['GET', '/__lbheartbeat__', 200],
  ['POST', '/v1/get_random_bytes', 404],
] as const)('%s %s returns %i', async (method, url, status) => {
  expect(await statusOf(method, url)).toBe(status);
});

test('an email link redirects to its page without the prefix', async () => {
  const { headers } = await accounts.app.inject({ method: 'GET', url: '/auth/v1/verify_email?uid=1&code=2' });
  expect(headers['location']).toBe('http://accounts.example:9000/pages/v1/verify_email?uid=1&code=2');
});

test.each(['settings', 'pages', 'oauth/v1'])('the prefix may match the built-in path %s', async (path) => {
  const other = await startAccountsService({ publicUrl: `https://accounts.example/${path}` });
  const { statusCode } = await other.app.inject({ method: 'POST', url: `/${path}/v1/get_random_bytes` });
  await other.close();
  expect(statusCode).toBe(200);
});
