/** The operations of the SQLite record store by which clients read. A bare `yield` lets other users' requests run. */

import type { Caller, Task, UserOperations } from '../ports.ts';
import type { Leases } from './leases.ts';
import type { DeviceActivity } from './password-history/device-activity.ts';
import type { StorageReader } from './reader.ts';

interface Dependencies {
  readonly reader: StorageReader;
  readonly leases: Leases;
  /** Undefined unless the password history is recorded. */
  readonly activity: DeviceActivity | undefined;
  /** Checks that the caller may use the uid, and waits until the user's earlier writes are complete. */
  readonly prepareAccess: (caller: Caller) => Task;
  /** Hundredths of a second since the epoch. */
  readonly now: () => number;
}

type ReadOperations = Pick<UserOperations, 'collections' | 'counts' | 'usage' | 'record' | 'page' | 'readLease'>;

export function createReadOperations({ reader, leases, activity, prepareAccess, now }: Dependencies): ReadOperations {
  return {
    *collections(caller, knownModified) {
      yield* prepareAccess(caller);
      const modified = reader.userModified(caller.uid);
      const isCallerUpToDate = modified === knownModified;
      return { modified, value: isCallerUpToDate ? [] : reader.collections(caller.uid) };
    },
    *counts(caller, check) {
      yield* prepareAccess(caller);
      const modified = reader.userModified(caller.uid);
      check(modified);
      const counts = new Map<string, number>();
      // The reader counts in small steps, so it can return one collection several times.
      for (const [name, count] of reader.counts(caller.uid)) {
        counts.set(name, (counts.get(name) ?? 0) + count);
        yield;
      }
      return { modified, value: counts };
    },
    *usage(caller) {
      yield* prepareAccess(caller);
      const value = { collections: reader.usage(caller.uid), storedBytes: reader.storedBytes(caller.uid) };
      return { modified: reader.userModified(caller.uid), value };
    },
    *record(target, id) {
      yield* prepareAccess(target);
      const record = reader.record(target, id);
      if (record !== undefined) activity?.noteDownload(target, [record]);
      return record;
    },
    *page(target, selection, options, check) {
      yield* prepareAccess(target);
      const modified = reader.collectionModified(target);
      check?.(modified);
      // No record is newer than its collection, so an unchanged collection needs no query.
      if (modified <= (selection.newer ?? 0)) return { records: [], next: undefined };
      const page = reader.page(target, selection, options);
      activity?.noteDownload(target, page.records);
      return page;
    },
    *readLease(caller) {
      yield* prepareAccess(caller);
      return { text: leases.textOf(caller.uid), now: now() };
    },
  };
}
