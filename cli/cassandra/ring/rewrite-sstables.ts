/**
 * Runs the equivalent of `nodetool cleanup` or `nodetool upgradesstables` on a live Cassandra node, one keyspace at a
 * time.
 */

import { KEYSPACES, type PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import { waitForCondition } from '../../../app/platform/concurrency/wait-for-condition.ts';
import { STEPS } from './step-names.ts';
import { runStep, type StepContext } from './steps.ts';

const KEYSPACE_TIMEOUT_MS = 12 * 3_600_000;

export function rewriteSstables(
  node: PlannedNode,
  command: 'cleanup' | 'upgrade-files',
  context: StepContext,
): Promise<void> {
  const { hosts, clock } = context;
  const step = command === 'cleanup' ? STEPS.cleanup(node.name) : STEPS.upgradeSstables(node.name);
  return runStep(step, context, async (onWaiting) => {
    const { keyspaces } = await hosts.runCommand(node, 'status');
    // An upgrade includes the system keyspaces, which have old SSTables too. A cleanup skips them, because they are
    // small.
    const selectedKeyspaces = command === 'cleanup' ? KEYSPACES.filter((name) => keyspaces.includes(name)) : keyspaces;
    for (const keyspace of selectedKeyspaces) {
      const what = `${keyspace} of ${node.name}`;
      await waitForCondition({ what, timeoutMs: KEYSPACE_TIMEOUT_MS, clock, onWaiting }, async () => {
        // The command is safe to repeat: it starts nothing while a rewrite of this kind is running, and Cassandra skips
        // SSTables that need no work.
        const { state } = await hosts.runCommand(node, command, { keyspace });
        // Return a reason to keep waiting, or undefined to stop.
        return state === 'done' ? undefined : `rewriting ${what}`;
      });
    }
  });
}
