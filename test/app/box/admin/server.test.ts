/** Tests that every route that the admin server registers requires a session, and what the routes change. */

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import type { Account } from '../../../../app/box/admin/api.ts';
import {
  type AdminServer,
  type BoxServices,
  openBoxServices,
  type Route,
  signIn,
} from '../../../support/box-services.ts';

const PUBLIC_ROUTES = /^((GET|HEAD) \/admin\/?|POST \/admin\/api\/(token|sign-in))$/;
const SIGN_OUT: Route = { method: 'POST', url: '/admin/api/sign-out' };
const STATUS: Route = { method: 'GET', url: '/admin/api/status' };

let now = 1_700_000_000_000;
let box: BoxServices;
let server: AdminServer;
let admin: Awaited<ReturnType<typeof signIn>>;
beforeAll(() => void jest.spyOn(Date, 'now').mockImplementation(() => now));
afterAll(() => void jest.restoreAllMocks());

function useBox(accountsUrl?: string): void {
  beforeAll(async () => {
    box = await openBoxServices(accountsUrl);
    await box.start('dbwriter');
    server = await box.startAdmin();
    admin = await signIn(server);
  });
  afterAll(() => box.stop());
}

const send = (route: Route, session: string) =>
  server.app.inject({ ...route, headers: { authorization: `Bearer ${session}` } });

describe.each([
  ['local accounts', undefined, '/admin/api/accounts'],
  ['external accounts', 'https://accounts.example', '/admin/api/users'],
])('with %s, each route that is not public', (_mode, accountsUrl, listUrl) => {
  useBox(accountsUrl);
  function protectedRoutes(): readonly Route[] {
    const routes = server.routes.filter(({ method, url }) => !PUBLIC_ROUTES.test(`${method} ${url}`));
    const lists = routes.filter(({ method, url }) => method === 'GET' && /\/(accounts|users)$/.test(url));
    expect(lists.map(({ url }) => url)).toEqual([listUrl]);
    return routes;
  }
  const bearerAfter = async (change: (session: string) => unknown) => {
    const session = await admin.newSession();
    await change(session);
    return { authorization: `Bearer ${session}` };
  };
  const wait = (ms: number) => {
    now += ms;
  };

  test('runs in the last millisecond of a session', async () => {
    for (const route of protectedRoutes()) {
      const { statusCode } = await server.app.inject({ ...route, headers: await bearerAfter(() => wait(1_799_999)) });
      // A route may reject the missing body, or say that its feature is off.
      expect([route, String(statusCode)]).toEqual([route, expect.stringMatching(/200|400|409/)]);
    }
  });

  test.each<[string, () => Promise<Record<string, string>>]>([
    ['no credentials', async () => ({})],
    ['the token instead of a session', async () => ({ authorization: `Bearer ${admin.token}` })],
    ['a session in a cookie', async () => ({ cookie: `session=${await admin.newSession()}` })],
    ['a session with another scheme', async () => ({ authorization: `Basic ${await admin.newSession()}` })],
    ['a session that signed out', () => bearerAfter((session) => send(SIGN_OUT, session))],
    ['a session that has just expired', () => bearerAfter(() => wait(1_800_000))],
  ])('rejects %s', async (_what, createHeaders) => {
    for (const route of protectedRoutes()) {
      const { statusCode, headers } = await server.app.inject({ ...route, headers: await createHeaders() });
      expect([route, statusCode, headers['www-authenticate']]).toEqual([route, 401, 'Bearer']);
    }
  });

  test("has a fixed path below /admin, which a proxy's access rule matches", () => {
    for (const { url } of protectedRoutes()) expect(url).toMatch(/^\/admin\/api\/[a-z/-]+$/);
  });
});

