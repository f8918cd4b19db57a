/** Installs the package into an empty folder in both documented ways, and uses all that it exports. The tests run in order. */

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { until } from '../../../tools/waiting.ts';
import { temporaryFolder } from '../../support/stacks/checkout.ts';
import { cloneWorkingTree, commitAll, edit, INIT_ANSWERS, shellIn } from './support/adopter.ts';

jest.setTimeout(900_000);

const INSTALLED_BYTES_MAX = 220e6;
const NOBODY = 65_534;
const OLD_NODE = '22.12.0';
const TOO_OLD = `picl-idp needs Node 26 or later on the PATH, and found v${OLD_NODE}\n`;
const USES_TYPES = `import { type AccountsClient, createAccountsClient, type Session } from 'picl-idp';
import { addIdentityService } from 'picl-idp/cdk';

const client: AccountsClient = createAccountsClient({ url: 'http://127.0.0.1:9000' });
const session: Promise<Session> = client.createAccount({ email: 'a@example.org', password: 'a' });
// @ts-expect-error: the URL is a string
createAccountsClient({ url: 1 });
// @ts-expect-error: an environment needs more than a name
const environments: Parameters<typeof addIdentityService>[1]['environments'] = [{ name: 'prod' }];
`;

const folder = temporaryFolder();
const upstream = cloneWorkingTree(join(folder.path, 'upstream'));
const oldNodeFolder = join(folder.path, 'node');
/** Root can write anywhere, so the server runs as the user `nobody`. */
const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {};

beforeAll(async () => {
  chmodSync(folder.path, 0o755);
  const run = shellIn(oldNodeFolder);
  const archive = await run('npm', 'pack', '--silent', `node-linux-${process.arch}@${OLD_NODE}`);
  await run('tar', '--extract', '--file', archive.trim(), '--strip-components=2', 'package/bin/node');
});
afterAll(() => folder.remove());

/** Resolves to the exit code and the output of a command that must fail. */
function failureOnOldNode(cwd: string, program: string, ...args: readonly string[]) {
  const env = { PATH: [oldNodeFolder, process.env['PATH']].join(delimiter), HOME: folder.path };
  return promisify(execFile)(program, args, { cwd, env: { ...env, npm_config_update_notifier: 'false' } }).then(
    () => undefined,
    ({ code, stderr }: { code: number; stderr: string }) => ({ code, stderr }),
  );
}

async function packUpstream(): Promise<string> {
  const file = await shellIn(upstream)('npm', 'pack', '--ignore-scripts=false', '--silent');
  return join(upstream, file.trim());
}

