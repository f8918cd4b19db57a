/**
 * Node commands for `picl-idp ring restore`, which restores Cassandra from EBS snapshots. Progress is stored on each
 * volume, because the cluster may be down.
 */

import { join } from 'node:path';
import * as z from 'zod';
import { readOrigin } from '../../../host/boot/origin.ts';
import { readFileIfExists, writeConfiguration } from '../configuration/files.ts';
import { endIsolation } from '../configuration/isolation.ts';
import { clearJoinMode, isRestore, readJoinMode } from '../configuration/joining.ts';
import { awaitsRestore } from '../configuration/restored.ts';
import { CERTIFICATE_RELOAD_TIMEOUT_MS, reloadCertificates } from '../configuration/running.ts';
import { isMounted, lastMemberAt } from '../configuration/volume.ts';
import { jmxRead } from '../management/client.ts';
import { NO_PARAMETERS, nodeCommand, requireFolders } from './node-command.ts';

const RESTORED_FILE = 'ring-restored';

const initializedRequest = jmxRead('org.apache.cassandra.db:type=StorageService', { Initialized: z.boolean() });

export const RESTORE_COMMANDS = {
  'restore-look': nodeCommand({
    description: "Prints the volume's source snapshot and its restore stage. Works while Cassandra is down.",
    parameters: NO_PARAMETERS,
    resultSchema: z.object({
      /** The source snapshot, or null for a volume that was created empty. */
      backup: z.string().nullable(),
      /**
       * `waits` until `ring restore` allows the node to start. Then `restore-node` (one node) or `restore-ring` (the
       * whole cluster). `none` if no restore is in progress.
       */
      stage: z.enum(['no volume', 'none', 'waits', 'restore-node', 'restore-ring']),
      /** When the node was last a fully joined cluster member, in ms; 0 if never. */
      memberAt: z.number(),
      /** When the last full-cluster restore finished, in ms; 0 if never. */
      ringRestoredAt: z.number(),
    }),
    run: async (node) => {
      const dataFolder = node.folders?.data;
      if (dataFolder === undefined || (node.config?.RING_NODE_VOLUME === 'mounted' && !(await isMounted(dataFolder))))
        return { backup: null, stage: 'no volume' as const, memberAt: 0, ringRestoredAt: 0 };
      return {
        backup: (await readOrigin(dataFolder))?.snapshotId ?? null,
        stage: await readRestoreStage(dataFolder),
        memberAt: await lastMemberAt(dataFolder),
        ringRestoredAt: Number((await readFileIfExists(join(dataFolder, RESTORED_FILE))) ?? 0),
      };
    },
  }),
  // A restored node starts with a truststore that rejects its peers, so that they cannot read its stale data.
  'restore-meet': nodeCommand({
    description: 'Lets a restored node trust its peers again, once Cassandra has initialized without joining.',
    parameters: NO_PARAMETERS,
    resultSchema: z.object({ state: z.enum(['starting', 'done']) }),
    jmxTimeoutMs: CERTIFICATE_RELOAD_TIMEOUT_MS,
    run: async (node) => {
      const [{ Initialized }] = await node.management.request(initializedRequest);
      if (!Initialized) return { state: 'starting' as const };
      await endIsolation(requireFolders(node).configuration, () => reloadCertificates(node.management));
      return { state: 'done' as const };
    },
  }),
  'restore-end': nodeCommand({
    description: 'Records that a full-cluster restore has finished.',
    parameters: NO_PARAMETERS,
    resultSchema: z.object({}),
    run: async (node) => {
      const { data: dataFolder } = requireFolders(node);
      await writeConfiguration(dataFolder, [{ name: RESTORED_FILE, text: String(Date.now()) }]);
      await clearJoinMode(dataFolder);
      return {};
    },
  }),
};

async function readRestoreStage(dataFolder: string) {
  if (await awaitsRestore(dataFolder)) return 'waits' as const;
  const mode = await readJoinMode(dataFolder);
  return isRestore(mode) ? mode : ('none' as const);
}
