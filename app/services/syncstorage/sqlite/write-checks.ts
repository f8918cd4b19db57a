/** Checks uploads and deletions against the data in SQLite, before anything is written. */

import type { Deletion, Target, Upload } from '../ports.ts';
import { areUploadsRevoked, bytesOnDisk, checkQuota, checkUpload, sizeOfChanges } from '../rules.ts';
import type { Batches } from './batches.ts';
import type { StorageReader } from './reader.ts';
import type { RevokedUsers } from './revoked-users.ts';

export interface WriteCheckDependencies {
  readonly reader: StorageReader;
  readonly batches: Batches;
  readonly revoked: RevokedUsers;
  readonly quotaBytes: number | undefined;
}

/**
 * Checks an upload against revocations, its precondition, the limits and the quota.
 * @returns the bytes that the upload adds on disk
 * @throws StorageRefused
 */
export function validateUpload(deps: WriteCheckDependencies, target: Target, upload: Upload): number {
  const { reader, batches, revoked, quotaBytes } = deps;
  const { uid, collection } = target;
  const { changes, recordId, restoresOver } = upload;
  const collectionModified = reader.collectionModified(target);
  // The precondition applies to the collection, unless the upload names a record or recovers logins.
  let lastModified = collectionModified;
  if (recordId !== undefined) lastModified = recordModified(reader, target, recordId);
  else if (restoresOver !== undefined) lastModified = loginsOrKeysModified(reader, uid);

  const batchSize = upload.batch === undefined ? undefined : batches.sizeOf(upload.batch, target);
  const added = sizeOfChanges(changes);
  checkUpload(upload, {
    // A uid is revoked when its account is deleted or its user gets a new uid. That stops uploads, but not reads.
    isUidRevoked: areUploadsRevoked(target, revoked.revokedAt(uid)),
    lastModified,
    batch: batchSize,
    added,
    collection,
    isNewCollection: collectionModified === 0,
    countCollections: () => reader.collections(uid).length,
    countBatches: () => batches.count(uid),
  });

  const addedBytes = bytesOnDisk(added);
  const excessBytes = quotaBytes === undefined ? 0 : reader.storedBytes(uid) + addedBytes - quotaBytes;
  // An upload that seems to exceed the quota may still fit, because it frees the records that it replaces.
  if (excessBytes > 0) {
    const replacedBytes = reader.replacedBytes(target, changes, upload.batch);
    const essentialBytes = reader.essentialBytes(uid);
    checkQuota(upload, { collection, batch: batchSize, added, excessBytes, replacedBytes, essentialBytes });
  }
  return addedBytes;
}

/** Runs a deletion's precondition, which throws to cancel the deletion. */
export function validateDeletion(reader: StorageReader, target: Target, { recordId, check }: Deletion): void {
  check(recordId === undefined ? reader.collectionModified(target) : recordModified(reader, target, recordId));
}

/** Returns the timestamp of a record, or 0 if it does not exist. */
function recordModified(reader: StorageReader, target: Target, id: string): number {
  return reader.record(target, id)?.modified ?? 0;
}

/**
 * Returns when the logins (`passwords`), their keys (`crypto`) or the list of synced data types (`meta`) last changed.
 * Checking all three prevents logins from being recovered under keys that the devices no longer have.
 */
function loginsOrKeysModified(reader: StorageReader, uid: number): number {
  // A deleted collection has the timestamp 0, so the user's timestamp stands in for it.
  const modifiedOf = (collection: string) => reader.collectionModified({ uid, collection }) || reader.userModified(uid);
  return Math.max(...['meta', 'crypto', 'passwords'].map(modifiedOf));
}
