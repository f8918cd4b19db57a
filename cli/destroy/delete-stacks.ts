/**
 * Deletes CloudFormation stacks for `npm run destroy`. Each stack is deleted as soon as the stacks that depend on it
 * are deleted.
 */

import {
  CloudFormationClient,
  DeleteStackCommand,
  DescribeStackEventsCommand,
  DescribeStacksCommand,
} from '@aws-sdk/client-cloudformation';
import { bounded } from '../../app/cli/aws.ts';
import type { AssembledStack } from '../assembly.ts';
import { isStackNotFound } from '../deployed-stack.ts';
import { removeGuardDuty } from './guardduty.ts';

/** Deletions are retried, because a resource that is still in use may be released shortly afterwards. */
const ATTEMPTS_MAX = 3;
const POLL_MS = 5_000;
/** If a deletion has not started within this time, CloudFormation has canceled the deletion. */
const START_TIMEOUT_MS = 30_000;
/** OpenSearch domains and images are the slowest to delete, at about 30 minutes. */
const DELETE_TIMEOUT_MS = 3_600_000;

interface DeleteOptions {
  readonly stacks: readonly AssembledStack[];
  readonly log: (line: string) => void;
  readonly sleep: (ms: number) => Promise<void>;
  /** Returns the current time in ms. */
  readonly now: () => number;
}

interface Progress {
  readonly stack: AssembledStack;
  // `going`: the deletion is in progress. `gone`: the stack is deleted. `left`: the deletion failed and is not
  // retried.
  state: 'waiting' | 'going' | 'gone' | 'left';
  attempts: number;
  /** Time of the first delete request. */
  askedAt: number;
  /** Time of the latest delete request. */
  askedAgainAt: number;
  /** Set once the stack is found. A deleted stack can be described only by its ARN. */
  arn: string | undefined;
}

/**
 * Deletes stacks in reverse dependency order, independent stacks in parallel.
 * @returns the names of the stacks that were not deleted. The reasons are logged.
 */
export async function deleteStacks({ stacks, log, sleep, now }: DeleteOptions): Promise<readonly string[]> {
  const clients = new Map(stacks.map(({ region }) => [region, new CloudFormationClient({ region })]));
  const all: Progress[] = stacks.map((stack) => ({
    stack,
    state: 'waiting',
    attempts: 0,
    askedAt: 0,
    askedAgainAt: 0,
    arn: undefined,
  }));
  const clientOf = ({ stack }: Progress) => {
    const client = clients.get(stack.region);
    if (client === undefined) throw new RangeError(`there is no client for ${stack.region}`);
    return client;
  };
  try {
    for (;;) {
      const deletedBefore = countDeleted(all);
      const startable = all.filter((progress) => progress.state === 'waiting' && hasNoDependents(progress, all));
      await Promise.all(startable.map((progress) => start(progress, clientOf(progress), { log, now, sleep })));
      const deleting = all.filter(({ state }) => state === 'going');
      if (startable.length === 0 && deleting.length === 0) break;
      await Promise.all(deleting.map((progress) => poll(progress, clientOf(progress), { log, now })));
      // Skip the delay after a deletion, which may have unblocked other stacks.
      if (countDeleted(all) === deletedBefore) await sleep(POLL_MS);
    }
  } finally {
    for (const client of clients.values()) client.destroy();
  }
  for (const { stack, state } of all)
    if (state === 'waiting') log(`${stack.name}: not deleted, another stack depends on it`);
  return all.filter(({ state }) => state !== 'gone').map(({ stack }) => stack.name);
}

function hasNoDependents({ stack: { name } }: Progress, all: readonly Progress[]): boolean {
  return all.every(({ stack, state }) => state === 'gone' || !stack.dependencies.includes(name));
}

function countDeleted(all: readonly Progress[]): number {
  return all.filter(({ state }) => state === 'gone').length;
}

