/** Downloads jars with Maven into a cache that local processes share. */

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, mkdtempDisposable, readdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';

/** The download timeout, which allows for about 60 MB from a slow registry. */
const MAVEN_TIMEOUT_MS = 600_000;
/** The same plugin version as in the Cassandra AMI. */
const COPY_DEPENDENCIES = 'org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies';

interface JarsOptions {
  /** The product name, for error messages. */
  readonly what: string;
  readonly version: string;
  /** The POM whose dependencies are downloaded. */
  readonly pom: string;
  /** Maven properties that supply the POM's versions. */
  readonly properties: Readonly<Record<string, string>>;
  /** The destination directory, which will contain only the jars. */
  readonly folder: string;
  /** The expected SHA-256 of the `sha256sum` output for all jars, sorted by name. */
  readonly jarsSha256: string;
  readonly environment: NodeJS.ProcessEnv;
}

/**
 * Downloads the jars unless they are cached. If processes race, one installs the jars atomically.
 * @throws Error if Maven fails or the digest does not match.
 */
export async function fetchJars(options: JarsOptions): Promise<void> {
  const { what: productName, version, folder, jarsSha256 } = options;
  if ((await digestOfJars(folder)) === jarsSha256) return;
  await mkdir(dirname(folder), { recursive: true });
  await using download = await mkdtempDisposable(`${folder}-`);
  await copyDependencies(download.path, options);
  const digest = await digestOfJars(download.path);
  if (digest !== jarsSha256)
    throw new Error(`the jars of ${productName} ${version} must have the digest ${jarsSha256}, got ${digest}`);
  await putInPlace(download.path, { folder, jarsSha256 });
}

async function copyDependencies(
  folder: string,
  { what: productName, pom, properties, environment }: JarsOptions,
): Promise<void> {
  const mavenArgs = [
    '--quiet',
    '--batch-mode',
    '--strict-checksums',
    '--file',
    pom,
    ...Object.entries(properties).map(([name, value]) => `-D${name}=${value}`),
    COPY_DEPENDENCIES,
    `-DoutputDirectory=${folder}`,
    '-DincludeScope=runtime',
  ];
  const run = promisify(execFile)('mvn', mavenArgs, { timeout: MAVEN_TIMEOUT_MS, env: environment });
  await run.catch((cause: { stdout?: string }) => {
    const remedy = 'it needs java, mvn (tools/install-test-packages.sh) and Maven Central on its first run';
    throw new Error(`Maven could not fetch ${productName}: ${remedy}\n${cause.stdout ?? ''}`, { cause });
  });
}

/**
 * Moves the jars into place. Keeps a complete directory that another process created, and replaces an incomplete one.
 */
async function putInPlace(
  downloadDir: string,
  { folder, jarsSha256 }: Pick<JarsOptions, 'folder' | 'jarsSha256'>,
): Promise<void> {
  try {
    await rename(downloadDir, folder);
  } catch (cause) {
    if ((await digestOfJars(folder)) === jarsSha256) return;
    if ((cause as NodeJS.ErrnoException).code !== 'ENOTEMPTY') throw cause;
    await rm(folder, { recursive: true, force: true });
    await rename(downloadDir, folder);
  }
}

/** Returns undefined if the directory does not exist. */
async function digestOfJars(folder: string): Promise<string | undefined> {
  const names = await readdir(folder).catch(() => undefined);
  if (names === undefined) return undefined;
  const digest = createHash('sha256');
  for (const name of names.filter((fileName) => fileName.endsWith('.jar')).sort()) {
    const fileHash = createHash('sha256');
    for await (const chunk of createReadStream(join(folder, name))) fileHash.update(chunk);
    digest.update(`${fileHash.digest('hex')}  ${name}\n`);
  }
  return digest.digest('hex');
}
