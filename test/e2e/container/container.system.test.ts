/**
 * Builds the Dockerfile with buildah on a local Debian base, and runs the image in new namespaces. Needs root, but no
 * Docker engine or image registry. The host's Caddy and nginx run beside it, as the Compose files and the guide say.
 */

import { execFile } from 'node:child_process';
import { chmodSync, cpSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, jest, test } from '@jest/globals';
import { readHostSettings } from '../../../tools/rehearse/images/host-settings.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(3_600_000);

const folder = tempDir();
/** Caddy's own CA signs the certificate for this name. */
const DOMAIN = 'sync.localhost';
/** Mounts what compose.yaml declares. Arguments: the root, the volumes' folder, the folder for /mnt, the user and `tmpfs` or not. */
const RUN_CONTAINER = `ip link set lo up
sysctl -q net.ipv4.ip_unprivileged_port_start=0
echo 127.0.0.1 localhost picl-idp ${DOMAIN} accounts.localhost >"$1/etc/hosts"
[ ! -e "$3/nginx.conf" ] || nginx -e stderr -c "$3/nginx.conf"
mount --bind -o ro "$1" "$1"
mount -t proc proc "$1/proc"
[ "$5" != tmpfs ] || mount -t tmpfs -o noexec tmpfs "$1/tmp"
mount --bind /dev "$1/dev"
mount --bind "$2/data" "$1/data"
mount --bind "$2/backups" "$1/backups"
mount --bind -o ro "$3" "$1/mnt"
exec chroot --userspec="$4" --groups= "$1" env -i PATH=/usr/local/bin:/usr/bin sh /mnt/start.sh`;
const START_CADDY = 'HOME=/tmp XDG_DATA_HOME=/tmp /mnt/caddy run --config /mnt/Caddyfile 2>/tmp/caddy.log &';
/** Node reads extra CAs at its start, so Caddy goes first. */
const journeyScript = (startCaddy: string, caFile: string) =>
  `touch /tmp/caddy.log
${startCaddy}
export NODE_EXTRA_CA_CERTS=${caFile}
timeout 120 sh -c 'until [ -s $NODE_EXTRA_CA_CERTS ]; do sleep 0.2; done' && node /mnt/journey.mjs || { cat /tmp/caddy.log >&2; exit 1; }`;
const GUIDE = readFileSync('docs/self-hosting/self-hosting.md', 'utf8');

async function run(program: string, args: readonly string[], env: Record<string, string> = {}): Promise<string> {
  return (
    await promisify(execFile)(program, args, { env: { ...process.env, ...env }, maxBuffer: 2 ** 26 })
  ).stdout.trim();
}

const buildah = (...args: string[]) =>
  run('buildah', [`--root=${folder}/images`, `--runroot=${folder}/run`, '--storage-driver=vfs', ...args]);
const composeConfig = (env: Record<string, string>) =>
  run('docker-compose', ['config'], { COMPOSE_FILE: 'compose.yaml', OPTIONS: '', ...env });

/** Compose prints a command as a folded string in version 1, and as a list in version 2. */
async function composeCommand(env: Record<string, string>): Promise<string[]> {
  const [, command = ''] = /^ {4}command:(.*(?:\n {6}.*)*)/m.exec(await composeConfig(env)) ?? [];
  return command.split(/\s+/).filter((word) => word !== '' && word !== '-');
}

/** Creates `localhost/base`: Debian with this host's Node and npm, and its settings for downloading packages. */
async function createBaseImage(): Promise<void> {
  const container = await buildah('from', 'scratch');
  const root = await buildah('mount', container);
  const bootstrap = ['--mode=root', '--variant=essential', '--include=libstdc++6', 'bookworm', root];
  // In its own namespace, an interrupted run leaves no mounts behind.
  await run('unshare', ['--mount', 'mmdebstrap', ...bootstrap]);
  cpSync(realpathSync(process.execPath), join(root, 'usr/local/bin/node'));
  cpSync(join(realpathSync(await run('which', ['npm'])), '../..'), join(root, 'usr/local/lib/npm'), {
    recursive: true,
    dereference: true,
  });
  symlinkSync('../lib/npm/bin/npm-cli.js', join(root, 'usr/local/bin/npm'));
  const { caCertificates, environment } = readHostSettings(process.env);
  writeFileSync(join(root, 'etc/host-ca.pem'), caCertificates.join(''));
  const variables = { ...environment, NODE_EXTRA_CA_CERTS: '/etc/host-ca.pem', PATH: '/usr/local/bin:/usr/bin:/bin' };
  await buildah('config', ...Object.entries(variables).map(([name, value]) => `--env=${name}=${value}`), container);
  await buildah('commit', '--rm', '--format=docker', container, 'localhost/base');
}

