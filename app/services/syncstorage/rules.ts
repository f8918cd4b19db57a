/** The rules that every store applies in its transactions: ownership, revocation, lease, limits, quota and the end of a list. */

import { randomBytes } from 'node:crypto';
import { badRequest, LeaseChanged, OwnerConflict, StorageRefused, unavailable } from './errors.ts';
import { INTERNAL_LIMITS, LIMITS } from './limits.ts';
import type { Caller, LeaseUpdate, RecordChange, Selection, Upload } from './ports.ts';
import { toSyncTime } from './times.ts';

const BATCH_ID_BYTES = 16;
/** An owner has one current and one retained uid, and one more for each restore or change of the server's name. */
export const OWNED_UIDS_MAX = 100;
/** Time until an uncommitted batch expires: two hours, in hundredths of a second. */
export const BATCH_LIFETIME = 2 * 360_000;

/** Table and index overhead per record. It counts toward the quota, so that empty records cannot fill the disk. */
export const RECORD_OVERHEAD_BYTES = 200;
/** The id length that is included in `RECORD_OVERHEAD_BYTES`. SQLite's triggers hard-code the same number. */
export const SHORT_ID_BYTES = 16;
/**
 * Disk bytes charged for each id byte beyond `SHORT_ID_BYTES`. An id is stored four times (in the table and three
 * indexes), in partly filled pages.
 */
export const ID_BYTE_COST = 5;

/** No device syncs without `meta`, `crypto` and `clients`, and a password that is refused exists on one device only. */
export const ESSENTIAL_COLLECTIONS: readonly string[] = ['passwords', 'meta', 'crypto', 'clients'];

/** The size of a batch. A record that was sent twice counts twice. */
export interface BatchSize {
  readonly records: number;
  /** Total payload size. */
  readonly bytes: number;
  /** The number of id bytes beyond `SHORT_ID_BYTES`, summed over all records. */
  readonly idBytes: number;
}

export function sizeOfChanges(changes: readonly RecordChange[]): BatchSize {
  return {
    records: changes.length,
    bytes: changes.reduce((sum, { payload = '' }) => sum + Buffer.byteLength(payload), 0),
    idBytes: changes.reduce((sum, { id }) => sum + extraIdBytes(id), 0),
  };
}

export function extraIdBytes(id: string): number {
  return Math.max(0, id.length - SHORT_ID_BYTES);
}

export function bytesOnDisk({ records, bytes, idBytes }: BatchSize): number {
  return bytes + records * RECORD_OVERHEAD_BYTES + idBytes * ID_BYTE_COST;
}

export function newBatchId(): string {
  return randomBytes(BATCH_ID_BYTES).toString('base64url');
}

/** What a store knows about who may use a uid. */
export interface UidAccess {
  readonly owner: string | null;
  /** In ms since the epoch, or 0. */
  readonly revokedBefore: number;
}

/** @throws StorageRefused 401 */
export function checkToken({ uid, validAt, owner }: Caller, access: UidAccess): void {
  if (owner !== undefined && access.owner !== null && owner !== access.owner) throw new OwnerConflict({ uid, owner });
  if (access.revokedBefore > 0 && validAt < access.revokedBefore)
    throw revoked('has a new password, or was locked or signed out');
}

export function signedOutError(): StorageRefused {
  return revoked('has signed this device out');
}

/** @throws LeaseChanged */
export function checkLease(update: LeaseUpdate | undefined, stored: string | null): void {
  if (update !== undefined && update.expected !== stored) throw new LeaseChanged();
}

export function changesLease(update: LeaseUpdate | undefined): boolean {
  return update?.next !== update?.expected;
}

/**
 * Whether the token is from before its uid was abandoned. A later token means that a restore has made the uid current
 * again.
 * @param revokedAt 0 if the uid was never abandoned
 */
export function areUploadsRevoked({ validAt }: Caller, revokedAt: number): boolean {
  return revokedAt > 0 && toSyncTime(validAt) <= revokedAt;
}

