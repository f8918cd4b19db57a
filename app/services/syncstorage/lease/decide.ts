/**
 * The rules of the lease, which lets one device at a time fill an empty storage. Times are in hundredths of a second.
 *
 * Desktop Firefox wipes the storage, stores a `meta/global` without engines, deletes and uploads each collection, and
 * then adds the list of engines. The token that stores the unfinished record gets the lease. A phone takes none, because
 * its first record lists all engines. Firefox never downloads its own unfinished record again, so a former holder would
 * continue its sync and delete its successor's upload. A holder is known by its token, which Firefox renews after
 * 48 minutes. These rules follow the sources of Firefox 153 and of the phones' Sync library.
 */

import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../platform/durations.ts';
import { LeaseHeld, unavailable } from '../errors.ts';
import { toSyncTime } from '../times.ts';
import { isUnfinished, looksTabsOnly, type MetaGlobal } from './meta-global.ts';

/** The lease ends this long after its holder's last write. */
export const IDLE_MS_MAX = 50_000;
const IDLE_TIME_MAX = toSyncTime(IDLE_MS_MAX);
/** Applies instead if the holder may only have stalled, because a takeover can lose its newer passwords. */
const STALL_TIME_MAX = toSyncTime(10 * MINUTE_MS);
const LEASE_TIME_MAX = toSyncTime(30 * MINUTE_MS);
/** Firefox repeats a failed sync within 30 minutes. */
const MISSING_LIST_WAIT = toSyncTime(HOUR_MS);
/** An open Firefox runs a full sync at least once an hour, unless partial ones postpone it. */
const SECOND_DEVICE_WAIT = toSyncTime(2 * HOUR_MS);
/** A computer can sleep through a vacation. Until then, each of the user's writes costs a few more statements. */
const FORMER_HOLDER_RETENTION = toSyncTime(30 * DAY_MS);
const FORMER_HOLDERS_MAX = 4;

interface Holder {
  readonly tokenId: string;
  /** Undefined if the token names no session, or if release 0.10.0 stored the holder. */
  readonly sessionId?: string | undefined;
  readonly startedAt: number;
  readonly renewedAt: number;
  /** Whether its last write was outside `meta` and `crypto`, which shows that it has downloaded its keys. */
  readonly hasKeys: boolean;
  /** True from a takeover until its next write, which is its wipe. */
  readonly mustWipe: boolean;
}

/** A device whose first sync was taken over, and which may not know that yet. */
interface FormerHolder extends Pick<Holder, 'tokenId' | 'hasKeys'> {
  readonly replacedAt: number;
}

/** Stored as JSON, which instances of two releases must be able to share. `store move` copies no leases. */
export interface Lease {
  /** Stays after the lease has expired, until the first sync is finished or taken over. */
  readonly holder?: Holder | undefined;
  /** The first takeover since the last finished sync. */
  readonly takenOverAt?: number | undefined;
  readonly formerHolders: readonly FormerHolder[];
  /**
   * Set while a former holder may still return with a renewed token. It is the last token whose device has
   * learned of the takeover, for example by reading `meta/global`.
   */
  readonly trustedTokenId?: string | undefined;
}

interface PutMeta {
  readonly kind: 'put-meta';
  readonly meta: MetaGlobal;
  /** Whether its precondition names a stored version. */
  readonly isUpdate: boolean;
}

export type Operation =
  | { readonly kind: 'read-collections' | 'read-meta' | 'read-keys' | 'wipe' }
  | PutMeta
  | { readonly kind: 'upload' | 'delete-records' | 'delete-collection'; readonly collection: string };

export interface Situation {
  readonly lease: Lease;
  readonly tokenId: string;
  readonly sessionId: string | undefined;
  readonly isHolderSignedOut: boolean;
  readonly now: number;
  /** The stored `meta/global`. */
  readonly stored: MetaGlobal | undefined;
  /** Whether `meta/syncids` exists. Clients that write it may leave `meta/global` without engines for good. */
  readonly hasSyncIds: boolean;
}

export interface Decision {
  /** The lease after the operation. */
  readonly lease: Lease;
  /** Whether the operation must treat the stored record that it names as missing. */
  readonly ignoresRecord?: boolean;
  /** Whether to store the lease, but reject the operation, and make its device download the setup records again. */
  readonly requiresRefresh?: boolean;
}

/** @throws StorageRefused 503 */
export function decide(operation: Operation, before: Situation): Decision {
  const situation = { ...before, lease: withoutOutdated(before) };
  if (operation.kind === 'read-collections') return decideCollectionsRead(situation);
  if (operation.kind === 'read-keys') return decideKeysRead(situation);
  if (operation.kind === 'read-meta') return decideMetaRead(situation);
  return decideChange(operation, situation);
}

