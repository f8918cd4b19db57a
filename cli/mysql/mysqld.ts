/** Finds a MySQL 8.4 server binary for local use, and installs conda-forge's build if there is none. */

import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtempDisposable, rename } from 'node:fs/promises';
import { delimiter, dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { cacheFolder } from '../project/user-folders.ts';

const VERSION = '8.4.2';
const INSTALL_TIMEOUT_MS = 600_000;
const VERSION_TIMEOUT_MS = 30_000;
const run = promisify(execFile);

interface SearchOptions {
  /** The project root. @default the working directory */
  readonly root?: string;
  /** @default process.env */
  readonly environment?: NodeJS.ProcessEnv;
}

/**
 * Returns the absolute path of `mysqld`. Tries `PICL_IDP_MYSQLD`, the PATH, the project's cache, and then micromamba.
 * Safe to call from concurrent processes.
 * @throws Error that says how to provide one.
 */
export async function findMysqld({
  root = process.cwd(),
  environment = process.env,
}: SearchOptions = {}): Promise<string> {
  const { PICL_IDP_MYSQLD: configured, PATH: path = '' } = environment;
  if (configured) {
    const version = await versionOf(resolve(configured));
    if (isSupported(version)) return resolve(configured);
    throw new Error(`PICL_IDP_MYSQLD: got ${configured} (${version}), allowed: the path of a MySQL 8.4 mysqld`);
  }
  for (const candidate of path.split(delimiter).map((folder) => resolve(folder, 'mysqld')))
    if (existsSync(candidate) && isSupported(await versionOf(candidate))) return candidate;
  const folder = join(cacheFolder(root), `mysql-${VERSION}`);
  if (!existsSync(folder)) await install(folder, environment);
  return join(folder, 'bin', 'mysqld');
}

function isSupported(version: string): boolean {
  return version.startsWith('8.4.');
}

function versionOf(mysqld: string): Promise<string> {
  return run(mysqld, ['--no-defaults', '--version'], { timeout: VERSION_TIMEOUT_MS }).then(
    ({ stdout }) => /\bVer (\S+)/.exec(stdout)?.[1] ?? 'unknown version',
    ({ code }: NodeJS.ErrnoException) => `cannot be run: ${code}`,
  );
}

async function install(folder: string, env: NodeJS.ProcessEnv): Promise<void> {
  await mkdir(dirname(folder), { recursive: true });
  await using staging = await mkdtempDisposable(`${folder}-`);
  const prefix = join(staging.path, 'prefix');
  const source = ['--override-channels', '--channel', 'conda-forge', `mysql-server=${VERSION}`];
  try {
    const installing = run('micromamba', ['create', '--quiet', '--yes', '--prefix', prefix, ...source], {
      env,
      timeout: INSTALL_TIMEOUT_MS,
    });
    installing.child.once('spawn', () =>
      process.stderr.write('Downloading MySQL with micromamba (54 MB, first run only) ...\n'),
    );
    await installing;
    await rename(prefix, folder);
  } catch (cause) {
    // Another process has installed it meanwhile.
    if (existsSync(folder)) return;
    const { code, message } = cause as NodeJS.ErrnoException;
    const remedy = 'put mysqld 8.4 on the PATH, set PICL_IDP_MYSQLD to its path';
    if (code === 'ENOENT') throw new Error(`MySQL 8.4 was not found: ${remedy}, or install micromamba`, { cause });
    throw new Error(`MySQL could not be downloaded: ${remedy}, or try again\n${message}`, { cause });
  }
}
