/** Runs a manual full repair, one node and one keyspace at a time. */

import type { NodeParameters } from '../../../app/cassandra-node/commands/table.ts';
import { type Clock, ClusterRefused, gate } from '../../../app/operator/cluster/gate.ts';
import type { RingHosts } from '../../../app/operator/cluster/ring-hosts.ts';
import type { PlannedNode, RingPlan } from '../../../app/operator/cluster/ring-plan.ts';
import type { RingSession } from '../../../app/operator/cluster/ring-session.ts';
import { surveyRing } from '../survey.ts';
import { countedFor } from './missed-writes.ts';
import { type RepairAsked, repairedSince } from './repaired-since.ts';

/** Claims come first, because they determine who can sign in. */
const REPAIRED_KEYSPACES = ['picl_claims', 'picl', 'system_auth', 'system_distributed'];
/** A region that was down for days has a lot of data to receive. */
const KEYSPACE_MS_MAX = 12 * 3_600_000;
/** Allows for a peer that is restarting. */
const TOGETHER_MS_MAX = 900_000;
/** Polling backs off, because a small cluster finishes in seconds and a large one takes much longer. */
const FIRST_LOOK_MS = 250;
const LOOK_MS_MAX = 15_000;
/** The polling delay adds at most 20% to a repair's duration. */
const LOOK_GROWTH = 1.2;
/**
 * One dropped message fails the entire repair, and Cassandra drops messages if gossip changes while it serializes them.
 */
const ATTEMPTS_MAX = 3;
/** This wait reason is not printed, because the start of the repair was already reported. */
const RUNS = 'the repair is running';

export interface RepairProgress {
  readonly node: string;
  /** Undefined for events about the entire node. */
  readonly keyspace: string | undefined;
  /** `already`: repaired since the `--begun` time. */
  readonly state: 'waiting' | 'warning' | 'begun' | 'already' | 'done';
  readonly detail?: string;
}

interface RepairContext {
  readonly plan: RingPlan;
  readonly hosts: RingHosts;
  readonly session: Pick<RingSession, 'read'>;
  /** Repairs all ranges of this node. @default - the primary ranges of every node */
  readonly only: PlannedNode | undefined;
  /** Skips what was repaired manually since this time, in ms. @default - skips nothing */
  readonly since: number | undefined;
  /** Skips replicas that are down. @default false, so the repair fails if one is down */
  readonly withoutAway?: boolean;
  readonly clock: Clock;
  readonly onProgress: (progress: RepairProgress) => void;
}

/**
 * @throws ClusterRefused if a repair fails three times or its node restarts; GateClosed if a node stays down for 15
 * minutes.
 */
export async function repairRing(context: RepairContext): Promise<void> {
  const { plan, hosts, only, onProgress } = context;
  const nodes = only === undefined ? plan.nodes : [only];
  // Only an uninterrupted repair with all replicas is certain to cover the hints dropped so far.
  const isWhole = context.since === undefined && context.withoutAway !== true;
  const before = isWhole ? await surveyRing(hosts, plan.nodes) : [];
  for (const node of nodes) {
    await awaitOthers(node, context);
    const { keyspaces } = await hosts.ask(node, 'status');
    for (const keyspace of REPAIRED_KEYSPACES.filter((name) => keyspaces.includes(name)))
      await repairKeyspace(node, keyspace, context);
    if (context.withoutAway !== true) await hosts.ask(node, 'repair-note');
    onProgress({ node: node.name, keyspace: undefined, state: 'done' });
  }
  for (const node of nodes) {
    const hintsMadeUp = countedFor(node, before);
    if (Object.keys(hintsMadeUp).length > 0) await hosts.ask(node, 'repair-note-hints', { hintsMadeUp });
  }
}

