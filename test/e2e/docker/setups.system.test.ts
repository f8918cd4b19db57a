/** Runs each setup of the self-hosting guides under Docker: the three Compose files, `docker run`, and a second clone. */

import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { eventually } from '../../../tools/waiting.ts';
import { buildBaseImages } from '../../support/docker/base-images.ts';
import { codeBlocks, currentSources, publish } from '../../support/docker/guides.ts';
import { DOMAIN, type DockerHost, startDockerHost } from '../../support/docker/host.ts';
import {
  CLONE,
  connectClients,
  install,
  PUBLIC_URL,
  piclIdp,
  readCaddyCa,
  SERVER,
  uninstall,
} from '../../support/docker/installation.ts';
import { acceptInvitation } from '../../support/invited-user.ts';
import { callStorageNode } from '../../support/storage-node.ts';

jest.setTimeout(1_800_000);

const UPLOAD = {
  method: 'PUT',
  path: '/storage/history/large',
  headers: { 'content-type': 'application/json' },
  body: JSON.stringify({ payload: 'x'.repeat(2_000_000) }),
};

const sources = currentSources();
let host: DockerHost;
beforeAll(async () => {
  host = await startDockerHost(26);
  await buildBaseImages(host, [sources]);
  await publish(host, sources);
});
afterEach(async () => {
  await host.run('[ ! -e /run/nginx.pid ] || kill "$(cat /run/nginx.pid)"');
  await uninstall(host);
});
afterAll(async () => host[Symbol.asyncDispose]());

const inClone = (commands: string) => host.run(commands, CLONE);

/** Starts the host's nginx with the guide's lines. @returns its self-signed certificate */
async function startNginx(): Promise<string> {
  const [locations] = codeBlocks('self-hosting.md', 'Behind your own proxy');
  const server = `listen 443 ssl; ssl_certificate /run/nginx.pem; ssl_certificate_key /run/nginx.key; ${locations}`;
  const http = `access_log off; server { ${server} }`;
  await host.writeFile('/run/nginx.conf', `pid /run/nginx.pid; error_log /run/nginx.log; events {} http { ${http} }`);
  return host.run(`openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=nginx -addext subjectAltName=DNS:${DOMAIN} \
      -keyout /run/nginx.key -out /run/nginx.pem
    nginx -e /run/nginx.log -c /run/nginx.conf
    cat /run/nginx.pem`);
}

/** Sends a rate-limited request from one address, which claims to come from another. @returns the status */
function checkAccount(address: string, claimedAddress: string): Promise<string> {
  return host.run(`curl -sS -o /dev/null -w '%{http_code}' --interface ${address} --json '{"email":"bo@example.org"}' \
    -H 'X-Forwarded-For: ${claimedAddress}' ${PUBLIC_URL}/v1/account/status`);
}

test.each([
  { composeFile: 'compose.yaml', ports: /^(\S+:(80|443)\n?)+$/ },
  { composeFile: 'compose.proxy.yaml', ports: /^127\.0\.0\.1:8080$/ },
  { composeFile: 'compose.single.yaml', ports: /^127\.0\.0\.1:8080$/ },
])('$composeFile serves only invited users, limits each client, and asks for a retry while stopped', async (setup) => {
  await install(host, setup);
  await connectClients(host, setup.composeFile === 'compose.yaml' ? await readCaddyCa(host) : await startNginx());
  expect(await inClone("docker compose ps -q | xargs -n 1 docker port | cut -d ' ' -f 3")).toMatch(setup.ports);
  const identity = "id -u; grep CapBnd /proc/self/status; touch /opt/file 2>&1 | grep -o 'Read-only'";
  expect(await inClone(`docker compose exec picl-idp sh -c "${identity}"`)).toMatch(/^1000\nCapBnd:\t0+\nRead-only$/);

  const stranger = { email: 'eve@example.org', password: 'a password' };
  await expect(createAccountsClient(SERVER).createAccount(stranger)).rejects.toMatchObject({ errno: 1100 });
  const link = await piclIdp(host, 'accounts', 'invite', 'ana@example.org');
  const token = await acceptInvitation(link, SERVER);
  expect((await callStorageNode(token, UPLOAD)).status).toBe(200);

  const statuses = [];
  for (let count = 1; count <= 6; count += 1) statuses.push(await checkAccount('192.0.2.7', `198.51.100.${count}`));
  expect(statuses).toEqual(['200', '200', '200', '200', '200', '429']);
  expect(await checkAccount('192.0.2.8', '192.0.2.7')).toBe('200');

  await inClone('docker compose stop picl-idp');
  expect(await inClone("docker compose ps --all --format '{{.ExitCode}}' picl-idp")).toBe('0');
  const { status, headers } = await fetch(token.api_endpoint + UPLOAD.path, { method: 'PUT', body: '{}' });
  expect([status, headers.get('retry-after')]).toEqual([503, '10']);
  expect((await fetch(link)).ok).toBe(false);
  expect(await inClone('docker compose logs')).not.toContain('token=');
});

