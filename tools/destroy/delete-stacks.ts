/** Deletes each stack as soon as its dependents are deleted, and logs the progress. */

import {
  CloudFormationClient,
  DeleteStackCommand,
  DescribeStackEventsCommand,
  DescribeStacksCommand,
} from '@aws-sdk/client-cloudformation';
import { bounded } from '../../app/operator/aws.ts';
import type { AssembledStack } from '../../operator/assembly.ts';
import { isAbsent } from '../../operator/deployed-stack.ts';
import { removeGuardDuty } from './guardduty.ts';

/** Deletions are retried, because a resource that is still in use may be released shortly afterwards. */
const ATTEMPTS_MAX = 3;
const POLL_MS = 5_000;
/** If a deletion has not started by then, CloudFormation has canceled it. */
const BEGIN_MS_MAX = 30_000;
/** OpenSearch domains and images are the slowest to delete, at about 30 minutes. */
const STACK_MS_MAX = 3_600_000;

interface Deletion {
  readonly stacks: readonly AssembledStack[];
  readonly log: (line: string) => void;
  readonly sleep: (ms: number) => Promise<void>;
  /** Returns the current time in ms. */
  readonly now: () => number;
}

interface Progress {
  readonly stack: AssembledStack;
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
export async function deleteStacks({ stacks, log, sleep, now }: Deletion): Promise<readonly string[]> {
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
      const goneBefore = countDeleted(all);
      const startable = all.filter((one) => one.state === 'waiting' && isFree(one, all));
      await Promise.all(startable.map((one) => start(one, clientOf(one), { log, now, sleep })));
      const going = all.filter(({ state }) => state === 'going');
      if (startable.length === 0 && going.length === 0) break;
      await Promise.all(going.map((one) => poll(one, clientOf(one), { log, now })));
      // Skip the delay after a deletion, which may have unblocked other stacks.
      if (countDeleted(all) === goneBefore) await sleep(POLL_MS);
    }
  } finally {
    for (const client of clients.values()) client.destroy();
  }
  for (const { stack, state } of all)
    if (state === 'waiting') log(`${stack.name}: not deleted, another stack depends on it`);
  return all.filter(({ state }) => state !== 'gone').map(({ stack }) => stack.name);
}

function isFree({ stack: { name } }: Progress, all: readonly Progress[]): boolean {
  return all.every(({ stack, state }) => state === 'gone' || !stack.dependencies.includes(name));
}

function countDeleted(all: readonly Progress[]): number {
  return all.filter(({ state }) => state === 'gone').length;
}

type LogOptions = Pick<Deletion, 'log' | 'now'>;

async function start(
  one: Progress,
  client: CloudFormationClient,
  { log, now, sleep }: LogOptions & Pick<Deletion, 'sleep'>,
): Promise<void> {
  const { name } = one.stack;
  const found = await describe(client, name);
  if (found === undefined) {
    one.state = 'gone';
    log(`${name}: does not exist`);
    return;
  }
  if (one.attempts === 0) one.askedAt = now();
  await removeGuardDuty(one.stack, { cloudFormation: client, log, sleep });
  one.arn = found.arn;
  one.askedAgainAt = now();
  one.attempts += 1;
  one.state = 'going';
  try {
    await client.send(new DeleteStackCommand({ StackName: found.arn }), bounded());
    log(`${name}: deleting`);
  } catch (error) {
    refuse(one, log, error instanceof Error ? error.message : String(error));
  }
}

async function poll(one: Progress, client: CloudFormationClient, { log, now }: LogOptions): Promise<void> {
  if (one.state !== 'going') return;
  const { name } = one.stack;
  const found = await describe(client, one.arn ?? name);
  const seconds = Math.round((now() - one.askedAt) / 1000);
  if (found === undefined || found.status === 'DELETE_COMPLETE') {
    one.state = 'gone';
    log(`${name}: deleted after ${seconds} s`);
  } else if (found.status === 'DELETE_FAILED') {
    refuse(one, log, await reasonOf(client, found));
  } else if (!found.status.startsWith('DELETE_') && now() - one.askedAgainAt > BEGIN_MS_MAX) {
    // CloudFormation accepts the request, then cancels it if another stack imports one of the exports.
    refuse(one, log, found.reason || `it is still ${found.status}`);
  } else if (now() - one.askedAt > STACK_MS_MAX) {
    one.state = 'left';
    log(`${name}: not deleted, still ${found.status} after ${seconds} s`);
  }
}

function refuse(one: Progress, tell: Deletion['log'], reason: string): void {
  one.state = one.attempts < ATTEMPTS_MAX ? 'waiting' : 'left';
  tell(`${one.stack.name}: deletion failed, ${one.state === 'left' ? 'giving up' : 'retrying'}: ${reason}`);
}

interface Found {
  readonly arn: string;
  readonly status: string;
  readonly reason: string;
}

/** @returns undefined when there is no such stack. */
async function describe(client: CloudFormationClient, name: string): Promise<Found | undefined> {
  try {
    const { Stacks: [stack] = [] } = await client.send(new DescribeStacksCommand({ StackName: name }), bounded());
    if (stack === undefined) return undefined;
    return {
      arn: stack.StackId ?? name,
      status: stack.StackStatus ?? '',
      reason: stack.StackStatusReason ?? '',
    };
  } catch (error) {
    if (isAbsent(error)) return undefined;
    throw error;
  }
}

/** Returns the first failure of the latest attempt. Later failures are consequences of it. */
async function reasonOf(client: CloudFormationClient, { arn, reason }: Found): Promise<string> {
  const { StackEvents: events = [] } = await client.send(new DescribeStackEventsCommand({ StackName: arn }), bounded());
  const begun = events.findIndex(
    ({ ResourceStatus: status, PhysicalResourceId: id }) => status === 'DELETE_IN_PROGRESS' && id === arn,
  );
  const failed = events
    .slice(0, begun < 0 ? undefined : begun)
    .findLast(({ ResourceStatus: status, PhysicalResourceId: id }) => status === 'DELETE_FAILED' && id !== arn);
  if (failed === undefined) return reason || 'no reason given';
  return `${failed.LogicalResourceId}: ${failed.ResourceStatusReason}`;
}
