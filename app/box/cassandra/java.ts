/** Finds a Java that Cassandra supports. The host's default is often too new. */

import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { join } from 'node:path';

/** The Java versions that Cassandra 5.0 supports. */
const VERSIONS = ['11', '17'];
const REQUIREMENT = 'java 11 or 17 (Debian: openjdk-17-jre-headless)';

interface JavaSearch {
  /** The environment whose PATH has the default Java. @default process.env */
  readonly environment?: NodeJS.ProcessEnv;
  /** The directory in which packages install each Java version. @default '/usr/lib/jvm' */
  readonly jvmFolder?: string;
}

interface Java {
  /** The program to run. This is the default Java if no version is supported. */
  readonly program: string;
  /** What to install, if no version is supported. */
  readonly missing?: string;
}

/** Prefers the default Java, and otherwise uses a supported one that is installed beside it. */
export function findJava({ environment = process.env, jvmFolder = '/usr/lib/jvm' }: JavaSearch = {}): Java {
  const version = majorVersion('java', environment);
  if (version === undefined) return { program: 'java', missing: REQUIREMENT };
  if (VERSIONS.includes(version)) return { program: 'java' };
  const program = globSync('*/bin/java', { cwd: jvmFolder })
    .map((path) => join(jvmFolder, path))
    .sort()
    .findLast((path) => VERSIONS.includes(majorVersion(path, environment) ?? ''));
  return program === undefined ? { program: 'java', missing: `${REQUIREMENT}, got ${version}` } : { program };
}

/** @returns `8` for 1.8, and undefined if the program cannot run */
function majorVersion(program: string, env: NodeJS.ProcessEnv): string | undefined {
  const { error, stderr } = spawnSync(program, ['-version'], { encoding: 'utf8', env });
  return error === undefined ? /version "(?:1\.)?(\d+)/.exec(stderr)?.[1] : undefined;
}
