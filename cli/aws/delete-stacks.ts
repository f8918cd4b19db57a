/**
 * Deletes CloudFormation stacks for `destroy` and `deploy`. Each stack is deleted as soon as the stacks that depend on
 * it are deleted.
 */

import { CloudFormationClient, DeleteStackCommand, DescribeStackEventsCommand } from '@aws-sdk/client-cloudformation';
import { timeoutOptions } from '../../app/platform/aws/aws.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { findStack } from './deployed-stack.ts';
import { removeGuardDutyResources } from './remove-guardduty.ts';

/** Deletions are retried, because a resource that is still in use may be released shortly afterwards. */
const ATTEMPTS_MAX = 3;
const POLL_INTERVAL_MS = 5_000;
/** If a deletion has not started within this time, CloudFormation has canceled the deletion. */
const START_TIMEOUT_MS = 30_000;
/** OpenSearch domains and images are the slowest to delete, at about 30 minutes. */
const DELETE_TIMEOUT_MS = 3_600_000;

type DeletableStack = Pick<AssembledStack, 'name' | 'region' | 'template' | 'dependencies'>;

interface DeleteOptions {
  readonly stacks: readonly DeletableStack[];
  readonly log: (line: string) => void;
  readonly sleep: (ms: number) => Promise<void>;
  /** Returns the current time in ms. */
  readonly now: () => number;
  /** Called before each deletion. If it throws, no further deletion starts. @default - no check */
  readonly assertLockHeld?: (() => Promise<void>) | undefined;
}

interface StackDeletion {
  readonly stack: DeletableStack;
  // `going`: the deletion is in progress. `gone`: the stack is deleted. `left`: the deletion failed and is not
  // retried.
  state: 'waiting' | 'going' | 'gone' | 'left';
  attempts: number;
  /** Time of the first delete request. */
  firstRequestedAt: number;
  /** Time of the latest delete request. */
  lastRequestedAt: number;
  /** Set once the stack is found. A deleted stack can be described only by its ARN. */
  arn: string | undefined;
}

/**
 * Deletes stacks in reverse dependency order, independent stacks in parallel.
 * @returns the names of the stacks that were not deleted. The reasons are logged.
 */
export async function deleteStacks(options: DeleteOptions): Promise<readonly string[]> {
  const { stacks, log, sleep, now } = options;
  const clients = new Map(stacks.map(({ region }) => [region, new CloudFormationClient({ region })]));
  const deletions: StackDeletion[] = stacks.map((stack) => ({
    stack,
    state: 'waiting',
    attempts: 0,
    firstRequestedAt: 0,
    lastRequestedAt: 0,
    arn: undefined,
  }));
  const clientOf = ({ stack }: StackDeletion) => {
    const client = clients.get(stack.region);
    if (client === undefined) throw new RangeError(`there is no client for ${stack.region}`);
    return client;
  };
  try {
    for (;;) {
      const deletedBefore = countDeleted(deletions);
      const startable = deletions.filter(
        (deletion) => deletion.state === 'waiting' && hasNoDependents(deletion, deletions),
      );
      await Promise.all(startable.map((deletion) => startDeletion(deletion, clientOf(deletion), options)));
      const deleting = deletions.filter(({ state }) => state === 'going');
      if (startable.length === 0 && deleting.length === 0) break;
      await Promise.all(deleting.map((deletion) => pollDeletion(deletion, clientOf(deletion), { log, now })));
      // Skip the delay after a deletion, which may have unblocked other stacks.
      if (countDeleted(deletions) === deletedBefore) await sleep(POLL_INTERVAL_MS);
    }
  } finally {
    for (const client of clients.values()) client.destroy();
  }
  for (const { stack, state } of deletions)
    if (state === 'waiting') log(`${stack.name}: not deleted, another stack depends on it`);
  return deletions.filter(({ state }) => state !== 'gone').map(({ stack }) => stack.name);
}

function hasNoDependents({ stack: { name } }: StackDeletion, deletions: readonly StackDeletion[]): boolean {
  return deletions.every(({ stack, state }) => state === 'gone' || !stack.dependencies.includes(name));
}

function countDeleted(deletions: readonly StackDeletion[]): number {
  return deletions.filter(({ state }) => state === 'gone').length;
}

