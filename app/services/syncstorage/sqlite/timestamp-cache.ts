/**
 * Caches the timestamps of active users and their collections, which nearly every request needs. The cache is reliable
 * because this process is the only writer, and all its writes pass through here.
 */

import { LRUCache } from 'lru-cache';
import type { UserCollection } from '../ports.ts';
import type { StorageReader } from './reader.ts';
import type { StorageWriter } from './writer.ts';

/** About 4 MB, which holds 5,000 users with ten collections each. */
const TIMESTAMPS_MAX = 55_000;

interface Timestamps {
  modified: number;
  /** In order of name. */
  readonly collections: Map<string, number>;
}

interface Access {
  readonly reader: StorageReader;
  readonly writer: StorageWriter;
}

export function withTimestampCache({ reader, writer }: Access): Access {
  const cache = new LRUCache<number, Timestamps>({
    maxSize: TIMESTAMPS_MAX,
    sizeCalculation: ({ collections }) => 1 + collections.size,
  });
  const timestampsOf = (uid: number): Timestamps => {
    const cached = cache.get(uid);
    if (cached !== undefined) return cached;
    const collections = new Map(reader.collections(uid).map(({ name, modified }) => [name, modified]));
    const loaded = { modified: reader.userModified(uid), collections };
    cache.set(uid, loaded);
    return loaded;
  };
  const collectionModified = ({ uid, collection }: UserCollection) =>
    timestampsOf(uid).collections.get(collection) ?? 0;
  /**
   * Records the timestamp of a successful write, and returns it. A write that throws has been rolled back, so it leaves
   * the cache as it is.
   */
  const noteWrite = ({ uid, collection }: UserCollection, modified: number) => {
    const cached = cache.get(uid);
    if (cached?.collections.has(collection)) {
      cached.modified = modified;
      cached.collections.set(collection, modified);
    } else {
      // Adding a collection in place would break the order by name, and the size that the cache has recorded for the
      // entry. The next read reloads the entry instead.
      cache.delete(uid);
    }
    return modified;
  };
  return {
    reader: {
      ...reader,
      userModified: (uid) => timestampsOf(uid).modified,
      collections: (uid) => Array.from(timestampsOf(uid).collections, ([name, modified]) => ({ name, modified })),
      collectionModified,
    },
    writer: {
      write: (target, changes, restoresOver) => noteWrite(target, writer.write(target, changes, restoresOver)),
      commitBatch: (target, batch) => noteWrite(target, writer.commitBatch(target, batch)),
      deleteRecords: (target, ids) => noteWrite(target, writer.deleteRecords(target, ids)),
      deleteCollections: (uid, collection) => {
        const modified = writer.deleteCollections(uid, collection);
        cache.delete(uid);
        return modified;
      },
      applyCommittedBatch: writer.applyCommittedBatch,
    },
  };
}
