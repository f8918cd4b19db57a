/** Finds an environment's stacks for `deploy` and `destroy`, and refuses those that neither can account for. */

import { CloudFormation, paginateDescribeStacks } from '@aws-sdk/client-cloudformation';
import { timeoutOptions, withClient } from '../../app/platform/aws.ts';
import { explain } from '../../app/platform/explain.ts';
import { ENVIRONMENT_TAG } from '../../lib/names.ts';
import { REGIONS } from '../../regions/aws-facts.ts';
import { bootstrapQualifier } from '../account-setup/bootstrap.ts';
import { isServingStack } from '../plan/stack-queue.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { DeployRefused } from './context.ts';
import { type DeployedStack, isStackOf, isUnusable, readEnvironmentStacks } from './deployed-stacks.ts';

export interface FoundStacks {
  /** Primary region first. */
  readonly stacks: readonly DeployedStack[];
  /** These have one of the environment's stack names, but not its tag. */
  readonly untagged: readonly DeployedStack[];
}

/** @throws DeployRefused if this app created a stack that has since lost its tag, or if the sources declare its name. */
export function requireTags({ untagged }: Pick<FoundStacks, 'untagged'>, sources: readonly AssembledStack[]): void {
  const lines = untagged.flatMap((stack) => {
    if (isFromThisApp(stack)) return `${stack.name} has lost its tags. ${tagAdvice(stack)}`;
    if (!sources.some(({ name }) => name === stack.name)) return [];
    return `${stack.name} belongs to another app. Delete it if nothing uses it, or give the environment another name or account`;
  });
  if (lines.length > 0)
    throw new DeployRefused([`these stacks lack the tag ${ENVIRONMENT_TAG}:`, ...lines].join('\n  '));
}

/** @param sources the stacks that should exist, if they are known. An `--assembly` of another app may declare no tag. */
export async function findStacks(
  name: string,
  regions: readonly string[],
  sources: readonly AssembledStack[] = [],
): Promise<FoundStacks> {
  const named = await readEnvironmentStacks(name, regions);
  const isTagged = (stack: DeployedStack) => {
    const declared = sources.find((source) => source.name === stack.name);
    return stack.tags[ENVIRONMENT_TAG] === (declared === undefined ? name : declared.tags[ENVIRONMENT_TAG]);
  };
  return { stacks: named.filter(isTagged), untagged: named.filter((stack) => !isTagged(stack)) };
}

/**
 * An environment that serves nowhere in its regions may be running in another one, so all of those are searched.
 * @returns a warning if a region could not be searched.
 * @throws DeployRefused if it has stacks there.
 */
export async function searchOtherRegions(
  name: string,
  regions: readonly string[],
  { stacks }: FoundStacks,
): Promise<readonly string[]> {
  if (stacks.some((stack) => isServingStack(stack) && regions.includes(stack.region))) return [];
  const failures = new Map<string, unknown>();
  const searches = Object.keys(REGIONS)
    .filter((region) => !regions.includes(region))
    .map(async (region) => {
      const hasMatch = await hasStackOf(name, region).catch((error: unknown) => void failures.set(region, error));
      return hasMatch ? region : [];
    });
  const elsewhere = await readEnvironmentStacks(name, (await Promise.all(searches)).flat());
  const own = elsewhere.filter((stack) => stack.tags[ENVIRONMENT_TAG] === name || isFromThisApp(stack));
  requireRegions(own, regions);
  if (failures.size === 0) return [];
  const [error] = failures.values();
  return [
    `Could not check whether ${name} already runs in ${[...failures.keys()].sort().join(', ')}: ${explain(error)}`,
  ];
}

/**
 * Clusters have alarms in us-east-1 even if they run elsewhere, so that stack alone does not name its region.
 * @throws DeployRefused if a stack that the sources do not declare is in a region where they run nothing.
 */
export function requireNamedRegions(stacks: readonly DeployedStack[], sources: readonly AssembledStack[]): void {
  const undeclared = stacks.filter(({ name }) => !sources.some((source) => source.name === name));
  requireRegions(undeclared, namedRegions(sources));
}

export function namedRegions(sources: readonly AssembledStack[]): readonly string[] {
  return sources.filter(({ layer }) => layer !== 'monitoring').map(({ region }) => region);
}

function requireRegions(stacks: readonly DeployedStack[], regions: readonly string[]): void {
  const outside = stacks.filter(({ region }) => !regions.includes(region));
  if (outside.length === 0) return;
  const others = [...new Set(outside.map(({ region }) => region))].join(', ');
  throw new DeployRefused(
    `it has stacks in ${others}, which these sources do not name: ${outside.map(({ name }) => name).join(', ')}. ` +
      `To keep or to destroy them, restore ${others} in the environment's definition. To move, deploy an environment with another name, and follow docs/operations/store-move.md`,
  );
}

/** Uses the SDK's few default attempts, so that an unreachable region does not hold up the command. */
function hasStackOf(name: string, region: string): Promise<boolean> {
  return withClient(new CloudFormation({ region }), async (client) => {
    for await (const { Stacks = [] } of paginateDescribeStacks({ client }, {}, timeoutOptions()))
      if (Stacks.some(({ StackName = '' }) => isStackOf(name, StackName, region))) return true;
    return false;
  });
}

/** No other app uses this app's bootstrap. */
function isFromThisApp({ template }: DeployedStack): boolean {
  return template.Parameters?.['BootstrapVersion']?.Default === `/cdk-bootstrap/${bootstrapQualifier()}/version`;
}

function tagAdvice({ name, region, environment, layer, status }: DeployedStack): string {
  const stack = `--region ${region} --stack-name ${name}`;
  if (isUnusable(status))
    return `It is ${status}. If you do not need its data, run aws cloudformation delete-stack ${stack}`;
  const tags = `Key=${ENVIRONMENT_TAG},Value=${environment} Key=picl-idp:layer,Value=${layer}`;
  return `Restore them with: aws cloudformation update-stack ${stack} --use-previous-template --capabilities CAPABILITY_NAMED_IAM --tags ${tags}`;
}
