/** Builds the release archive, unpacks it outside the checkout, and runs it with nothing but Node. */

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, jest, test } from '@jest/globals';
import { writeStandalone } from '../../../cli/release/archive.ts';
import { until } from '../../../tools/waiting.ts';
import { acceptInvitation } from '../../support/invited-user.ts';
import { callStorageNode } from '../../support/storage-node.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(180_000);

const run = promisify(execFile);
const { version, dependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
const ARCHIVE = `dist/picl-idp-${version}.tar.gz`;
const folder = tempDir();
const options = { cwd: folder, env: { PATH: `${folder}/bin:/usr/bin:/bin` } };
const piclIdp = async (...args: string[]) => (await run('picl-idp', args, options)).stdout;

beforeAll(async () => {
  const release = ['cli/picl-idp.ts', 'release', '--archive'];
  expect((await run(process.execPath, release)).stdout.split('\n')[0]).toBe(ARCHIVE);
  await run('tar', ['-xzf', ARCHIVE, '-C', folder]);
  mkdirSync(join(folder, 'bin'));
  symlinkSync(process.execPath, join(folder, 'bin/node'));
  symlinkSync(join(folder, 'picl-idp/picl-idp'), join(folder, 'bin/picl-idp'));
});

test('every file belongs to root, and is readable by the user of a service', async () => {
  const entries = (await run('tar', ['--numeric-owner', '-tvzf', ARCHIVE])).stdout.trim().split('\n');
  expect(entries.filter((entry) => !/^(.rwxr-xr-x|-rw-r--r--) 0\/0 .* picl-idp\//.test(entry))).toEqual([]);
});

test('a release that was built with umask 077 becomes readable too', () => {
  const release = tempDir();
  mkdirSync(join(release, 'pages'), { mode: 0o700 });
  writeFileSync(join(release, 'pages/style.css'), '', { mode: 0o600 });
  const output = join(tempDir(), 'picl-idp');
  writeStandalone({ root: process.cwd(), release }, output);
  const modes = ['.', 'pages', 'pages/style.css'].map((path) => statSync(join(output, path)).mode & 0o777);
  expect(modes).toEqual([0o755, 0o755, 0o644]);
});

test('it contains our license and those of the dependencies', () => {
  expect(readFileSync(join(folder, 'picl-idp/LICENSE'), 'utf8')).toContain('Mozilla Public License');
  const licenses = readFileSync(join(folder, 'picl-idp/THIRD-PARTY-LICENSES'), 'utf8');
  expect(Object.keys(dependencies).filter((name) => !licenses.includes(`===== ${name}@`))).toEqual([]);
  expect(licenses).toMatch(/===== find-my-way@\S+ \(MIT\) =====\n\n[^=]*Copyright/);
});

test('an invited user syncs, and the operator makes a backup', async () => {
  const ports = ['--port', '0', '--token-port', '0', '--storage-port', '0'];
  const server = spawn('picl-idp', ['start', '--no-mail', '--sign-up', 'closed', ...ports], options);
  const exited = once(server, 'exit');
  let output = '';
  for (const stream of [server.stdout, server.stderr]) stream.on('data', (chunk) => (output += chunk));
  try {
    await until('the server to be ready', () => /^ready /m.test(output) || server.exitCode !== null);
    expect(output).toMatch(/^ready /m);
    const [, url = ''] = /^ready (\S+)/m.exec(output) ?? [];
    const [, tokensUrl = ''] = /^tokens (\S+)/m.exec(output) ?? [];
    const token = await acceptInvitation(await piclIdp('accounts', 'invite', 'ana@example.org'), { url, tokensUrl });
    expect((await callStorageNode(token, { path: '/info/collections' })).status).toBe(200);
    await piclIdp('backup', 'backup.tar.gz');
    await piclIdp('backup', '--verify', 'backup.tar.gz');
  } finally {
    server.kill('SIGTERM');
  }
  expect(await exited).toEqual([0, null]);
});

test('the launcher rejects an older Node', async () => {
  const oldNode = tempDir();
  writeFileSync(join(oldNode, 'node'), '#!/bin/sh\necho v24.24.0\n', { mode: 0o755 });
  await expect(run(join(folder, 'bin/picl-idp'), ['start'], { env: { PATH: oldNode } })).rejects.toMatchObject({
    code: 78,
    stderr: 'picl-idp needs Node 26 or later on the PATH, and found v24.24.0\n',
  });
});
