/**
 * Detects that one of a user's devices is filling their empty storage.
 *
 * Firefox first stores `meta/global` without its list of engines, and adds that list after the upload. Another Firefox
 * that syncs in between deletes the unlisted collections, and the first one never uploads those records again. The
 * first one even prompts that sync, with a push message.
 */

import { tryParseJson } from '../../platform/json-depth.ts';
import { unavailable } from './errors.ts';
import type { Caller, UserOperations } from './ports.ts';
import type { RunUserTask } from './scheduler.ts';
import { toSyncTime } from './times.ts';

/** After 30 minutes, the first device is assumed to have given up. */
const FIRST_SYNC_MAX_MS = 1_800_000;
/** These reads are outside the limits on requests in flight, so they have their own. Each user gets one. */
const CONCURRENT_READS_MAX = 512;
/** Firefox's record has well under 1,000 characters. Parsing megabytes would stall other users. */
const PAYLOAD_CHARACTERS_MAX = 16_384;

/** @throws StorageRefused, or the store's error */
export type IsFirstSyncRunning = (caller: Caller) => Promise<boolean>;

export function createFirstSyncCheck(
  users: UserOperations,
  runUserTask: RunUserTask,
  now: () => number,
): IsFirstSyncRunning {
  const uidsBeingRead = new Set<number>();
  return async (caller) => {
    const { uid } = caller;
    if (uidsBeingRead.has(uid) || uidsBeingRead.size >= CONCURRENT_READS_MAX) throw unavailable('too many requests');
    uidsBeingRead.add(uid);
    const read = users.record({ ...caller, collection: 'meta' }, 'global');
    const record = await runUserTask(uid, read).finally(() => uidsBeingRead.delete(uid));
    if (record === undefined || record.modified <= toSyncTime(now() - FIRST_SYNC_MAX_MS)) return false;
    if (record.payload.length > PAYLOAD_CHARACTERS_MAX) return false;
    return Object(tryParseJson(record.payload)).engines === undefined;
  };
}
