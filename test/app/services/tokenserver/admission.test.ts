/** Tests whom a token server admits if it is started with the settings of a box, by default with external accounts. */

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import type { FastifyInstance } from 'fastify';
import { openAccessFiles } from '../../../../app/box/external-accounts/access-files.ts';
import { makeAssertion, wellKnownKey } from '../../../../app/domain/browserid/assertion-maker.ts';
import { SYNC_SCOPE, THUNDERBIRD_SYNC_SCOPE } from '../../../../app/domain/oauth/scopes.ts';
import type { Environment } from '../../../../app/platform/settings/config.ts';
import { type AccountsStandIn, startAccountsStandIn } from '../../../support/accounts-stand-in.ts';
import { type BoxServices, openBoxServices, signIn } from '../../../support/box-services.ts';
import { keyIdAt } from '../../../support/sync-requests.ts';

const PUBLIC_ROUTES = /^(GET|HEAD) \/(|__lbheartbeat__|__heartbeat__|__version__|__error__)$/;
const NOT_ALLOWED = '401 new-users-disabled';
const REVOKED = '401 invalid-generation';
const INVALID = '401 invalid-credentials';
const OPEN = { TOKENSERVER_ALLOWED_USERS_FILE: undefined };

let accounts: AccountsStandIn;
let box: BoxServices;
let admin: Awaited<ReturnType<typeof signIn>>;
let defaultApp: FastifyInstance;
let app: FastifyInstance;
let listFile: string;
let testNumber = 0;
let ana: string;
let ben: string;

beforeAll(async () => {
  accounts = await startAccountsStandIn();
  box = await openBoxServices(accounts.url);
  listFile = join(box.folder, 'secrets/allowed-users.json');
  await box.start('dbwriter');
  admin = await signIn(await box.startAdmin());
  defaultApp = (await box.start('tokenserver')).app;
});
beforeEach(() => {
  app = defaultApp;
  testNumber += 1;
  ana = String(testNumber).padStart(32, 'a');
  ben = String(testNumber).padStart(32, 'b');
  allow(ana, ben);
});
afterAll(async () => {
  await box.stop();
  accounts.stop();
});

const allow = (...uids: string[]) => writeFileSync(listFile, JSON.stringify({ uids }), { mode: 0o600 });
const act = async (action: string, uid: string) => (await admin.call('users', { action, uid })).statusCode;

async function startWith(changes: Environment) {
  const settings = { TOKENSERVER_PORT: '0', TOKENSERVER_OAUTH_KEYS_FILE: undefined, ...changes };
  const server = await box.start('tokenserver', settings);
  ({ app } = server);
  return server;
}

async function request(authorization: string): Promise<string> {
  const response = await app.inject({ url: '/1.0/sync/1.5', headers: { authorization, 'x-keyid': keyIdAt(1) } });
  return response.statusCode === 200 ? 'admitted' : `${response.statusCode} ${response.json().status}`;
}
const sync = async (uid: string, claims = {}) => request(`Bearer ${await accounts.sign(uid, claims)}`);

test('each registered route that is not public rejects a request without credentials', async () => {
  const { routes } = await startWith({ TOKENSERVER_WEBHOOK_AUDIENCE: 'client' });
  const protectedRoutes = routes.filter(({ method, url }) => !PUBLIC_ROUTES.test(`${method} ${url}`));
  expect(protectedRoutes).toContainEqual({ method: 'POST', url: '/1.0/webhooks/fxa/events' });
  for (const { method, url } of protectedRoutes) {
    const { statusCode } = await app.inject({ method, url: url.replace(':application/:version', 'sync/1.5') });
    expect(`${method} ${url} ${statusCode}`).toMatch(/ 40[15]$/);
  }
});

describe('the allow list', () => {
  test.each([SYNC_SCOPE, THUNDERBIRD_SYNC_SCOPE])('applies at once to new and known users of %s', async (scope) => {
    const syncBoth = async () => [await sync(ana, { scope }), await sync(ben, { scope })];
    allow();
    expect(await syncBoth()).toEqual([NOT_ALLOWED, NOT_ALLOWED]);
    expect((await admin.call(`users?search=${ana}`)).json().users).toHaveLength(0);
    await act('allow', ana);
    expect(await syncBoth()).toEqual(['admitted', NOT_ALLOWED]);
    await act('allow', ben);
    expect(await syncBoth()).toEqual(['admitted', 'admitted']);
    await act('disallow', ana);
    expect(await syncBoth()).toEqual([NOT_ALLOWED, 'admitted']);
    expect([await act('disallow', ana), await act('allow', `${ana}a`)]).toEqual([409, 400]);
  });

  test('matches whole uids, in any spelling that an operator may write', async () => {
    allow(` ${ana.toUpperCase()}@accounts.example `, ben.slice(0, -1), `${ben}0`, '', '*');
    expect([await sync(ana), await sync(ben)]).toEqual(['admitted', NOT_ALLOWED]);
  });

  test('applies to opaque tokens', async () => {
    allow(ana);
    const results = await Promise.all([ana, ben].map((uid) => request(`Bearer ${accounts.issueOpaque(uid)}`)));
    expect(results).toEqual(['admitted', NOT_ALLOWED]);
  });

  test.each([undefined, '', '{"uids":', '{}', '{"uids":"*"}'])('admits no user if its content is %j', async (text) => {
    expect(await sync(ana)).toBe('admitted');
    if (text === undefined) rmSync(listFile);
    else writeFileSync(listFile, text);
    expect([await sync(ana), await sync(ben)]).toEqual(['503 internal-error', '503 internal-error']);
  });

  test('fails the health check while it is damaged, and is not overwritten', async () => {
    await startWith({});
    writeFileSync(listFile, '{"uids":');
    expect((await app.inject('/__heartbeat__')).statusCode).toBe(503);
    expect([await act('allow', ana), readFileSync(listFile, 'utf8')]).toEqual([500, '{"uids":']);
  });

  test('stops the next start if it is lost, instead of being replaced by an empty one', async () => {
    rmSync(listFile);
    await expect(openAccessFiles(box.folder, 'closed')).rejects.toThrow('Copy the allow list back');
  });

  test('holds up to 1,500 users, and is still readable then', async () => {
    allow(...Array.from({ length: 1499 }, (_, index) => String(index).padStart(32, '0')));
    expect([await act('allow', ana), await act('allow', ben), await sync(ana)]).toEqual([200, 409, 'admitted']);
  });
});

