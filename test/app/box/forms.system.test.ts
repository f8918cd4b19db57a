/** Tests that a box behaves the same in one process and in separate processes, with all traffic on its main port. */

import { once } from 'node:events';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
// @ts-expect-error it has no types
import { client as hawk } from '@hapi/hawk';
import { afterAll, afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { Agent, request } from 'undici';
import { findPorts } from '../../../app/box/network/ports.ts';
import { type AccountsClient, createAccountsClient } from '../../../app/client/client.ts';
import { pendingSecrets, signingSecretSchema } from '../../../app/domain/assignments/signing-secret.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { until } from '../../../tools/waiting.ts';
import { findAccess } from '../../releases/users.ts';
import { startAccountsStandIn } from '../../support/accounts-stand-in.ts';
import { piclIdp } from '../../support/cli/picl-idp.ts';
import { keyIdAt } from '../../support/sync-requests.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(120_000);

const ANA = { email: 'ana@example.org', password: 'a long password', preVerified: true };
const FORMS: [string, string[]][] = [
  ['one process', []],
  ['separate processes', ['--separate-processes']],
];

let ports: Record<'main' | 'metrics' | 'unused' | 'storage', number>;
let box: TestBox;
/** An outbound proxy that no request may use. */
const proxied: string[] = [];
const outboundProxy = createServer(({ url = '' }, response) => response.end(String(proxied.push(url))));
outboundProxy.on('connect', ({ url = '' }, socket) => socket.end(String(proxied.push(url))));

beforeAll(async () => {
  ports = await findPorts({ main: 0, metrics: 0, unused: 0, storage: 0 });
  await once(outboundProxy.listen(0, '127.0.0.1'), 'listening');
});
afterEach(() => box?.stop({ keepData: true }));
afterAll(() => void outboundProxy.close());

async function start(dataFolder: string, parameters: readonly string[], environment = {}): Promise<void> {
  const proxy = `http://127.0.0.1:${(outboundProxy.address() as AddressInfo).port}`;
  const variables = { HTTP_PROXY: proxy, HTTPS_PROXY: proxy, NODE_USE_ENV_PROXY: '1', NO_PROXY: '', no_proxy: '' };
  const portOptions = ['--port', ports.main, '--token-port', 0, '--storage-port', ports.storage].map(String);
  box = await startBox({
    dataFolder,
    parameters: [...portOptions, '--no-mail', ...parameters],
    environment: { ...variables, http_proxy: proxy, https_proxy: proxy, ...environment },
  });
}

/** Sends every request to the main port, whatever its URL, as a proxy with one rule does. */
const viaMainPort = (async (url: string, { method, headers, body }: RequestInit = {}) => {
  const { pathname, search } = new URL(url);
  const ca = box.certificate && readFileSync(join(box.dataFolder, 'https/authority.pem'));
  const dispatcher = new Agent({ connect: { ca } });
  const target = `${ca ? 'https' : 'http'}://127.0.0.1:${ports.main}${pathname}${search}`;
  const response = await request(target, { dispatcher, method, headers: new Headers(headers), body: body as string });
  const init = { status: response.statusCode, headers: response.headers as Record<string, string> };
  return new Response(await response.body.text().finally(() => dispatcher.destroy()), init);
}) as typeof fetch;

async function openStorage(accessToken: string, rotated = 1_700_000_000_000) {
  const headers = { authorization: `Bearer ${accessToken}`, 'x-keyid': keyIdAt(rotated) };
  const response = await viaMainPort(box.tokensUrl, { headers });
  expect(response.status).toBe(200);
  const { id, key, api_endpoint } = (await response.json()) as Record<string, string>;
  const send = (method: string, body?: string) => {
    const url = new URL(`${api_endpoint}/storage/tabs/a`).href;
    const { header } = hawk.header(url, method, { credentials: { id, key, algorithm: 'sha256' } });
    return viaMainPort(url, { method, body, headers: { authorization: header, 'content-type': 'application/json' } });
  };
  return {
    upload: async (payload: string) => (await send('PUT', JSON.stringify({ payload }))).status,
    download: async () => ((await (await send('GET')).json()) as { payload?: string }).payload,
  };
}

const accountsClient = () => createAccountsClient({ url: box.accountsUrl, fetch: viaMainPort });

async function openStorageOf(client: AccountsClient, sessionToken: string) {
  const { accessToken, rotated } = await findAccess(client, sessionToken);
  return openStorage(accessToken, rotated);
}

test.each([
  ['/família/семья', ['--admin']],
  ['/fam%C3%ADlia%20x', ['--separate-processes']],
])('a user syncs and opens the pages below the path %s, with %j', async (path, options) => {
  const url = `http://127.0.0.1:${ports.main}${path}`;
  await start(tempDir(), [...options, '--url', url]);
  const { sessionToken } = await accountsClient().createAccount(ANA);
  const storage = await openStorageOf(accountsClient(), sessionToken);
  expect(await storage.upload('sealed')).toBe(200);
  const pages = ['/.well-known/fxa-client-configuration', '/__heartbeat__', '/pair', '/pages', '/v1/verify_email'];
  if (options.includes('--admin')) pages.push('/admin');
  for (const page of pages) expect([page, (await fetch(url + page)).status]).toEqual([page, 200]);
});

test('a user syncs without a route to the public URL, and the operator switches forms at any restart', async () => {
  const folder = tempDir();
  const url = `https://127.0.0.1:${ports.unused}/sync`;
  const payload = 'x'.repeat(2_000_000);
  let sessionToken: string | undefined;
  let previous: string | undefined;
  for (const [name, form] of [...FORMS, ...FORMS.slice(0, 1)]) {
    await start(folder, [...form, '--url', url, '--metrics-port', String(ports.metrics)]);
    const hasChildren = (await box.processes()).some(({ command }) => command.includes('.js'));
    expect(hasChildren).toBe(form.length > 0);
    sessionToken ??= (await accountsClient().createAccount(ANA)).sessionToken;
    const storage = await openStorageOf(accountsClient(), sessionToken);
    expect(await storage.download()).toBe(previous);
    previous = name + payload;
    expect(await storage.upload(previous)).toBe(200);

    expect(await (await viaMainPort(`${url}/__heartbeat__`)).json()).toEqual({});
    await until('the warning', () => /"level":40.*"unwell":"public-url".*ECONNREFUSED/.test(box.logs()));

    const readCounts = async () => {
      const metrics = await (await fetch(`http://127.0.0.1:${ports.metrics}/metrics`)).text();
      return metrics.match(/^picl_idp_http_requests_total.*("PUT"|\/1\.0\/|unmatched).*/gm)?.sort() ?? [];
    };
    await until('the metrics', async () => (await readCounts()).length >= 2, { intervalMs: 200 });
    expect(await readCounts()).toEqual([
      'picl_idp_http_requests_total{service="syncstorage",method="PUT",route="/sync/1.5/:uid/storage/:collection/:id",status="200"} 1',
      'picl_idp_http_requests_total{service="tokenserver",method="GET",route="/sync/1.0/:application/:version",status="200"} 1',
    ]);
    expect(await box.stop({ keepData: true })).toBe(0);
    const figures = box
      .logs()
      .match(/^.*"token\.issued".*$/gm)
      ?.map((line) => JSON.parse(line));
    expect(figures).toMatchObject([{ service: 'tokenserver', figures: { 'token.issued': 1, 'requests.2xx': 1 } }]);
  }
  expect(proxied).toEqual([]);
});

test.each([
  ['HTTP', () => ['--url', `https://127.0.0.1:${ports.unused}/sync`]],
  ['HTTPS', () => ['--https', '--storage-url', `https://127.0.0.1:${ports.unused}`]],
])('purge and secrets rotate reach the storage service over %s without its public URL', async (_name, options) => {
  const folder = tempDir();
  const accounts = await startAccountsStandIn();
  try {
    await start(folder, ['--accounts', accounts.url, '--sign-up', 'open', ...options()]);
    const run = async (...words: string[]) => (await piclIdp([...words, '--data', folder])).stdout;
    const uid = 'a0'.repeat(16);
    expect(await (await openStorage(await accounts.sign(uid))).upload('a tab')).toBe(200);
    await run('users', 'retire', uid);
    using database = new DatabaseSync(join(folder, 'accounts.sqlite'), { timeout: 5000 });
    database.exec('UPDATE users SET replaced_at = replaced_at - 8 * 86400000');
    expect(JSON.parse(await run('purge', '--json'))).toMatchObject({ deleted: 1, failed: 0 });
    expect(JSON.parse(await run('secrets', 'rotate', box.storageUrl, '--json'))).toHaveProperty('secretsLine');
    const readSecret = () => JSON.parse(readFileSync(join(folder, 'secrets/token-signing.json'), 'utf8'));
    await until('the new secret', () => pendingSecrets(signingSecretSchema.parse(readSecret())).size === 0);
  } finally {
    accounts.stop();
  }
});

describe.each(FORMS)('in %s', (_name, form) => {
  test('the services trust each other with --https', async () => {
    await start(tempDir(), [...form, '--https', '--storage-url', `https://127.0.0.1:${ports.storage}`]);
    const client = accountsClient();
    const { sessionToken } = await client.createAccount(ANA);
    const storage = await openStorageOf(client, sessionToken);
    expect(await storage.upload('a tab')).toBe(200);
    // This needs a call from the dbwriter to the storage service.
    await client.destroyAccount(ANA);
    await until('the revocation', async () => (await storage.upload('a tab')) === 401, { intervalMs: 200 });
    expect(proxied).toEqual([]);
  });

  test('the main port and the token port each close the idle connections beyond their limit', async () => {
    await start(tempDir(), form.length > 0 ? ['--processes', '1'] : []);
    for (const url of [box.accountsUrl, box.tokensUrl]) {
      const sockets: Socket[] = [];
      for (let count = 0; count < 1030; count += 1) {
        const socket = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => undefined);
        sockets.push(socket.resume());
        await once(socket, 'connect');
      }
      await until('the evictions', () => sockets.slice(0, 6).every(({ closed }) => closed));
      expect((await fetch(new URL('/1.0/sync/1.5', url))).status).toBe(401);
      for (const socket of sockets) socket.destroy();
    }
    for (const service of ['webhead', 'tokenserver'])
      await until('the log line', () =>
        new RegExp(`"service":"${service}".*1024 connections are open`).test(box.logs()),
      );
  });

  test('the main port serves Sync with external accounts', async () => {
    const accounts = await startAccountsStandIn();
    try {
      await start(tempDir(), [...form, '--accounts', accounts.url, '--sign-up', 'open']);
      const storage = await openStorage(await accounts.sign('a0'.repeat(16)));
      expect([await storage.upload('a tab'), await storage.download()]).toEqual([200, 'a tab']);
      expect(proxied).toEqual([]);
    } finally {
      accounts.stop();
    }
  });
});