describe.each([
  { source: 'a tarball', installArguments: async () => ['--ignore-scripts', await packUpstream()] },
  { source: 'a git URL', installArguments: async () => [`git+file://${upstream}`] },
])('from $source', ({ source, installArguments }) => {
  const project = join(folder.path, `from ${source}`);
  const run = shellIn(project, { CDK_VALIDATION: 'false' });
  const program = join(project, 'node_modules/.bin/picl-idp');

  test('the package installs at most 220 MB, without the CDK', async () => {
    await run('npm', 'init', '--yes');
    await run('npm', 'install', ...(await installArguments()));
    const installed = readdirSync(join(project, 'node_modules'));
    expect(installed.filter((name) => ['aws-cdk', 'aws-cdk-lib', 'constructs'].includes(name))).toEqual([]);
    const bytes = Number.parseInt(await run('du', '--summarize', '--block-size=1', 'node_modules'), 10);
    expect(bytes).toBeLessThanOrEqual(INSTALLED_BYTES_MAX);
  });

  test('an older Node gets one error', async () => {
    const expected = { code: 78, stderr: TOO_OLD };
    expect(await failureOnOldNode(project, program, 'start')).toEqual(expected);
    expect(await failureOnOldNode(project, 'npx', 'picl-idp', 'start')).toMatchObject({
      code: 78,
      stderr: expect.stringContaining(TOO_OLD),
    });
  });

  test('a user without write access starts a server, which builds nothing, signs a user up and is backed up', async () => {
    rmSync(join(project, 'node_modules/@esbuild'), { recursive: true });
    const cwd = join(folder.path, `home for ${source}`);
    mkdirSync(cwd);
    if (user.uid !== undefined) chownSync(cwd, user.uid, user.gid);
    const options = { cwd, env: { PATH: process.env['PATH'], HOME: cwd }, ...user };
    const box = spawn(program, ['start', '--port', '0', '--mail-port', '0'], options);
    const exited = once(box, 'exit');
    let output = '';
    for (const stream of [box.stdout, box.stderr]) stream.on('data', (text) => (output += text));
    try {
      await until('the box to start', () => /^ready /m.test(output) || box.exitCode !== null, { timeoutMs: 120_000 });
      expect(output).toMatch(/^ready /m);
      const url = /^ready (\S+) /m.exec(output)?.[1];
      expect(await (await fetch(`${url}/signin`)).text()).toContain('<script');
      const script = `import { createAccountsClient } from 'picl-idp';
        const client = createAccountsClient({ url: '${url}' });
        const { sessionToken } = await client.createAccount({ email: 'me@example.org', password: 'correct horse' });
        console.log(JSON.stringify(await client.emailStatus(sessionToken)));`;
      const status = JSON.parse(await run('node', '--input-type=module', '--eval', script));
      expect(status).toMatchObject({ email: 'me@example.org', verified: false });
      await promisify(execFile)(program, ['backup', 'backup.tar.gz'], options);
      expect(existsSync(join(cwd, 'backup.tar.gz'))).toBe(true);
    } finally {
      box.kill('SIGTERM');
    }
    expect(await exited).toEqual([0, null]);
    expect(output).not.toContain('(node:');
  });

  test('commands that need templates explain how to create a project', async () => {
    await expect(run('npx', 'picl-idp', 'synth')).rejects.toThrow('"picl-idp init" creates such an app');
    await expect(run('npx', 'picl-idp', 'cost', 'prod')).rejects.toThrow('"npx picl-idp synth" in the project');
    expect(await run('sh', '-c', 'npx picl-idp operator-policy prod 2>&1')).toContain('only a sample of this package');
  });

  test('init creates a project that synthesizes, and review reports a change to it', async () => {
    await run('npx', 'picl-idp', 'init', '--json', ...INIT_ANSWERS);
    commitAll(project);
    expect(await run('npx', 'picl-idp', 'synth')).toMatch(/^all: \d+ stacks/m);
    edit(join(project, 'regions/prod.ts'), (text) => text.replace(/volumeGiB: \d+/, 'volumeGiB: 123'));
    expect(await run('npx', 'picl-idp', 'review', 'HEAD')).toContain('123');
  });

  test.each(['mts', 'cts'])('both entry points have types in an .%s file', async (extension) => {
    writeFileSync(join(project, `test/types.${extension}`), USES_TYPES);
    await run('npx', 'tsc');
  });

  test('release --archive packs a command that runs', async () => {
    const { archiveFile } = JSON.parse(await run('npx', 'picl-idp', 'release', '--archive', '--json'));
    await run('tar', '--extract', '--file', archiveFile, '--directory', 'dist');
    expect(await run('dist/picl-idp/picl-idp', '--version')).toBe(await run('npx', 'picl-idp', '--version'));
    expect(await failureOnOldNode(project, 'dist/picl-idp/picl-idp', 'start')).toEqual({ code: 78, stderr: TOO_OLD });
  });
});

test('in a clone, an older Node gets one error', async () => {
  expect(await failureOnOldNode(upstream, 'node', 'bin/picl-idp.cjs')).toEqual({ code: 78, stderr: TOO_OLD });
  const npmStart = async (...options: string[]) =>
    (await failureOnOldNode(upstream, 'npm', 'start', ...options))?.stderr;
  expect(await npmStart()).toContain("required: { name: 'node', version: '>=26' }");
  // With this option, npm goes on as it does in the versions that do not know `devEngines`.
  expect(await npmStart('--force')).toContain(TOO_OLD);
});