describe('the admin server', () => {
  useBox();

  test('rejects a wrong token and a used link, and accepts the token as it is pasted', async () => {
    const responses = [
      await admin.call('sign-in', { token: '' }),
      await admin.call('sign-in', { token: admin.token.slice(0, -1) }),
      await admin.call('sign-in', { token: await admin.newSession() }),
      await admin.call('token', { code: admin.code }),
      await admin.call('token', { code: admin.token }),
      await admin.call('sign-in', { token: ` ${admin.token.toUpperCase()}\n` }),
    ];
    expect(responses.map(({ statusCode }) => statusCode)).toEqual([403, 403, 403, 403, 403, 200]);
  });

  test.each([
    [4096, 403],
    [4097, 413],
  ])('responds to a sign-in of %i bytes with %i', async (bytes, status) =>
    expect((await admin.call('sign-in', { token: 'a'.repeat(bytes - '{"token":""}'.length) })).statusCode).toBe(status),
  );

  test('rejects a request whose body arrives after its sign-out, and keeps the other sessions', async () => {
    const session = await admin.newSession();
    async function* slowBody() {
      await send(SIGN_OUT, session);
      yield '{}';
    }
    const headers = { authorization: `Bearer ${session}`, 'content-type': 'application/json' };
    const body = Readable.from(slowBody());
    const late = await server.app.inject({ method: 'POST', url: '/admin/api/accounts', headers, body });
    expect([late.statusCode, (await admin.call('status')).statusCode]).toEqual([401, 200]);
  });

  test('lets no other origin read, frame or cache a response', async () => {
    await using listening = createServer(server.service.listener).listen(0, '127.0.0.1');
    await once(listening, 'listening');
    const origin = `http://127.0.0.1:${(listening.address() as AddressInfo).port}`;
    const headers = { origin: 'https://other.example', 'access-control-request-method': 'POST' };
    const unrouted = [
      { method: 'OPTIONS', url: '/admin/api/sign-in' },
      { method: 'GET', url: '/admin/%zz' },
    ];
    for (const { method, url } of [...server.routes, ...unrouted]) {
      const response = await fetch(origin + url, { method, headers });
      await response.text();
      expect([...response.headers.keys()].join()).not.toMatch(/access-control|cookie/);
      expect(Object.fromEntries(response.headers)).toMatchObject({
        'cache-control': 'no-store',
        'content-security-policy': expect.stringMatching(/^default-src 'none';.* frame-ancestors 'none'/),
        'cross-origin-opener-policy': 'same-origin',
        'cross-origin-resource-policy': 'same-origin',
        'referrer-policy': 'no-referrer',
        'x-content-type-options': 'nosniff',
        'x-frame-options': 'DENY',
      });
    }
  });

  test('lets the page run only its own script, and connect only to its own origin', async () =>
    expect((await server.app.inject('/admin')).headers['content-security-policy']).toMatch(
      /script-src 'sha256-\S+'; style-src 'sha256-\S+'; connect-src 'self';.* form-action 'none'; base-uri 'none';/,
    ));

  test('changes only the account whose uid is named', async () => {
    const act = (action: string, account?: string) => admin.call('accounts', { action, account });
    const list = async (): Promise<Account[]> => (await admin.call('accounts')).json().users;
    for (const email of ['ana@example.org', 'ben@example.org']) await act('invite', email);
    const [ana, ben] = await list();
    expect((await act('delete', 'ana@example.org')).statusCode).toBe(400);
    expect((await act('invite', 'Cy <cy@example.org>')).statusCode).toBe(400);
    await act('lock', ana?.uid);
    expect(await list()).toEqual([expect.objectContaining({ state: 'locked' }), ben]);
    expect((await act('reset-link', ana?.uid)).statusCode).toBe(409);
    await act('unlock', ana?.uid);
    expect(await list()).toEqual([{ ...ana, invitationExpiresAt: null }, ben]);
    await act('delete', ana?.uid);
    expect(await list()).toEqual([ben]);
  });
});

describe('with a damaged token file', () => {
  useBox();

  test("nothing is served, and only a session learns the file's name", async () => {
    writeFileSync(join(box.folder, 'admin-token.json'), '{');
    const responses = [
      await admin.call('sign-in', { token: admin.token }),
      await send(STATUS, 'unknown'),
      await admin.call('status'),
    ];
    expect(responses.map(({ statusCode, body }) => [statusCode, body.includes('admin-token.json')])).toEqual([
      [500, false],
      [401, false],
      [500, true],
    ]);
  });
});
