/** Reads the stacks that exist in the account, with their templates. */

import {
  CloudFormation,
  paginateDescribeStacks,
  paginateListStackResources,
  type StackResourceSummary,
} from '@aws-sdk/client-cloudformation';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { LAYERS } from '../../lib/model/names.ts';
import { isSameStack } from '../guard/before-after.ts';
import { readReferences } from '../guard/stack-references.ts';
import { type AssembledStack, parseStackName, resourcesOf, type Template } from '../topology/assembly.ts';

export interface DeployedStack extends AssembledStack {
  /** Differs from the id of an earlier stack with the same name. */
  readonly id: string;
  readonly status: string;
  /** In ms since the epoch. */
  readonly createdAt: number;
  readonly updatedAt: number;
}

/** CloudFormation throttles these calls early. */
const ATTEMPTS_MAX = 10;
const IDLE_TIMEOUT_MS = 30_000;

export function withCloudFormation<Value>(
  region: string,
  use: (client: CloudFormation) => Promise<Value>,
): Promise<Value> {
  return withClient(
    new CloudFormation({ region, maxAttempts: ATTEMPTS_MAX, requestHandler: { socketTimeout: IDLE_TIMEOUT_MS } }),
    use,
  );
}

/** Reads the stacks that are named after an environment, also in regions that those stacks peer with. */
export async function readEnvironmentStacks(
  name: string,
  regions: readonly string[],
): Promise<readonly DeployedStack[]> {
  const stacks: DeployedStack[] = [];
  const regionsToRead = new Set(regions);
  for (const region of regionsToRead) {
    const named = await readStacks(region, (stackName) => isStackOf(name, stackName, region));
    stacks.push(...named);
    for (const peer of peerRegions(named)) regionsToRead.add(peer);
  }
  return stacks;
}

export function isStackOf(environment: string, stackName: string, region: string): boolean {
  const parsed = parseStackName(stackName, region);
  return parsed.environment === environment && LAYERS.some((layer) => layer === parsed.layer);
}

/** The regions that these stacks peer with, or read outputs from. */
function peerRegions(stacks: readonly AssembledStack[]): readonly string[] {
  const peering = resourcesOf(stacks.filter(({ layer }) => layer === 'peering')).map(({ resource }) => resource);
  return [...JSON.stringify(peering).matchAll(/"(?:Peer)?Region":"([a-z0-9-]+)"/g)].map(([, region = '']) => region);
}

/** Omits a stack that has only a change set so far. */
export function readStacks(region: string, matches: (name: string) => boolean): Promise<readonly DeployedStack[]> {
  return withCloudFormation(region, async (client) => {
    const stacks: DeployedStack[] = [];
    for await (const { Stacks = [] } of paginateDescribeStacks({ client }, {})) {
      for (const { StackName = '', StackId = '', StackStatus } of Stacks)
        if (matches(StackName) && StackStatus !== 'REVIEW_IN_PROGRESS') stacks.push(await readStack(client, StackId));
    }
    return stacks.filter(({ status }) => status !== 'DELETE_COMPLETE');
  });
}

async function readStack(client: CloudFormation, id: string): Promise<DeployedStack> {
  // The list of stacks omits termination protection.
  const { Stacks: [stack] = [] } = await client.describeStacks({ StackName: id }, timeoutOptions());
  const [, , , region = '', account = ''] = id.split(':');
  const name = stack?.StackName ?? '';
  return {
    id,
    name,
    account,
    region,
    ...parseStackName(name, region),
    status: stack?.StackStatus ?? '',
    createdAt: Number(stack?.CreationTime),
    updatedAt: Number(stack?.LastUpdatedTime ?? stack?.CreationTime),
    terminationProtection: stack?.EnableTerminationProtection === true,
    tags: Object.fromEntries((stack?.Tags ?? []).map(({ Key = '', Value = '' }) => [Key, Value])),
    executionRoleArn: stack?.RoleARN,
    dependencies: [],
    bootstrap: undefined,
    template: await readTemplate(client, id),
  };
}

/**
 * This app's templates are JSON. A YAML template, such as that of the bootstrap stack, counts as empty: `cdk bootstrap`
 * itself adopts the bucket that a failed attempt has left.
 */
export async function readTemplate(client: CloudFormation, StackName: string): Promise<Template> {
  const { TemplateBody: body = '' } = await client.getTemplate({ StackName }, timeoutOptions());
  return body.trimStart().startsWith('{') ? JSON.parse(body) : { Resources: {} };
}

export function readResources(
  { name, region }: Pick<AssembledStack, 'name' | 'region'>,
  type: string,
): Promise<readonly StackResourceSummary[]> {
  return withCloudFormation(region, async (client) => {
    const resources: StackResourceSummary[] = [];
    for await (const page of paginateListStackResources({ client }, { StackName: name }))
      resources.push(...(page.StackResourceSummaries ?? []));
    return resources.filter(({ ResourceType }) => ResourceType === type);
  });
}

export function isInProgress(status: string): boolean {
  return status.endsWith('_IN_PROGRESS') && status !== 'REVIEW_IN_PROGRESS';
}

/** Whether the stack can only be deleted. Usually its first creation failed. */
export function isUnusable(status: string): boolean {
  return /^(CREATE_FAILED|ROLLBACK_|DELETE_)/.test(status);
}

/** Whether a deploy of `desired` would change nothing. */
export function isDeployed(desired: AssembledStack, deployed: readonly DeployedStack[]): boolean {
  const stack = deployed.find(({ name }) => name === desired.name);
  if (stack === undefined || !/^(CREATE|UPDATE|IMPORT)_.*COMPLETE$/.test(stack.status)) return false;
  return isSameStack(asReturnedByAws(stack), asReturnedByAws(desired));
}

/**
 * Whether a deployed stack holds outputs of a stack that is created again, as when a region is rebuilt. CloudFormation
 * reads them only while it updates the stack.
 * @param isResumed whether an earlier run may already have created that stack.
 */
export function readsStaleOutputs(name: string, deployed: readonly DeployedStack[], isResumed: boolean): boolean {
  const reader = deployed.find((stack) => stack.name === name);
  if (reader === undefined) return false;
  return [...(readReferences([reader]).get(name)?.reads ?? [])].some((output) => {
    const producer = deployed.find((stack) => output.startsWith(`${stack.name}/`));
    return producer === undefined || (isResumed && producer.createdAt > reader.updatedAt);
  });
}

/** `GetTemplate` returns a question mark for each character outside ASCII. */
export function asReturnedByAws(stack: AssembledStack): AssembledStack {
  return { ...stack, template: JSON.parse(JSON.stringify(stack.template).replaceAll(/\P{ASCII}/gu, '?')) };
}