describe('one process', () => {
  test('keeps its SQLite locks through health checks', async () => {
    const folder = tempDir();
    await start(folder, []);
    expect((await viaMainPort(`${box.accountsUrl}/__heartbeat__`)).status).toBe(200);
    const locks = readFileSync('/proc/locks', 'utf8');
    const isLocked = (name: string) => new RegExp(` ${box.pid} \\S+:${statSync(join(folder, name)).ino} `).test(locks);
    const files = ['accounts.sqlite', 'accounts.sqlite-shm', 'records.sqlite', 'records.sqlite-shm'];
    expect(files.filter(isLocked)).toEqual(files);
  });

  test('stops gracefully if two signals arrive at once, as after Ctrl-C under npm', async () => {
    await start(tempDir(), []);
    process.kill(box.pid, 'SIGINT');
    // The kernel would merge two signals of one kind.
    expect(await box.stop({ signal: 'SIGTERM' })).toBe(0);
  });

  test('exits with 1 after an uncaught error, and has lost no acknowledged write', async () => {
    const folder = tempDir();
    const fault = join(tempDir(), 'fault.cjs');
    writeFileSync(fault, "process.on('SIGUSR2', () => { throw new Error('a bug'); });");
    await start(folder, [], { NODE_OPTIONS: `--require ${fault}` });
    const { sessionToken } = await accountsClient().createAccount(ANA);
    expect(await (await openStorageOf(accountsClient(), sessionToken)).upload('a tab')).toBe(200);
    process.kill(box.pid, 'SIGUSR2');
    await until('the log line', () => /"level":60.*a bug.*exiting after an unhandled error/.test(box.logs()));
    expect(await box.stop({ keepData: true })).toBe(1);
    await start(folder, []);
    expect(await (await openStorageOf(accountsClient(), sessionToken)).download()).toBe('a tab');
  });

  test("warns if --url is the storage service's own port, where Firefox would find no token server", async () => {
    const accounts = await startAccountsStandIn();
    try {
      const url = `http://127.0.0.1:${ports.storage}`;
      await start(tempDir(), ['--accounts', accounts.url, '--url', url]);
      await viaMainPort(`${url}/__heartbeat__`);
      const warning = 'status 404 is not from the token server; forward every path to the main port (--port)';
      await until('the warning', () => box.logs().includes(warning));
    } finally {
      accounts.stop();
    }
  });
});
