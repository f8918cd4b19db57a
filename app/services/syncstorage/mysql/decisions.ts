/** Decides whether a write is allowed, and its timestamp. The three upload paths differ only in their statements. */

import type { Caller, RecordChange, Target, Upload } from '../ports.ts';
import {
  areUploadsRevoked,
  type BatchSize,
  bytesOnDisk,
  changesLease,
  checkLease,
  checkToken,
  checkUpload,
  sizeOfChanges,
  type UidAccess,
} from '../rules.ts';
import type { Replacement } from './records.ts';

export interface UserUpload {
  readonly target: Target;
  readonly upload: Upload;
}

/** A user and one of their collections, before a write. */
export interface UserState extends UidAccess {
  readonly clock: number;
  readonly userModified: number;
  readonly revokedAt: number;
  readonly lease: string | null;
  /** The quota usage. */
  readonly storedBytes: number;
  readonly hasDeletedCollections: 0 | 1;
  /** The collection's number, or null if it does not exist. */
  readonly collection: number | null;
  readonly collectionModified: number;
  /** Needed only if the collection does not exist. */
  readonly collectionCount?: number;
  /** These two are needed only if the upload starts or names a batch. */
  readonly batchCount?: number;
  readonly batch?: BatchSize | null;
}

/** A record that a write names. It may be expired. A new one is left out, or has only its id. */
export interface RecordState {
  readonly id: string;
  readonly modified: number | null;
  readonly bytes: number | null;
  readonly expires: number | null;
}

interface StoredState {
  readonly user: UserState;
  readonly records: readonly RecordState[];
}

interface WriteDecision {
  /** The write's timestamp. */
  readonly time: number;
  /** The time that the write's precondition applies to. */
  readonly lastModified: number;
}

export interface UploadDecision {
  readonly time: number;
  readonly changes: readonly (RecordChange & Replacement)[];
  readonly added: BatchSize;
  /** How far the upload would exceed the quota if it replaced nothing. If positive, `checkQuota` must pass too. */
  readonly excessBytes: number;
  /** Whether it takes further statements: to set the owner or lease, measure what it replaces, or reclaim disk space. */
  readonly needsOwnTransaction: boolean;
}

/**
 * @param recordId the record that the precondition applies to, instead of the collection
 * @throws StorageRefused if the caller's token is revoked, the uid has another owner, or the lease has changed
 */
export function decideWrite(caller: Caller, { user, records }: StoredState, recordId?: string): WriteDecision {
  checkToken(caller, user);
  checkLease(caller.leaseUpdate, user.lease);
  const record = records.find(({ id, expires }) => id === recordId && (expires === null || expires > user.clock));
  return {
    time: Math.max(user.clock, user.userModified + 1),
    lastModified: recordId === undefined ? user.collectionModified : (record?.modified ?? 0),
  };
}

/** @throws StorageRefused */
export function decideUpload(
  { target, upload }: UserUpload,
  state: StoredState,
  quotaBytes = Number.POSITIVE_INFINITY,
): UploadDecision {
  const { user, records } = state;
  const { time, lastModified } = decideWrite(target, state, upload.recordId);
  const added = sizeOfChanges(upload.changes);
  checkUpload(upload, {
    isUidRevoked: areUploadsRevoked(target, user.revokedAt),
    lastModified,
    batch: user.batch ?? undefined,
    added,
    collection: target.collection,
    isNewCollection: user.collection === null,
    countCollections: () => user.collectionCount ?? Number.POSITIVE_INFINITY,
    countBatches: () => user.batchCount ?? Number.POSITIVE_INFINITY,
  });
  const stored = new Map(records.map((record) => [record.id, record]));
  const changes = upload.changes.map(({ id, payload, sortindex, ttl }) => ({
    id,
    payload,
    sortindex,
    ttl,
    newBytes: payload === undefined ? null : Buffer.byteLength(payload),
    oldBytes: stored.get(id)?.bytes ?? null,
    oldExpires: stored.get(id)?.expires ?? null,
  }));
  const excessBytes = user.storedBytes + bytesOnDisk(added) - quotaBytes;
  const needsOwnTransaction =
    mustClaim(target, user) || changesLease(target.leaseUpdate) || excessBytes > 0 || user.hasDeletedCollections === 1;
  return { time, changes, added, excessBytes, needsOwnTransaction };
}

/** Whether the caller must be stored as the uid's owner. */
export function mustClaim(caller: Pick<Caller, 'owner'>, user: Pick<UidAccess, 'owner'>): boolean {
  return user.owner === null && caller.owner !== undefined;
}
