/** Has a node write the files of its rows anew, keyspace by keyspace, while clients go on. */

import { gate } from '../../app/operator/cluster/gate.ts';
import { KEYSPACES, type PlannedNode } from '../../app/operator/cluster/ring-plan.ts';
import { type StepParts, takeStep } from './steps.ts';

const KEYSPACE_MS_MAX = 12 * 3_600_000;
const STEPS = {
  cleanup: 'deletes rows that others have now',
  'upgrade-files': 'rewrites the files of older versions',
} as const;

export function rewriteFiles(node: PlannedNode, command: keyof typeof STEPS, parts: StepParts): Promise<void> {
  const { hosts, clock } = parts;
  return takeStep(`${node.name} ${STEPS[command]}`, parts, async (onWaiting) => {
    const { keyspaces } = await hosts.ask(node, 'status');
    // Cassandra's own keyspaces have old files too, and few rows.
    const rewritten = command === 'cleanup' ? KEYSPACES.filter((name) => keyspaces.includes(name)) : keyspaces;
    for (const keyspace of rewritten) {
      const what = `${keyspace} of ${node.name}`;
      await gate({ what, msMax: KEYSPACE_MS_MAX, clock, onWaiting }, async () => {
        const { state } = await hosts.ask(node, command, { keyspace });
        return state === 'done' ? undefined : `${what} is rewritten`;
      });
    }
  });
}
