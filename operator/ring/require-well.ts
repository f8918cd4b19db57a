/** No command takes a node away, or moves its rows, while another one is not well. */

import { ClusterRefused } from '../../app/operator/cluster/gate.ts';
import type { PlannedNode } from '../../app/operator/cluster/ring-plan.ts';
import { requireOneMajor } from '../cluster/one-major.ts';
import type { StepContext } from './steps.ts';
import { faultsOf } from './survey.ts';

/** Others may still see a node that has just ended. */
const SETTLED_MS_MAX = 60_000;

/**
 * With one replica missing and another away, a row has no majority.
 * @param why they must be well, for the refusal.
 * @throws ClusterRefused that names who is not well.
 */
export async function requireWell(
  nodes: readonly PlannedNode[],
  { hosts, clock }: Pick<StepContext, 'hosts' | 'clock'>,
  why: string,
): Promise<void> {
  const until = clock.now() + SETTLED_MS_MAX;
  for (;;) {
    const faults = await faultsOf(hosts, nodes);
    if (faults === undefined) return;
    if (clock.now() >= until)
      throw new ClusterRefused(`${why}, and these must be well: ${faults}; mend that, then run this again`);
    await clock.sleep(1000);
  }
}

/** Rows of a node are about to move. @throws ClusterRefused unless the others are well, and can stream to each other. */
export async function requireOthers(
  others: readonly PlannedNode[],
  { name, ...context }: Pick<StepContext, 'hosts' | 'clock'> & { readonly name: string },
): Promise<void> {
  await requireWell(others, context, `the rows of ${name} are with the others`);
  await requireOneMajor(context.hosts, others);
}
