/** Runs commands as an adopter would: with the system's Node and npm, in folders outside this clone. */

import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { git } from '../../../../cli/project/git.ts';
import { asObject } from '../../../../cli/topology/assembly.ts';
import type { Environment } from '../../../../regions/schema.ts';
import { withoutAwsSettings } from '../../../../tools/moto/moto.ts';
import { startStandInAccount } from '../../../support/stand-in-account.ts';

const COMMAND_TIMEOUT_MS = 600_000;
/** `npm run` and Jest pass this clone's settings and paths on. Proxy and CA settings stay, because npm needs them. */
const INHERITED =
  /^(npm_(package|lifecycle|config_(ignore_scripts|allow_scripts|(local_|global_)?prefix|globalconfig|omit_))|NODE_(ENV|COMPILE_CACHE)|TEST_FAILURES_FILE)/;

const ENV = {
  ...Object.fromEntries(Object.entries(withoutAwsSettings(process.env)).filter(([name]) => !INHERITED.test(name))),
  PATH: (process.env['PATH'] ?? '')
    .split(delimiter)
    .filter((part) => !part.includes('node_modules'))
    .join(delimiter),
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
};

/** With these, `init` asks nothing and needs no AWS account. */
export const INIT_ANSWERS = [
  '--domain idp.example.org --mailbox operators@example.org --regions us-east-1 --size box',
  '--account 111111111111 --hosted-zone-id Z0DEV6789ABCDEFGHIJK --zones us-east-1a=use1-az1',
].flatMap((line) => line.split(' '));

/** Returns a function that runs a command in `cwd` and resolves to its stdout. */
export function shellIn(cwd: string, variables: NodeJS.ProcessEnv = {}) {
  mkdirSync(cwd, { recursive: true });
  const options = { cwd, env: { ...ENV, ...variables }, timeout: COMMAND_TIMEOUT_MS, maxBuffer: 2 ** 26 };
  return async (program: string, ...args: readonly string[]): Promise<string> => {
    try {
      return (await promisify(execFile)(program, args, options)).stdout;
    } catch (error) {
      const { message, stdout } = error as Error & { stdout: string };
      throw new Error(`${message}${stdout}`, { cause: error });
    }
  };
}

export function commitAll(folder: string): void {
  git(folder, 'add', '--all');
  git(folder, '-c', 'user.name=x', '-c', 'user.email=x@localhost', 'commit', '--message', 'change');
}

export function edit(file: string, change: (source: string) => string): void {
  writeFileSync(file, change(readFileSync(file, 'utf8')));
}

/** Copies the working tree into a new repository, which shares this clone's installed packages. */
export function cloneWorkingTree(folder: string): string {
  const files = git('.', 'ls-files', '--cached', '--others', '--exclude-standard').split('\n');
  for (const file of files.filter((path) => existsSync(path))) cpSync(file, join(folder, file));
  git(folder, 'init');
  commitAll(folder);
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
  return folder;
}

/** Starts an empty account. Its `piclIdp` runs the project's command against it. */
export async function openAccount(project: string, environment: Environment) {
  const account = await startStandInAccount(environment);
  const zone = await account.call('us-east-1', 'route53:GetHostedZone', { Id: environment.publicZone.id });
  const nameServers = JSON.stringify(asObject(zone['DelegationSet'])['NameServers']);
  const run = shellIn(project, { ...account.env, STAND_IN_NAME_SERVERS: nameServers });
  const program = [
    '--require',
    resolve('test/e2e/package/support/without-instances.cjs'),
    'node_modules/.bin/picl-idp',
  ];
  return { account, piclIdp: (...args: readonly string[]) => run(process.execPath, ...program, ...args) };
}