/**
 * Every sync starts with this read, and it is the only one that may wait. A Firefox that waited at `meta/global` would
 * act on the collections that it read before, and wipe the finished upload if they included no keys.
 */
function decideCollectionsRead(situation: Situation): Decision {
  if (isHeldByOther(situation)) throw new LeaseHeld();
  const { lease } = situation;
  // The response shows a former holder that its keys were replaced, and it then discards its own `meta/global`.
  const willReset = lease.holder === undefined && lease.formerHolders.every(({ hasKeys }) => hasKeys);
  return { lease: willReset ? trustCaller(situation) : lease };
}

/** Hides the keys from devices that would adopt them but keep their own `meta/global`. They then start afresh. */
function decideKeysRead(situation: Situation): Decision {
  const { lease } = situation;
  const mustWipe = isHolder(situation) && lease.holder?.mustWipe === true;
  return { lease, ignoresRecord: mustWipe || findFormerHolder(situation)?.hasKeys === false };
}

function decideMetaRead(situation: Situation): Decision {
  rejectIfHeldByOther(situation);
  // A former holder reads the record only after it has discarded its own.
  const formerHolders = situation.lease.formerHolders.filter(({ tokenId }) => tokenId !== situation.tokenId);
  return { lease: { ...trustCaller(situation), formerHolders }, ignoresRecord: isAbandoned(situation) };
}

function decideChange(operation: Operation, situation: Situation): Decision {
  // Without `meta/global`, an upload cannot disturb a first sync, which deletes each collection before using it.
  const isOrdinaryUpload = operation.kind === 'upload' && !isSetupCollection(operation.collection);
  if (isOrdinaryUpload && situation.stored === undefined) return { lease: renew(situation, operation) };

  rejectIfHeldByOther(situation);
  if (findFormerHolder(situation) !== undefined)
    throw unavailable("another device has taken over this device's first sync");
  if (operation.kind === 'put-meta') {
    rejectIfPartial(operation, situation);
    return isUnfinished(operation.meta) ? startFirstSync(operation, situation) : finishFirstSync(situation);
  }
  if (isHolder(situation)) return { lease: renew(situation, operation) };
  if (deletesSuccessorsData(operation, situation) && mayBeFormerHolder(situation))
    return treatAsFormerHolder(situation);
  // A phone's fresh start begins with the wipe.
  return { lease: operation.kind === 'wipe' ? takeOver(situation) : situation.lease };
}

function startFirstSync(operation: PutMeta, situation: Situation): Decision {
  const { lease, tokenId, sessionId, now, stored } = situation;
  if (isHolder(situation)) return { lease: renew(situation, operation) };
  if (stored !== undefined && !isAbandoned(situation)) return { lease };
  const replacesRecord = stored !== undefined;
  const holder = { tokenId, sessionId, startedAt: now, renewedAt: now, hasKeys: false, mustWipe: replacesRecord };
  return { lease: { ...takeOver(situation), holder }, ignoresRecord: replacesRecord };
}

function finishFirstSync(situation: Situation): Decision {
  return { lease: withoutFirstSync(trustCaller(situation)) };
}

/**
 * Firefox ignores this error, and sends its list of engines again after its next sync. Until then, the next device
 * wipes the upload. A list with any data type but tabs may be the user's choice, so it is never rejected.
 */
function rejectIfPartial({ meta, isUpdate }: PutMeta, situation: Situation): void {
  const { lease, now, stored, hasSyncIds } = situation;
  const { holder, takenOverAt = now } = lease;
  // The sync id also identifies a holder whose token has been renewed.
  if (holder === undefined || stored === undefined || stored.syncId !== meta.syncId || hasSyncIds) return;
  // If every engine has failed, Firefox updates the record without a list.
  const awaitsRetry = isUnfinished(meta) && isUpdate && Math.abs(now - holder.startedAt) < MISSING_LIST_WAIT;
  // Tabs matter only to a second device, so their wait runs only once there is one.
  const hasWaited = now - takenOverAt >= SECOND_DEVICE_WAIT;
  if (!hasWaited && (awaitsRetry || looksTabsOnly(meta)))
    throw unavailable('the first sync was partial, and its list of engines would turn off the others');
}

function rejectIfHeldByOther(situation: Situation): void {
  if (isHeldByOther(situation)) throw unavailable("another device's first sync is running");
}

function isHeldByOther(situation: Situation): boolean {
  return isActive(situation) && !isHolder(situation);
}

