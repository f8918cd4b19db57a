/**
 * Implements `npm run rehearse -- flows`, which checks that instances can open exactly the connections that
 * the templates allow.
 */

import { readTopology } from '../../../cli/topology/model.ts';
import { auroraHost } from '../aurora/aurora.ts';
import { readAuroraClusters } from '../aurora/declared.ts';
import { readLoadBalancers } from '../load-balancers/declared.ts';
import { findViolations, probeFlows } from '../network/flows.ts';
import type { Rehearsal } from '../rehearsal.ts';
import { DELETE_COMPLETE } from '../stack-steps.ts';

export interface FlowCheckResult {
  /** The number of connection attempts. */
  readonly tried: number;
  /** Connection attempts whose outcome contradicts the flow matrix. */
  readonly wrong: readonly string[];
  /** Allowed flows with no listener at the destination. */
  readonly unanswered: readonly string[];
}

export async function checkFlows({ emulator, machines: instances, stacks }: Rehearsal): Promise<FlowCheckResult> {
  const activeStacks = stacks.stacks
    .filter(({ status }) => status !== DELETE_COMPLETE)
    .map(({ assembled }) => assembled)
    .filter(({ environment }) => environment !== undefined);
  const databases = readAuroraClusters(emulator.registry).map((cluster) => ({
    name: auroraHost(cluster),
    links: cluster.links,
  }));
  const hosts = [...instances.running, ...readLoadBalancers(emulator.registry), ...databases];
  const attempts = await probeFlows(emulator.registry, readTopology(activeStacks).flows, { hosts });
  const attemptsByAllowedFlow = Map.groupBy(
    attempts.filter(({ isMeant: isAllowed }) => isAllowed),
    ({ from, to, port }) => `${from} to ${to}, port ${port}`,
  );
  return {
    tried: attempts.length,
    wrong: findViolations(attempts).map(
      ({ host, to, address, port, outcome }) => `${host} to ${to} at ${address}:${port} is ${outcome}`,
    ),
    unanswered: [...attemptsByAllowedFlow]
      .filter(([, flowAttempts]) => !flowAttempts.some(({ outcome }) => outcome === 'open'))
      .map(([flow]) => flow),
  };
}
