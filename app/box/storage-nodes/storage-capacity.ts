/**
 * Applies BOX_STORAGE_CAPACITY to the built-in storage node at each start. The setting always increases the node's
 * capacity, but lowers only a capacity that it has set itself, and never one from `picl-idp nodes update`.
 */

import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createRemoteWriter } from '../../dbwriter-protocol/remote-writer.ts';
import { NODE_COMMANDS, type NodeWriter } from '../../dbwriter-protocol/table.ts';
import { SYNC_SERVICE } from '../../domain/assignments/services.ts';
import { ignoreMissing } from '../../platform/files/file-errors.ts';
import type { Log } from '../../platform/log/log.ts';
import { createServiceCaller } from '../../platform/service-call/caller.ts';
import { writeSecretFile } from '../../platform/settings/secret-file.ts';
import { readPairSecrets } from '../../platform/settings/secrets.ts';

/** Holds the capacity that the setting has set. Without this file, the node's capacity counts as the operator's. */
const APPLIED_FILE = 'storage-capacity.json';
const CALL_TIMEOUT_MS = 10_000;

interface CapacityOptions {
  /** The box's data folder. */
  readonly folder: string;
  readonly node: string;
  /** The setting's value, with which the dbwriter also registers a new node. */
  readonly capacity: number;
  readonly isFirstStart: boolean;
  readonly log: Log;
}

/** Calls the running dbwriter. A failure is only logged, because existing users can sync without the change. */
export async function applyCapacityAtStart(
  dbwriter: { readonly url: string; readonly operatorSecret: string },
  options: CapacityOptions,
): Promise<void> {
  try {
    const secrets = await readPairSecrets(dbwriter.operatorSecret);
    const limits = { connectionsMax: 1, callsMax: 1, timeoutMs: CALL_TIMEOUT_MS };
    const caller = createServiceCaller({ url: dbwriter.url, secrets, ...limits });
    await applyCapacity(createRemoteWriter(NODE_COMMANDS, { caller }), options).finally(() => caller.close());
  } catch (err) {
    options.log.error({ err }, 'failed to apply the configured storage capacity; the next start tries again');
  }
}

export async function applyCapacity(
  writer: Pick<NodeWriter, 'listNodes' | 'updateNode'>,
  { folder, node, capacity, isFirstStart, log }: CapacityOptions,
): Promise<void> {
  const file = join(folder, APPLIED_FILE);
  const applied = Number(await readFile(file, 'utf8').catch(ignoreMissing));
  const { nodes } = await writer.listNodes({ service: SYNC_SERVICE });
  // The dbwriter registers a new node in the background, so it may not be listed yet.
  const current = nodes.find((candidate) => candidate.node === node)?.capacity;
  const isFromSetting = current === applied || (isFirstStart && current === capacity);
  if (current !== undefined && current >= capacity && !isFromSetting) {
    await rm(file, { force: true });
    if (current > capacity)
      log.info(
        `the storage node keeps its capacity of ${current} users, which is above the configured ${capacity}; to lower it, run "picl-idp nodes update ${node} --capacity ${capacity}"`,
      );
    return;
  }
  if (current !== undefined && current !== capacity) {
    await writer.updateNode({ service: SYNC_SERVICE, node, capacity });
    log.info(`changed the storage node's capacity from ${current} to the configured ${capacity} users`);
  }
  if (applied !== capacity) await writeSecretFile(file, `${capacity}\n`, { replace: true });
}