/** Also drops the holder if its record was finished by a route or a release that knows no leases. */
function withoutOutdated(situation: Situation): Lease {
  const { now, stored, hasSyncIds } = situation;
  const isFinished = stored !== undefined && (!isUnfinished(stored) || (hasSyncIds && !isActive(situation)));
  const lease = isFinished ? withoutFirstSync(situation.lease) : situation.lease;
  const formerHolders = lease.formerHolders.filter(({ replacedAt }) => now - replacedAt < FORMER_HOLDER_RETENTION);
  return { ...lease, formerHolders };
}

function withoutFirstSync({ formerHolders, trustedTokenId }: Lease): Lease {
  return { formerHolders, trustedTokenId };
}

function isHolder({ lease, tokenId }: Situation): boolean {
  return lease.holder?.tokenId === tokenId;
}

/** A clock that was set back must not extend the lease. */
function isActive(situation: Situation): boolean {
  const { lease, now } = situation;
  const { holder } = lease;
  if (holder === undefined) return false;
  const idleTimeMax = mayHaveStalled(holder, situation) ? STALL_TIME_MAX : IDLE_TIME_MAX;
  return Math.abs(now - holder.renewedAt) < idleTimeMax && Math.abs(now - holder.startedAt) < LEASE_TIME_MAX;
}

/**
 * Whether the holder is known to be another device, which can still finish. A caller with the holder's session is that
 * device after a restart or with a renewed token. With `meta/syncids`, a finished first sync looks like an idle one.
 */
function mayHaveStalled(holder: Holder, { sessionId, isHolderSignedOut, hasSyncIds }: Situation): boolean {
  if (holder.sessionId === undefined || sessionId === undefined) return false;
  return holder.sessionId !== sessionId && !isHolderSignedOut && !hasSyncIds;
}

/** Whether another token's lease has expired before its first sync was finished. */
function isAbandoned(situation: Situation): boolean {
  return situation.lease.holder !== undefined && !isHolder(situation) && !isActive(situation);
}

function findFormerHolder({ lease, tokenId }: Situation): FormerHolder | undefined {
  return lease.formerHolders.find((former) => former.tokenId === tokenId);
}

/**
 * Firefox also deletes an unlisted collection when the user turns its type on, and a 503 would undo that choice. Turning
 * a type off can still get one 503 after a takeover. The next sync succeeds, but reverts any choice made in between.
 */
function deletesSuccessorsData(operation: Operation, { stored }: Situation): boolean {
  if (operation.kind !== 'delete-collection') return operation.kind === 'wipe';
  return stored?.engines?.includes(operation.collection) ?? true;
}

function mayBeFormerHolder({ lease: { formerHolders, trustedTokenId }, tokenId }: Situation): boolean {
  return formerHolders.length > 0 && trustedTokenId !== undefined && trustedTokenId !== tokenId;
}

/** Happens only a few times for each takeover, so that a client which never reads `meta/global` is not locked out. */
function treatAsFormerHolder({ lease, tokenId, now }: Situation): Decision {
  const formerHolders = withFormerHolder(lease, { tokenId, hasKeys: false, replacedAt: now });
  // A device that had keys resets at its next sync. One that had none may come back with yet another token.
  const mayReturnAgain =
    lease.formerHolders.some(({ hasKeys }) => !hasKeys) && formerHolders.length < FORMER_HOLDERS_MAX;
  const trustedTokenId = mayReturnAgain ? lease.trustedTokenId : undefined;
  // It may be the holder's own full sync, which then needs time to start again.
  const takenOverAt = lease.holder && now;
  return { lease: { ...lease, formerHolders, takenOverAt, trustedTokenId }, requiresRefresh: true };
}

function trustCaller({ lease, tokenId }: Situation): Lease {
  return lease.trustedTokenId === undefined ? lease : { ...lease, trustedTokenId: tokenId };
}

function renew(situation: Situation, operation: Operation): Lease {
  const { lease, now } = situation;
  if (lease.holder === undefined || !isHolder(situation)) return lease;
  const hasKeys = 'collection' in operation && !isSetupCollection(operation.collection);
  return { ...lease, holder: { ...lease.holder, renewedAt: now, hasKeys, mustWipe: false } };
}

/** Makes the holder, if there is one, a former holder. */
function takeOver({ lease, tokenId, now }: Situation): Lease {
  const { holder, takenOverAt = now } = lease;
  if (holder === undefined) return lease;
  const formerHolders = withFormerHolder(lease, { tokenId: holder.tokenId, hasKeys: holder.hasKeys, replacedAt: now });
  return { takenOverAt, formerHolders, trustedTokenId: tokenId };
}

function withFormerHolder({ formerHolders }: Lease, former: FormerHolder): readonly FormerHolder[] {
  return [...formerHolders, former].slice(-FORMER_HOLDERS_MAX);
}

function isSetupCollection(name: string): boolean {
  return name === 'meta' || name === 'crypto';
}
