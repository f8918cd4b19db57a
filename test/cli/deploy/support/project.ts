/** An adopter's checkout with one environment, and an empty stand-in account to deploy it to. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { hashOf } from '../../../../cli/deploy/fingerprint.ts';
import { afterMigrations, type SchemaState, type Store } from '../../../../cli/deploy/schema.ts';
import { git } from '../../../../cli/project/git.ts';
import { asObject } from '../../../../cli/topology/assembly.ts';
import type { Environment } from '../../../../regions/schema.ts';
import { copyFixtureRegions } from '../../../fixtures/copy-regions.ts';
import { checkout, runIn, temporaryFolder } from '../../../support/stacks/checkout.ts';
import { startStandInAccount } from '../../../support/stand-in-account.ts';

const PROGRAM = 'test/cli/deploy/support/without-instances.ts';
const READS = /^(Describe|Get|List|Head|Simulate)/i;

export type Project = Awaited<ReturnType<typeof openProject>>;

export async function openProject(environment: Environment) {
  const folder = temporaryFolder();
  const root = checkout(join(folder.path, 'project'));
  cpSync(PROGRAM, join(root, PROGRAM));
  copyFixtureRegions(root, [environment.name]);
  writeFileSync(join(root, 'regions/recorded-images.json'), '{ "service": [], "ring": [] }\n');
  const edit = (path: string, change: (source: string) => string) =>
    writeFileSync(join(root, path), change(readFileSync(join(root, path), 'utf8')));
  edit(`regions/${environment.name}.ts`, (source) => source.replaceAll(/image: '[^']+',?/g, ''));
  const commit = () => {
    git(root, 'add', 'regions', 'test', 'cdk.json');
    git(root, '-c', 'user.name=x', '-c', 'user.email=x@localhost', 'commit', '--message', 'change');
  };
  git(root, 'init');
  commit();
  const account = await startStandInAccount(environment);
  const env = {
    ...account.env,
    PATH: `${dirname(process.execPath)}:${process.env['PATH']}`,
    TMPDIR: folder.path,
    NODE_COMPILE_CACHE: join(root, '.build/compile-cache'),
    CDK_VALIDATION: 'false',
  };
  const zone = await account.call('us-east-1', 'route53:GetHostedZone', { Id: environment.publicZone.id });
  const templateOf = (name: string) =>
    JSON.stringify(account.stacks.stacks.findLast((stack) => stack.name === name)?.assembled.template);
  /** A test replaces these to describe its instances. */
  const instances = {
    resolveNs: (): unknown => asObject(zone['DelegationSet'])['NameServers'],
    runCli: (_command: string): unknown => undefined,
    readSchema: (store: Store): SchemaState => afterMigrations({ store, applied: 0, required: 0 }),
    readSyncSchema: (): SchemaState => afterMigrations({ store: 'sync', applied: 0, required: 0 }),
    listRegisteredNodes: (): readonly string[] => [],
    runSmokeTest: (_region: string): unknown => smokeResult('passed'),
    createExistingUser: (_region: string): unknown => ({ user: {}, checks: [] }),
    checkExistingUser: (_region: string): unknown => [{ name: "existing user's key", verdict: 'passed' }],
    deleteExistingUser: (_region: string): unknown => undefined,
  };

  const start = (options: readonly string[], overrides: Partial<typeof instances> = {}, variables = {}) => {
    // A test that does not set the clock must pass at any time of day.
    const skipped = 'CLOCK_AHEAD_MS' in variables ? [] : ['--skip-check', 'nightly-deletion'];
    const command = [PROGRAM, 'deploy', environment.name, ...skipped, '--json', '--watch', '0', ...options];
    const child = spawn(process.execPath, command, {
      cwd: root,
      env: { ...env, ...variables },
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      detached: true,
    });
    const earlierCalls = new Set(account.calls);
    const commands: string[] = [];
    child.on('message', async ({ name, argument }: { name: keyof typeof instances; argument: never }) => {
      if (name === 'runCli') commands.push(argument);
      const respond = async () => ({ value: await { ...instances, ...overrides }[name](argument) });
      child.send(await respond().catch((error: Error) => ({ error: error.message })), () => undefined);
    });
    const streams = [child.stdout, child.stderr].map((stream) => (stream === null ? '' : text(stream)));
    const finished = Promise.all([once(child, 'exit'), ...streams]).then(([[code], stdout = '', stderr]) => {
      const events = stdout.split('\n').flatMap((line) => (line === '' ? [] : JSON.parse(line)));
      const { outcome, cause = outcome ? undefined : stderr, summary, notes, filesToCommit } = events.at(-1) ?? {};
      const calls = account.calls.filter((call) => !earlierCalls.has(call));
      return {
        result: { code, outcome, cause },
        summary,
        notes,
        unchecked: events.at(-1)?.unchecked,
        filesToCommit,
        commands,
        plan: events.find(({ event }) => event === 'plan'),
        lines: events.filter(({ event }) => event === 'log').map(({ line }): string => line),
        steps: events.filter(({ state }) => state === 'started').map(({ title }): string => title),
        writes: calls.map(({ operation }) => operation).filter((operation) => !READS.test(operation)),
      };
    });
    /** Signals the command and its children once `reached` resolves. */
    const killAt = async (reached: Promise<unknown>, signal = 'SIGKILL') => {
      const early = await Promise.race([reached.then(() => undefined), finished]);
      if (early !== undefined) throw new Error(`the deploy exited too early: ${JSON.stringify(early.result)}`);
      process.kill(-Number(child.pid), signal);
      return finished;
    };
    return { finished, killAt };
  };

  let synthesized: string | undefined;
  /** Returns the options that deploy the synthesized templates, after a change to their text. */
  const assembly = (name: string, change = (template: string, _file: string) => template) => {
    if (synthesized === undefined) {
      synthesized = join(root, 'cdk.out');
      const { code, stderr } = runIn(root, ['cli/picl-idp.ts', 'synth'], { environment: env });
      if (code !== 0) throw new Error(stderr);
    }
    cpSync(synthesized, join(root, name), { recursive: true });
    const { artifacts } = JSON.parse(readFileSync(join(synthesized, 'manifest.json'), 'utf8'));
    for (const file of readdirSync(synthesized).filter((candidate) => candidate.endsWith('.template.json'))) {
      const stack = file.replace('.template.json', '');
      edit(join(name, file), (template) => change(template, file));
      // The CDK does not upload a template again under the same key.
      const key = artifacts[stack].properties.stackTemplateAssetObjectUrl.match(/[0-9a-f]{64}/)[0];
      const newKey = hashOf(readFileSync(join(root, name, file), 'utf8'));
      for (const listing of ['manifest.json', `${stack}.assets.json`])
        edit(join(name, listing), (source) => source.replaceAll(key, newKey));
    }
    return ['--assembly', name];
  };
  return {
    root,
    env,
    account,
    instances,
    edit,
    commit,
    start,
    assembly,
    templateOf,
    deploy: (...parameters: Parameters<typeof start>) => start(...parameters).finished,
    close: () => account.close().finally(folder.remove),
  };
}

export function smokeResult(signIn: 'passed' | 'failed' | 'inconclusive') {
  const checks = [
    { name: 'accounts heartbeat', verdict: 'passed' },
    { name: 'sign in', verdict: signIn, detail: 'POST /v1/account/login returned 500' },
  ];
  return { release: undefined, checks };
}

export const DEPLOYED = { code: 0, outcome: 'deployed' };
export const UNCHANGED = { code: 0, outcome: 'unchanged' };
/** All that a run writes if it changes nothing. */
export const LOCK_WRITES = ['PutParameter', 'DeleteParameter'];
