/** Joins an empty Cassandra node to the cluster. Used when replacing, adding and restoring nodes. */

import type { PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import type { JoinMode } from '../../../app/cassandra/node/configuration/joining.ts';
import { ClusterRefused, waitForCondition } from '../../../app/platform/concurrency/wait-for-condition.ts';
import { STEPS } from './step-names.ts';
import { INSTANCE_TIMEOUT_MS, runStep, type StepContext } from './steps.ts';
import { describeUnhealthy, readStatusDuringStartup } from './survey.ts';

/** Enough for 500 GiB at 24 MiB/s. */
const STREAM_TIMEOUT_MS = 6 * 3_600_000;

interface JoinOptions {
  readonly mode: JoinMode;
  /** All cluster members once the node has joined, including the node. */
  readonly members: readonly PlannedNode[];
  /** Whether an interrupted run already started the join. If so, the volume may already hold the streamed data. */
  readonly mayHaveJoined: boolean;
}

/** Starts a node, and waits until it has streamed its data and all peers see it. @throws ClusterRefused, WaitTimedOut */
export async function joinNode(
  node: PlannedNode,
  context: StepContext,
  { mode, members, mayHaveJoined }: JoinOptions,
): Promise<void> {
  const { hosts, clock } = context;
  const { name } = node;
  // Peers gossip to a replacement only if it is one of their seeds. One peer is enough, so errors are ignored: some may
  // be down.
  const peers = mode === 'replace' && !node.seed ? members.filter((member) => member.name !== name) : [];
  const setExtraSeed = (seed: { address?: string }) =>
    Promise.allSettled(peers.map((peer) => hosts.runCommand(peer, 'extra-seed', seed)));
  await runStep(STEPS.start(name), context, async (onWaiting) => {
    await setExtraSeed({ address: node.address });
    await hosts.startInstance(node);
    await waitForCondition(
      { what: `${name} with an empty volume`, timeoutMs: INSTANCE_TIMEOUT_MS, clock, onWaiting },
      async () => {
        // Cassandra does not start on an empty volume until `admit` allows it to, and sets the join mode.
        const volumeState = await hosts.admit(node, mode);
        if (volumeState === 'admitted' || volumeState === 'joining' || (volumeState === 'has-rows' && mayHaveJoined))
          return undefined;
        // The new volume is empty, so a volume with data means that the old, terminating instance responded.
        if (volumeState === 'has-rows' || volumeState === 'restored') return 'the attached volume still has data';
        throw new ClusterRefused(
          `the release on ${name} cannot join a cluster that has data: run npx picl-idp ring roll to update it`,
        );
      },
    );
  });
  await runStep(STEPS.stream(name), context, (onWaiting) =>
    waitForCondition({ what: `stream data to ${name}`, timeoutMs: STREAM_TIMEOUT_MS, clock, onWaiting }, async () => {
      const { operationMode } = await readStatusDuringStartup(hosts, node);
      if (operationMode === 'JOINING_FAILED') {
        // After a restart, Cassandra keeps the ranges that it has streamed and fetches the rest.
        await hosts.replaceInstance(node);
        return 'streaming failed: restarting the node';
      }
      if (operationMode !== 'NORMAL') return `it is ${operationMode}`;
      return describeUnhealthy(hosts, members);
    }),
  );
  await setExtraSeed({});
}