/** Writes the files that the container sees at /mnt. */
async function writeJourney(mount: string, plan: object): Promise<void> {
  writeFileSync(join(mount, 'plan.json'), JSON.stringify(plan));
  cpSync(realpathSync(await run('which', ['caddy'])), join(mount, 'caddy'));
  cpSync('Caddyfile', join(mount, 'Caddyfile'));
  await run('node_modules/.bin/esbuild', [
    'test/e2e/container/journey.ts',
    '--bundle',
    '--platform=node',
    '--format=esm',
    '--banner:js=const require = process.getBuiltinModule("module").createRequire(import.meta.url);',
    `--outfile=${mount}/journey.mjs`,
  ]);
}

/** Configures nginx with the guide's lines and a self-signed certificate. @param port replaces Docker's port mapping */
async function writeNginx(mount: string, port: string): Promise<void> {
  await run('openssl', [
    'req',
    '-x509',
    '-newkey',
    'rsa:2048',
    '-nodes',
    '-subj',
    `/CN=${DOMAIN}`,
    '-addext',
    `subjectAltName=DNS:${DOMAIN}`,
    '-keyout',
    `${mount}/key.pem`,
    '-out',
    `${mount}/nginx.pem`,
  ]);
  const [, locations = ''] = /```nginx\n([^`]+)```/.exec(GUIDE) ?? [];
  const server = `listen 443 ssl; ssl_certificate ${mount}/nginx.pem; ssl_certificate_key ${mount}/key.pem; ${locations.replace(':8080', `:${port}`)}`;
  const configuration = `pid ${mount}/nginx.pid; events {} http { access_log off; server { ${server} } }`;
  writeFileSync(join(mount, 'nginx.conf'), configuration);
}

test('compose.yaml needs a domain, and defaults to a closed server without email', async () => {
  await expect(composeConfig({ DOMAIN: '' })).rejects.toThrow('set it to the DNS name of the server');
  const start = 'start --production --listen 0.0.0.0 --url https://sync.example.org';
  const env = { DOMAIN: 'sync.example.org' };
  expect((await composeCommand(env)).join(' ')).toBe(`${start} --no-mail --sign-up closed`);
  expect((await composeCommand({ ...env, OPTIONS: '--smtp mail' })).join(' ')).toBe(`${start} --smtp mail`);
});

test('compose.yaml gives its network IPv6, so that Caddy sees the addresses of IPv6 clients', async () =>
  expect(await composeConfig({ DOMAIN: 'sync.example.org' })).toMatch(
    /^networks:\n {2}default:\n(?: {4}.*\n)* {4}enable_ipv6: true\n(?: {4}.*\n)* +- subnet: fd[\da-f:]+\/64$/m,
  ));

test('the Caddyfile trusts TRUSTED_PROXIES, and keeps the ports that an older IMAGE needs', async () => {
  const ranges = ['192.0.2.0/24', '2001:db8::/32'];
  const env = { DOMAIN, TRUSTED_PROXIES: ranges.join(' '), XDG_DATA_HOME: folder, XDG_CONFIG_HOME: folder };
  expect(await composeConfig(env)).toContain('TRUSTED_PROXIES: 192.0.2.0/24 2001:db8::/32');
  const { servers } = JSON.parse(await run('caddy', ['adapt', '--config', 'Caddyfile'], env)).apps.http;
  const route = (dial: string) => ({ handle: [{ upstreams: [{ dial }], trusted_proxies: ranges }] });
  expect(servers.srv0.routes[0].handle[0].routes).toMatchObject([
    { handle: [{ response: { delete: ['Server'] } }, { response: { delete: ['Via'] } }] },
    { match: [{ path: ['/1.0/*'] }], ...route('picl-idp:9002') },
    { match: [{ path: ['/1.5/*'] }], ...route('picl-idp:8000') },
    route('picl-idp:9000'),
  ]);
});

test.each([
  ['compose.proxy.yaml', 2, 8080],
  ['compose.single.yaml', 1, 9000],
])('%s publishes one loopback port, and runs the image that IMAGE names', async (file, containers, port) => {
  const config = await composeConfig({ COMPOSE_FILE: file, DOMAIN, IMAGE: 'registry.example/idp:1' });
  const mapping = new RegExp(`127\\.0\\.0\\.1(?=.*8080).*${port}`, 's');
  expect(config.match(/^ {4}ports:\n(?: {4}[- ] .*\n)+/gm)).toEqual([expect.stringMatching(mapping)]);
  expect(config).toContain('image: registry.example/idp:1');
  expect(config.match(/^ {4}image:/gm)).toHaveLength(containers);
  expect(config.match(/^ {4}read_only: true/gm)).toHaveLength(containers);
});

test.each(['compose.yaml', 'compose.proxy.yaml', 'compose.single.yaml'])(
  '%s mounts both volumes, and passes on a private CA, an outbound proxy and the time zone',
  async (file) => {
    const variables = {
      NODE_EXTRA_CA_CERTS: '/data/ca.pem',
      HTTPS_PROXY: 'http://127.0.0.1:3128',
      HTTP_PROXY: 'http://127.0.0.1:3129',
      NO_PROXY: 'example.org',
      TZ: 'Europe/Lisbon',
    };
    const config = await composeConfig({ COMPOSE_FILE: file, DOMAIN, ...variables });
    expect(config).toMatch(/- data:\/data|source: data\n +target: \/data/);
    expect(config).toMatch(/- backups:\/backups|source: backups\n +target: \/backups/);
    for (const [name, value] of Object.entries(variables)) expect(config).toContain(` ${name}: ${value}\n`);
  },
);

describe('in the image, which runs as non-root on a read-only root', () => {
  let config: { Entrypoint: string[]; Cmd: string[]; Env: string[]; User: string; Healthcheck: { Test: string[] } };
  let root: string;
  beforeAll(async () => {
    await createBaseImage();
    const build = ['--pull-never', '--isolation=chroot', '--format=docker', '--build-arg=BASE_IMAGE=localhost/base'];
    await buildah('build', ...build, '--network=host', '--tag=localhost/picl-idp', '.');
    ({ config } = JSON.parse(await buildah('inspect', '--type=image', 'localhost/picl-idp')).Docker);
    expect(config).toMatchObject({ Volumes: { '/data': {} }, WorkingDir: '/' });
    root = await buildah('mount', await buildah('from', '--pull-never', 'localhost/picl-idp'));
  });

  /** Runs a shell script in a container with new volumes, and with `mount` at /mnt. */
  async function runContainer(script: string, { mount = tempDir(), hasTmpfs = false } = {}): Promise<string> {
    const volumes = tempDir();
    // Docker initializes a new volume with the image's folder, including its owner.
    await run('cp', ['-a', join(root, 'data'), join(root, 'backups'), volumes]);
    chmodSync(mount, 0o755);
    writeFileSync(join(mount, 'start.sh'), script);
    const namespaces = ['--mount', '--net', '--pid', '--fork', '--kill-child'];
    const args = [root, volumes, mount, config.User, hasTmpfs ? 'tmpfs' : 'none'];
    return run('unshare', [...namespaces, 'sh', '-euc', RUN_CONTAINER, 'sh', ...args]);
  }

  test('the default command asks for BOX_URL, and the image sets no such variable', async () => {
    expect(config.Env.filter((variable) => variable.startsWith('BOX_'))).toEqual([]);
    await expect(runContainer([...config.Entrypoint, ...config.Cmd].join(' '))).rejects.toMatchObject({
      code: 78,
      stderr: expect.stringContaining('BOX_URL: is missing'),
    });
  });

  test.each([
    ['only BOX_URL', ''],
    [
      'BOX_PORT and an outbound proxy that is down',
      'BOX_PORT=9100 NODE_USE_ENV_PROXY=1 HTTP_PROXY=http://127.0.0.1:3128',
    ],
  ])('with %s, the server becomes healthy without a reverse proxy or a writable /tmp', async (_, variables) => {
    const checkHealth = config.Healthcheck.Test.slice(1).map((word) => `"${word}"`);
    const script = `export BOX_URL=https://${DOMAIN} ${variables}
