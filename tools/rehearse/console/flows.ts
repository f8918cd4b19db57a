/** Checks that the running instances can open exactly the connections that the flow matrix allows. */

import { readTopology } from '../../topology/model.ts';
import { readBalancers } from '../balancers/declared.ts';
import { tryFlows, wrongAttempts } from '../network/flows.ts';
import type { Rehearsal } from '../rehearsal.ts';
import { GONE } from '../stack-steps.ts';

export interface FlowsFound {
  readonly tried: number;
  /** Connection attempts whose outcome contradicts the flow matrix. */
  readonly wrong: readonly string[];
  /** Allowed flows with no listener at the destination. */
  readonly unanswered: readonly string[];
}

export async function checkFlows({ world, machines, stacks }: Rehearsal): Promise<FlowsFound> {
  const standing = stacks.stacks.filter(({ status }) => status !== GONE).map(({ assembled }) => assembled);
  const hosts = [...machines.running, ...readBalancers(world.registry)];
  const attempts = await tryFlows(world.registry, readTopology(standing).flows, { hosts });
  const meant = Map.groupBy(
    attempts.filter(({ isMeant }) => isMeant),
    ({ from, to, port }) => `${from} to ${to}, port ${port}`,
  );
  return {
    tried: attempts.length,
    wrong: wrongAttempts(attempts).map(
      ({ host, to, address, port, outcome }) => `${host} to ${to} at ${address}:${port} is ${outcome}`,
    ),
    unanswered: [...meant].filter(([, all]) => !all.some(({ outcome }) => outcome === 'open')).map(([flow]) => flow),
  };
}
