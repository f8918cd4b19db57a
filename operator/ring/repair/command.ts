/** `picl-idp ring repair`: says what it will do, and repairs the ring while clients go on. */

import type { PlannedNode, RingPlan } from '../../../app/operator/cluster/ring-plan.ts';
import type { Endpoint, Output } from '../../../app/operator/options.ts';
import { requireOneMajor } from '../../cluster/one-major.ts';
import { openTarget } from '../../cluster/target.ts';
import { systemClock } from '../../this-process.ts';
import { inTurn } from '../in-turn.ts';
import { nodeNamed } from '../node-named.ts';
import { asOperator } from '../work-on-ring.ts';
import { awaitOthers, type RepairProgress, repairRing } from './repair.ts';

export interface RepairOptions {
  readonly json: boolean;
  readonly ring?: string;
  readonly contact?: Endpoint;
  readonly node?: string;
  /** In ms: what was repaired by hand since is left out. */
  readonly begun?: number;
}

/** @throws what `repairRing` throws; the message says how to go on. */
export async function repairAndPrint(
  environment: string | undefined,
  { json, ring, contact, node: name, begun }: RepairOptions,
  output: Output,
): Promise<void> {
  const target = await openTarget({ environment, ring, contact });
  const { plan } = target;
  const only = name === undefined ? undefined : nodeNamed(plan, name);
  const begunAt = new Date(begun ?? systemClock.now()).toISOString();
  const goOn = `npx picl-idp ring repair ${target.named}${name === undefined ? '' : ` --node ${name}`} --begun ${begunAt}`;
  if (!json) for (const line of announcement(plan, { only, goOn })) output.log(line);
  const hosts = target.openHosts();
  try {
    const onProgress = (progress: RepairProgress) =>
      output.log(json ? JSON.stringify(progress) : progressText(progress));
    const parts = { plan, hosts, clock: systemClock, onProgress };
    // Without a majority of the nodes nobody gets a turn.
    const first = only ?? plan.nodes[0];
    if (first !== undefined) await awaitOthers(first, parts);
    const tell = (state: 'waiting' | 'warning') => (detail: string) =>
      onProgress({ node: 'the ring', keyspace: undefined, state, detail });
    await inTurn(target, { away: [], onWaiting: tell('waiting'), onWarning: tell('warning') }, async () => {
      await requireOneMajor(hosts, plan.nodes);
      await asOperator(target, (session) => repairRing({ ...parts, session, only, since: begun }));
    });
  } finally {
    await hosts.close();
  }
  if (json) output.log(JSON.stringify({ ring: plan.name, begunAt, nodes: (only ? [only] : plan.nodes).map(nameOf) }));
  else output.log(`${plan.name}: repaired`);
}

const nameOf = ({ name }: PlannedNode) => name;

interface Announced {
  readonly only: PlannedNode | undefined;
  /** The command that goes on after a stop. */
  readonly goOn: string;
}

function* announcement({ name, nodes }: RingPlan, { only, goOn }: Announced): Iterable<string> {
  yield only === undefined
    ? `${name}: ${nodes.length} ring nodes repair their shares of the ring, one after the other`
    : `${name}: ${only.name} and all who have the same rows compare them, and each gets what it misses`;
  yield '  Clients go on, while each replica of a row is read once: a minute for each node, and one more for each GiB.';
  yield `  When this is stopped, the node ends what it has begun. To go on: ${goOn}`;
}

function progressText({ node, keyspace, state, detail }: RepairProgress): string {
  const what = keyspace === undefined ? node : `${node}: ${keyspace}`;
  switch (state) {
    case 'waiting':
      return `${what}: waits: ${detail}`;
    case 'warning':
      return `${what}: WARNING: ${detail}`;
    case 'begun':
      return `${what}: is repaired`;
    case 'already':
      return `${what}: was repaired already`;
    case 'done':
      return `${what}: done`;
  }
}
