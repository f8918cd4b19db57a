/** Repairs a ring by hand: node after node, keyspace after keyspace, while clients go on. */

import type { NodeParameters } from '../../../app/cassandra-node/commands/table.ts';
import { type Clock, ClusterRefused, gate } from '../../../app/operator/cluster/gate.ts';
import type { RingHosts } from '../../../app/operator/cluster/ring-hosts.ts';
import type { PlannedNode, RingPlan } from '../../../app/operator/cluster/ring-plan.ts';
import type { RingSession } from '../../../app/operator/cluster/ring-session.ts';
import { surveyRing } from '../survey.ts';
import { countedFor } from './missed-writes.ts';
import { type RepairAsked, repairedSince } from './repaired-since.ts';

/** Claims first: they say who may sign in. */
const REPAIRED_KEYSPACES = ['picl_claims', 'picl', 'system_auth', 'system_distributed'];
/** A region that was away for days has much to receive. */
const KEYSPACE_MS_MAX = 12 * 3_600_000;
/** Another node may just be restarting. */
const TOGETHER_MS_MAX = 900_000;
/** A repair of a small ring ends in seconds, and one of a large ring is not to be asked for each second. */
const FIRST_LOOK_MS = 250;
const LOOK_MS_MAX = 15_000;
/** The end of a repair is seen late by a fifth of its time at most. */
const LOOK_GROWTH = 1.2;
/** One message that is dropped fails a whole repair, and Cassandra drops some of its own when gossip changes while it writes them. */
const ATTEMPTS_MAX = 3;
/** Was told when it began. */
const RUNS = 'it runs';

export interface RepairProgress {
  readonly node: string;
  /** Undefined for the node as a whole. */
  readonly keyspace: string | undefined;
  /** `already`: since the moment that was given. */
  readonly state: 'waiting' | 'warning' | 'begun' | 'already' | 'done';
  readonly detail?: string;
}

interface RepairContext {
  readonly plan: RingPlan;
  readonly hosts: RingHosts;
  readonly session: Pick<RingSession, 'read'>;
  /** The one whose rows are all repaired. @default - all nodes, each its share */
  readonly only: PlannedNode | undefined;
  /** In ms: what was repaired by hand since is not repaired again. @default - everything is */
  readonly since: number | undefined;
  /** Whether replicas that are away are left out. @default false: a repair fails without them */
  readonly withoutAway?: boolean;
  readonly clock: Clock;
  readonly onProgress: (progress: RepairProgress) => void;
}

/** @throws ClusterRefused when a repair fails three times, or its node restarts; GateClosed when a node is not well for a quarter of an hour. */
export async function repairRing(context: RepairContext): Promise<void> {
  const { plan, hosts, only, onProgress } = context;
  const nodes = only === undefined ? plan.nodes : [only];
  // One that goes on after a stop has compared some rows long ago, and one without all replicas has not compared all.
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

/** A repair compares all replicas of a row, and fails when one of them is away. */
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
      (await repairedSince(session, asked)) === 'running' ? 'it was begun before, and runs' : undefined,
    );
    if ((await repairedSince(session, asked)) === 'done') return tell('already');
  }
  tell('begun');
  const request = { keyspace, what: 'rows', ranges, ...(withoutAway ? { withoutAway } : {}) } as const;
  for (let attempt = 1; ; attempt += 1) {
    const fault = await tryRepair(node, request, { hosts, waits: { ...waits, onWaiting } });
    if (fault === undefined) return tell('done');
    if (attempt === ATTEMPTS_MAX) throw notRepaired(node, keyspace, fault);
    tell('waiting', `it is tried again: ${fault}`);
  }
}

/** @returns why it failed. @throws ClusterRefused when Cassandra has restarted: as what, the command finds out when it is run again. */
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
    if (isLost) throw notRepaired(node, request.keyspace, 'Cassandra has started again meanwhile');
    // Cassandra lists every range of tokens.
    if (look.state === 'failed') fault = look.said.replace(/ for range \[.*\]\]/, '');
    // It is unknown until a thread has taken it up.
    return look.state === 'running' || look.state === 'unknown' ? RUNS : undefined;
  });
  return fault;
}

function notRepaired({ name }: PlannedNode, keyspace: string, why: string): ClusterRefused {
  return new ClusterRefused(`${keyspace} of ${name} is not repaired: ${why}`);
}

/** A clock whose sleeps grow. */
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
