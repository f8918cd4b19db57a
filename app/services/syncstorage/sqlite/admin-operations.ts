/** The operations of the SQLite record store that no client calls: account changes, cleanup and the health check. */

import type { OpenFiles } from '../../../storage/sqlite/open-files.ts';
import type { WriteLock } from '../../../storage/sqlite/write-lock.ts';
import type { AdminOperations } from '../ports.ts';
import type { Cleaner } from './cleaner.ts';
import type { NoteDataDeletion } from './data-deletions.ts';
import type { Flusher } from './flusher.ts';
import type { StorageHealth } from './health.ts';
import type { Leases } from './leases.ts';
import type { Owners } from './owners.ts';
import type { HistoryRemoval } from './password-history/removal.ts';
import type { StorageReader } from './reader.ts';
import type { RevokedUsers } from './revoked-users.ts';
import type { SignOuts } from './sign-outs.ts';
import type { WriteRunner } from './write-runner.ts';
import type { StorageWriter } from './writer.ts';

/** No user has this uid. Reads and flushes need a uid, so those that concern no user pass this one. */
const NO_USER_UID = 0;

interface Dependencies {
  readonly reader: StorageReader;
  /** The health check needs a reader that always reaches the database. */
  readonly uncachedReader: StorageReader;
  readonly writer: StorageWriter;
  readonly cleaner: Cleaner;
  readonly revoked: RevokedUsers;
  readonly signOuts: SignOuts;
  readonly owners: Owners;
  readonly leases: Leases;
  readonly noteDataDeletion: NoteDataDeletion;
  readonly isStillDeleted: (uid: number) => boolean;
  /** Removes entries from the password history, to which triggers copy each replaced or deleted login. */
  readonly history: HistoryRemoval;
  readonly hasPasswordHistory: boolean;
  readonly health: StorageHealth;
  readonly openFiles: OpenFiles;
  /** Its `run` repeats a write while another program holds SQLite's write lock. */
  readonly writeLock: WriteLock;
  /** Its `run` does the same, and adds the file and the fix to errors. */
  readonly writeRunner: WriteRunner;
  readonly flusher: Flusher;
  /** Runs the statements in one SQL transaction. */
  readonly atomically: <Value>(statements: () => Value) => Value;
}

export function createAdminOperations(deps: Dependencies): AdminOperations {
  const { reader, writer, cleaner, revoked, owners, leases, history, writeRunner, flusher, atomically } = deps;
  const writeDurably = (uid: number, write: () => unknown) =>
    writeRunner.run(() => {
      write();
      return flusher.flush(uid);
    });
  return {
    usageOf: async (uid) => reader.usage(uid),
    lastUploadOf: async (uid) => reader.lastUpload(uid),
    ownerOf: async (uid) => owners.ownerOf(uid),
    uidsOf: async (owner) => owners.uidsOf(owner),
    deleteData: (uid, { isByUser = false } = {}) =>
      writeDurably(uid, () => {
        // The password history is erased in the same transaction, because it would keep a copy of each deleted login.
        atomically(() => {
          // The sweeper repeats an account's deletion at each start. A new timestamp would outdate later backups.
          if (!deps.isStillDeleted(uid)) {
            const deletedAt = writer.deleteCollections(uid);
            if (isByUser) deps.noteDataDeletion(uid, deletedAt);
          }
          history.erase(uid);
        });
        leases.remove(uid);
      }),
    forgetAccount: (owner) => writeDurably(NO_USER_UID, () => history.forgetAccount(owner)),
    revokeUploads: (uid) =>
      writeDurably(uid, () => {
        revoked.add([uid]);
        history.erase(uid);
      }),
    revokeTokens: (uid, before) => writeDurably(uid, () => revoked.revokeTokens(uid, before)),
    signOut: (sessionIds) => writeDurably(NO_USER_UID, () => deps.signOuts.add(sessionIds)),
    clean: () =>
      writeRunner.run(() => {
        const mayHaveMoreHistory = deps.hasPasswordHistory && history.clean();
        const mayHaveMoreRecords = cleaner.clean();
        return mayHaveMoreHistory || mayHaveMoreRecords;
      }),
    ping: () => checkHealth(deps),
    close: flusher.close,
  };
}

/** @throws if the database's files were deleted or replaced, or if a read, a test write or its flush fails */
async function checkHealth({ openFiles, uncachedReader, writeLock, health, flusher }: Dependencies): Promise<void> {
  openFiles.check();
  uncachedReader.userModified(NO_USER_UID);
  // Test writes are rate-limited, so not every check makes one.
  const madeTestWrite = await writeLock.run(health.check);
  if (madeTestWrite || !flusher.isFlushed(NO_USER_UID)) await flusher.flush(NO_USER_UID);
}
