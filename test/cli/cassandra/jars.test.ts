/** Tests downloading the Cassandra jars: prerequisites, digest verification and concurrent downloads. */

import { chmodSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { fetchCassandra, missingForCassandra } from '../../../cli/cassandra/jars.ts';
import { tempDir } from '../../support/temp-dir.ts';

/** The output of `printf one >one.jar; printf two >two.jar; sha256sum *.jar | sha256sum`. */
const JARS_SHA256 = 'f3ed1b6d52edfb68152597110f0678748281b8db8af40f3c15958ae0474d95c4';
const PINS = { version: '5.0.9', jolokiaVersion: '2.2.9', jarsSha256: JARS_SHA256 };

let folder: string;
/** Puts the test's `bin` directory first on the PATH. */
const environment = () => ({ ...process.env, PATH: `${join(folder, 'bin')}:${process.env['PATH']}` });
const fetchOptions = () => ({ cacheFolder: join(folder, 'cache'), pins: PINS, environment: environment() });
beforeEach(() => {
  folder = tempDir();
});

/** Installs a fake `mvn` that runs the script with `$folder` set to the output directory. */
function putMaven(script: string): void {
  mkdirSync(join(folder, 'bin'));
  const parse =
    'for one; do case $one in -DoutputDirectory=*) folder=$(printf %s "$one" | cut -d = -f 2) ;; esac; done';
  writeFileSync(join(folder, 'bin', 'mvn'), `#!/bin/sh\n${parse}\n${script}\n`);
  chmodSync(join(folder, 'bin', 'mvn'), 0o755);
}

const JARS = 'printf one >"$folder/one.jar"; printf two >"$folder/two.jar"';

test('concurrent downloads all get the complete jars and leave no temporary files', async () => {
  putMaven(JARS);
  const fetched = await Promise.all(Array.from({ length: 4 }, () => fetchCassandra(fetchOptions())));
  expect(new Set(fetched)).toEqual(new Set([join(folder, 'cache', 'cassandra-5.0.9', 'lib')]));
  expect(readdirSync(join(folder, 'cache', 'cassandra-5.0.9'))).toEqual(['lib']);
  expect(readdirSync(fetched[0] ?? '').sort()).toEqual(['one.jar', 'two.jar']);
});

test('reuses cached jars and replaces those that do not match the digest', async () => {
  putMaven(JARS);
  const lib = join(folder, 'cache', 'cassandra-5.0.9', 'lib');
  mkdirSync(lib, { recursive: true });
  writeFileSync(join(lib, 'one.jar'), 'another');
  await fetchCassandra(fetchOptions());
  putMavenThatFails();
  expect(await fetchCassandra(fetchOptions())).toBe(lib);
});

function putMavenThatFails(): void {
  writeFileSync(join(folder, 'bin', 'mvn'), '#!/bin/sh\necho "no route to host"; exit 1\n');
}

test('rejects and discards a download with the wrong digest', async () => {
  putMaven(`${JARS}; printf evil >"$folder/three.jar"`);
  const fetching = fetchCassandra(fetchOptions());
  await expect(fetching).rejects.toThrow(`the jars of Cassandra 5.0.9 must have the digest ${JARS_SHA256}, got `);
  expect(existsSync(join(folder, 'cache', 'cassandra-5.0.9', 'lib'))).toBe(false);
});

test("reports a Maven failure with Maven's output and the prerequisites", async () => {
  putMaven('');
  putMavenThatFails();
  const fetching = fetchCassandra(fetchOptions());
  await expect(fetching).rejects.toThrow(/it needs java, mvn .* on its first run\nno route to host/);
  expect(readdirSync(join(folder, 'cache', 'cassandra-5.0.9'))).toEqual([]);
});

test('reports a missing Java', () => {
  const missing = missingForCassandra({ environment: { PATH: folder } });
  expect(missing).toContain('java 11 or 17 (Debian: openjdk-17-jre-headless)');
});
