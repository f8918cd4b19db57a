/** Decides which versions of a password history are offered, and which record each would be restored into. */

import {
  areDuplicates,
  asLogin,
  compareWithLive,
  contentOf,
  DuplicateIndex,
  type LiveRecords,
  type Login,
  type PasswordRecord,
} from './logins.ts';

export interface DecryptedVersion {
  readonly id: string;
  readonly record: PasswordRecord;
  /** ms since the epoch */
  readonly replacedAt: number;
  /** @default false */
  readonly isReplacedByRestore?: boolean;
}

/** A version as the user sees it. Times are in ms since the epoch. */
export interface ListedVersion {
  /** What a restore makes live. It has another id than the version if the login was saved again. */
  readonly login: Login;
  readonly replacedAt: number;
  /** When the password was set, by the clock of the device that set it. */
  readonly usedSince: number | undefined;
  /**
   * - `savedAgain`: another live login has the site and username. A restore changes only that login's password.
   * - `replacedByRestore`: restoring it undoes a restore.
   * - `deleted`: the last version of a login that no longer exists.
   * - `changed`: any other.
   */
  readonly kind: 'savedAgain' | 'replacedByRestore' | 'deleted' | 'changed';
  /** The live login at the time of the listing. A restore overwrites no other. */
  readonly current: Login | undefined;
  /** The login's newest known state, which an offline device may still hold. */
  readonly newest: Login;
  /** The live record cannot be read, so the user cannot know what a restore would overwrite. */
  readonly isBlocked: boolean;
  /**
   * A later login had the site and username, and was then renamed. A device that has not synced since can merge the two,
   * and keep the later password.
   */
  readonly hasRenamedSuccessor: boolean;
}

type Target = Pick<ListedVersion, 'login' | 'hasRenamedSuccessor'>;

/**
 * Returns the versions that differ from the live logins. Of a login's equal versions, only the newest is listed,
 * because a device that resets its Sync state uploads every login again.
 * @param versions newest first, as is the result
 */
export function listVersions(versions: readonly DecryptedVersion[], live: LiveRecords): readonly ListedVersion[] {
  const index = new DuplicateIndex(live);
  const newestById = new Map<string, Login>();
  const successors = createSuccessors(live, newestById);
  const seen = new Set<string>();
  const listed: ListedVersion[] = [];
  for (const { id, record, replacedAt, isReplacedByRestore = false } of versions) {
    const stored = asLogin(record);
    if (stored === undefined) continue;
    const ownNewest = asLogin(live.get(id)) ?? newestById.get(id) ?? stored;
    newestById.set(id, ownNewest);
    const successorTarget = successors.add(stored, replacedAt);
    const state = compareWithLive(stored, live, index);
    const { login, hasRenamedSuccessor } =
      state === 'duplicate' ? intoDuplicate(stored, index.duplicatesOf(stored)) : successorTarget;
    const key = login.id + contentOf(login);
    if (state === 'live' || seen.has(key)) continue;
    seen.add(key);
    const current = asLogin(live.get(login.id));
    listed.push({
      login,
      replacedAt,
      usedSince: usedSinceOf(stored, replacedAt),
      kind: kindOf({ isSavedAgain: state === 'duplicate', isReplacedByRestore, isLast: ownNewest === stored }),
      current,
      newest: current ?? newestById.get(login.id) ?? login,
      isBlocked: state === 'unreadable',
      hasRenamedSuccessor,
    });
  }
  return listed;
}

function kindOf(facts: Record<'isSavedAgain' | 'isReplacedByRestore' | 'isLast', boolean>): ListedVersion['kind'] {
  if (facts.isSavedAgain) return 'savedAgain';
  if (facts.isReplacedByRestore) return 'replacedByRestore';
  return facts.isLast ? 'deleted' : 'changed';
}

/** A second login would show as a duplicate on some devices, and be merged on others. */
function intoDuplicate(stored: Login, duplicates: readonly Login[]): Target {
  const closest = duplicates.find(({ formSubmitURL }) => formSubmitURL === stored.formSubmitURL) ?? duplicates[0];
  return { login: { ...(closest ?? stored), password: stored.password }, hasRenamedSuccessor: false };
}

/**
 * Tracks which login last had each site and username. If a later one was deleted, a restore takes its id. Under the old
 * id, desktop Firefox would merge the two and remove the tombstone from the server, and other devices would keep the
 * later password.
 */
function createSuccessors(live: LiveRecords, newestById: ReadonlyMap<string, Login>) {
  const lastHolders = new DuplicateIndex(new Map());
  const heldUntil = new Map<Login, number>();
  /** Call it for each version, newest first. */
  const add = (stored: Login, replacedAt: number): Target => {
    const holder = lastHolders.matchesOf(stored)[0];
    const unchanged = { login: stored, hasRenamedSuccessor: false };
    if (holder === undefined) {
      lastHolders.add(stored);
      heldUntil.set(stored, replacedAt);
      return unchanged;
    }
    const current = asLogin(live.get(stored.id));
    const isOwn = holder.id === stored.id || (current !== undefined && areDuplicates(current, stored));
    if (isOwn || heldUntil.get(holder) === replacedAt) return unchanged;
    const newest = newestById.get(holder.id) ?? holder;
    if (!areDuplicates(newest, stored)) return { login: stored, hasRenamedSuccessor: true };
    const isDeleted = (live.get(holder.id) ?? 'tombstone') === 'tombstone';
    return isDeleted ? { ...unchanged, login: { ...stored, id: holder.id } } : unchanged;
  };
  return { add };
}

function usedSinceOf({ timePasswordChanged }: Login, replacedAt: number): number | undefined {
  const isPlausible = typeof timePasswordChanged === 'number' && timePasswordChanged > 0;
  return isPlausible && timePasswordChanged <= replacedAt ? timePasswordChanged : undefined;
}
