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
  /** Records the time of a committed write. A write that throws has been rolled back, and changes nothing. */
  const noteWrite = ({ uid, collection }: UserCollection, time: number) => {
    const cached = cache.get(uid);
    if (cached?.collections.has(collection) !== true) return forget(uid, time);
    cached.modified = time;
    cached.collections.set(collection, time);
    return time;
  };
  const forget = (uid: number, time: number) => {
    cache.delete(uid);
    return time;
  };
  return {
    reader: {
      ...reader,
      userModified: (uid) => timestampsOf(uid).modified,
      collections: (uid) => Array.from(timestampsOf(uid).collections, ([name, modified]) => ({ name, modified })),
      collectionModified,
    },
    writer: {
      write: (target, changes) => noteWrite(target, writer.write(target, changes)),
      commitBatch: (target, batch) => noteWrite(target, writer.commitBatch(target, batch)),
      deleteRecords: (target, ids) => noteWrite(target, writer.deleteRecords(target, ids)),
      deleteCollections: (uid, collection) => forget(uid, writer.deleteCollections(uid, collection)),
      applyCommittedBatch: writer.applyCommittedBatch,
    },
  };
}
