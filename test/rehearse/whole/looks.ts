/** What tests do to a rehearsal of loadtest, and how they look at it. */

import { expect } from '@jest/globals';
import type { MachineStatus } from '../../../tools/rehearse/console/protocol.ts';
import { until } from '../../support/until.ts';
import type { WholeRehearsal } from './rehearsal.ts';

export const ACCOUNTS_URL = 'https://accounts.loadtest.idp.example.org';
export const TOKENS_URL = 'https://tokens.loadtest.idp.example.org';
export const [FIRST, SECOND] = ['us-east-1', 'us-west-2'];
/** Until ring nodes are well again, too. */
export const SLOWLY = { msMax: 240_000, everyMs: 1000 };
const MACHINES = 27;

/** A command of the console, which must end well. */
export async function tell(rehearsal: WholeRehearsal, ...command: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await rehearsal.console(...command);
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  return stdout;
}

export function shell(rehearsal: WholeRehearsal, machine: string, script: string): Promise<string> {
  return tell(rehearsal, 'exec', machine, 'sh', '-ec', script);
}

/** Those of the first region. */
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
  return until('all machines to be well', areWell, SLOWLY);
}

/** To machines that have no route to it, a service of AWS is gone. */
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

/** One call of the client library, by somebody who is nearest to a region. */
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

/** @returns how a sign-up at a region ended. */
export async function signUp(rehearsal: WholeRehearsal, region: string): Promise<string> {
  const { code, stderr } = await rehearsal.console('sign-up', region);
  return code === 0 ? 'signed up' : stderr;
}
