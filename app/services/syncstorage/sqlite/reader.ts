/** Read queries of the storage service. */

import type { DatabaseSync } from 'node:sqlite';
import type {
  CollectionState,
  Page,
  PageOptions,
  RecordChange,
  Selection,
  StoredRecord,
  UserCollection,
} from '../ports.ts';
import { ESSENTIAL_COLLECTIONS, ID_BYTE_COST, RECORD_OVERHEAD_BYTES, SHORT_ID_BYTES } from '../rules.ts';
import { preparePageReader } from './lists.ts';

/** Index entries that are counted in one step. */
const COUNT_STEP_SIZE = 10_000;

/** Timestamps are in hundredths of a second since the epoch, and are 0 for missing resources. */
export interface StorageReader {
  /** The time of the user's most recent change. */
  userModified(uid: number): number;
  collections(uid: number): readonly CollectionState[];
  collectionModified(target: UserCollection): number;
  record(target: UserCollection, id: string): StoredRecord | undefined;
  /**
   * Counts unexpired records incrementally. A large collection yields several partial counts, which the caller sums.
   */
  counts(uid: number): Iterable<readonly [name: string, count: number]>;
  /** Payload bytes per collection. Expired records count until the cleanup that runs every minute deletes them. */
  usage(uid: number): ReadonlyMap<string, number>;
  /** The time of the newest record outside `meta` and `crypto`. */
  lastUpload(uid: number): number;
  /** The user's disk usage in bytes, including open batches. */
  storedBytes(uid: number): number;
  /** The part of `storedBytes` that belongs to the essential collections. */
  essentialBytes(uid: number): number;
  /** The bytes that the changes and their batch would free by replacing stored records. */
  replacedBytes(target: UserCollection, changes: readonly RecordChange[], batch: string | undefined): number;
  /** Reads one page of matching records. A page can end before `limit` is reached, to keep the query short. */
  page(target: UserCollection, selection: Selection, options: PageOptions): Page;
}

const IS_LIVE = '(expires IS NULL OR expires > ?)';

/** @param now hundredths of a second since the epoch */
export function createStorageReader(database: DatabaseSync, now: () => number): StorageReader {
  const selectUserModified = database.prepare('SELECT modified FROM users WHERE uid = ?');
  // Return rows as arrays, which cost half as much as objects.
  selectUserModified.setReturnArrays(true);
  const selectCollections = database.prepare('SELECT name, modified FROM collections WHERE uid = ? ORDER BY name');
  const selectCollection = database.prepare('SELECT number, modified FROM collections WHERE uid = ? AND name = ?');
  const selectRecord = database.prepare(
    `SELECT id, modified, sortindex, ifnull(payload, '') AS payload FROM records WHERE collection = ? AND id = ? AND ${IS_LIVE}`,
  );
  const afterCursorSql =
    'FROM records INDEXED BY recordsByTime WHERE collection = ? AND (modified, id) > (?, ?) ORDER BY modified, id';
  const countStep = database.prepare(
    `SELECT count(*) FILTER (WHERE ${IS_LIVE}) AS count FROM (SELECT expires ${afterCursorSql} LIMIT ${COUNT_STEP_SIZE})`,
  );
  const endOfStep = database.prepare(`SELECT modified, id ${afterCursorSql} LIMIT 1 OFFSET ${COUNT_STEP_SIZE - 1}`);
  const selectUsage = database.prepare('SELECT name, bytes FROM collections WHERE uid = ? ORDER BY name');
  const selectLastUpload = database.prepare(
    `SELECT max((SELECT max(modified) FROM records WHERE collection = number)) AS modified
     FROM collections WHERE uid = ? AND name NOT IN ('meta', 'crypto')`,
  );
  const storedBytesSql = `SELECT ifnull(sum(bytes + records * ${RECORD_OVERHEAD_BYTES} + idBytes * ${ID_BYTE_COST}), 0) AS bytes
    FROM (SELECT name, bytes, records, idBytes FROM collections WHERE uid = ?1
      UNION ALL SELECT collection, bytes, records, idBytes FROM batches WHERE uid = ?1)`;
  const selectStoredBytes = database.prepare(storedBytesSql);
  const selectEssentialBytes = database.prepare(
    `${storedBytesSql} WHERE name IN (${ESSENTIAL_COLLECTIONS.map((name) => `'${name}'`)})`,
  );
  // GROUP BY counts a record once even if it is in both the batch and the request.
  const selectReplacedBytes = database.prepare(
    `SELECT total(${RECORD_OVERHEAD_BYTES} + ${ID_BYTE_COST} * max(0, length(id) - ${SHORT_ID_BYTES})
       + iif(hasPayload, ifnull(octet_length(payload), 0), 0)) AS bytes
     FROM (SELECT sent, max(hasPayload) AS hasPayload FROM (
       SELECT value ->> 0 AS sent, value ->> 1 AS hasPayload FROM json_each(?)
       UNION ALL SELECT id, octet_length(payload) IS NOT NULL FROM batchRecords WHERE batch = ?) GROUP BY sent)
     CROSS JOIN records ON collection = ? AND id = sent`,
  );
  const readPage = preparePageReader(database, now);
  const findCollectionId = ({ uid, collection: name }: UserCollection) =>
    Number(selectCollection.get(uid, name)?.['number'] ?? 0);
  const listCollections = (uid: number) => selectCollections.all(uid) as unknown as readonly CollectionState[];

  return {
    userModified: (uid) => Number(selectUserModified.get(uid)?.[0] ?? 0),
    collections: listCollections,
    collectionModified: ({ uid, collection: name }) => Number(selectCollection.get(uid, name)?.['modified'] ?? 0),
    record: (target, id) => selectRecord.get(findCollectionId(target), id, now()) as StoredRecord | undefined,
    *counts(uid) {
      for (const { name } of listCollections(uid)) {
        const collectionId = findCollectionId({ uid, collection: name });
        let after: Pick<StoredRecord, 'modified' | 'id'> | undefined = { modified: -1, id: '' };
        while (after !== undefined) {
          const count = Number(countStep.get(now(), collectionId, after.modified, after.id)?.['count']);
          after = endOfStep.get(collectionId, after.modified, after.id) as StoredRecord | undefined;
          yield [name, count];
        }
      }
    },
    usage: (uid) => new Map(selectUsage.all(uid).map(({ name, bytes }) => [String(name), Number(bytes)])),
    lastUpload: (uid) => Number(selectLastUpload.get(uid)?.['modified'] ?? 0),
    storedBytes: (uid) => Number(selectStoredBytes.get(uid)?.['bytes']),
    essentialBytes: (uid) => Number(selectEssentialBytes.get(uid)?.['bytes']),
    replacedBytes: (target, changes, batch = '') => {
      const changesJson = JSON.stringify(changes.map(({ id, payload }) => [id, payload === undefined ? 0 : 1]));
      return Number(selectReplacedBytes.get(changesJson, batch, findCollectionId(target))?.['bytes']);
    },
    page: (target, selection, options) => readPage(findCollectionId(target), selection, options),
  };
}
