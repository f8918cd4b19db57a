/**
 * Tests the installed npm package without a checkout: on the system's Node, under a path with a space, as a user
 * without write access.
 */

import { execFile, spawn } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { loadEnvironments } from '../../regions/environments.ts';

const run = promisify(execFile);
const TEST_TIMEOUT_MS = 300_000;
const NOBODY = 65_534;

/** Root can write anywhere, so drop to the user `nobody`. */
const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
const PATH = (process.env['PATH'] ?? '')
  .split(delimiter)
  .filter((part) => !part.includes('node_modules'))
  .join(delimiter);

let folder: string;
let program: string;
/** The working directory of the commands. */
let workDir: string;
const options = () => ({ cwd: workDir, env: { PATH, HOME: workDir }, ...user });

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'picl-idp test-'));
  chmodSync(folder, 0o755);
  const project = join(folder, 'project');
  workDir = join(folder, 'here');
  for (const made of [project, workDir]) mkdirSync(made);
  if (user.uid !== undefined) chownSync(workDir, user.uid, user.gid);
  const env = { ...process.env, PATH };
  const { stdout } = await run('npm', ['pack', '--silent', '--pack-destination', folder], { env });
  const file = join(folder, stdout.trim());
  await copyDependencies(project);
  await run('npm', ['install', '--ignore-scripts', '--prefer-offline', '--no-audit', file], { cwd: project, env });
  program = join(project, 'node_modules/.bin/picl-idp');
}, TEST_TIMEOUT_MS);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/**
 * Pre-populates `node_modules` with the production dependencies, which saves npm 30 seconds of unpacking. npm still
 * fetches any that are missing or wrong.
 */
async function copyDependencies(project: string): Promise<void> {
  const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8')) as {
    packages: Readonly<Record<string, { readonly dev?: boolean }>>;
  };
  // Nested packages are copied with their parents.
  const needed = Object.keys(packages).filter(
    (path) => /^node_modules\/(?!.*\/node_modules\/)/.test(path) && packages[path]?.dev !== true && existsSync(path),
  );
  const commands = readdirSync('node_modules/.bin')
    .map((name) => join('node_modules/.bin', name))
    .filter((command) => needed.some((path) => join(command, '..', readlinkSync(command)).startsWith(`${path}/`)));
  const copy = (how: string) => run('cp', [how, '--parents', ...needed, ...commands, project]);
  // Hard links fail if the temporary directory is on another file system.
  await copy('-al').catch(() => copy('-a'));
}

test(
  'picl-idp start runs the service with its data in the working directory, and the client library signs a user up',
  async () => {
    const box = spawn(program, ['start', '--port', '0', '--mail-port', '0'], options());
    const ended = new Promise((resolve) => box.once('exit', resolve));
    let output = '';
    const ready = new Promise<string | undefined>((resolve) => {
      box.stdout.on('data', (text) => {
        output += text;
        const [, url] = /^ready (\S+) /m.exec(output) ?? [];
        if (url !== undefined) resolve(url);
      });
      box.once('exit', () => resolve(undefined));
    });
    box.stderr.on('data', (text) => {
      output += text;
    });
    const url = await ready;
    if (url === undefined) throw new Error(`the box did not get ready:\n${output}`);
    expect((await fetch(`${url}/__heartbeat__`)).status).toBe(200);
    expect(existsSync(join(workDir, 'data/accounts.sqlite'))).toBe(true);
    const script = `import { createAccountsClient } from 'picl-idp';
      const client = createAccountsClient({ url: '${url}' });
      const { sessionToken } = await client.createAccount({ email: 'me@example.org', password: 'correct horse' });
      console.log(JSON.stringify(await client.emailStatus(sessionToken)));`;
    const { stdout } = await run('node', ['--input-type=module', '--eval', script], {
      ...options(),
      cwd: join(folder, 'project'),
    }).finally(() => box.kill('SIGTERM'));
    expect(JSON.parse(stdout)).toMatchObject({ email: 'me@example.org', verified: false });
    expect(await ended).toBe(0);
  },
  TEST_TIMEOUT_MS,
);

test(
  'other commands work, and those that need templates explain how to create them',
  async () => {
    const { stdout } = await run(program, ['start', '--help'], options());
    expect(stdout).toMatch(/^Usage: picl-idp start \[options\]\n[\s\S]* --port <number> /);
    const key = join(workDir, 'keys.json');
    await run(program, ['keys', 'create', '--file', key], options());
    expect(existsSync(key)).toBe(true);
    // The package includes the environment definitions.
    const { environments } = loadEnvironments();
    await expect(run(program, ['keys', 'init', 'no-such'], options())).rejects.toMatchObject({
      stderr: `picl-idp: environment: got "no-such", allowed: ${environments.map(({ name }) => name).join(', ')}\n`,
    });
    for (const { name } of environments.filter(({ kind }) => kind === 'box')) {
      const filled = await run(program, ['keys', 'init', name], options());
      expect(filled.stdout).toBe(`${name} declares no secrets: its single instance generates them\n`);
    }
    await expect(run(program, ['cost', 'prod'], options())).rejects.toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^picl-idp: assembly: .*"npx picl-idp synth" in the project to create it.*\n$/),
    });
  },
  TEST_TIMEOUT_MS,
);
