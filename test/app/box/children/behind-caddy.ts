/**
 * Runs the shipped Caddyfile in a network namespace, and prints what the clients and stub services observed as JSON.
 */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders, request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import { connect } from 'node:net';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { eventually } from '../../../../tools/waiting.ts';

// The host names resolve to loopback, and a local CA serves ACME. Only the CA and the log level differ from the shipped
// configuration.
const [folder = ''] = process.argv.slice(2);
const SITE = 'accounts.dev.idp.example.org';
const TOKENS_SITE = 'tokens.dev.idp.example.org';
const CA_HOST = 'ca.example.org';
const UPSTREAM_PORT = 9000;
const TOKENS_UPSTREAM_PORT = 9002;
const STORAGE_UPSTREAM_PORT = 8000;
/** Allows for a Caddy that runs in an emulator. */
const READY_TIMEOUT_MS = 100_000;
const CLIENT = '127.0.0.7';
const SECRET = 'secretcode';
const STORED = '/1.5/7/storage/bookmarks?full=1';

interface ObservedResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  readonly serialNumber: string | undefined;
}

/** A request as the upstream service received it. */
export interface UpstreamRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
}

export interface Observations {
  readonly redirected: ObservedResponse;
  readonly served: ObservedResponse;
  /** The token server's response, requested through its own host name. */
  readonly token: ObservedResponse;
  readonly tokenAway: ObservedResponse;
  /** The storage service's response, requested through the token server's host name. */
  readonly storage: ObservedResponse;
  readonly storageAway: ObservedResponse;
  readonly asked: UpstreamRequest;
  readonly askedWithLies: UpstreamRequest;
  readonly overlong: number;
  readonly away: ObservedResponse;
  readonly servedWithoutAuthority: ObservedResponse;
  readonly adminRefused: boolean;
  readonly log: string;
}

const rootFile = join(folder, 'authority/caddy/pki/authorities/local/root.crt');
const running: ChildProcess[] = [];
let log = '';

function startCaddy(name: string, parameters: readonly string[]): ChildProcess {
  const env = { PATH: process.env['PATH'], XDG_DATA_HOME: join(folder, name), XDG_CONFIG_HOME: join(folder, name) };
  const child = spawn('caddy', ['run', ...parameters], { env, stdio: ['ignore', 'ignore', 'pipe'] });
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    if (name === 'machine') log += text;
  });
  running.push(child);
  return child;
}

async function stop(child: ChildProcess): Promise<void> {
  const exit = new Promise((resolve) => child.once('close', resolve));
  child.kill('SIGTERM');
  await exit;
}

/** Starts a second Caddy as the ACME CA. */
function startCa(): ChildProcess {
  const file = join(folder, 'authority.caddyfile');
  writeFileSync(
    file,
    `{
  admin off
  skip_install_trust
  auto_https disable_redirects
  https_port 14000
}
https://${CA_HOST} {
  tls internal
  acme_server
}
`,
  );
  return startCaddy('authority', ['--adapter', 'caddyfile', '--config', file]);
}

/** Writes the shipped configuration with the test CA and debug logging. */
function writeConfiguration(): string {
  const env = {
    ...process.env,
    CADDY_SITE: SITE,
    CADDY_MAILBOX: 'operators@example.org',
    CADDY_UPSTREAM: `127.0.0.1:${UPSTREAM_PORT}`,
    CADDY_TOKENS_SITE: TOKENS_SITE,
    CADDY_TOKENS_UPSTREAM: `127.0.0.1:${TOKENS_UPSTREAM_PORT}`,
    CADDY_STORAGE_UPSTREAM: `127.0.0.1:${STORAGE_UPSTREAM_PORT}`,
  };
  const shipped = ['adapt', '--adapter', 'caddyfile', '--config', 'app/host/units/picl-idp.caddyfile'];
  const adapted = JSON.parse(execFileSync('caddy', shipped, { env, encoding: 'utf8' }));
  const [policy, ...others] = adapted.apps.tls.automation.policies;
  if (others.length > 0) throw new Error('expected exactly one certificate policy');
  const directory = `https://${CA_HOST}:14000/acme/local/directory`;
  policy.issuers = [{ ...policy.issuers[0], ca: directory, trusted_roots_pem_files: [rootFile] }];
  adapted.logging.logs.default.level = 'DEBUG';
  const file = join(folder, 'machine.json');
  writeFileSync(file, JSON.stringify(adapted));
  return file;
}

