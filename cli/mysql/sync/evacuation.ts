/** Checks, describes and carries out the move of a lost storage node's users. Its state is in the accounts store. */

import { moveUsers } from '../../../app/cli/assignments/drain.ts';
import type { NodeWriter } from '../../../app/dbwriter-protocol/table.ts';
import { SYNC_SERVICE } from '../../../app/domain/assignments/services.ts';
import { PASSWORD_ADVICE_FOR_OPERATORS } from '../../../app/platform/firefox/password-advice.ts';
import { servingStore } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import type { Population } from '../../../regions/traffic.ts';
import type { NodeProbe } from './probe.ts';

const service = SYNC_SERVICE;
/** No issuer has this reserved domain. */
const UNKNOWN_USER = 'evacuation@picl-idp.invalid';
/** Longer than a dbwriter on Cassandra caches the node list, and so may still assign users to the lost node. */
const NODE_CACHE_WAIT_MS = 5000;

interface ProbedNode {
  readonly url: string;
  readonly probe: NodeProbe;
}

export interface EvacuationEnds {
  readonly environment: Environment;
  /** The surviving region. */
  readonly region: string;
  readonly lost: ProbedNode;
  readonly survivor: ProbedNode;
}

interface NodeStates {
  /** The URL of the lost node. */
  readonly from: string;
  /** The URL of the surviving node. */
  readonly to: string;
  /** The users who are still on the lost node. Both counts can drift. */
  readonly users: number;
  readonly survivorUsers: number;
  readonly lostNodeResponds: boolean;
}

export interface EvacuationPlan extends NodeStates {
  /** The survivor's estimated capacity. */
  readonly usersMax: Readonly<Record<Population, number>>;
  readonly perSecond: number;
}

export function notWritable(environment: Environment, region: string, cause: unknown): Error {
  const fix =
    servingStore(environment) === 'mysql'
      ? `first run npx picl-idp region promote ${region} --environment ${environment.name}, or region switchover if both regions work`
      : 'Cassandra needs a global quorum, so the witness or the other region must be up; a fence is not enough';
  return new Error(`accounts are not writable in ${region} (${fix})`, { cause });
}

/** Changes nothing. @throws Error if the users could not be moved, or could not sync afterwards. */
export async function planEvacuation(writer: NodeWriter, ends: EvacuationEnds): Promise<NodeStates> {
  const { environment, region, lost, survivor } = ends;
  // This needs the same MySQL writer or Cassandra quorum as the move of a real user.
  await writer.unassignUser({ service, email: UNKNOWN_USER }).catch((cause: unknown) => {
    throw notWritable(environment, region, cause);
  });
  const { nodes } = await writer.listNodes({ service });
  const from = nodes.find(({ node }) => node === lost.url);
  const to = nodes.find(({ node }) => node === survivor.url);
  if (from === undefined) throw new Error(`${lost.url} is not registered, so it has no users to move`);
  const refuse = (problem: string) => new Error(`the surviving node ${survivor.url} ${problem}`);
  const update = (flags: string) =>
    `run npx picl-idp nodes update ${survivor.url} ${flags} --environment ${environment.name}`;
  if (to === undefined)
    throw refuse(`is not registered: run npx picl-idp sync init ${environment.name} --region ${region}`);
  const [failure, lostFailure] = await Promise.all([survivor.probe(), lost.probe()]);
  if (failure !== undefined) throw refuse(`is not healthy (${failure}): repair it first, or correct --from`);
  if (to.closed || to.down)
    throw refuse(`is ${to.down ? 'marked down' : 'closed'}: ${update('--no-closed --no-down')}`);
  const needed = to.load + from.load;
  if (needed > to.capacity)
    throw refuse(`is limited to ${to.capacity} users, but would have ${needed}: ${update('--capacity N')}`);
  const lostNodeResponds = lostFailure === undefined;
  return { from: from.node, to: to.node, users: from.load, survivorUsers: to.load, lostNodeResponds };
}

/** Yields what the operator must know before confirming. */
export function* describeEvacuation(plan: EvacuationPlan): Generator<string> {
  const { from, to, users, survivorUsers, usersMax, perSecond } = plan;
  const format = (count: number) => count.toLocaleString('en-US');
  const total = users + survivorUsers;
  yield `Lost node:      ${from}, with about ${format(users)} users`;
  yield `Surviving node: ${to}, with about ${format(survivorUsers)} users now, and ${format(total)} afterwards`;
  yield `Its capacity:   an estimated ${format(usersMax.heavy)} users of the heavy population, or ${format(usersMax.mozilla)} of the mozilla population`;
  yield `Pace:           ${format(perSecond)} users per second, about ${format(Math.ceil(users / perSecond / 60))} min. Each user then uploads everything, which the estimate leaves out`;
  yield 'This cannot be undone. Records that no device holds are lost, and items that were deleted on only some devices can reappear.';
  yield PASSWORD_ADVICE_FOR_OPERATORS;
  if (total > usersMax.heavy) yield `WARNING: ${format(total)} users may overload ${to}, also for those who sync now.`;
  if (plan.lostNodeResponds)
    yield `WARNING: ${from} responds and reads its database. If it stays up, its users need not move.`;
}

interface EvacuateDeps {
  readonly printProgress: (moved: number) => void;
  readonly sleep: (ms: number) => Promise<unknown>;
}

/** Marks the node as down, and drains it. Safe to repeat. @returns the number of users that this call moved. */
export async function evacuate(
  writer: NodeWriter,
  { from, perSecond }: Pick<EvacuationPlan, 'from' | 'perSecond'>,
  { printProgress, sleep }: EvacuateDeps,
): Promise<number> {
  try {
    await writer.updateNode({ service, node: from, down: true, closed: true });
    await sleep(NODE_CACHE_WAIT_MS);
    return await moveUsers(writer, { service, node: from, perSecond, printProgress, sleep });
  } catch (cause) {
    throw new Error(`the evacuation of ${from} is incomplete (run the command again to resume)`, { cause });
  }
}
