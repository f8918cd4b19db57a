/** Tests what the tests and their child processes get from the shell that starts them. */

import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { defaultProvider } from '@aws-sdk/credential-provider-node';
import { expect, test } from '@jest/globals';
import { installEnvironment, testEnvironment } from '../../tools/test-environment.ts';
import { tempDir } from '../support/temp-dir.ts';

function homeWith(files: Record<string, string>): string {
  const home = tempDir();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(home, name)), { recursive: true });
    writeFileSync(join(home, name), text);
  }
  return home;
}

test.each([
  'AWS_PROFILE',
  'AWS_ACCESS_KEY_ID',
  'AWS_CONFIG_FILE',
  'AWS_CONTAINER_CREDENTIALS_FULL_URI',
  'AWS_ENDPOINT_URL_S3',
  'CDK_CONTEXT_JSON',
  'GIT_DIR',
  'GITHUB_STEP_SUMMARY',
  'FORCE_COLOR',
  'NODE_OPTIONS',
  'BOX_PORT',
  'PICL_IDP_LOST_REGION',
])("the shell's %s has no effect", (name) => {
  expect(testEnvironment({ [name]: 'of the shell' })).toEqual(testEnvironment({}));
});

test("the time zone, the language and the tests' options stay", () => {
  const shell = { TZ: 'Asia/Kathmandu', LANG: 'tr_TR.UTF-8', CI: 'true', FUZZ_SEED: '2', PICL_IDP_MYSQLD: '/mysqld' };
  expect(testEnvironment(shell)).toMatchObject(shell);
});

test('only installations get the proxy', () => {
  const shell = { https_proxy: 'http://127.0.0.1:3128', NO_PROXY: 'example.org' };
  const ofWorker = testEnvironment(testEnvironment(shell));
  for (const name of Object.keys(shell)) expect(ofWorker).not.toHaveProperty(name);
  expect(ofWorker).toMatchObject({
    npm_config_https_proxy: 'http://127.0.0.1:3128',
    npm_config_noproxy: 'example.org',
  });
  expect(installEnvironment(ofWorker)).toMatchObject(shell);
});

test("the AWS SDK does not find the credentials in the user's home directory", async () => {
  expect(process.env['AWS_EC2_METADATA_DISABLED']).toBe('true');
  process.env['HOME'] = homeWith({ '.aws/credentials': '[default]\naws_access_key_id=a\naws_secret_access_key=b\n' });
  await expect(defaultProvider()()).rejects.toThrow('Could not load credentials from any providers');
});

test('a child process with variables of its own is isolated too, unless it overrides them', async () => {
  const script = ['-c', 'echo $AWS_SHARED_CREDENTIALS_FILE $AWS_EC2_METADATA_DISABLED $AWS_CONFIG_FILE'];
  const options = { env: { AWS_CONFIG_FILE: 'own' }, encoding: 'utf8' } as const;
  expect(execFileSync('/bin/sh', script, options)).toBe('/dev/null true own\n');
  expect((await promisify(execFile)('/bin/sh', script, options)).stdout).toBe('/dev/null true own\n');
});

test('a process that the box forks is isolated too', () => {
  const names = ['AWS_CONFIG_FILE', 'AWS_SHARED_CREDENTIALS_FILE', 'AWS_EC2_METADATA_DISABLED'];
  const folder = homeWith({ 'role.cjs': `console.log(${names.map((name) => `process.env.${name}`)});` });
  const box = `const { forkRole } = require('./app/box/processes/role-process.ts');
    forkRole({ program: process.argv[1], settings: {}, nodeFlags: [], output: 1 });`;
  const output = execFileSync(process.execPath, ['--eval', box, join(folder, 'role.cjs')], { encoding: 'utf8' });
  expect(output).toBe('/dev/null /dev/null true\n');
});

test("Git uses neither the user's configuration nor their ignore file", () => {
  const HOME = homeWith({ '.gitconfig': 'not a configuration', '.config/git/ignore': '*', 'project/notes': '' });
  const options = { cwd: join(HOME, 'project'), env: { PATH: process.env['PATH'], HOME }, encoding: 'utf8' } as const;
  execFileSync('git', ['init', '--initial-branch=main'], options);
  expect(execFileSync('git', ['status', '--porcelain'], options)).toBe('?? notes\n');
});