test.each([SYNC_SCOPE, THUNDERBIRD_SYNC_SCOPE])('retiring a user of %s blocks only their account', async (scope) => {
  expect(await act('retire', ana)).toBe(409);
  for (const uid of [ana, ben]) await sync(uid, { scope });
  expect(await act('retire', ana)).toBe(200);
  expect([await sync(ana), await sync(ana, { scope: THUNDERBIRD_SYNC_SCOPE })]).toEqual([REVOKED, REVOKED]);
  expect(await sync(ben, { scope })).toBe('admitted');
});

test('a token lasts an hour by default', async () => {
  const headers = { authorization: `Bearer ${await accounts.sign(ana)}`, 'x-keyid': keyIdAt(1) };
  expect((await app.inject({ url: '/1.0/sync/1.5?duration=3601', headers })).json().duration).toBe(3600);
});

test("with local accounts, a user's first token needs a live account and its current generation", async () => {
  await using cleanup = new AsyncDisposableStack();
  const localBox = cleanup.adopt(await openBoxServices(), ({ stop }) => stop());
  await localBox.start('dbwriter', { DBWRITER_PUBLIC_URL: accounts.url });
  const { url } = accounts;
  const urls = { TOKENSERVER_ACCOUNTS_URL: url, TOKENSERVER_OAUTH_URL: url, TOKENSERVER_KEYS_URL: url };
  ({ app } = await localBox.start('tokenserver', urls));
  const { call } = await signIn(await localBox.startAdmin());
  for (const account of ['a@example.org', 'b@example.org']) await call('accounts', { action: 'invite', account });
  const [live, deleted] = (await call('accounts')).json().users;
  await call('accounts', { action: 'delete', account: deleted.uid });
  expect(await sync(deleted.uid, { 'fxa-generation': deleted.createdAt })).toBe(REVOKED);
  expect(await sync(live.uid, { 'fxa-generation': live.createdAt - 1 })).toBe(REVOKED);
  expect(await sync(live.uid, { 'fxa-generation': live.createdAt })).toBe('admitted');
});

test('with new users disabled, only known users are admitted', async () => {
  await sync(ana);
  await startWith({ TOKENSERVER_NEW_USERS: 'false' });
  expect([await sync(ana), await sync(ben)]).toEqual(['admitted', NOT_ALLOWED]);
});

test("another issuer's token and an external password history token are rejected", async () => {
  expect([await sync(ana), await sync(ana, { iss: 'https://other.example' })]).toEqual(['admitted', INVALID]);
  for (const changes of [{ TOKENSERVER_KEYS_URL: accounts.url }, { TOKENSERVER_OAUTH_ISSUER: undefined }]) {
    await startWith(changes);
    expect(await sync(ana, { password_history_at: Date.now() + 1000 })).toBe(INVALID);
  }
});

test('by default, only JWTs that name the accounts service as their issuer are accepted', async () => {
  await startWith({ TOKENSERVER_OAUTH_ISSUER: undefined, TOKENSERVER_OAUTH_OPAQUE_TOKENS: undefined });
  expect([await sync(ana), await sync(ana, { iss: 'https://other.example' })]).toEqual(['admitted', INVALID]);
  expect(await request(`Bearer ${accounts.issueOpaque(ana)}`)).toBe(INVALID);
});

test.each([
  [{ TOKENSERVER_LOADTEST_KEY: 'well-known' }, '401 error'],
  [{ TOKENSERVER_BROWSERID: undefined }, INVALID],
  [{ TOKENSERVER_BROWSERID: undefined, TOKENSERVER_LOADTEST_KEY: 'well-known' }, 'admitted'],
])("with %p, the result of a load generator's assertion is %s", async (changes, expected) => {
  const audience = 'https://token.example.org';
  await startWith({ ...OPEN, ...changes, TOKENSERVER_PUBLIC_URL: audience });
  const issuer = 'loadtest.local';
  const key = wellKnownKey(issuer);
  const parties = { issuerKey: key, userKey: key, issuer, email: `${ana}@${issuer}`, audience };
  expect(await request(`BrowserID ${makeAssertion({ ...parties, expiresAt: Date.now() + 600_000 })}`)).toBe(expected);
});
