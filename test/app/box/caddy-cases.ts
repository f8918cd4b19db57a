/** The tests of the release's Caddyfile, for any build of Caddy. The services behind it are stubs. */

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from '@jest/globals';
import type { FastifyRequest } from 'fastify';
import { requestContext } from '../../../app/services/webhead/request-context.ts';
import { tempDir } from '../../support/temp-dir.ts';
import type { Observations, UpstreamRequest } from './children/behind-caddy.ts';

const run = promisify(execFile);
const OBSERVE_TIMEOUT_MS = 10 * 60_000;
/** Separate namespaces let Caddy bind ports 80 and 443, and ensure that it exits with the test process. */
const NAMESPACE_FLAGS = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
const AS_ROOT = process.getuid?.() === 0 ? [] : ['--map-root-user'];
const SETUP_SCRIPT = 'ip link set lo up && mount --bind "$1/hosts" /etc/hosts && exec "$2" "$3" "$1"';

/** The client address that the service derives when it is configured for one proxy. */
const clientOf = ({ headers }: UpstreamRequest) =>
  requestContext({ headers, socket: { remoteAddress: '127.0.0.1' } } as unknown as FastifyRequest, 1).clientAddress;

/** Runs a program where the names of the fixture `dev` are on loopback, the only network. @returns the JSON that it prints */
export async function observeInNamespaces(
  program: string,
  folder: string,
  variables: NodeJS.ProcessEnv,
): Promise<unknown> {
  writeFileSync(
    join(folder, 'hosts'),
    '127.0.0.1 accounts.dev.idp.example.org tokens.dev.idp.example.org ca.example.org\n',
  );
  const command = ['sh', '-c', SETUP_SCRIPT, 'sh', folder, process.execPath, program];
  const { stdout } = await run('unshare', [...AS_ROOT, ...NAMESPACE_FLAGS, ...command], { env: variables });
  return JSON.parse(stdout);
}

/** @param variables for the processes that start `caddy`. Their PATH selects the build. */
export function caddyCases(variables: NodeJS.ProcessEnv): void {
  const folder = tempDir();
  let seen: Observations;
  beforeAll(async () => {
    seen = (await observeInNamespaces('test/app/box/children/behind-caddy.ts', folder, variables)) as Observations;
  }, OBSERVE_TIMEOUT_MS);

  test('Caddy obtains a certificate through ACME and serves with it', () => {
    expect(seen.served).toMatchObject({ status: 200, body: 'of the service', headers: { 'x-of': 'the service' } });
  });

  test('Caddy reuses its stored certificate after a restart while the CA is down', () => {
    expect(seen.servedWithoutAuthority.status).toBe(200);
    expect(seen.servedWithoutAuthority.serialNumber).toMatch(/^[0-9A-F]{16,}$/);
    expect(seen.servedWithoutAuthority.serialNumber).toBe(seen.served.serialNumber);
  });

  test('Caddy forwards the path, query and headers unchanged, because the Hawk MAC covers them', () => {
    expect(seen.asked).toMatchObject({
      method: 'POST',
      url: '/v1/verify%2Femail?uid=1&code=secretcode',
      headers: {
        host: 'accounts.dev.idp.example.org',
        authorization: 'Hawk id="1"',
        'content-type': 'text/plain',
        'x-forwarded-proto': 'https',
      },
    });
  });

  test('the service sees the address of the client', () => expect(clientOf(seen.asked)).toBe('127.0.0.7'));

  test('a client cannot spoof its address with forwarding headers', () => {
    expect(clientOf(seen.askedWithLies)).toBe('127.0.0.7');
    expect(seen.askedWithLies.headers).toMatchObject({ 'x-forwarded-for': '127.0.0.7', 'x-forwarded-proto': 'https' });
  });

  test('HTTP redirects to HTTPS, preserving the method and body', () => {
    expect(seen.redirected.status).toBe(308);
    expect(seen.redirected.headers.location).toBe(
      'https://accounts.dev.idp.example.org/v1/verify%2Femail?uid=1&code=secretcode',
    );
  });

  test('Caddy responds with an API-style 503 and Retry-After while the service is down', () => {
    expect(seen.away.status).toBe(503);
    expect(seen.away.headers).toMatchObject({
      'retry-after': '30',
      'content-type': 'application/json; charset=utf-8',
      'strict-transport-security': 'max-age=15552000; includeSubdomains',
      'cache-control': 'no-cache',
    });
    expect(JSON.parse(seen.away.body)).toEqual({
      code: 503,
      errno: 201,
      error: 'Service Unavailable',
      message: 'Service unavailable',
      retryAfter: 30,
    });
  });

  test('the token server has its own host name, and its own error format while it is down', () => {
    expect(seen.token).toMatchObject({ status: 200, body: 'of the token server' });
    expect(seen.tokenAway).toMatchObject({
      status: 502,
      headers: { 'retry-after': '30', 'content-type': 'application/json' },
    });
    expect(JSON.parse(seen.tokenAway.body)).toMatchObject({
      status: 'internal-error',
      errors: [{ location: 'internal' }],
    });
  });

  test('the storage service is routed by path, and clients get 503 with Retry-After while it is down', () => {
    expect(seen.storage).toMatchObject({
      status: 200,
      body: 'of the storage service, for /1.5/7/storage/bookmarks?full=1',
    });
    expect(seen.storageAway).toMatchObject({ status: 503, headers: { 'retry-after': '30' }, body: '0' });
  });

  test('Caddy passes response headers through unchanged and adds none', () => {
    expect(seen.served.headers['strict-transport-security']).toBe('max-age=1');
    for (const response of [seen.served, seen.redirected, seen.away]) {
      expect(response.headers).not.toHaveProperty('server');
      expect(response.headers).not.toHaveProperty('via');
      expect(response.headers).not.toHaveProperty('alt-svc');
    }
  });

  test('oversized headers are rejected', () => expect(seen.overlong).toBe(431));

  test('the admin API is disabled', () => expect(seen.adminRefused).toBe(true));

  test('Caddy logs failures without verification codes', () => {
    expect(seen.log).toContain('connection refused');
    expect(seen.log).not.toContain('secretcode');
  });

  test("the shipped configuration uses public CAs with the operators' contact address", async () => {
    const env = {
      ...variables,
      CADDY_SITE: 'a.example.org',
      CADDY_MAILBOX: 'operators@example.org',
      CADDY_UPSTREAM: '127.0.0.1:1',
      CADDY_TOKENS_SITE: 'b.example.org',
      CADDY_TOKENS_UPSTREAM: '127.0.0.1:2',
      CADDY_STORAGE_UPSTREAM: '127.0.0.1:3',
      XDG_DATA_HOME: folder,
    };
    const { stdout } = await run(
      'caddy',
      ['adapt', '--adapter', 'caddyfile', '--config', 'app/host/units/picl-idp.caddyfile'],
      {
        env,
      },
    );
    const { policies } = JSON.parse(stdout).apps.tls.automation;
    expect(policies).toEqual([
      {
        issuers: [
          { module: 'acme', email: 'operators@example.org' },
          expect.objectContaining({ email: 'operators@example.org' }),
        ],
        disable_ocsp_stapling: true,
      },
    ]);
    // Caddy 2.6 has a module for ZeroSSL, and later versions name its ACME directory.
    expect(JSON.stringify(policies[0].issuers[1])).toContain('zerossl');
  });
}
