/** Runs a manual full repair, one node and one keyspace at a time. */

import type { ClusterHosts } from '../../../../app/cassandra/admin/cluster-hosts.ts';
import { type ClusterPlan, type PlannedNode, servingRegions } from '../../../../app/cassandra/admin/cluster-plan.ts';
import type { CqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import type { NodeParameters } from '../../../../app/cassandra/node/commands/table.ts';
import { ClusterRefused, waitForCondition } from '../../../../app/platform/concurrency/wait-for-condition.ts';
import type { Clock } from '../../../../app/platform/concurrency/waiting.ts';
import { surveyNodes } from '../survey.ts';
import { droppedHintsFor } from './missed-writes.ts';
import { type RepairQuery, repairedSince } from './repaired-since.ts';

/** `picl_claims` comes first, because its account rows determine who can sign in. */
const REPAIRED_KEYSPACES = ['picl_claims', 'picl', 'system_auth', 'system_distributed'];
/** A region that was down for days has a lot of data to receive. */
const KEYSPACE_TIMEOUT_MS = 12 * 3_600_000;
/** Allows for a peer that is restarting. */
const PEERS_TIMEOUT_MS = 900_000;
/** Polling backs off, because a small cluster finishes in seconds and a large one takes much longer. */
const INITIAL_POLL_MS = 250;
const MAX_POLL_MS = 15_000;
/** The polling delay adds at most 20% to a repair's duration. */
const POLL_BACKOFF = 1.2;
/**
 * Attempts per keyspace. A repair can fail on a healthy cluster: Cassandra drops a message if gossip changes while it
 * serializes the message, and one dropped message fails the entire repair.
 */
const ATTEMPTS_MAX = 3;
/** This wait reason is not printed, because the start of the repair was already reported. */
const RUNNING_REASON = 'the repair is running';

export interface RepairProgress {
  readonly node: string;
  /** Undefined for events about the entire node. */
  readonly keyspace: string | undefined;
  /** `already`: repaired since the `--begun` time. */
  readonly state: 'waiting' | 'warning' | 'begun' | 'already' | 'done';
  readonly detail?: string;
}

interface RepairContext {
  readonly plan: ClusterPlan;
  readonly hosts: ClusterHosts;
  readonly session: Pick<CqlSession, 'read'>;
  /** Repairs all ranges of this node. @default - the primary ranges of every node */
  readonly selectedNode: PlannedNode | undefined;
  /** Skips what was repaired manually since this time, in ms. @default - skips nothing */
  readonly since: number | undefined;
  /** Skips replicas that are down. @default false, so the repair fails if one is down */
  readonly withoutAway?: boolean;
  readonly clock: Clock;
  readonly onProgress: (progress: RepairProgress) => void;
}

/**
 * @throws ClusterRefused if a repair fails three times or its node restarts; WaitTimedOut if a node stays down for 15
 * minutes.
 */
export async function repairCluster(context: RepairContext): Promise<void> {
  const { plan, hosts, selectedNode, onProgress } = context;
  const nodes = selectedNode === undefined ? plan.nodes : [selectedNode];
  // A dropped hint is a write that a node missed and that only a repair can deliver. Read the dropped hints before the
  // repair, so that they can be marked as repaired afterwards. Skip this if the repair is resumed or omits replicas,
  // because it may then not deliver all those writes.
  const isComplete = context.since === undefined && context.withoutAway !== true;
  const reportsBeforeRepair = isComplete ? await surveyNodes(hosts, plan.nodes) : [];
  for (const node of nodes) {
    await waitForPeers(node, context);
    const { keyspaces } = await hosts.runCommand(node, 'status');
    for (const keyspace of REPAIRED_KEYSPACES.filter((name) => keyspaces.includes(name))) {
      // If every other replica is down, there is nothing to compare, and Cassandra would wait for them and then fail.
      if (context.withoutAway === true && !hasOtherReplica(plan, node, keyspace)) continue;
      await repairKeyspace(node, keyspace, context);
    }
    // Record the time of the repair for the node's metrics.
    if (context.withoutAway !== true) await hosts.runCommand(node, 'repair-note');
    onProgress({ node: node.name, keyspace: undefined, state: 'done' });
  }
  for (const node of nodes) {
    const coveredHints = droppedHintsFor(node, reportsBeforeRepair);
    if (Object.keys(coveredHints).length > 0)
      await hosts.runCommand(node, 'repair-note-hints', { hintsMadeUp: coveredHints });
  }
}

/** Whether another node of the plan stores the keyspace. A witness stores all but `picl`. */
function hasOtherReplica(plan: ClusterPlan, node: PlannedNode, keyspace: string): boolean {
  const peers = plan.nodes.filter(({ name }) => name !== node.name);
  return peers.some(({ dataCentre }) => keyspace !== 'picl' || servingRegions(plan).includes(dataCentre));
}

/** Waits until the node sees all its peers, because a repair fails if a replica is down. */
export async function waitForPeers(
  node: PlannedNode,
  { plan, hosts, clock, onProgress }: Pick<RepairContext, 'plan' | 'hosts' | 'clock' | 'onProgress'>,
): Promise<void> {
  const onWaiting = (detail: string) => onProgress({ node: node.name, keyspace: undefined, state: 'waiting', detail });
  await waitForCondition({ what: `repair ${node.name}`, timeoutMs: PEERS_TIMEOUT_MS, clock, onWaiting }, async () => {
    const { live } = await hosts.runCommand(node, 'status');
    const down = plan.nodes.filter(({ address }) => !live.includes(address)).map(({ name }) => name);
    return down.length === 0 ? undefined : `${node.name} does not see ${down.join(', ')} up`;
  });
}

async function repairKeyspace(node: PlannedNode, keyspace: string, context: RepairContext): Promise<void> {
  const { hosts, session, selectedNode, since, withoutAway: skipDownReplicas = false, clock, onProgress } = context;
  const ranges = selectedNode === undefined ? 'primary' : 'own';
  const report = (state: RepairProgress['state'], detail?: string) =>
    onProgress({ node: node.name, keyspace, state, ...(detail === undefined ? {} : { detail }) });
  const waitOptions = {
    what: `repair ${keyspace} of ${node.name}`,
    timeoutMs: KEYSPACE_TIMEOUT_MS,
    clock,
    intervalMs: (sleeps: number) => Math.min(Math.ceil(INITIAL_POLL_MS * POLL_BACKOFF ** sleeps), MAX_POLL_MS),
  };
  const onWaiting = (detail: string) => {
    if (detail !== RUNNING_REASON) report('waiting', detail);
  };
  if (since !== undefined) {
    const historyQuery: RepairQuery = { keyspace, address: node.address, ranges, since };
    await waitForCondition({ ...waitOptions, onWaiting }, async () =>
      (await repairedSince(session, historyQuery)) === 'running' ? 'an earlier repair is still running' : undefined,
    );
    if ((await repairedSince(session, historyQuery)) === 'done') return report('already');
  }
  report('begun');
  const request = {
    keyspace,
    what: 'rows',
    ranges,
    ...(skipDownReplicas ? { withoutAway: skipDownReplicas } : {}),
  } as const;
  for (let attempt = 1; ; attempt += 1) {
    const failure = await tryRepair(node, request, { hosts, waits: { ...waitOptions, onWaiting } });
    if (failure === undefined) return report('done');
    if (attempt === ATTEMPTS_MAX) throw repairError(node, keyspace, failure);
    report('waiting', `retrying: ${failure}`);
  }
}

/**
 * @returns the failure message, or undefined on success.
 * @throws ClusterRefused if Cassandra restarted. The command must then be rerun, to check the node's new state.
 */
async function tryRepair(
  node: PlannedNode,
  request: NodeParameters<'repair-begin'>,
  {
    hosts,
    waits: waitOptions,
  }: { readonly hosts: ClusterHosts; readonly waits: Parameters<typeof waitForCondition>[0] },
): Promise<string | undefined> {
  const { number, startedAt } = await hosts.runCommand(node, 'repair-begin', request);
  // Cassandra returns repair number 0 if there are no other replicas, and therefore nothing to repair.
  if (number === 0) return undefined;
  let failure: string | undefined;
  await waitForCondition(waitOptions, async () => {
    const status = await hosts.runCommand(node, 'repair-look', { number });
    if (status.startedAt !== startedAt)
      throw repairError(node, request.keyspace, 'Cassandra restarted during the repair');
    // Remove the long list of token ranges from the message.
    if (status.state === 'failed') failure = status.said.replace(/ for range \[.*\]\]/, '');
    // The state is `unknown` while the repair is queued.
    return status.state === 'running' || status.state === 'unknown' ? RUNNING_REASON : undefined;
  });
  return failure;
}

function repairError({ name }: PlannedNode, keyspace: string, reason: string): ClusterRefused {
  return new ClusterRefused(`the repair of ${keyspace} on ${name} failed: ${reason}`);
}
