/** Helpers for controlling and inspecting a loadtest rehearsal. */

import { expect } from '@jest/globals';
import type { MachineStatus } from '../../../tools/rehearse/console/protocol.ts';
import { until } from '../../support/until.ts';
import type { WholeRehearsal } from './rehearsal.ts';

export const ACCOUNTS_URL = 'https://accounts.loadtest.idp.example.org';
export const TOKENS_URL = 'https://tokens.loadtest.idp.example.org';
export const [FIRST, SECOND] = ['us-east-1', 'us-west-2'];
/** Long enough for Cassandra nodes to recover. */
export const SLOWLY = { msMax: 240_000, everyMs: 1000 };
const MACHINES = 27;

/** Runs a console command and asserts that it succeeds. */
export async function tell(rehearsal: WholeRehearsal, ...command: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await rehearsal.console(...command);
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  return stdout;
}

export function shell(rehearsal: WholeRehearsal, machine: string, script: string): Promise<string> {
  return tell(rehearsal, 'exec', machine, 'sh', '-ec', script);
}

/** Returns the instances of a role in the first region. */
export async function machinesOf(rehearsal: WholeRehearsal, role: string): Promise<readonly MachineStatus[]> {
  return (await rehearsal.status()).machines.filter((one) => one.role === role && one.region === FIRST);
}

export async function namesOf(rehearsal: WholeRehearsal, role: string): Promise<readonly string[]> {
  return (await machinesOf(rehearsal, role)).map(({ name }) => name);
}

export function allWell(rehearsal: WholeRehearsal): Promise<void> {
  const areWell = async () => {
    const { machines } = await rehearsal.status();
    return machines.length >= MACHINES && machines.every(({ health }) => health === 'healthy');
  };
  return until('all instances to be healthy', areWell, SLOWLY);
}

/** Runs `meanwhile` while `host` is unreachable from the given instances, to simulate an AWS service outage. */
export async function without(
  rehearsal: WholeRehearsal,
  { host, machines }: { readonly host: string; readonly machines: readonly string[] },
  meanwhile: () => Promise<void>,
): Promise<void> {
  const script = (verb: string) =>
    `found=$(getent hosts ${host}); echo "$found" | while read -r to _; do ip route ${verb} unreachable $to; done`;
  const route = (verb: string) => Promise.all(machines.map((name) => shell(rehearsal, name, script(verb))));
  await route('add');
  await meanwhile().finally(() => route('delete'));
}

/** Calls one method of the client library as a user closest to `region`. */
export async function call(rehearsal: WholeRehearsal, region: string, [method, argument]: readonly [string, unknown]) {
  await tell(rehearsal, 'near', region);
  const program = `const { createAccountsClient } = await import('./app/client/client.ts');
    const client = createAccountsClient({ url: '${ACCOUNTS_URL}', retriesMax: 0 });
    console.log(JSON.stringify(await client.${method}(${JSON.stringify(argument)})));`;
  const { code, stdout, stderr } = await rehearsal.exec('client', process.execPath, '--eval', program);
  if (code !== 0) throw new Error(stderr);
  return JSON.parse(stdout);
}

export async function answers(rehearsal: WholeRehearsal, url: string): Promise<boolean> {
  const { code } = await rehearsal.exec(
    'client',
    'curl',
    '--fail',
    '--silent',
    '--max-time',
    '5',
    `${url}/__heartbeat__`,
  );
  return code === 0;
}

/** @returns `signed up`, or the error output. */
export async function signUp(rehearsal: WholeRehearsal, region: string): Promise<string> {
  const { code, stderr } = await rehearsal.console('sign-up', region);
  return code === 0 ? 'signed up' : stderr;
}