/** @throws StorageRefused 401 */
export function checkUidNotRevoked(isUidRevoked: boolean): void {
  if (isUidRevoked) throw revoked('was deleted, or has a new uid');
}

/** What a store knows before an upload. Fields are functions if most uploads do not need them. */
interface UploadState {
  /** A revoked uid can still read and delete: that uses no disk space, and the purge job needs it. */
  readonly isUidRevoked: boolean;
  /** The time that the upload's precondition applies to. */
  readonly lastModified: number;
  /** Undefined unless the upload names an open batch of this user and collection. */
  readonly batch: BatchSize | undefined;
  readonly added: BatchSize;
  readonly collection: string;
  readonly isNewCollection: boolean;
  countCollections(): number;
  countBatches(): number;
}

/** Checks everything but the quota. @throws StorageRefused */
export function checkUpload(upload: Upload, state: UploadState): void {
  const { batch, added } = state;
  const { userBatches, userCollections } = INTERNAL_LIMITS;
  checkUidNotRevoked(state.isUidRevoked);
  upload.check(state.lastModified);
  if (upload.batch !== undefined && batch === undefined) throw badRequest('the batch is unknown, committed or too old');
  const records = (batch?.records ?? 0) + added.records;
  const bytes = (batch?.bytes ?? 0) + added.bytes;
  if (records > LIMITS.max_total_records || bytes > LIMITS.max_total_bytes)
    throw badRequest(`the batch has ${records} records and ${bytes} bytes, which exceeds the limit`, 'tooLarge');
  if (batch === undefined && !upload.isLast && state.countBatches() >= userBatches)
    throw unavailable(`the user has ${userBatches} uncommitted batches; each expires after two hours`);
  const isLimited = state.isNewCollection && !ESSENTIAL_COLLECTIONS.includes(state.collection);
  if (isLimited && state.countCollections() >= userCollections)
    throw overQuota(`the user would have more than ${userCollections} collections`);
}

interface QuotaState extends Pick<UploadState, 'collection' | 'batch' | 'added'> {
  /** How far the upload would exceed the quota if it replaced nothing. */
  readonly excessBytes: number;
  /** What the upload and its batch would free by replacing stored records. */
  readonly replacedBytes: number;
  /** What the essential collections and their open batches store. */
  readonly essentialBytes: number;
}

/** Needed only if `excessBytes` is positive. @throws StorageRefused 403 */
export function checkQuota({ isLast }: Upload, state: QuotaState): void {
  const { collection, batch, added, replacedBytes, essentialBytes } = state;
  // Other collections never use up the reserve, even if they exceed a quota that was lowered.
  const excessBytes = ESSENTIAL_COLLECTIONS.includes(collection)
    ? Math.min(state.excessBytes, essentialBytes + bytesOnDisk(added)) - INTERNAL_LIMITS.reserveBytes
    : state.excessBytes;
  const uploadedBytes = (batch === undefined ? 0 : bytesOnDisk(batch)) + bytesOnDisk(added);
  // Allow writes that do not increase usage, so that a user can still update records after the quota is lowered.
  const increasesUsage = !isLast || uploadedBytes > replacedBytes;
  if (increasesUsage && excessBytes > replacedBytes) throw overQuota('the user would be over the quota');
}

/** Whether a record sorts after `until`. Ids are ASCII, so JavaScript and the databases order them the same way. */
export function isPastEnd({ value, id }: { value: number; id: string }, { until, order }: Selection): boolean {
  if (until === undefined || (value === until[0] && id === until[1])) return false;
  return (order === 'oldest') === (value === until[0] ? id > until[1] : value > until[0]);
}

function revoked(reason: string): StorageRefused {
  return new StorageRefused(`the token is revoked: its account ${reason}`, { statusCode: 401 });
}

function overQuota(message: string): StorageRefused {
  return new StorageRefused(message, { statusCode: 403, reason: 'overQuota' });
}
