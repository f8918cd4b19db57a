/**
 * Downloads the Cassandra and Jolokia jars with Maven for a local cluster. They are identical to those in the Cassandra
 * AMI.
 */

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { findJava } from '../../app/box/cassandra/java.ts';
import { CASSANDRA } from '../../lib/model/image/pins.ts';
import { fetchJars } from '../project/maven-jars.ts';
import { cacheFolder as cacheFolderOf } from '../project/user-folders.ts';

const POM = 'cli/cassandra/pom.xml';

interface SearchOptions {
  /** The project root. @default the working directory */
  readonly root?: string;
  /** The environment whose PATH is searched for java and mvn. @default process.env */
  readonly environment?: NodeJS.ProcessEnv;
}

/**
 * Lists the missing prerequisites for running Cassandra locally, with install hints. Maven is required only until the
 * jars are cached.
 */
export function missingForCassandra({ root, environment = process.env }: SearchOptions = {}): readonly string[] {
  const java = findJava({ environment });
  const missing = java.missing === undefined ? [] : [java.missing];
  if (!hasCassandra({ root }) && spawnSync('mvn', ['--version'], { env: environment }).error !== undefined) {
    missing.push('mvn (Debian: maven)');
  }
  return missing;
}

/** Whether the jars are cached, so that `fetchCassandra` needs no network. */
export function hasCassandra({ root = process.cwd() }: { readonly root?: string | undefined } = {}): boolean {
  return existsSync(jarsFolder(cacheFolderOf(root), CASSANDRA.version));
}

interface FetchOptions extends SearchOptions {
  /** The parent of the per-version directory. @default the project's cache directory */
  readonly cacheFolder?: string;
  /** The versions and the digest of all jars. @default the pins of the Cassandra AMI */
  readonly pins?: { readonly version: string; readonly jolokiaVersion: string; readonly jarsSha256: string };
}

/**
 * Downloads the jars unless they are cached. Safe to call from concurrent processes.
 * @returns a directory that contains only the jars.
 * @throws Error if Maven fails or the digest does not match.
 */
export async function fetchCassandra({
  root = process.cwd(),
  cacheFolder = cacheFolderOf(root),
  pins = CASSANDRA,
  environment = process.env,
}: FetchOptions = {}): Promise<string> {
  const { version, jolokiaVersion, jarsSha256 } = pins;
  const folder = jarsFolder(cacheFolder, version);
  await fetchJars({
    what: 'Cassandra',
    version,
    pom: join(root, POM),
    properties: { 'cassandra.version': version, 'jolokia.version': jolokiaVersion },
    folder,
    jarsSha256,
    environment,
  });
  return folder;
}

function jarsFolder(cacheFolder: string, version: string): string {
  return join(cacheFolder, `cassandra-${version}`, 'lib');
}
