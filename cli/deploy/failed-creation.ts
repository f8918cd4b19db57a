/** Removes a stack whose first creation failed, so that `picl-idp deploy` can create it again. */

import { setTimeout as sleep } from 'node:timers/promises';
import { type CloudFormation, paginateDescribeStackEvents, type StackEvent } from '@aws-sdk/client-cloudformation';
import { timeoutOptions } from '../../app/platform/aws/aws.ts';
import { deleteStacks, describeStack } from '../aws/delete-stacks.ts';
import { isRetained, isRetainedBakeLog } from '../topology/assembly.ts';
import { listMessage } from './context.ts';
import { readTemplate, withCloudFormation } from './deployed-stacks.ts';
import { LEFTOVER_TYPES, type Leftover } from './leftovers.ts';

interface StackLocation {
  readonly name: string;
  readonly region: string;
}

type Log = (line: string) => void;

const FAILED_STATES = ['CREATE_FAILED', 'ROLLBACK_COMPLETE', 'ROLLBACK_FAILED'];
/** A stack in one of these states may have been in use, which only its events show. */
const DELETING_STATES = ['DELETE_FAILED', 'DELETE_IN_PROGRESS'];
/** Creating and rolling back 500 resources, a stack's maximum, takes about 3,000 events. */
const EVENTS_MAX = 10_000;

/**
 * Finishes the rollback, then deletes the stack. The stack goes last, because its events are the only record of what it
 * created, which a rerun needs. Does nothing if there is no such stack.
 * @throws Error before any change, if the stack was ever complete or has left something that may hold data.
 */
export async function clearFailedCreation(stack: StackLocation, log: Log): Promise<void> {
  const { name, region } = stack;
  const created = await withCloudFormation(region, (client) => readCreatedResources(client, stack));
  const steps: string[] = [];
  const cleanups: (() => Promise<unknown>)[] = [];
  for (const [type, inspect] of Object.entries(LEFTOVER_TYPES)) {
    for (const leftover of created.filter(({ resource }) => resource.Type === type)) {
      const remedy = await inspect(leftover, log);
      if (remedy === undefined) continue;
      if (remedy.clear === undefined || !leftover.isDisposable) steps.push(...remedy.commands);
      else cleanups.push(remedy.clear);
    }
  }
  if (steps.length > 0) {
    const problem = `${name} failed on its first creation, and left resources that may hold data. Nothing was deleted.`;
    throw new Error(listMessage(`${problem} Save what you need, run these commands, and deploy again:`, steps));
  }
  if (cleanups.length > 0) log(`${name}: clearing what the rollback left`);
  for (const cleanup of cleanups) await cleanup();
  await deleteStack(stack, log);
}

/** Turns off termination protection, deletes the stack and waits. Does nothing if there is no such stack. */
export async function deleteStack({ name, region }: StackLocation, log: Log): Promise<void> {
  await withCloudFormation(region, async (client) => {
    const deployed = await describeStack(client, name);
    if (deployed === undefined) return;
    const template = await readTemplate(client, name);
    if (deployed.isProtected)
      await client.updateTerminationProtection(
        { StackName: name, EnableTerminationProtection: false },
        timeoutOptions(),
      );
    const stacks = [{ name, region, template, dependencies: [] }];
    if ((await deleteStacks({ stacks, log, sleep, now: Date.now })).length === 0) return;
    const reason = (await describeStack(client, name))?.reason || 'its events show why';
    throw new Error(`cannot delete the stack ${name}: ${reason}. Fix the cause, and deploy again`);
  });
}

async function readCreatedResources(
  client: CloudFormation,
  { name, region }: StackLocation,
): Promise<readonly Leftover[]> {
  const deployed = await describeStack(client, name);
  if (deployed === undefined) return [];
  const events = [...FAILED_STATES, ...DELETING_STATES].includes(deployed.status) ? await readEvents(client, name) : [];
  const histories = Map.groupBy(events, ({ LogicalResourceId }) => LogicalResourceId);
  const states = (histories.get(name) ?? []).map(({ ResourceStatus }) => String(ResourceStatus));
  if (
    !states.some((state) => FAILED_STATES.includes(state)) ||
    states.some((state) => /^(CREATE_COMPLETE|UPDATE_|IMPORT_)/.test(state))
  )
    throw new Error(
      `${name} is ${deployed.status} and may have been in use, so it was not deleted. If you do not need its data, run aws cloudformation delete-stack --region ${region} --stack-name ${name}, and deploy again`,
    );
  // With `--no-rollback`, the resources kept running and may have been used since.
  const wasRolledBack = states.some((state) => state.startsWith('ROLLBACK_'));
  const template = await readTemplate(client, name);
  return Object.entries(template.Resources).flatMap(([logicalId, resource]) => {
    const history = histories.get(logicalId) ?? [];
    const id = createdId(history);
    const isDeleted = history[0]?.ResourceStatus === 'DELETE_COMPLETE';
    // Only these two can outlive their deletion. Any other resource with the same id now has another owner.
    const mayLinger =
      resource.Type === 'AWS::SecretsManager::Secret' ||
      (resource.Type === 'AWS::Logs::LogGroup' && !isRetained(resource));
    if (id === undefined || (isDeleted && !mayLinger) || isRetainedBakeLog(resource)) return [];
    return [{ id, region, resource, isDisposable: wasRolledBack && resource.DeletionPolicy !== 'Retain' }];
  });
}

/** @returns undefined unless the stack created the resource. After a name conflict, the id is an older resource's. */
function createdId(history: readonly StackEvent[]): string | undefined {
  if (history.some(({ ResourceStatusReason = '' }) => /already ?exist/i.test(ResourceStatusReason))) return undefined;
  return history.find(
    ({ ResourceStatus, ResourceStatusReason }) =>
      ResourceStatus === 'CREATE_COMPLETE' || ResourceStatusReason === 'Resource creation Initiated',
  )?.PhysicalResourceId;
}

/** @returns the newest event first. */
async function readEvents(client: CloudFormation, name: string): Promise<readonly StackEvent[]> {
  const events: StackEvent[] = [];
  for await (const { StackEvents = [] } of paginateDescribeStackEvents(
    { client },
    { StackName: name },
    timeoutOptions(),
  )) {
    events.push(...StackEvents);
    if (events.length > EVENTS_MAX)
      throw new Error(`${name} has too many events for a new stack, so it was not deleted`);
  }
  return events;
}
