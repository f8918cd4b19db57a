/**
 * Finds an environment's deployed stacks for `deploy` and `destroy`, and stops either command if it could overlook a
 * stack or change one of another app. In this file, `sources` are the stacks that the project's source code declares.
 *
 * Both commands call these functions in this order:
 * 1. `findStacks` reads the stacks in the environment's regions.
 * 2. `requireTags` refuses stacks that have the environment's name but not its tag.
 * 3. `requireNamedRegions` refuses stacks in a region that the sources no longer name. Only `destroy` calls it.
 * 4. `searchOtherRegions` refuses an environment that turns out to run in another region.
 */

import { CloudFormation, paginateDescribeStacks } from '@aws-sdk/client-cloudformation';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { explain } from '../../app/platform/text/explain.ts';
import { BOOTSTRAP_QUALIFIER } from '../../lib/model/app-protocol.ts';
import { ENVIRONMENT_TAG } from '../../lib/model/names.ts';
import { REGIONS } from '../../regions/aws-facts.ts';
import { bootstrapQualifier } from '../account-setup/bootstrap.ts';
import { versionParameterOf } from '../account-setup/bootstrap-stack.ts';
import { isServingStack } from '../plan/stack-queue.ts';
import type { AssembledStack, Template } from '../topology/assembly.ts';
import { DeployRefused, listMessage } from './context.ts';
import { type DeployedStack, isStackOf, isUnusable, readEnvironmentStacks } from './deployed-stacks.ts';

export interface FoundStacks {
  /** The stacks that belong to the environment, with those of the primary region first. */
  readonly stacks: readonly DeployedStack[];
  /** The stacks that have one of the environment's stack names, but not its tag. */
  readonly untagged: readonly DeployedStack[];
}

/**
 * Reads the stacks that are named after an environment, and separates them by whether they have its tag.
 * @param sources may be omitted if the app has not been synthesized yet.
 */
export async function findStacks(
  environment: string,
  regions: readonly string[],
  sources: readonly AssembledStack[] = [],
): Promise<FoundStacks> {
  const candidates = await readEnvironmentStacks(environment, regions);
  const hasExpectedTag = (stack: DeployedStack) => {
    const declared = sources.find((source) => source.name === stack.name);
    // `--assembly` can name the output of another app, whose stacks may have no tag. The declaration therefore decides.
    const expectedTag = declared === undefined ? environment : declared.tags[ENVIRONMENT_TAG];
    return stack.tags[ENVIRONMENT_TAG] === expectedTag;
  };
  return {
    stacks: candidates.filter(hasExpectedTag),
    untagged: candidates.filter((stack) => !hasExpectedTag(stack)),
  };
}

/**
 * Checks the untagged stacks. One that belongs to another app is ignored, unless the sources need its name.
 * @param sources may be empty if the app has not been synthesized yet. Only lost tags are then detected.
 * @throws DeployRefused if a stack of this app has lost its tag, or if another app's stack has a declared name.
 */
export function requireTags({ untagged }: Pick<FoundStacks, 'untagged'>, sources: readonly AssembledStack[]): void {
  const problems: string[] = [];
  for (const stack of untagged) {
    if (isFromThisApp(stack, sources)) {
      problems.push(`${stack.name} has lost its tags. ${adviceForLostTags(stack)}`);
    } else if (isDeclared(stack, sources)) {
      problems.push(
        `${stack.name} belongs to another app. Delete it if nothing uses it, or give the environment another name or account`,
      );
    }
  }
  if (problems.length === 0) return;
  throw new DeployRefused(listMessage(`these stacks lack the tag ${ENVIRONMENT_TAG}:`, problems));
}

/** @throws DeployRefused if a stack that the sources do not declare is outside their {@link namedRegions}. */
export function requireNamedRegions(stacks: readonly DeployedStack[], sources: readonly AssembledStack[]): void {
  const undeclared = stacks.filter((stack) => !isDeclared(stack, sources));
  requireAllInRegions(undeclared, namedRegions(sources));
}

/**
 * Returns the regions that the environment's definition names. Monitoring stacks do not count, because a clustered
 * environment has one in us-east-1, for Route 53's metrics, even if it runs nothing there.
 */
export function namedRegions(sources: readonly AssembledStack[]): readonly string[] {
  return sources.filter(({ layer }) => layer !== 'monitoring').map(({ region }) => region);
}

/**
 * Looks for the environment in every other AWS region, unless its services are already deployed in one of `regions`.
 * Without this search, an edited region name would make `deploy` create a second copy of the environment, and `destroy`
 * leave the first one running.
 * @returns a warning if some regions could not be searched, and otherwise an empty list.
 * @throws DeployRefused if the environment has stacks in another region.
 */
