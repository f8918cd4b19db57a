/** Records the owner of each uid in SQLite. An owner never changes, and outlives the uid's data. */

import type { DatabaseSync } from 'node:sqlite';
import { LRUCache } from 'lru-cache';
import type { Caller } from '../ports.ts';
import { OWNED_UIDS_MAX } from '../rules.ts';

/** Saves most requests a query. It is reliable because this process is the only writer. */
const CACHED_OWNERS_MAX = 5000;

export interface Owners {
  /**
   * Makes the caller the owner if the uid has none. The row is flushed with the user's next write.
   * @returns the uid's owner, or null if the caller has none or the insert failed
   */
  claim(caller: Caller): string | null;
  ownerOf(uid: number): string | null;
  uidsOf(owner: string): readonly number[];
}

/** @param onFailure receives the error of a claim that could not be stored */
export function createOwners(database: DatabaseSync, onFailure: (error: unknown) => void): Owners {
  const select = database.prepare('SELECT owner FROM owners WHERE uid = ?');
  const insert = database.prepare('INSERT INTO owners (uid, owner) VALUES (?, ?)');
  const selectUids = database.prepare(
    `SELECT uid FROM owners WHERE owner = ? AND (EXISTS (SELECT 1 FROM collections WHERE uid = owners.uid)
       OR EXISTS (SELECT 1 FROM batches WHERE uid = owners.uid AND startedAt > 0)
       OR EXISTS (SELECT 1 FROM passwordHistories WHERE uid = owners.uid)) LIMIT ${OWNED_UIDS_MAX}`,
  );
  const cache = new LRUCache<number, string>({ max: CACHED_OWNERS_MAX });
  const ownerOf = (uid: number) => (select.get(uid)?.['owner'] ?? null) as string | null;
  return {
    ownerOf,
    claim: ({ uid, owner }) => {
      if (owner === undefined) return null;
      const cached = cache.get(uid);
      if (cached !== undefined) return cached;
      const stored = ownerOf(uid);
      try {
        if (stored === null) insert.run(uid, owner);
      } catch (error) {
        onFailure(error);
        // Users can still read on a full disk. Their next request claims again.
        return null;
      }
      cache.set(uid, stored ?? owner);
      return stored ?? owner;
    },
    uidsOf: (owner) => selectUids.all(owner).map(({ uid }) => Number(uid)),
  };
}
