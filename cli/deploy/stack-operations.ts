/**
 * Brings a CloudFormation stack to a state in which it can be deployed: waits for a running operation, cancels a
 * stalled update, and recovers from a failed creation or rollback.
 */

import type { InstanceRefresh } from '@aws-sdk/client-auto-scaling';
import type { Stack } from '@aws-sdk/client-cloudformation';
import { isAwsError, timeoutOptions } from '../../app/platform/aws/aws.ts';
import { poll } from '../../app/platform/concurrency/waiting.ts';
import { findStack } from '../aws/deployed-stack.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { AUTO_SCALING_GROUP } from '../topology/instance-groups.ts';
import type { Context } from './context.ts';
import { isInProgress, isUnusable, readResources, withCloudFormation } from './deployed-stacks.ts';
import { clearFailedCreation } from './failed-creation.ts';
import { cancelRefresh, isStalled, readActiveRefresh, STALL_MINUTES, waitForRefresh } from './instance-refreshes.ts';

type StackLocation = Pick<AssembledStack, 'name' | 'region'> & Partial<Pick<AssembledStack, 'layer'>>;

export const POLL_INTERVAL_MS = 10_000;
/** A blue/green update of a large OpenSearch domain, the slowest operation, can take hours. */
const OPERATION_TIMEOUT_MS = 6 * 3_600_000;
/**
 * The layers (kinds of stack) whose update replaces instances, and waits until the new ones are healthy. `generators`
 * has the load generators, and `box` is the stack of a single-host environment.
 */
export const INSTANCE_LAYERS: readonly (string | undefined)[] = ['logs', 'services', 'sync', 'generators', 'box'];
const UPDATE_ROLLBACK_FAILED = 'UPDATE_ROLLBACK_FAILED';
/** For this long, `DescribeStacks` may still return the status from before a request. */
const STALE_STATUS_MS = 30_000;

export function updateFailureMessage({ name }: StackLocation): string {
  return `the update of ${name} failed or was canceled`;
}

/** Waits for a running operation, then clears a failed creation or completes a failed rollback. */
export async function makeDeployable(context: Context, stack: StackLocation): Promise<void> {
  const status = await waitUntilSettled(context, stack);
  const hasFailedCreation = isUnusable(status);
  if (hasFailedCreation) await clearFailedCreation(stack, context.reporter.log);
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

/**
 * Waits until no operation is running on the stack, and cancels an update of instances if it stalls.
 * @returns the final status, or an empty string if the stack does not exist.
 */
export async function waitUntilSettled(context: Context, stack: StackLocation): Promise<string> {
  const { clock } = context.services;
  let reportedStatus = '';
  const checkStatus = async () => {
    const status = (await describeStack(stack))?.StackStatus ?? '';
    if (!isInProgress(status)) return status;
    if (status !== reportedStatus) context.reporter.log(`waiting for ${stack.name}, which is ${status}`);
    reportedStatus = status;
    if (INSTANCE_LAYERS.includes(stack.layer)) await cancelIfStalled(context, stack);
    return status;
  };
  const lastStatus = await poll(
    { clock, timeoutMs: OPERATION_TIMEOUT_MS, intervalMs: POLL_INTERVAL_MS },
    checkStatus,
    (status) => !isInProgress(status),
  );
  if (isInProgress(lastStatus)) throw new Error(`${stack.name} is still ${lastStatus}: see its events`);
  return lastStatus;
}

/** Waits for any instance refresh that is running in the stack's Auto Scaling groups, which could fail an update. */
export async function waitForRefreshes(context: Context, stack: StackLocation): Promise<void> {
  if (!INSTANCE_LAYERS.includes(stack.layer)) return;
  for (const group of await readGroupNames(stack)) await waitForRefresh(context, stack.region, group);
}

/** Cancels the stack's update and its instance refreshes. Does nothing unless the stack is being updated. */
export async function cancelUpdate(stack: StackLocation): Promise<void> {
  const { name, region } = stack;
  // The update's instance refreshes are listed first. After the cancellation, CloudFormation starts new ones to roll
  // back, and those must not be canceled.
  const refreshes = await readActiveRefreshes(stack);
  try {
    await withCloudFormation(region, (client) => client.cancelUpdateStack({ StackName: name }, timeoutOptions()));
  } catch (error) {
    // CloudFormation returns this error if no update is running.
    if (isAwsError(error, 'ValidationError')) return;
    throw error;
  }
  // CloudFormation may keep waiting for a refresh. If it cannot be canceled, the rollback only takes longer.
  await Promise.allSettled(refreshes.map((refresh) => cancelRefresh(region, refresh)));
}

/** Returns the names of the stack's Auto Scaling groups, without those that are not yet created. */
async function readGroupNames(stack: StackLocation): Promise<readonly string[]> {
  const groups = await readResources(stack, AUTO_SCALING_GROUP);
  return groups.flatMap(({ PhysicalResourceId }) => PhysicalResourceId || []);
}

/** A failure of Auto Scaling's API must not keep an update from being canceled, so it counts as no refresh. */
async function readActiveRefreshes(stack: StackLocation): Promise<readonly InstanceRefresh[]> {
  const refreshes: InstanceRefresh[] = [];
  for (const group of await readGroupNames(stack)) {
    const refresh = await readActiveRefresh(stack.region, group).catch(() => undefined);
    if (refresh !== undefined) refreshes.push(refresh);
  }
  return refreshes;
}

/** Cancels the stack's update if it makes no progress, or has exceeded `--update-timeout`. */
export async function cancelIfStalled(context: Context, stack: StackLocation): Promise<void> {
  const description = await describeStack(stack);
  if (description?.StackStatus !== 'UPDATE_IN_PROGRESS') return;
  const reason = await findStall(context, stack, description.LastUpdatedTime);
  if (reason === undefined) return;
  context.reporter.log(`canceling the update of ${stack.name}, because ${reason}`);
  await cancelUpdate(stack);
}

/**
 * Detects an update that is stuck. If new instances never become healthy, Auto Scaling keeps launching them for an hour
 * before it fails the instance refresh.
 * @returns the reason to cancel the update, or undefined if it may continue.
 */
async function findStall(context: Context, stack: StackLocation, startedAt?: Date): Promise<string | undefined> {
  const { updateTimeout } = context.options;
  const now = context.services.clock.now();
  const refreshes = await readActiveRefreshes(stack);
  const stalled = refreshes.find((refresh) => isStalled(refresh, now));
  if (stalled !== undefined)
    return `no new instance of ${stalled.AutoScalingGroupName} has become healthy for ${STALL_MINUTES} min`;

  const timeoutMs = updateTimeout * 60_000;
  // A missing time counts as 1970, so its timeout has expired.
  const isWithinTimeout = (since?: Date) => now - (since?.getTime() ?? 0) < timeoutMs;
  if (isWithinTimeout(startedAt)) return undefined;
  // An OpenSearch domain can take hours to update, so the timeout starts again when that update ends.
  const [domain] = await readResources(stack, 'AWS::OpenSearchService::Domain');
  if (isInProgress(domain?.ResourceStatus ?? '') || isWithinTimeout(domain?.LastUpdatedTimestamp)) return undefined;
  return `it has taken ${updateTimeout} min (--update-timeout)`;
}

/** Returns CloudFormation's description of the stack, or undefined if it does not exist. */
export function describeStack({ name, region }: StackLocation): Promise<Stack | undefined> {
  return withCloudFormation(region, (client) => findStack(client, name));
}