${[...config.Entrypoint, ...config.Cmd].join(' ')} >&2 &
for attempt in $(seq 120); do health=$(${checkHealth.join(' ')}) && break; sleep 1; done
echo "$health"
picl-idp accounts invite ana@example.org
kill $! && wait $!`;
    expect(await runContainer(script)).toMatch(/^\{\}\nhttps:\/\/sync\.localhost\/\S+token=/);
  });

  test("with the guide's .env, a backup appears in its volume without a writable /tmp, and can be restored", async () => {
    const [, OPTIONS = ''] = /\\nOPTIONS=(.*)\\n' > \.env/.exec(GUIDE) ?? [];
    const script = `${[...config.Entrypoint, ...(await composeCommand({ DOMAIN, OPTIONS }))].join(' ')} >&2 &
for attempt in $(seq 120); do [ -z "$(ls /backups)" ] || break; sleep 1; done
kill $! && wait $!
picl-idp restore /backups/*.tar.gz >&2 && ls -A /backups`;
    expect(await runContainer(script)).toMatch(/^picl-idp-[\w-]+\.tar\.gz$/);
  });

  test.each([
    { proxy: 'Caddy', file: 'compose.yaml', nginxUpstream: undefined },
    { proxy: 'nginx', file: 'compose.proxy.yaml', nginxUpstream: '8080' },
    { proxy: 'nginx', file: 'compose.single.yaml', nginxUpstream: '9000' },
  ])('an invited user syncs behind $proxy with $file, and rate limits apply per client', async (setup) => {
    const { proxy, file, nginxUpstream } = setup;
    const mount = tempDir();
    const env = { DOMAIN, COMPOSE_FILE: file };
    await writeJourney(mount, {
      url: `https://${DOMAIN}`,
      command: [...config.Entrypoint, ...(await composeCommand(env))],
      health: config.Healthcheck.Test.slice(1),
    });
    const caddyVariables = [...(await composeConfig(env)).matchAll(/^ {6}(DOMAIN|TRUSTED_PROXIES): (.*)/gm)];
    const assignments = caddyVariables.map(([, name, value]) => `${name}=${value}`).join(' ');
    const caFile = proxy === 'nginx' ? '/mnt/nginx.pem' : '/tmp/caddy/pki/authorities/local/root.crt';
    const script = journeyScript(assignments === '' ? '' : `${assignments} ${START_CADDY}`, caFile);
    if (nginxUpstream !== undefined) await writeNginx(mount, nginxUpstream);
    expect(JSON.parse(await runContainer(script, { mount, hasTmpfs: true }))).toEqual({
      uid: 1000,
      root: 'ro',
      healthy: '{}',
      strangerErrno: 1100,
      payload: 'a bookmark',
      largeUpload: 200,
      limits: { client: [200, 200, 200, 200, 200, 429], otherClient: 200 },
      log: expect.stringContaining('operatorInvite'),
      exitCode: 0,
      stopped: { health: 1, page: file === 'compose.single.yaml' ? 503 : 502, upload: 503, retryAfter: '10' },
      isLinkInProxyLog: false,
      restored: expect.stringMatching(/^ana@example.org +active .* 1.9 MiB$/m),
      externalAccounts: { healthy: '{}', tokens: 401, allowed: `allowed ${'a'.repeat(32)}\n` },
    });
  });
});
