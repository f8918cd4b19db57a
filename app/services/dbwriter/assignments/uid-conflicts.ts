/**
 * Gives a new uid to each user whose uid has another owner on the storage service. That happens if a database was
 * restored without skipping uids. Firefox asks for a new token after the storage service's 401.
 */

import { SYNC_SERVICE } from '../../../domain/assignments/services.ts';
import type { Log } from '../../../platform/log/log.ts';
import type { AssignmentStore } from '../../../storage/assignment-ports.ts';
import type { StorageClient } from '../../syncstorage/client.ts';
import { startPeriodicTask } from '../periodic-task.ts';

const POLL_INTERVAL_MS = 5000;
/**
 * The uids after a taken one are probably taken too. A restore skips far more, but a compromised node could then use up
 * all uids within minutes by reporting false conflicts.
 */
const SKIPPED_UIDS_PER_POLL = 10_000;
const UNKNOWN_USER_WARNING =
  'a Sync uid has another owner: if its user belongs to another issuer, run `picl-idp users migrate NAME@HOST`';
const REQUESTER = { clientAddress: 'uid-conflicts' };

export interface ConflictOptions {
  readonly store: Pick<AssignmentStore, 'confirmedUser' | 'assignUser'>;
  readonly storage: () => Promise<StorageClient>;
  /** The storage service's node URL. */
  readonly node: string;
  /** The host in the `UID@HOST` address by which services identify an account. */
  readonly accountsHost: string;
  readonly log: Log;
}

/** Safe to run on several dbwriters. @returns a stop function */
export function startResolvingConflicts(options: ConflictOptions): () => Promise<void> {
  const work = (signal: AbortSignal) => resolveConflicts(options, signal);
  return startPeriodicTask({
    intervalMs: POLL_INTERVAL_MS,
    work,
    errorMessage: 'cannot replace a uid',
    log: options.log,
  });
}

export async function resolveConflicts(options: ConflictOptions, signal?: AbortSignal): Promise<void> {
  const { store, storage, node, accountsHost, log } = options;
  // The cleanup jobs report an outage of the storage service.
  const conflicts = await storage()
    .then((client) => client.takeConflicts())
    .catch(() => []);
  let minUid: number | undefined;
  for (const { uid, owner } of conflicts) {
    if (signal?.aborted) return;
    const user = { service: SYNC_SERVICE, email: `${owner}@${accountsHost}` };
    const { user: seen } = await store.confirmedUser(user, REQUESTER);
    if (seen === undefined) log.warn({ reason: `uid ${uid} of ${owner}` }, UNKNOWN_USER_WARNING);
    if (seen?.uid !== uid || seen.node !== node || !seen.hasNode) continue;
    const { generation, keysChangedAt, clientState } = seen;
    minUid ??= uid + SKIPPED_UIDS_PER_POLL;
    const result = await store.assignUser(user, { seen, claims: { generation, keysChangedAt, clientState }, minUid });
    if (result.outcome === 'assigned')
      log.warn({ reason: `uid ${uid} has another owner` }, 'replaced a Sync uid: was a database restored?');
  }
}
