/** Tests the pages' paths and security headers. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { pageHtml } from '../../../../app/services/webhead/pages/html.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';

const BROWSER = { accept: 'text/html,application/xhtml+xml,*/*;q=0.8' };

let accounts: AccountsService;
beforeAll(async () => {
  accounts = await startAccountsService({ hasPairing: false });
});
afterAll(() => accounts.close());

test.each([
  '/',
  '/?context=oauth_webchannel_v1&action=email',
  '/authorization?client_id=1',
  '/oauth',
  '/oauth/force_auth',
  '/signin',
  '/settings',
  '/settings/clients',
  '/connect_another_device',
  '/pair',
  '/pages/',
  '/pages/reset_password',
])('%s is a page that forbids framing, cross-origin resources and referrers', async (url) => {
  const { statusCode, headers, body } = await accounts.app.inject({ url, headers: BROWSER });
  expect([statusCode, headers['content-type']]).toEqual([200, 'text/html; charset=utf-8']);
  expect(headers).toMatchObject({
    'x-frame-options': 'DENY',
    'referrer-policy': 'no-referrer',
    'cache-control': 'no-store',
    'cross-origin-opener-policy': 'same-origin',
  });
  const policy = new Map(
    String(headers['content-security-policy'])
      .split('; ')
      .map((rule) => [rule.split(' ')[0], rule.split(' ').slice(1).join(' ')]),
  );
  for (const name of ['default-src', 'frame-ancestors', 'base-uri', 'form-action'])
    expect(policy.get(name)).toBe("'none'");
  for (const name of ['script-src', 'style-src', 'connect-src']) expect(policy.get(name)).toBe("'self'");
  expect(policy.get('img-src')).toBe("'self' data:");
  // The query string is never reflected.
  expect(body).not.toContain('client_id');
});

test('the root returns version JSON to non-browser clients', async () => {
  const { body, headers } = await accounts.app.inject({ url: '/', headers: { accept: '*/*' } });
  expect(JSON.parse(body)).toHaveProperty('version');
  expect(headers['vary']).toContain('accept');
});

test('assets are gzipped if the client accepts it', async () => {
  const url = '/pages/assets/avatar.svg';
  const packed = await accounts.app.inject({ url, headers: { 'accept-encoding': 'gzip, br' } });
  const plain = await accounts.app.inject({ url });
  expect([packed.headers['content-encoding'], plain.headers['content-encoding']]).toEqual(['gzip', undefined]);
  expect(plain.body).toMatch(/^<svg/);
});

test.each([
  ['/connect_another_device?email=ana%40example.org', 'connect'],
  ['/pair?entrypoint=send-tab', 'connect'],
  ['/pages/connect', 'connect'],
  ['/pair/supp?client_id=1', 'account'],
])('%s is the %s page', async (url, page) =>
  expect((await accounts.app.inject({ url, headers: BROWSER })).body).toContain(`data-page="${page}"`),
);

test('without pairing, no page offers it and its routes do not exist', async () => {
  const { body } = await accounts.app.inject({ url: '/pages/connect', headers: BROWSER });
  expect(body).not.toContain('/pair"');
  expect((await accounts.app.inject({ url: `/v1/pairing/status?id=${'a'.repeat(22)}` })).statusCode).toBe(404);
});

test.each(['/pages/', '/pages/connect', '/pair'])('%s escapes an ampersand in the public URL', async (path) => {
  const { app, close } = await startAccountsService({ publicUrl: 'https://example.org/a&copy' });
  try {
    const { body } = await app.inject({ url: `/a&copy${path}`, headers: BROWSER });
    expect(body).toContain('data-url="https://example.org/a&amp;copy"');
    expect(body).not.toContain('a&copy');
  } finally {
    await close();
  }
});

test('with pairing, the connect and account pages link to it, and only its two pages load its script', async () => {
  const { app, service, close } = await startAccountsService({ hasPairing: true });
  const html = async (url: string) => (await app.inject({ url, headers: BROWSER })).body;
  try {
    for (const url of ['/pages/connect', '/settings'])
      expect(await html(url)).toContain(`href="${service.publicUrl}/pair"`);
    for (const url of ['/pair', '/pair/supp']) expect(await html(url)).toContain('/pairing.js');
    for (const url of ['/', '/pages/connect', '/pair/other']) expect(await html(url)).not.toContain('/pairing.js');
  } finally {
    await close();
  }
});

test('without a password history, its page does not exist, and the account page does not mention it', async () => {
  expect((await accounts.app.inject({ url: '/pages/password_history', headers: BROWSER })).statusCode).toBe(404);
  expect((await accounts.app.inject({ url: '/pages/', headers: BROWSER })).body).not.toMatch(/password.history/i);
});

test.each([
  [{ canChangeEmail: true, hasMail: true }, ['change-email', 'request-email']],
  [{ canChangeEmail: true, hasMail: false }, ['change-email']],
  [{ canChangeEmail: true, hasMail: true, hasSignUp: false }, ['change-email']],
  [{ canChangeEmail: false, hasMail: true }, []],
])('with %j, the forms that change the address are %j', (features, forms) => {
  const site = { publicUrl: 'https://a.example', redirectDomain: 'a.example', base: '/pages' };
  const files = { script: 'a.js', style: 'a.css', passwords: 'a.txt' };
  const others = { hasSignUp: true, hasPairing: false, passwordHistoryDays: 0 };
  const html = pageHtml({ page: 'account', language: 'en', ...site, ...files, ...others, ...features });
  expect([...html.matchAll(/<form id="(\w+-email)"/g)].map(([, id]) => id)).toEqual(forms);
});
