/** Has a node without rows join its ring: for commands that replace nodes, and for those that add some. */

import type { JoinMode } from '../../app/cassandra-node/configuration/joining.ts';
import { ClusterRefused, gate } from '../../app/operator/cluster/gate.ts';
import type { PlannedNode } from '../../app/operator/cluster/ring-plan.ts';
import { STEPS } from './step-names.ts';
import { MACHINE_MS_MAX, type StepContext, takeStep } from './steps.ts';
import { faultsOf, statusAtStart } from './survey.ts';

/** At 24 MiB a second, 500 GiB. */
const STREAM_MS_MAX = 6 * 3_600_000;

interface JoinOptions {
  readonly mode: JoinMode;
  /** All that are in the ring once the node is. */
  readonly together: readonly PlannedNode[];
  /** A run before had admitted it: by now it may have its rows. */
  readonly mayHaveJoined: boolean;
}

/** Starts a node, and waits until it has its rows and all see it. @throws ClusterRefused, GateClosed */
export async function joinNode(
  node: PlannedNode,
  context: StepContext,
  { mode, together, mayHaveJoined }: JoinOptions,
): Promise<void> {
  const { hosts, clock } = context;
  const { name } = node;
  await takeStep(STEPS.start(name), context, async (onWaiting) => {
    await hosts.raise(node);
    await gate({ what: `${name} with an empty volume`, msMax: MACHINE_MS_MAX, clock, onWaiting }, async () => {
      const state = await hosts.admit(node, mode);
      if (state === 'admitted' || state === 'joining' || (state === 'has-rows' && mayHaveJoined)) return undefined;
      // Its machine is that of before, and ends.
      if (state === 'has-rows' || state === 'restored') return 'its volume has rows';
      throw new ClusterRefused(`the release of ${name} cannot join a ring with rows: picl-idp ring roll renews it`);
    });
  });
  await takeStep(STEPS.stream(name), context, (onWaiting) =>
    gate({ what: `${name} with its rows`, msMax: STREAM_MS_MAX, clock, onWaiting }, async () => {
      const { operationMode } = await statusAtStart(hosts, node);
      if (operationMode === 'JOINING_FAILED') {
        // It keeps what it has streamed, and fetches the rest at its next start.
        await hosts.renew(node);
        return 'a stream of rows broke off: it starts again';
      }
      if (operationMode !== 'NORMAL') return `it is ${operationMode}`;
      return faultsOf(hosts, together);
    }),
  );
}
