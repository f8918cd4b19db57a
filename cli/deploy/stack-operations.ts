/** Deploys stacks with the CDK CLI, and handles the operations that stall, fail or outlive a killed deploy. */

import { homedir } from 'node:os';
import { join } from 'node:path';
import type { InstanceRefresh } from '@aws-sdk/client-auto-scaling';
import type { Stack } from '@aws-sdk/client-cloudformation';
import { isAwsError, timeoutOptions } from '../../app/platform/aws.ts';
import { explain } from '../../app/platform/explain.ts';
import { poll } from '../../app/platform/waiting.ts';
import { findStack } from '../aws/deployed-stack.ts';
import { printBakeLog } from '../images/bake-log.ts';
import { quoteForShell, runCdk } from '../project/child.ts';
import { readOptionalJson } from '../project/root.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { AUTO_SCALING_GROUP } from '../topology/instance-groups.ts';
import { BadRelease, type Context } from './context.ts';
import { isInProgress, isUnusable, readResources, withCloudFormation } from './deployed-stacks.ts';
import { findFailedBakes } from './failed-bakes.ts';
import { clearFailedCreation } from './failed-creation.ts';
import { cancelRefresh, isStalled, readActiveRefresh, STALL_MINUTES, waitForRefresh } from './instance-refreshes.ts';

type StackLocation = Pick<AssembledStack, 'name' | 'region'> & Partial<Pick<AssembledStack, 'layer'>>;

const POLL_MS = 10_000;
/** A blue/green update of a large OpenSearch domain, the slowest operation, can take hours. */
const OPERATION_TIMEOUT_MS = 6 * 3_600_000;
/**
 * An update of these layers replaces instances, and waits until the new ones are healthy. `generators` has the load
 * generators, and `box` is the stack of a single-host environment.
 */
export const INSTANCE_LAYERS: readonly (string | undefined)[] = ['logs', 'services', 'sync', 'generators', 'box'];
const UPDATE_ROLLBACK_FAILED = 'UPDATE_ROLLBACK_FAILED';
/** For this long, `DescribeStacks` may still return the status from before a request. */
const STALE_STATUS_MS = 30_000;
export const CDK_OPTIONS = ['--require-approval', 'never', '--concurrency', '4'];
/** An empty `--tags` overrides the CDK's setting, which would replace the tags by which the stacks are found. */
const NO_TAGS = ['--tags', ''];

/** The options with which a printed `cdk deploy` has the effect of `deployStacks`, as shell words. */
export function printedCdkOptions({ assembly, force }: { assembly: string | undefined; force: boolean }): string[] {
  return [
    ...CDK_OPTIONS,
    ...(assembly === undefined ? [] : ['--app', assembly]),
    ...(force ? ['--force'] : []),
    ...(ignoredTagWarnings().length > 0 ? NO_TAGS : []),
  ].map(quoteForShell);
}

export function ignoredTagWarnings(): readonly string[] {
  return ['cdk.json', join(homedir(), '.cdk.json')]
    .filter((file) => readOptionalJson(file).tags?.length > 0)
    .map(
      (file) =>
        `The tags in ${file} are not applied to these stacks. Move them to the environment's field "tags", because \`cdk deploy\` would replace the stacks' own tags with them.`,
    );
}

/**
 * @param options.force whether to update a stack whose template is unchanged.
 * @throws BadRelease if CloudFormation rolled back the update of a stack with instances.
 */
export async function deployStacks(
  context: Context,
  assembly: string,
  stacks: readonly AssembledStack[],
  { force = false } = {},
): Promise<void> {
  const { log } = context.reporter;
  for (const stack of stacks) await makeDeployable(context, stack);
  const updateTime = (stack: Stack | undefined) => stack?.LastUpdatedTime?.getTime();
  const withInstances = stacks.filter(({ layer }) => INSTANCE_LAYERS.includes(layer));
  // A stack keeps a rollback status until its next update. Only a new update time shows that this deploy caused it.
  const updateTimesBefore = (await Promise.all(withInstances.map(describe))).map(updateTime);
  const watchdog = setInterval(() => {
    for (const stack of withInstances) cancelIfStalled(context, stack).catch((error) => log(explain(error)));
  }, POLL_MS);
  const selection = [
    '--app',
    assembly,
    '--exclusively',
    ...stacks.map(({ name }) => name),
    ...(force ? ['--force'] : []),
  ];
  const startTime = Date.now();
  const failures: string[] = [];
  try {
    await runCdk(['deploy', ...selection, ...CDK_OPTIONS, ...NO_TAGS], (line) => {
      if (/AWS::CloudFormation::Stack|_FAILED|deploying\.\.\.|[✅❌]/.test(line)) log(line.trim());
      if (/\| (CREATE|UPDATE)_FAILED/.test(line)) failures.push(line.trim().replaceAll(/ +/g, ' '));
    });
  } catch (error) {
    // The CLI's last lines often show only the consequences of the first failure.
    const cause = failures.length === 0 ? error : new Error(failures[0]);
    // The cause matters more than an error in looking for the logs.
    const failedBakes = await findFailedBakes(stacks, failures).catch(() => []);
    for (const bake of failedBakes) await printBakeLog({ ...bake, startTime }, log);
    for (const [index, stack] of withInstances.entries()) {
      const state = await describe(stack);
      const isRolledBack = state?.StackStatus?.startsWith('UPDATE_ROLLBACK');
      const wasUpdatedNow = updateTime(state) !== updateTimesBefore[index];
      if (isRolledBack && wasUpdatedNow) throw new BadRelease(updateFailure(stack), { cause });
    }
    throw cause;
  } finally {
    clearInterval(watchdog);
  }
}

