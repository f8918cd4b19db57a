/** Builds stand-ins for the public Node and Caddy images, under the names that the Dockerfile and compose.yaml use. */

import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { tempDir } from '../temp-dir.ts';
import { DOWNLOADS, type DockerHost } from './host.ts';

/** The host has no route out, so npm installs from a cache in the image. */
const nodeImage = (registry: string) => `FROM debian
COPY node /usr/local/bin/
COPY npm /usr/local/lib/npm
COPY npm-cache /var/cache/npm
RUN ln -s ../lib/npm/bin/npm-cli.js /usr/local/bin/npm
ENV npm_config_cache=/var/cache/npm npm_config_offline=true npm_config_registry=${registry}`;

const CADDY_IMAGE = `FROM debian
COPY caddy /usr/bin/
RUN setcap cap_net_bind_service=+ep /usr/bin/caddy && mkdir /config /data /etc/caddy
ENV XDG_CONFIG_HOME=/config XDG_DATA_HOME=/data
CMD ["caddy", "run", "--config", "/etc/caddy/Caddyfile", "--adapter", "caddyfile"]`;

const run = async (program: string, args: readonly string[], cwd?: string) =>
  (await promisify(execFile)(program, args, { cwd })).stdout.trim();

/** @param projects the folders whose dependencies the Node image can install */
export async function buildBaseImages(host: DockerHost, projects: readonly string[]): Promise<void> {
  const node = join(host.home, 'node-image');
  mkdirSync(node);
  cpSync(realpathSync(process.execPath), join(node, 'node'));
  const npm = join(realpathSync(await run('which', ['npm'])), '../..');
  cpSync(npm, join(node, 'npm'), { recursive: true, dereference: true });
  for (const project of projects) await fillNpmCache(join(node, 'npm-cache'), project);
  writeFileSync(join(node, 'Dockerfile'), nodeImage(await run('npm', ['config', 'get', 'registry'])));

  const caddy = join(host.home, 'caddy-image');
  cpSync(join(DOWNLOADS, 'caddy'), caddy, { recursive: true });
  writeFileSync(join(caddy, 'Dockerfile'), CADDY_IMAGE);

  cpSync(join(DOWNLOADS, 'debian.tar'), join(host.home, 'debian.tar'));
  // An earlier release may name another version of Node.
  const nodeTags = projects.map((project) => {
    const [, name] = /^ARG BASE_IMAGE=(.+)$/m.exec(readFileSync(join(project, 'Dockerfile'), 'utf8')) ?? [];
    return `--tag ${name}`;
  });
  const [, caddyName] = /^ +image: (.*caddy.*)$/m.exec(readFileSync('compose.yaml', 'utf8')) ?? [];
  await host.run(`docker import debian.tar debian
    docker build ${nodeTags.join(' ')} node-image
    docker build --tag ${caddyName} caddy-image
    rm -r debian.tar node-image caddy-image`);
}

async function fillNpmCache(cache: string, project: string): Promise<void> {
  const folder = tempDir();
  for (const name of ['package.json', 'package-lock.json', '.npmrc']) cpSync(join(project, name), join(folder, name));
  await run('npm', ['ci', '--omit=dev', '--prefer-offline', '--cache', cache], folder);
}
