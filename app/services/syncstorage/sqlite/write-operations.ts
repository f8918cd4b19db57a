/**
 * The operations of the SQLite record store by which clients write. They are generators, so `yield*` runs a step that
 * may pause for other users' requests. A `Caller` is the requesting user, and a `Target` adds a collection.
 *
 * SQL triggers copy each saved password that a write replaces or deletes to the user's password history. Before such a
 * write, the history is erased if the user's encryption key has changed, so that it never mixes copies under two keys.
 */

import type { Caller, Task, UserOperations } from '../ports.ts';
import type { Cleaner } from './cleaner.ts';
import type { DeviceActivity } from './password-history/device-activity.ts';
import { isHistoryCollection } from './password-history/recording.ts';
import { validateDeletion, validateUpload, type WriteCheckDependencies } from './write-checks.ts';
import {
  type CompletionDependencies,
  commitBatch,
  discardHistoryIfUnwanted,
  finishCollectionWrite,
  recheckRevocation,
  storeLeaseAndFlush,
} from './write-completion.ts';

interface Dependencies extends WriteCheckDependencies, CompletionDependencies {
  readonly cleaner: Cleaner;
  /** Undefined unless the password history is recorded. */
  readonly activity: DeviceActivity | undefined;
  /** Checks that the caller may use the uid, and waits until the user's earlier writes are complete. */
  readonly prepareAccess: (caller: Caller) => Task;
  /** Runs the statements in one SQL transaction. */
  readonly atomically: <Value>(statements: () => Value) => Value;
}

type WriteOperations = Pick<UserOperations, 'upload' | 'delete' | 'deleteAll' | 'updateLease'>;

export function createWriteOperations(deps: Dependencies): WriteOperations {
  const { reader, writer, batches, cleaner, leases, history, activity, prepareAccess, atomically } = deps;
  return {
    *upload(target, upload) {
      yield* prepareAccess(target);
      const addedBytes = validateUpload(deps, target, upload);
      const affectsHistory = isHistoryCollection(target.collection);
      if (affectsHistory) history.eraseIfKeyChanged(target);
      // Deleting a collection frees quota at once, but its records stay on disk until they are cleaned up. To bound
      // disk use, each upload first cleans up as many bytes as it adds. The minimum of 1 makes empty uploads help too.
      yield* cleaner.reclaim(target.uid, Math.max(addedBytes, 1));
      // The password history is trimmed before each upload, so only the latest writes can take it over its size limits.
      if (affectsHistory) yield* history.trim(target.uid);
      recheckRevocation(deps, target);
      activity?.noteUpload(target);

      // A batch is an upload in several requests, whose records become visible together after the last one.
      const { changes, isLast } = upload;
      if (!isLast) {
        // The first request of a batch has no batch id yet.
        const batchId = upload.batch ?? batches.start(target);
        yield* batches.add(batchId, changes);
        yield* storeLeaseAndFlush(deps, target);
        return { modified: reader.collectionModified(target), batch: batchId };
      }
      let modified: number;
      if (upload.batch === undefined) {
        // The upload is a single request. Only a restore from the password history sets `restoresOver`.
        modified = writer.write(target, changes, upload.restoresOver);
      } else {
        yield* batches.add(upload.batch, changes);
        modified = yield* commitBatch(deps, target, upload.batch);
      }
      yield* finishCollectionWrite(deps, target);
      return { modified };
    },

    *delete(target, deletion) {
      yield* prepareAccess(target);
      const { uid, collection } = target;
      const { ids } = deletion;
      validateDeletion(reader, target, deletion);
      if (isHistoryCollection(collection)) history.eraseIfKeyChanged(target);
      // Without ids, the whole collection is deleted.
      if (ids === undefined && collection === 'passwords') history.dropDatesIfPasswordsExist(uid);
      const modified =
        ids === undefined ? writer.deleteCollections(uid, collection) : writer.deleteRecords(target, ids);
      yield* finishCollectionWrite(deps, target);
      return modified;
    },

    *deleteAll(caller, checkPrecondition) {
      yield* prepareAccess(caller);
      checkPrecondition(reader.userModified(caller.uid));
      history.eraseIfKeyChanged(caller);
      const modified = atomically(() => {
        const deletedAt = writer.deleteCollections(caller.uid);
        discardHistoryIfUnwanted(deps, caller);
        return deletedAt;
      });
      // A caller that passes no lease update, such as the operator, deletes the lease with the data.
      if (caller.leaseUpdate === undefined) leases.remove(caller.uid);
      yield* storeLeaseAndFlush(deps, caller);
      return modified;
    },

    *updateLease(caller) {
      yield* prepareAccess(caller);
      yield* storeLeaseAndFlush(deps, caller);
    },
  };
}