type LogOptions = Pick<DeleteOptions, 'log' | 'now'>;

async function startDeletion(
  deletion: StackDeletion,
  client: CloudFormationClient,
  { log, now, sleep, assertLockHeld }: DeleteOptions,
): Promise<void> {
  const { name } = deletion.stack;
  const deployed = await describeStack(client, name);
  if (deployed === undefined) {
    deletion.state = 'gone';
    log(`${name}: does not exist`);
    return;
  }
  if (deletion.attempts === 0) deletion.firstRequestedAt = now();
  await assertLockHeld?.();
  await removeGuardDutyResources(deletion.stack, { cloudFormation: client, log, sleep });
  // That can take minutes.
  await assertLockHeld?.();
  deletion.arn = deployed.arn;
  deletion.lastRequestedAt = now();
  deletion.attempts += 1;
  deletion.state = 'going';
  try {
    await client.send(new DeleteStackCommand({ StackName: deployed.arn }), timeoutOptions());
    log(`${name}: deleting`);
  } catch (error) {
    recordFailure(deletion, log, error instanceof Error ? error.message : String(error));
  }
}

async function pollDeletion(
  deletion: StackDeletion,
  client: CloudFormationClient,
  { log, now }: LogOptions,
): Promise<void> {
  if (deletion.state !== 'going') return;
  const { name } = deletion.stack;
  const deployed = await describeStack(client, deletion.arn ?? name);
  const seconds = Math.round((now() - deletion.firstRequestedAt) / 1000);
  if (deployed === undefined || deployed.status === 'DELETE_COMPLETE') {
    deletion.state = 'gone';
    log(`${name}: deleted after ${seconds} s`);
  } else if (deployed.status === 'DELETE_FAILED') {
    recordFailure(deletion, log, await findFailureReason(client, deployed));
  } else if (!deployed.status.startsWith('DELETE_') && now() - deletion.lastRequestedAt > START_TIMEOUT_MS) {
    // CloudFormation accepts the request, then cancels it if another stack imports one of the exports.
    recordFailure(deletion, log, deployed.reason || `it is still ${deployed.status}`);
  } else if (now() - deletion.firstRequestedAt > DELETE_TIMEOUT_MS) {
    deletion.state = 'left';
    log(`${name}: not deleted, still ${deployed.status} after ${seconds} s`);
  }
}

function recordFailure(deletion: StackDeletion, log: DeleteOptions['log'], reason: string): void {
  deletion.state = deletion.attempts < ATTEMPTS_MAX ? 'waiting' : 'left';
  log(`${deletion.stack.name}: deletion failed, ${deletion.state === 'left' ? 'giving up' : 'retrying'}: ${reason}`);
}

interface StackStatus {
  readonly arn: string;
  readonly status: string;
  readonly reason: string;
  readonly isProtected: boolean;
}

/** @returns undefined when there is no such stack. */
export async function describeStack(client: CloudFormationClient, name: string): Promise<StackStatus | undefined> {
  const stack = await findStack(client, name);
  if (stack === undefined) return undefined;
  return {
    arn: stack.StackId ?? name,
    status: stack.StackStatus ?? '',
    reason: stack.StackStatusReason ?? '',
    isProtected: stack.EnableTerminationProtection === true,
  };
}

/** Returns the first failure of the latest attempt. Later failures are consequences of it. */
async function findFailureReason(client: CloudFormationClient, { arn, reason }: StackStatus): Promise<string> {
  const { StackEvents: events = [] } = await client.send(
    new DescribeStackEventsCommand({ StackName: arn }),
    timeoutOptions(),
  );
  // CloudFormation lists the newest event first.
  const attemptStartIndex = events.findIndex(
    ({ ResourceStatus: status, PhysicalResourceId: id }) => status === 'DELETE_IN_PROGRESS' && id === arn,
  );
  const firstFailure = events
    .slice(0, attemptStartIndex < 0 ? undefined : attemptStartIndex)
    .findLast(({ ResourceStatus: status, PhysicalResourceId: id }) => status === 'DELETE_FAILED' && id !== arn);
  if (firstFailure === undefined) return reason || 'no reason given';
  return `${firstFailure.LogicalResourceId}: ${firstFailure.ResourceStatusReason}`;
}