test.each(['compose.yaml', 'compose.proxy.yaml'])('with %s, up --wait fails if Caddy cannot start', async (file) => {
  const installing = install(host, { composeFile: file, beforeStart: 'echo } >> Caddyfile' });
  await expect(installing).rejects.toThrow(/container picl-idp-caddy-1 (is unhealthy|exited)/);
});

test('the Compose files need a domain and pass on .env, and compose.yaml has IPv6 and the ports of older images', async () => {
  await host.run('git clone --quiet repository.git picl-idp');
  await expect(inClone('docker compose config')).rejects.toThrow('set it to the DNS name of the server');
  const environment = {
    NODE_EXTRA_CA_CERTS: '/data/ca.pem',
    HTTPS_PROXY: 'http://127.0.0.1:3128',
    HTTP_PROXY: 'http://127.0.0.1:3129',
    NO_PROXY: 'example.org',
    TZ: 'Europe/Lisbon',
  };
  const OPTIONS = `--allow o'brien@example.org; <a> & "b c" --admin`;
  const settings = {
    ...environment,
    DOMAIN,
    OPTIONS,
    IMAGE: 'registry.example/idp:1',
    TRUSTED_PROXIES: '192.0.2.0/24 ::1/128',
  };
  const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}`);
  await host.writeFile(`${CLONE}/.env`, lines.join('\n'));
  for (const file of ['compose.yaml', 'compose.proxy.yaml', 'compose.single.yaml']) {
    const server = JSON.parse(await inClone(`docker compose -f ${file} config --format json`)).services['picl-idp'];
    expect(server).toMatchObject({ environment, image: 'registry.example/idp:1' });
    expect(server.command.at(-1)).toBe(`--options=${OPTIONS}`);
  }

  const adapted = await inClone('docker compose run --rm caddy caddy adapt --config /etc/caddy/Caddyfile');
  const route = (dial: string) => ({
    handle: [{ upstreams: [{ dial }], trusted_proxies: ['192.0.2.0/24', '::1/128'] }],
  });
  expect(JSON.parse(adapted).apps.http.servers.srv0.routes[0].handle[0].routes).toMatchObject([
    { handle: [{ response: { delete: ['Server'] } }, { response: { delete: ['Via'] } }] },
    { match: [{ path: ['/1.5/*'] }], ...route('picl-idp:9000') },
    route('picl-idp:9000'),
  ]);
  expect(await host.run("docker network inspect --format '{{.EnableIPv6}}' picl-idp_default")).toBe('true');
});

test('a second clone restores a backup while the first one runs', async () => {
  await install(host);
  await piclIdp(host, 'accounts', 'invite', 'ana@example.org');
  await inClone('docker compose exec -T picl-idp picl-idp backup - > /root/FILE');
  await piclIdp(host, 'accounts', 'invite', 'bo@example.org');

  await host.run('umask 027; git clone --quiet repository.git picl-idp-trial && mv FILE picl-idp-trial');
  const output = await host.run(codeBlocks('../reference/containers.md', 'A second clone')[0], `${CLONE}-trial`);
  expect(output).toContain(`Server: ${PUBLIC_URL}`);
  expect(await host.run('docker volume ls --quiet')).toBe('picl-idp_backups\npicl-idp_certificates\npicl-idp_data');
  expect((await piclIdp(host, 'accounts', 'list')).match(/^\w+@example\.org/gm)).toHaveLength(2);
});

test('without Compose, the image needs only BOX_URL, and becomes healthy without a proxy or a writable /tmp', async () => {
  await host.run('umask 027; git clone --quiet repository.git picl-idp');
  await inClone(codeBlocks('../reference/containers.md', 'Without Compose')[0]);
  await connectClients(host, await startNginx());
  const link = await host.run('docker exec picl-idp picl-idp accounts invite ana@example.org');
  expect((await callStorageNode(await acceptInvitation(link, SERVER), UPLOAD)).status).toBe(200);

  await expect(host.run('docker run --rm localhost/picl-idp')).rejects.toMatchObject({
    code: 78,
    stderr: expect.stringContaining('BOX_URL: is missing'),
  });
  const variables = `-e BOX_URL=${PUBLIC_URL} -e BOX_PORT=9100 -e NODE_USE_ENV_PROXY=1 -e HTTP_PROXY=http://127.0.0.1:3128`;
  await host.run(`docker run -d --name other --read-only --health-interval 1s ${variables} localhost/picl-idp`);
  await eventually(async () =>
    expect(await host.run("docker inspect --format '{{.State.Health.Status}}' other")).toBe('healthy'),
  );
});
