/** Runs the guide's rules that restrict the admin page in a real Caddy and nginx, in front of a real box. */

import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { findPorts } from '../../app/box/network/ports.ts';
import { startBox, type TestBox } from '../../tools/rigs/box.ts';
import { stopProcess } from '../../tools/service-process.ts';
import { until } from '../../tools/waiting.ts';
import { tempDir } from '../support/temp-dir.ts';

jest.setTimeout(60_000);

const INSIDE = '127.0.0.2';
const OUTSIDE = '127.0.0.1';
const GUIDE = readFileSync('docs/reference/containers.md', 'utf8');

let box: TestBox;
beforeAll(async () => {
  box = await startBox({ parameters: ['--admin', '--proxies', '1'] });
});
afterAll(() => box?.stop());

function ruleIn(language: string): string {
  const [, rule = ''] = new RegExp(`\`\`\`${language}\n([^\`]+)`).exec(GUIDE) ?? [];
  return rule.replace('192.168.0.0/16', `${INSIDE}/32`).replace('http://127.0.0.1:8080', box.accountsUrl);
}

function refusedClients(): readonly string[] {
  const lines = box.logs().match(/^.*"msg":"refused an admin sign-in"}$/gm) ?? [];
  return lines.map((line) => JSON.parse(line).client);
}

/** Signs in from the home network with a wrong token. @returns the `client` field of the resulting log line */
async function loggedClient(port: number, headers: readonly string[]): Promise<string | undefined> {
  const earlierCount = refusedClients().length;
  const body = JSON.stringify({ token: 'wrong' });
  const head = [
    'POST /admin/api/sign-in HTTP/1.1',
    'Host: sync.example.org',
    'Connection: close',
    'Content-Type: application/json',
    `Content-Length: ${body.length}`,
    ...headers,
  ];
  const socket = connect({ host: '127.0.0.1', port, localAddress: INSIDE });
  socket.write(`${head.join('\r\n')}\r\n\r\n${body}`);
  expect(await text(socket)).toContain('That is not the admin token');
  await until('the log line', () => refusedClients().length > earlierCount);
  return refusedClients()[earlierCount];
}

const PROXIES = {
  Caddy: (folder: string, port: number) => {
    const site = `bind 127.0.0.1\n${ruleIn('caddyfile')}\nreverse_proxy ${box.accountsUrl}`;
    writeFileSync(join(folder, 'Caddyfile'), `{\nadmin off\nauto_https off\n}\nhttp://:${port} {\n${site}\n}\n`);
    const env = { PATH: process.env['PATH'], HOME: folder };
    return spawn('caddy', ['run'], { cwd: folder, env, stdio: 'ignore' });
  },
  nginx: (folder: string, port: number) => {
    const temporaryPaths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path tmp;`);
    const server = `listen 127.0.0.1:${port}; ${ruleIn('nginx')} location / { proxy_pass ${box.accountsUrl}; }`;
    writeFileSync(
      join(folder, 'nginx.conf'),
      `daemon off; master_process off; pid nginx.pid; events {}
      http { access_log off; ${temporaryPaths.join(' ')} server { ${server} } }`,
    );
    return spawn('nginx', ['-e', 'stderr', '-p', folder, '-c', 'nginx.conf'], { stdio: 'ignore' });
  },
};

describe.each(Object.entries(PROXIES))('behind %s', (_name, start) => {
  let proxy: ChildProcess;
  let port: number;
  /** Sends the target as it is, which `fetch` would normalize. */
  const get = (target: string, localAddress: string) => {
    const socket = connect({ host: '127.0.0.1', port, localAddress });
    socket.write(`GET ${target} HTTP/1.1\r\nHost: sync.example.org\r\nConnection: close\r\n\r\n`);
    return text(socket);
  };
  beforeAll(async () => {
    ({ port } = await findPorts({ port: 0 }));
    proxy = start(tempDir(), port);
    await until('the proxy', () => get('/', OUTSIDE).then(Boolean, () => false));
  });
  afterAll(() => stopProcess(proxy, 'SIGTERM', 10_000));

  test('the home network reaches the page, and everyone reaches the rest', async () => {
    expect(await get('/admin', INSIDE)).toContain('Admin sign-in');
    expect(await get('/admin/api/status', INSIDE)).toContain('Your session has ended');
    expect(await get('/__heartbeat__', OUTSIDE)).toMatch(/^HTTP\/1.1 200/);
  });

  test("the log identifies the client's address, not the proxy's or one that the client supplies", async () => {
    const boxPort = Number(new URL(box.accountsUrl).port);
    const insideClient = await loggedClient(boxPort, [`X-Forwarded-For: ${INSIDE}`]);
    expect(insideClient).toMatch(/^[0-9a-f]{12}$/);
    expect(await loggedClient(port, [])).toBe(insideClient);
    expect(await loggedClient(port, ['X-Forwarded-For: 203.0.113.9'])).toBe(insideClient);
  });

  test.each([
    '/admin',
    '/admin/',
    '/admin?x',
    '/admin/api/status',
    '/%61dmin/api/status',
    '//admin/api/status',
    '/x/../admin/api/status',
    'http://sync.example.org/admin/api/status',
    '/admin/api/status#/../../../x',
    '/admin/api/status;/../../../x',
    '/admin/api/status%3F/../../../x',
  ])('others do not reach it as %s', async (target) => {
    expect(await get(target, OUTSIDE)).toMatch(/^HTTP\/1.1 40[034] /);
  });
});
