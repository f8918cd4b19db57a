/** The checks of docs/self-hosting/troubleshooting.md, run against a box in production behind the guide's own Caddyfile. Needs root, for a small disk. */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { type BoxCertificate, openCertificate } from '../../../app/box/network/certificate.ts';
import { findPorts } from '../../../app/box/network/ports.ts';
import { createKeyring } from '../../../app/services/dbwriter/keyring.ts';
import { descendantProcesses } from '../../../tools/rigs/processes.ts';
import { until } from '../../../tools/waiting.ts';
import { runAsService, type ServiceRun } from './children/system-service.ts';

jest.setTimeout(180_000);

const PAGE = readFileSync('docs/self-hosting/self-hosting.md', 'utf8');
const CHECKS_PAGE = readFileSync('docs/self-hosting/troubleshooting.md', 'utf8');
const CADDYFILE = /`\/etc\/caddy\/Caddyfile`:\n\n```\n([^`]+)```/.exec(PAGE)?.[1] ?? '';
const CHECKS = /## Does it work\?\n[^`]+```sh\n([^`]+)\n```/.exec(CHECKS_PAGE)?.[1]?.split('\n') ?? [];
const SMALL_DISK = 'mount -t tmpfs -o size=32m none "$0" && exec "$@"';

let folder: string;
let certificate: BoxCertificate;
let ports: Record<'proxy' | 'accounts' | 'tokens' | 'storage' | 'smtp', number>;
let caddy: ChildProcess;
let box: ServiceRun;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'picl-idp-test-'));
  mkdirSync(join(folder, 'data'));
  certificate = await openCertificate(join(folder, 'tls'), Date.now());
  ports = await findPorts({ proxy: 0, accounts: 0, tokens: 0, storage: 0, smtp: 0 });
  const tls = `tls ${certificate.certificateFile} ${certificate.keyFile}`;
  const local: Record<string, number> = { 9000: ports.accounts, 9002: ports.tokens, 8000: ports.storage };
  const site = CADDYFILE.replace(/(?<=127\.0\.0\.1:)\d+/g, (port) => String(local[port])).replace(
    'sync.example.org {',
    `https://localhost:${ports.proxy} {\nbind 127.0.0.1\n${tls}`,
  );
  writeFileSync(join(folder, 'Caddyfile'), `{\nadmin off\nauto_https off\nocsp_stapling off\n}\n${site}`);
  const env = { PATH: process.env['PATH'], XDG_DATA_HOME: folder, XDG_CONFIG_HOME: folder };
  caddy = spawn('caddy', ['run', '--config', join(folder, 'Caddyfile')], { env, stdio: 'ignore' });
});
afterAll(() => {
  caddy.kill('SIGKILL');
  rmSync(folder, { recursive: true });
});

async function startBox(env: Readonly<Record<string, string>>, form: readonly string[] = []): Promise<void> {
  const data = join(folder, 'data');
  const options = `--production --no-backups --url https://localhost:${ports.proxy} --data ${data} --port ${ports.accounts} --token-port ${ports.tokens} --storage-port ${ports.storage} --smtp 127.0.0.1:${ports.smtp} --sender accounts@example.org`;
  box = await runAsService([...options.split(' '), ...form], {
    env,
    wrapper: ['unshare', '--mount', 'sh', '-c', SMALL_DISK, data],
  });
  if (box.url === undefined) throw new Error(box.output());
}

/** A file of the data folder, which is mounted for the box alone. */
const dataFile = (name: string) => `/proc/${box.pid}/root${folder}/data/${name}`;

function runCheck(index: number) {
  const command = CHECKS[index]?.replace('sync.example.org', `localhost:${ports.proxy}`) ?? '';
  const env = { PATH: process.env['PATH'], CURL_CA_BUNDLE: certificate.authorityFile };
  return spawnSync('sh', ['-c', command], { env, encoding: 'utf8' });
}

const untilHealthy = () => until('the health check to pass', () => runCheck(0).status === 0, { intervalMs: 500 });