function send(
  scheme: 'http' | 'https',
  path: string,
  {
    host = SITE,
    method = 'GET',
    headers = {},
    body = '',
  }: { host?: string; method?: string; headers?: Record<string, string>; body?: string } = {},
): Promise<ObservedResponse> {
  const ca = scheme === 'https' ? { ca: readFileSync(rootFile) } : {};
  const make = scheme === 'https' ? requestHttps : requestHttp;
  return new Promise((resolve, reject) => {
    const options = { host, path, method, headers, localAddress: CLIENT, agent: false, ...ca };
    const request = make(options, (response) => {
      const { serialNumber } = scheme === 'https' ? (response.socket as TLSSocket).getPeerCertificate() : {};
      let text = '';
      response.setEncoding('utf8').on('data', (part: string) => {
        text += part;
      });
      response.on('end', () =>
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body: text, serialNumber }),
      );
    });
    request.on('error', reject).end(body);
  });
}

function waitForCaddy<Value>(attempt: () => Promise<Value>): Promise<Value> {
  return eventually(attempt, { timeoutMs: READY_TIMEOUT_MS, intervalMs: 50 }).catch((cause: unknown) => {
    throw new Error(`Caddy was not ready in time; its log:\n${log}`, { cause });
  });
}

function refuses(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', port }, () => resolve(socket.destroy() === undefined));
    socket.on('error', () => resolve(true));
  });
}

async function observe(): Promise<Observations> {
  const asked: UpstreamRequest[] = [];
  const service = createServer(({ method = '', url = '', headers }, response) => {
    asked.push({ method, url, headers });
    // Newer versions of Caddy than Debian's add this header themselves.
    response.setHeader('via', '1.1 Caddy');
    response.writeHead(200, { 'strict-transport-security': 'max-age=1', 'x-of': 'the service' }).end('of the service');
  });
  await new Promise<void>((resolve) => service.listen(UPSTREAM_PORT, '127.0.0.1', resolve));
  const tokenServer = createServer((_, response) => response.end('of the token server'));
  await new Promise<void>((resolve) => tokenServer.listen(TOKENS_UPSTREAM_PORT, '127.0.0.1', resolve));
  const storageService = createServer(({ url }, response) => response.end(`of the storage service, for ${url}`));
  await new Promise<void>((resolve) => storageService.listen(STORAGE_UPSTREAM_PORT, '127.0.0.1', resolve));
  const authority = startCa();
  await waitForCaddy(async () => {
    readFileSync(rootFile);
    // Caddy waits a minute after a failed attempt to get a certificate.
    if (await refuses(14_000)) throw new Error('the CA does not listen yet');
  });
  const configuration = writeConfiguration();
  const first = startCaddy('machine', ['--config', configuration]);

  const path = `/v1/verify%2Femail?uid=1&code=${SECRET}`;
  const post = { method: 'POST', body: '{}', headers: { authorization: 'Hawk id="1"', 'content-type': 'text/plain' } };
  const served = await waitForCaddy(() => send('https', path, post));
  const spoofedHeaders = { 'x-forwarded-for': '203.0.113.9, 203.0.113.10', 'x-forwarded-proto': 'http' };
  await send('https', '/', { headers: spoofedHeaders });
  const [firstAsked, askedWithLies] = asked;
  if (firstAsked === undefined || askedWithLies === undefined) throw new Error('the service received no request');
  const token = await waitForCaddy(() => send('https', '/', { host: TOKENS_SITE }));
  const storage = await send('https', STORED, { host: TOKENS_SITE });
  const redirected = await send('http', path);
  const overlong = await send('https', '/', { headers: { 'x-long': 'a'.repeat(32_768) } });
  const adminRefused = await refuses(2019);
  await stop(first);
  await stop(authority);
  const second = startCaddy('machine', ['--config', configuration]);
  const servedWithoutAuthority = await waitForCaddy(() => send('https', '/'));
  for (const server of [service, tokenServer, storageService]) {
    await new Promise((resolve) => {
      server.close(resolve);
      server.closeAllConnections();
    });
  }
  const away = await send('https', path, { headers: { authorization: SECRET } });
  const tokenAway = await send('https', '/1.0/sync/1.5', { host: TOKENS_SITE });
  const storageAway = await send('https', STORED, { host: TOKENS_SITE });
  // Stopping Caddy ensures that its whole log has been read.
  await stop(second);
  return {
    redirected,
    served,
    token,
    tokenAway,
    storage,
    storageAway,
    asked: firstAsked,
    askedWithLies,
    overlong: overlong.status,
    away,
    servedWithoutAuthority,
    adminRefused,
    log,
  };
}

try {
  process.stdout.write(JSON.stringify(await observe()));
} finally {
  for (const child of running) child.kill('SIGKILL');
}