/** Waits until the node sees all its peers, because a repair fails if a replica is down. */
export async function awaitOthers(
  node: PlannedNode,
  { plan, hosts, clock, onProgress }: Pick<RepairContext, 'plan' | 'hosts' | 'clock' | 'onProgress'>,
): Promise<void> {
  const onWaiting = (detail: string) => onProgress({ node: node.name, keyspace: undefined, state: 'waiting', detail });
  await gate({ what: `repair ${node.name}`, msMax: TOGETHER_MS_MAX, clock, onWaiting }, async () => {
    const { live } = await hosts.ask(node, 'status');
    const away = plan.nodes.filter(({ address }) => !live.includes(address)).map(({ name }) => name);
    return away.length === 0 ? undefined : `${node.name} does not see ${away.join(', ')} up`;
  });
}

async function repairKeyspace(node: PlannedNode, keyspace: string, context: RepairContext): Promise<void> {
  const { hosts, session, only, since, withoutAway = false, clock, onProgress } = context;
  const ranges = only === undefined ? 'primary' : 'own';
  const tell = (state: RepairProgress['state'], detail?: string) =>
    onProgress({ node: node.name, keyspace, state, ...(detail === undefined ? {} : { detail }) });
  const waits = { what: `repair ${keyspace} of ${node.name}`, msMax: KEYSPACE_MS_MAX, clock: patient(clock) };
  const onWaiting = (detail: string) => {
    if (detail !== RUNS) tell('waiting', detail);
  };
  if (since !== undefined) {
    const asked: RepairAsked = { keyspace, address: node.address, ranges, since };
    await gate({ ...waits, onWaiting }, async () =>
      (await repairedSince(session, asked)) === 'running' ? 'an earlier repair is still running' : undefined,
    );
    if ((await repairedSince(session, asked)) === 'done') return tell('already');
  }
  tell('begun');
  const request = { keyspace, what: 'rows', ranges, ...(withoutAway ? { withoutAway } : {}) } as const;
  for (let attempt = 1; ; attempt += 1) {
    const fault = await tryRepair(node, request, { hosts, waits: { ...waits, onWaiting } });
    if (fault === undefined) return tell('done');
    if (attempt === ATTEMPTS_MAX) throw notRepaired(node, keyspace, fault);
    tell('waiting', `retrying: ${fault}`);
  }
}

/**
 * @returns the failure message, or undefined on success.
 * @throws ClusterRefused if Cassandra restarted. The command must then be rerun, to check the node's new state.
 */
async function tryRepair(
  node: PlannedNode,
  request: NodeParameters<'repair-begin'>,
  { hosts, waits }: { readonly hosts: RingHosts; readonly waits: Parameters<typeof gate>[0] },
): Promise<string | undefined> {
  const { number, startedAt } = await hosts.ask(node, 'repair-begin', request);
  if (number === 0) return undefined;
  let fault: string | undefined;
  await gate(waits, async () => {
    const look = await hosts.ask(node, 'repair-look', { number });
    const isLost = startedAt === undefined ? look.state === 'unknown' : look.startedAt !== startedAt;
    if (isLost) throw notRepaired(node, request.keyspace, 'Cassandra restarted during the repair');
    // Remove the long list of token ranges from the message.
    if (look.state === 'failed') fault = look.said.replace(/ for range \[.*\]\]/, '');
    // The state is `unknown` while the repair is queued.
    return look.state === 'running' || look.state === 'unknown' ? RUNS : undefined;
  });
  return fault;
}

function notRepaired({ name }: PlannedNode, keyspace: string, why: string): ClusterRefused {
  return new ClusterRefused(`the repair of ${keyspace} on ${name} failed: ${why}`);
}

/** Wraps a clock so that its sleeps back off exponentially. */
function patient(clock: Clock): Clock {
  let ms = FIRST_LOOK_MS;
  return {
    now: clock.now,
    sleep: (asked) => {
      const next = ms;
      ms = Math.min(Math.ceil(LOOK_GROWTH * ms), Math.max(asked, LOOK_MS_MAX));
      return clock.sleep(next);
    },
  };
}
