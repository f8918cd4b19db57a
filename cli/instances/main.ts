/** Runs `picl-idp instances`: selects instances, and lists them, opens a shell on one, or prints its boot output. */

import { EC2 } from '@aws-sdk/client-ec2';
import { timeoutOptions, withClient, wrapAwsError } from '../../app/platform/aws/aws.ts';
import { EXIT_FAILURE, EXIT_OK, type Output } from '../../app/platform/terminal/output.ts';
import { explain } from '../../app/platform/text/explain.ts';
import { sessionDocumentName } from '../../lib/model/names.ts';
import { primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { requireAccount } from '../aws/account.ts';
import { openShell } from '../aws/shell-session.ts';
import { requireRegion } from '../project/environments.ts';
import { type Group, type Instance, readGroups, readInstances, type Scope, summarizeGroup } from './groups.ts';
import { instanceRow, listLines } from './list.ts';

const INSTANCE_ID = /^i-[0-9a-f]+$/;

export interface InstancesOptions {
  readonly region?: string;
  readonly shell?: boolean;
  readonly bootOutput?: boolean;
  readonly json: boolean;
}

type Selection = { readonly kind: 'all' } | { readonly kind: 'instance' | 'role-or-name'; readonly value: string };

interface Context extends Scope {
  readonly json: boolean;
  readonly output: Output;
}

/** @param selector a role, a name or an instance ID. @returns the exit code. */
export async function runInstancesCommand(
  environment: Environment,
  selector: string | undefined,
  options: InstancesOptions,
  output: Output,
): Promise<number> {
  const { shell, bootOutput, json } = options;
  const selection = parseSelector(selector);
  const region = requireRegion(environment.regions, options.region ?? primaryRegion(environment).name);
  await requireAccount({ account: environment.account, region: region.name });
  let exitCode = EXIT_OK;
  const warn = (error: unknown) => {
    exitCode = EXIT_FAILURE;
    output.error(`warning: ${explain(error)}`);
  };
  const context = { environment, region, warn, json, output };

  const allGroups = await readGroups(context);
  const groups = allGroups.filter((group) => isSelected(group, selection));
  // Auto Scaling soon terminates an instance that fails to start, but EC2 keeps its output for a while.
  if (bootOutput && selection.kind === 'instance' && groups.length === 0)
    return printBootOutput(context, { id: selection.value, isRunning: false });
  if (groups.length === 0) throw selectorError(context, allGroups, selector);

  const instances = await readSelectedInstances(context, groups, selection);
  if (!shell && !bootOutput) {
    const summaries = await Promise.all(groups.map((group) => summarizeGroup(group, context)));
    const list = { environment: environment.name, region: region.name, instances, groups: summaries };
    output.log(json ? JSON.stringify(list) : listLines(instances, summaries, region).join('\n'));
    return exitCode;
  }
  // A box has only one group, so it needs no selector.
  if (selection.kind === 'all' && groups.length > 1) throw selectorError(context, allGroups, selector);
  const chosen = chooseInstance(context, groups, instances);
  return shell ? openShellOn(context, chosen) : printBootOutput(context, { id: chosen.id, isRunning: true });
}

function parseSelector(selector: string | undefined): Selection {
  if (selector === undefined) return { kind: 'all' };
  const value = selector.trim().toLowerCase();
  return { kind: INSTANCE_ID.test(value) ? 'instance' : 'role-or-name', value };
}

function isSelected({ name, role, described }: Group, selection: Selection): boolean {
  if (selection.kind === 'all') return true;
  if (selection.kind === 'role-or-name') return selection.value === role || selection.value === name;
  return (described.Instances ?? []).some(({ InstanceId }) => InstanceId === selection.value);
}

function selectorError({ environment, region }: Context, groups: readonly Group[], selector?: string): Error {
  if (groups.length === 0) return new Error(`${environment.name} has no Auto Scaling group in ${region.name}`);
  const names = [...new Set(groups.flatMap(({ role, name }) => [role, name]))].join(', ');
  const got = selector === undefined ? 'nothing' : `"${selector}"`;
  return new Error(`selector: got ${got}, allowed in ${region.name}: ${names}, or the ID of one of their instances`);
}

/** @returns the instances, least healthy first. */
async function readSelectedInstances(
  scope: Scope,
  groups: readonly Group[],
  selection: Selection,
): Promise<readonly Instance[]> {
  const members = await Promise.all(groups.map((group) => readInstances(group, scope)));
  const selected = members.flat().filter(({ id }) => selection.kind !== 'instance' || id === selection.value);
  return selected.sort((left, right) => healthRank(left) - healthRank(right));
}

/** Lower is worse. An instance that is only starting or stopping comes after one that has failed. */
function healthRank({ state, isImpaired, targetHealth = 'healthy' }: Instance): number {
  if (isImpaired || targetHealth === 'unhealthy') return 0;
  return state === 'InService' && targetHealth === 'healthy' ? 2 : 1;
}

/** Takes the first instance that is not shutting down, and says which one that is. */
function chooseInstance(context: Context, groups: readonly Group[], instances: readonly Instance[]): Instance {
  const { environment, region, output } = context;
  const chosen = instances.find(({ state }) => !state.startsWith('Terminat')) ?? instances[0];
  if (chosen === undefined)
    throw new Error(
      `there is no instance of ${groups.map(({ name }) => name).join(', ')}. See why with: npx picl-idp instances ${environment.name} --region ${region.name}`,
    );
  output.error(instanceRow(chosen, region).join('  '));
  return chosen;
}

function openShellOn({ environment, region }: Context, { id, role }: Instance): Promise<number> {
  if (role === 'keysigner')
    throw new Error('keysigners allow no shell, which would expose the signing keys: use --boot-output');
  const document = environment.security?.recordSessions ? sessionDocumentName(environment) : undefined;
  return openShell({ region: region.name, instanceId: id, via: role, document });
}

async function printBootOutput(
  { region, json, output }: Context,
  { id, isRunning }: { readonly id: string; readonly isRunning: boolean },
): Promise<number> {
  // Without `Latest`, EC2 returns what it saved at the instance's last change of state.
  const { Output: encoded = '' } = await withClient(new EC2({ region: region.name }), (client) =>
    client.getConsoleOutput({ InstanceId: id, Latest: isRunning }, timeoutOptions()),
  ).catch((cause: unknown) => {
    throw wrapAwsError(`cannot read the boot output of ${id} in ${region.name}`, cause);
  });
  const text = Buffer.from(encoded, 'base64').toString();
  if (text === '') throw new Error(`EC2 has no boot output of ${id}. If it is starting, try again in a minute`);
  output.log(json ? JSON.stringify({ id, bootOutput: text }) : text);
  return EXIT_OK;
}
