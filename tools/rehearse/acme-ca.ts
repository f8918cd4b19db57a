/**
 * Emulates a public ACME CA, such as Let's Encrypt, in a rehearsal (the local emulation of AWS). It runs Caddy's ACME
 * server, using the Caddy binary from an instance image.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { INTERNET, type RehearsalCa } from './types.ts';

/**
 * The host names that this CA impersonates. The Caddy on an instance requests certificates from Let's Encrypt, and uses
 * the Let's Encrypt staging server for retries.
 */
export const ACME_HOST_NAMES = ['acme-v02.api.letsencrypt.org', 'acme-staging-v02.api.letsencrypt.org'];

const CADDY = 'usr/bin/caddy';
/** Caddy's working directory. A rehearsal has a private `/run`, so nothing is left on the host. */
const FOLDER = '/run/public-authority';

/**
 * Starts the CA in this process's network namespace, if an image contains Caddy. To pass the ACME challenge, a
 * requested domain name must resolve to the requesting instance in the emulated public DNS.
 * @param images the root directories of the images.
 */
export async function startAcmeCa(ca: RehearsalCa, images: Iterable<string>): Promise<{ close(): Promise<void> }> {
  const caddyPath = [...images].map((root) => join(root, CADDY)).find((path) => existsSync(path));
  if (caddyPath === undefined) return { close: () => Promise.resolve() };
  await mkdir(FOLDER, { recursive: true, mode: 0o700 });
  const serverCertificate = await ca.issue(ACME_HOST_NAMES);
  const files = {
    'root.pem': ca.certificate,
    'root.key': ca.privateKey,
    'own.pem': serverCertificate.certificate,
    'own.key': serverCertificate.privateKey,
    caddyfile: renderCaddyfile(),
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(FOLDER, name), text, { mode: 0o600 });
  const child = spawn(caddyPath, ['run', '--adapter', 'caddyfile', '--config', join(FOLDER, 'caddyfile')], {
    env: { XDG_DATA_HOME: FOLDER, XDG_CONFIG_HOME: FOLDER, HOME: FOLDER },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  if (child.stderr !== null) forwardErrors(child.stderr);
  return {
    close: async () => {
      if (child.exitCode !== null || child.signalCode !== null) return;
      child.kill('SIGKILL');
      await once(child, 'close');
    },
  };
}

/** The rehearsal's CA cannot sign an intermediate, so it is both root and intermediate in Caddy's chain. */
function renderCaddyfile(): string {
  const keyPairBlock = (name: string) => `${name} {
        cert ${FOLDER}/root.pem
        key ${FOLDER}/root.key
      }`;
  return `{
  admin off
  skip_install_trust
  auto_https off
  default_bind ${INTERNET.authority}
  pki {
    ca local {
      ${keyPairBlock('root')}
      ${keyPairBlock('intermediate')}
    }
  }
}
${ACME_HOST_NAMES.map((name) => `https://${name}`).join(', ')} {
  tls ${FOLDER}/own.pem ${FOLDER}/own.key
  rewrite /directory /acme/local/directory
  acme_server
}
`;
}

/** Forwards errors only. Caddy logs every issued certificate regardless of its log settings. */
function forwardErrors(stderr: Readable): void {
  createInterface({ input: stderr }).on('line', (line) => {
    if (!/^\{"level":"(info|warn)"/.test(line)) process.stderr.write(`ACME CA: ${line}\n`);
  });
}
