/** Tests the choice of Cassandra's Java, with scripts that print a version as Java does. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from '@jest/globals';
import { findJava } from '../../../../app/box/cassandra/java.ts';
import { tempDir } from '../../../support/temp-dir.ts';

function hostWith(defaultVersion: string, ...otherVersions: string[]) {
  const root = tempDir();
  const install = (path: string, version: string) => {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `#!/bin/sh\necho 'openjdk version "${version}" 2026-04-21' >&2\n`, { mode: 0o755 });
  };
  install(join(root, 'bin/java'), defaultVersion);
  for (const version of otherVersions) install(join(root, 'jvm', version, 'bin/java'), version);
  return { environment: { PATH: join(root, 'bin') }, jvmFolder: join(root, 'jvm') };
}

test('uses the default Java if Cassandra supports it', () => {
  expect(findJava(hostWith('11.0.2', '17.0.15'))).toEqual({ program: 'java' });
});

test('uses a supported Java beside a default that is too new', () => {
  const host = hostWith('25.0.3', '1.8.0_412', '17.0.15', '25.0.3');
  expect(findJava(host)).toEqual({ program: join(host.jvmFolder, '17.0.15/bin/java') });
});

test.each([[['21.0.2']], [[]]])('names the package and the default version if the others are %j', (others) => {
  expect(findJava(hostWith('25.0.3', ...others)).missing).toBe(
    'java 11 or 17 (Debian: openjdk-17-jre-headless), got 25',
  );
});