async function untilFailing(check: string): Promise<void> {
  const isFailing = () => {
    const { status, stdout } = runCheck(0);
    return status !== 0 && new RegExp(`"failing":.*"${check}"`).test(stdout) && !stdout.includes(folder);
  };
  await until(`the check ${check} to fail`, isFailing, { intervalMs: 500 });
  await until('its log line', () => box.output().includes(`"unwell":"${check}"`));
  expect((await fetch(`http://127.0.0.1:${ports.accounts}/__lbheartbeat__`)).status).toBe(200);
}

describe.each([
  ['one process', []],
  ['separate processes', ['--processes', '1']],
])("a box that trusts the proxy's CA, in %s", (_name, form) => {
  beforeAll(() => startBox({ NODE_EXTRA_CA_CERTS: certificate.authorityFile }, form));
  afterAll(() => box.stop());

  test('passes all checks', async () => {
    await untilHealthy();
    expect(CHECKS.map((_, index) => runCheck(index).status)).toEqual([0, 0, 0]);
  });

  if (form.length > 0)
    test.each([
      ['storage', 'syncstorage'],
      ['tokenserver', 'tokenserver'],
      ['keysigner', 'keysigner'],
      ['dbwriter', 'dbwriter'],
    ])('fails the check %s while that service hangs', async (check, program) => {
      const child = (await descendantProcesses(box.pid)).find(({ command }) => command.includes(`/${program}.js`));
      if (child === undefined) throw new Error(`${program} does not run`);
      process.kill(child.pid, 'SIGSTOP');
      await untilFailing(check).finally(() => process.kill(child.pid, 'SIGCONT'));
      await untilHealthy();
    });

  test('fails while the disk is full', async () => {
    expect(() => writeFileSync(dataFile('filler'), Buffer.alloc(32 * 2 ** 20))).toThrow('ENOSPC');
    await untilFailing('disk');
    rmSync(dataFile('filler'));
    await untilHealthy();
  });

  test.each([
    ['keyring', 'secrets/sealing-keyring.json', undefined],
    ['keyring', 'secrets/sealing-keyring.json', JSON.stringify(createKeyring())],
    ['databases', 'records.sqlite', undefined],
  ])('fails the check %s while %s is gone or replaced', async (check, name, replacement) => {
    renameSync(dataFile(name), dataFile('original'));
    if (replacement !== undefined) writeFileSync(dataFile(name), replacement, { mode: 0o600 });
    await untilFailing(check);
    renameSync(dataFile('original'), dataFile(name));
    await untilHealthy();
  });

  describe.each([
    ['webhead', 'accounts', 'POST /v1/account/login'],
    ['tokenserver', 'tokens', 'POST /nothing'],
    ['syncstorage', 'storage', 'POST /nothing'],
  ] as const)('the %s', (service, port, post) => {
    const head = (line: string, headers = '') => `${line} HTTP/1.1\r\nhost: localhost\r\n${headers}\r\n`;
    const body = (length: number) => head(post, `content-type: application/json\r\ncontent-length: ${length}\r\n`);
    const lines = () =>
      box.output().split(new RegExp(`"service":"${service}".*(?:"statusCode":4|a connection)`)).length;

    test.each([
      ['an unknown path', head('GET /nothing?code=hush')],
      ['a path that cannot be decoded', head('GET /%zz?code=hush')],
      ['bytes that are not HTTP', 'hush\r\n\r\n'],
      ['oversized headers', head('GET /', `x: ${'hush'.repeat(5000)}\r\n`)],
      ['invalid JSON', `${body(4)}hush`],
      ['a body that breaks off', `${body(100)}hush`],
    ])('logs %s, without quoting it', async (_what, request) => {
      const before = lines();
      await new Promise((resolve) => connect(ports[port], '127.0.0.1').end(request).resume().on('close', resolve));
      await until('a log line', () => lines() > before, { timeoutMs: 10_000 });
      expect(box.output()).not.toContain('hush');
    });
  });
});

describe("a box that does not trust the proxy's CA", () => {
  beforeAll(() => startBox({}));
  afterAll(() => box.stop());

  test('is healthy, and logs a warning with the fix', async () => {
    await untilHealthy();
    await until('the warning', () =>
      /"level":40.*its certificate is not trusted .*NODE_EXTRA_CA_CERTS/.test(box.output()),
    );
    expect(runCheck(0).stdout).toBe('{}');
  });
});