export function updateFailure({ name }: StackLocation): string {
  return `the update of ${name} failed or was canceled`;
}

/** Waits for a running operation, then clears a failed creation or completes a failed rollback. */
export async function makeDeployable(context: Context, stack: StackLocation): Promise<void> {
  const status = await waitUntilSettled(context, stack);
  if (isUnusable(status)) await clearFailedCreation(stack, context.reporter.log);
  if (status === UPDATE_ROLLBACK_FAILED) await continueRollback(context, stack);
}

/** @throws Error if the rollback fails again. */
async function continueRollback(context: Context, stack: StackLocation): Promise<void> {
  const { name, region } = stack;
  await withCloudFormation(region, (client) => client.continueUpdateRollback({ StackName: name }, timeoutOptions()));
  if ((await waitUntilSettled(context, stack)) !== UPDATE_ROLLBACK_FAILED) return;
  // That status may be left over from before the request, so it counts only if a later read confirms it.
  await context.services.clock.sleep(STALE_STATUS_MS);
  const status = await waitUntilSettled(context, stack);
  if (status === UPDATE_ROLLBACK_FAILED)
    throw new Error(`${name} is still ${status}: fix the resource that its events name, and run this again`);
}

/** @returns the final status, or an empty string if the stack does not exist. */
export async function waitUntilSettled(context: Context, stack: StackLocation): Promise<string> {
  const { clock } = context.services;
  let reported = '';
  const read = async () => {
    const status = (await describe(stack))?.StackStatus ?? '';
    if (!isInProgress(status)) return status;
    if (status !== reported) context.reporter.log(`waiting for ${stack.name}, which is ${status}`);
    reported = status;
    if (INSTANCE_LAYERS.includes(stack.layer)) await cancelIfStalled(context, stack);
    return status;
  };
  const last = await poll(
    { clock, timeoutMs: OPERATION_TIMEOUT_MS, intervalMs: POLL_MS },
    read,
    (status) => !isInProgress(status),
  );
  if (isInProgress(last)) throw new Error(`${stack.name} is still ${last}: see its events`);
  return last;
}

export async function waitForRefreshes(context: Context, stack: StackLocation): Promise<void> {
  if (!INSTANCE_LAYERS.includes(stack.layer)) return;
  for (const group of await groupsOf(stack)) await waitForRefresh(context, stack.region, group);
}

/** Does nothing unless the stack is being updated. */
export async function cancelUpdate(context: Context, stack: StackLocation): Promise<void> {
  const { name, region } = stack;
  // The update's instance refreshes are listed first. After the cancellation, CloudFormation starts new ones to roll
  // back, and those must not be canceled.
  const refreshes = await activeRefreshes(context, stack);
  try {
    await withCloudFormation(region, (client) => client.cancelUpdateStack({ StackName: name }, timeoutOptions()));
  } catch (error) {
    if (isAwsError(error, 'ValidationError')) return;
    throw error;
  }
  // CloudFormation may keep waiting for a refresh. If it cannot be canceled, the rollback only takes longer.
  await Promise.allSettled(refreshes.map((refresh) => cancelRefresh(context, region, refresh)));
}

async function groupsOf(stack: StackLocation): Promise<readonly string[]> {
  return (await readResources(stack, AUTO_SCALING_GROUP)).flatMap(({ PhysicalResourceId }) => PhysicalResourceId || []);
}

async function activeRefreshes(context: Context, stack: StackLocation): Promise<readonly InstanceRefresh[]> {
  const refreshes: InstanceRefresh[] = [];
  for (const group of await groupsOf(stack)) {
    const refresh = await readActiveRefresh(context, stack.region, group);
    if (refresh !== undefined) refreshes.push(refresh);
  }
  return refreshes;
}

async function cancelIfStalled(context: Context, stack: StackLocation): Promise<void> {
  const { StackStatus: status, LastUpdatedTime: startedAt } = (await describe(stack)) ?? {};
  const reason = status === 'UPDATE_IN_PROGRESS' ? await findStall(context, stack, startedAt) : undefined;
  if (reason === undefined) return;
  context.reporter.log(`canceling the update of ${stack.name}, because ${reason}`);
  await cancelUpdate(context, stack);
}

/**
 * Detects an update that is stuck. If new instances never become healthy, Auto Scaling keeps launching them for an hour
 * before it fails the instance refresh.
 * @returns the reason to cancel the update, or undefined if it may continue.
 */
async function findStall(context: Context, stack: StackLocation, startedAt?: Date): Promise<string | undefined> {
  const { updateTimeout } = context.options;
  const now = context.services.clock.now();
  const stalled = (await activeRefreshes(context, stack)).find((refresh) => isStalled(refresh, now));
  if (stalled !== undefined)
    return `no new instance of ${stalled.AutoScalingGroupName} has become healthy for ${STALL_MINUTES} min`;
  const isRecent = (time?: Date) => now - (time?.getTime() ?? 0) < updateTimeout * 60_000;
  if (isRecent(startedAt)) return undefined;
  // An OpenSearch domain can take hours to update, so the timeout starts again when that update ends.
  const [domain] = await readResources(stack, 'AWS::OpenSearchService::Domain');
  if (isInProgress(domain?.ResourceStatus ?? '') || isRecent(domain?.LastUpdatedTimestamp)) return undefined;
  return `it has taken ${updateTimeout} min (--update-timeout)`;
}

function describe({ name, region }: StackLocation): Promise<Stack | undefined> {
  return withCloudFormation(region, (client) => findStack(client, name));
}
