/** Installs the server with the guide's Compose commands, and connects clients to it. */

import { ProxyAgent, fetch as undiciFetch } from 'undici';
import { startFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';
import { eventually } from '../../../tools/waiting.ts';
import { codeBlocks, OVERRIDE_FILE } from './guides.ts';
import { DOMAIN, type DockerHost } from './host.ts';

export const CLONE = '/root/picl-idp';
export const PUBLIC_URL = `https://${DOMAIN}`;
export const SERVER = { accountsUrl: PUBLIC_URL, url: PUBLIC_URL, tokensUrl: `${PUBLIC_URL}/1.0/sync/1.5` };
/** Docker passes this to every container. Nothing listens there, so a request that uses it fails. */
const OUTBOUND_PROXY = 'http://127.0.0.1:3128';
export const DOCKER_SETTINGS = '/root/.docker/config.json';

interface InstallOptions {
  /** @default - Compose's default, compose.yaml */
  readonly composeFile?: string;
  /** A command that runs in the clone before the first Docker command. */
  readonly beforeStart?: string;
  /** The sources whose guide is followed. @default - the working tree */
  readonly guideOf?: string;
}

/**
 * Installs on a host with an outbound proxy and a strict umask, where the Caddyfile belongs to a user other than root.
 * @returns the output of the Docker commands
 */
export async function install(host: DockerHost, options: InstallOptions = {}): Promise<string> {
  const { composeFile, beforeStart = 'true', guideOf } = options;
  const [commands] = codeBlocks('self-hosting.md', 'In a container', guideOf);
  const firstDockerCommand = commands.search(/^docker /m);
  const proxies = { default: { httpProxy: OUTBOUND_PROXY, httpsProxy: OUTBOUND_PROXY } };
  await host.writeFile(DOCKER_SETTINGS, JSON.stringify({ proxies }));
  await host.run(`umask 027\n${commands.slice(0, firstDockerCommand)}`);
  await host.run(`chown 1000:1000 Caddyfile; ${beforeStart}`, CLONE);
  if (composeFile !== undefined) await host.run(`echo COMPOSE_FILE=${composeFile}:${OVERRIDE_FILE} >> .env`, CLONE);
  return host.run(commands.slice(firstDockerCommand), CLONE);
}

/** Deletes all containers, volumes, networks and clones. Images stay, so that the next build is quick. */
export async function uninstall(host: DockerHost): Promise<void> {
  await host.run(`docker ps --all --quiet | xargs --no-run-if-empty docker rm --force
    docker volume ls --quiet | xargs --no-run-if-empty docker volume rm
    docker network prune --force
    rm -rf ${CLONE}* ${DOCKER_SETTINGS}`);
}

/** Copies the certificate of Caddy's CA, as the home network guide does. @returns its PEM text */
export async function readCaddyCa(host: DockerHost): Promise<string> {
  const [copy] = codeBlocks('home-network.md', 'Private CA');
  await eventually(() => host.run(`${copy}mv root.crt /root/ca.pem`, CLONE));
  return host.run('cat ca.pem');
}

/** Makes curl on the host, and this test file's `fetch`, trust the CA. Waits until the server's heartbeat passes. */
export async function connectClients(host: DockerHost, ca: string): Promise<void> {
  await host.writeFile('/root/ca.pem', ca);
  await host.writeFile('/root/.curlrc', 'cacert = /root/ca.pem');
  const uri = `http://127.0.0.1:${host.firefoxPreferences['network.proxy.ssl_port']}`;
  // Without pipelining, no connection outlives its request, and so none breaks when the proxy restarts.
  const dispatcher = new ProxyAgent({ uri, requestTls: { ca }, pipelining: 0 });
  globalThis.fetch = ((url: string, init: object) => undiciFetch(url, { ...init, dispatcher })) as never;
  const [checks] = codeBlocks('troubleshooting.md', 'Does it work?');
  await eventually(() => host.run(checks));
}

export async function openFirefox(host: DockerHost, ca: string): Promise<TestFirefox & AsyncDisposable> {
  const firefox = await startFirefox({ accountsUrl: PUBLIC_URL, preferences: host.firefoxPreferences });
  await firefox.importCa(ca);
  return { ...firefox, [Symbol.asyncDispose]: firefox.stop };
}

/** Runs a command in the server's container. @returns its stdout */
export function piclIdp(host: DockerHost, ...parameters: readonly string[]): Promise<string> {
  return host.run(`docker compose exec picl-idp picl-idp ${parameters.join(' ')}`, CLONE);
}