export async function searchOtherRegions(
  environment: string,
  regions: readonly string[],
  { stacks }: FoundStacks,
): Promise<readonly string[]> {
  const runsInOwnRegions = stacks.some((stack) => isServingStack(stack) && regions.includes(stack.region));
  if (runsInOwnRegions) return [];

  const otherRegions = Object.keys(REGIONS).filter((region) => !regions.includes(region));
  const { matchingRegions, errorsByRegion } = await scanRegions(environment, otherRegions);
  const candidates = await readEnvironmentStacks(environment, matchingRegions);
  const ownStacks = candidates.filter((stack) => stack.tags[ENVIRONMENT_TAG] === environment || isFromThisApp(stack));
  requireAllInRegions(ownStacks, regions);

  if (errorsByRegion.size === 0) return [];
  const failedRegions = [...errorsByRegion.keys()].sort().join(', ');
  const [firstError] = errorsByRegion.values();
  return [`Could not check whether ${environment} already runs in ${failedRegions}: ${explain(firstError)}`];
}

interface RegionScan {
  /** The regions that have a stack named after the environment. */
  readonly matchingRegions: readonly string[];
  readonly errorsByRegion: ReadonlyMap<string, unknown>;
}

/** Searches the regions in parallel. Errors are collected, because an account may deny access to some regions. */
async function scanRegions(environment: string, regions: readonly string[]): Promise<RegionScan> {
  const errorsByRegion = new Map<string, unknown>();
  const scanRegion = async (region: string) => {
    try {
      return await hasStackOf(environment, region);
    } catch (error) {
      errorsByRegion.set(region, error);
      return false;
    }
  };
  const hasMatch = await Promise.all(regions.map(scanRegion));
  return { matchingRegions: regions.filter((_region, index) => hasMatch[index]), errorsByRegion };
}

/**
 * Whether a region has a stack that is named after the environment. The client keeps the SDK's low default number of
 * attempts, so that an unreachable region does not delay the command.
 */
function hasStackOf(environment: string, region: string): Promise<boolean> {
  return withClient(new CloudFormation({ region }), async (client) => {
    for await (const { Stacks = [] } of paginateDescribeStacks({ client }, {}, timeoutOptions()))
      if (Stacks.some(({ StackName = '' }) => isStackOf(environment, StackName, region))) return true;
    return false;
  });
}

function requireAllInRegions(stacks: readonly DeployedStack[], regions: readonly string[]): void {
  const strayStacks = stacks.filter(({ region }) => !regions.includes(region));
  if (strayStacks.length === 0) return;
  const strayRegions = [...new Set(strayStacks.map(({ region }) => region))].join(', ');
  const stackNames = strayStacks.map(({ name }) => name).join(', ');
  throw new DeployRefused(
    `it has stacks in ${strayRegions}, which these sources do not name: ${stackNames}. ` +
      `To keep or to destroy them, restore ${strayRegions} in the environment's definition. To move, deploy an environment with another name, and follow docs/operations/store-move.md`,
  );
}

function isDeclared(stack: DeployedStack, sources: readonly AssembledStack[]): boolean {
  return sources.some((source) => source.name === stack.name);
}

/**
 * Recognizes this app's stacks without their tags. CDK writes the bootstrap qualifier into a parameter of each
 * template. Other apps may share any qualifier but `piclidp`, so the template must then also have this app's
 * description, or name this app's tag, as those with instances do.
 */
function isFromThisApp({ name, template }: DeployedStack, sources: readonly AssembledStack[] = []): boolean {
  const versionParameter = template.Parameters?.['BootstrapVersion']?.Default;
  if (versionParameter === versionParameterOf(BOOTSTRAP_QUALIFIER)) return true;
  if (versionParameter !== versionParameterOf(bootstrapQualifier())) return false;
  if (JSON.stringify(template.Resources).includes(`"${ENVIRONMENT_TAG}"`)) return true;
  const descriptionOf = (described?: Template & { readonly Description?: string }) => described?.Description;
  const description = descriptionOf(sources.find((source) => source.name === name)?.template);
  return description !== undefined && description === descriptionOf(template);
}

/** Returns the command that restores a stack's tags, or that deletes the stack if it can no longer be updated. */
function adviceForLostTags({ name, region, environment, layer, status }: DeployedStack): string {
  const stackArgs = `--region ${region} --stack-name ${name}`;
  if (isUnusable(status))
    return `It is ${status}. If you do not need its data, run aws cloudformation delete-stack ${stackArgs}`;
  const tags = `Key=${ENVIRONMENT_TAG},Value=${environment} Key=picl-idp:layer,Value=${layer}`;
  return `Restore them with: aws cloudformation update-stack ${stackArgs} --use-previous-template --capabilities CAPABILITY_NAMED_IAM --tags ${tags}`;
}