type LogOptions = Pick<DeleteOptions, 'log' | 'now'>;

async function start(
  progress: Progress,
  client: CloudFormationClient,
  { log, now, sleep }: LogOptions & Pick<DeleteOptions, 'sleep'>,
): Promise<void> {
  const { name } = progress.stack;
  const found = await describe(client, name);
  if (found === undefined) {
    progress.state = 'gone';
    log(`${name}: does not exist`);
    return;
  }
  if (progress.attempts === 0) progress.askedAt = now();
  await removeGuardDuty(progress.stack, { cloudFormation: client, log, sleep });
  progress.arn = found.arn;
  progress.askedAgainAt = now();
  progress.attempts += 1;
  progress.state = 'going';
  try {
    await client.send(new DeleteStackCommand({ StackName: found.arn }), bounded());
    log(`${name}: deleting`);
  } catch (error) {
    recordFailure(progress, log, error instanceof Error ? error.message : String(error));
  }
}

async function poll(progress: Progress, client: CloudFormationClient, { log, now }: LogOptions): Promise<void> {
  if (progress.state !== 'going') return;
  const { name } = progress.stack;
  const found = await describe(client, progress.arn ?? name);
  const seconds = Math.round((now() - progress.askedAt) / 1000);
  if (found === undefined || found.status === 'DELETE_COMPLETE') {
    progress.state = 'gone';
    log(`${name}: deleted after ${seconds} s`);
  } else if (found.status === 'DELETE_FAILED') {
    recordFailure(progress, log, await reasonOf(client, found));
  } else if (!found.status.startsWith('DELETE_') && now() - progress.askedAgainAt > START_TIMEOUT_MS) {
    // CloudFormation accepts the request, then cancels it if another stack imports one of the exports.
    recordFailure(progress, log, found.reason || `it is still ${found.status}`);
  } else if (now() - progress.askedAt > DELETE_TIMEOUT_MS) {
    progress.state = 'left';
    log(`${name}: not deleted, still ${found.status} after ${seconds} s`);
  }
}

function recordFailure(progress: Progress, log: DeleteOptions['log'], reason: string): void {
  progress.state = progress.attempts < ATTEMPTS_MAX ? 'waiting' : 'left';
  log(`${progress.stack.name}: deletion failed, ${progress.state === 'left' ? 'giving up' : 'retrying'}: ${reason}`);
}

interface StackStatus {
  readonly arn: string;
  readonly status: string;
  readonly reason: string;
}

/** @returns undefined when there is no such stack. */
async function describe(client: CloudFormationClient, name: string): Promise<StackStatus | undefined> {
  try {
    const { Stacks: [stack] = [] } = await client.send(new DescribeStacksCommand({ StackName: name }), bounded());
    if (stack === undefined) return undefined;
    return {
      arn: stack.StackId ?? name,
      status: stack.StackStatus ?? '',
      reason: stack.StackStatusReason ?? '',
    };
  } catch (error) {
    if (isStackNotFound(error)) return undefined;
    throw error;
  }
}

/** Returns the first failure of the latest attempt. Later failures are consequences of it. */
async function reasonOf(client: CloudFormationClient, { arn, reason }: StackStatus): Promise<string> {
  const { StackEvents: events = [] } = await client.send(new DescribeStackEventsCommand({ StackName: arn }), bounded());
  // CloudFormation lists the newest event first.
  const begun = events.findIndex(
    ({ ResourceStatus: status, PhysicalResourceId: id }) => status === 'DELETE_IN_PROGRESS' && id === arn,
  );
  const failed = events
    .slice(0, begun < 0 ? undefined : begun)
    .findLast(({ ResourceStatus: status, PhysicalResourceId: id }) => status === 'DELETE_FAILED' && id !== arn);
  if (failed === undefined) return reason || 'no reason given';
  return `${failed.LogicalResourceId}: ${failed.ResourceStatusReason}`;
}
