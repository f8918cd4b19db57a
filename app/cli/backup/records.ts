/**
 * Prepares restored Firefox Sync records so that every device performs a full sync.
 *
 * Devices normally sync incrementally, so they would never upload again the changes that a restore has lost. The
 * unencrypted `meta/global` record holds a sync id for the user's whole storage. When that id changes, a device resets
 * its sync state and merges its data with the server's in both directions.
 */

import { randomBytes } from 'node:crypto';
import type { DatabaseSync } from 'node:sqlite';
import * as z from 'zod';
import { tryParseJson } from '../../platform/json-depth.ts';
import { isUnfinished, parseMetaGlobal } from '../../services/syncstorage/lease/meta-global.ts';
import { inTransaction, openRecords } from '../../services/syncstorage/store/database.ts';
import { ERASE_ALL_HISTORIES } from '../../services/syncstorage/store/password-history/schema.ts';

/** Encodes to 12 base64url characters, like the ids that clients generate. */
const SYNC_ID_BYTES = 9;

interface RestoredRecords {
  /** The records database from the backup. */
  readonly file: string;
  /** The data folder's current records database, or undefined if it is lost or belongs to another deployment. */
  readonly newerFile: string | undefined;
  /**
   * Whether the restore keeps the data folder's accounts. Those accounts already reflect any change of the storage
   * node's URL since the backup.
   */
  readonly keepsAccounts: boolean;
  /** The uids whose data is still needed. */
  readonly users: readonly number[];
  /** Hundredths of a second since the epoch. */
  readonly now: number;
}

/**
 * Merges newer state into the restored database, advances its timestamps and replaces its sync ids.
 * In the SQL, `main` is the backup and `newer` is the current database. The temporary table `needed` lists `users`, and
 * `kept` lists the users whose current state takes precedence over the backup.
 * @returns the number of users who get no data back because they deleted it after the backup
 * @throws RecordsRefused if a newer release wrote the records
 */
export function prepareRestoredRecords({ file, newerFile, keepsAccounts, users, now }: RestoredRecords): number {
  using database = openRecords(file);
  if (newerFile !== undefined) database.prepare('ATTACH ? AS newer').run(newerFile);
  const hasNewer = newerFile !== undefined;
  database.exec('CREATE TEMP TABLE needed (uid INTEGER PRIMARY KEY); CREATE TEMP TABLE kept (uid INTEGER PRIMARY KEY)');
  database.function('isUnfinished', (payload) => Number(isUnfinished(parseMetaGlobal(String(payload)))));
  const insertNeeded = database.prepare('INSERT INTO needed (uid) VALUES (?)');
  return inTransaction(database, () => {
    for (const uid of users) insertNeeded.run(uid);
    // Otherwise versions that were erased after the backup would return. The users' off switches stay as they are now.
    database.exec(ERASE_ALL_HISTORIES);
    if (hasNewer)
      database.exec('INSERT OR REPLACE INTO main.passwordHistoryAccounts SELECT * FROM newer.passwordHistoryAccounts');
    // Discard unfinished batch uploads.
    database.exec('DELETE FROM main.batches; DELETE FROM main.batchRecords');
    if (hasNewer) database.exec(KEEP_USERS_MISSING_FROM_BACKUP);
    const deletedUserCount = hasNewer ? Number(database.prepare(KEEP_USERS_WHO_DELETED_DATA).run().changes) : 0;
    database.exec(DROP_USERS);
    if (hasNewer && keepsAccounts) {
      // Drop the backup's list of this node's URLs. A former URL may now belong to another node, and the next start
      // would take over that node's users.
      database.exec('DELETE FROM main.addresses WHERE EXISTS (SELECT 1 FROM newer.addresses)');
      // Keep the revocations of accounts that were deleted or reset after the backup, because their tokens may not have
      // expired.
      database.exec('INSERT OR REPLACE INTO main.revokedUsers SELECT * FROM newer.revokedUsers');
      database.exec('INSERT OR REPLACE INTO main.revokedTokens SELECT * FROM newer.revokedTokens');
    }
    if (hasNewer) database.exec(COPY_URLS_AND_TIMESTAMPS);
    advanceTimestamps(database, now);
    renewSyncIds(database);
    if (hasNewer) database.exec(`${COPY_KEPT}; ${COPY_OWNERS}`);
    return deletedUserCount;
  });
}

/** Matches a `meta/global` that the storage service reports as missing once its lease has expired. */
const IS_ABANDONED = `isUnfinished(ifnull(payload, '')) AND uid IN (SELECT uid FROM main.leases)
  AND NOT EXISTS (SELECT 1 FROM main.records WHERE collection = number AND id = 'syncids')`;
/**
 * Adds to `kept` the users who have current data, but no `meta/global` record in the backup. Examples are users who
 * signed up or changed keys after the backup. Restoring them would lose data, because a device that finds no
 * `meta/global` wipes the server and uploads only its own data.
 */
const KEEP_USERS_MISSING_FROM_BACKUP = `INSERT INTO kept (uid) SELECT DISTINCT uid FROM newer.collections WHERE uid IN (SELECT uid FROM needed) AND uid NOT IN (
  SELECT uid FROM main.collections JOIN main.records ON collection = number WHERE name = 'meta' AND id = 'global' AND NOT (${IS_ABANDONED}))`;
/**
 * Adds to `kept` the users who deleted all their data after the backup. In the current database, they have a newer
 * timestamp and no collections. Their storage stays empty until their devices upload again.
 */
const KEEP_USERS_WHO_DELETED_DATA = `INSERT INTO kept (uid) SELECT uid FROM newer.users AS later JOIN main.users AS earlier USING (uid)
  WHERE later.modified > earlier.modified AND uid IN (SELECT uid FROM needed) AND uid IN (SELECT uid FROM main.collections)
  AND uid NOT IN (SELECT uid FROM newer.collections)`;
/**
 * Matches the backup's collections that are not restored. They are only marked as deleted, and the storage service
 * removes their records later.
 */
const DROPPED_CONDITION = 'uid IN (SELECT uid FROM kept) OR uid NOT IN (SELECT uid FROM needed)';
const DROP_USERS = `INSERT INTO main.deletedCollections (number) SELECT number FROM main.collections WHERE ${DROPPED_CONDITION};
  DELETE FROM main.collections WHERE ${DROPPED_CONDITION};
  DELETE FROM main.leases WHERE ${DROPPED_CONDITION}`;
/**
 * Carries over the storage service's URLs and each user's latest timestamp, so no timestamp is reused even if the clock
 * is behind.
 */
const COPY_URLS_AND_TIMESTAMPS = `INSERT OR REPLACE INTO main.addresses (address) SELECT address FROM newer.addresses ORDER BY newer.addresses.rowid;
  INSERT INTO main.users (uid, modified) SELECT uid, modified FROM newer.users WHERE true
  ON CONFLICT (uid) DO UPDATE SET modified = max(modified, excluded.modified)`;
const COPY_KEPT = `INSERT INTO main.collections (uid, name, modified)
    SELECT uid, name, modified FROM newer.collections WHERE uid IN (SELECT uid FROM kept);
  INSERT INTO main.records (collection, id, modified, sortindex, expires, payload)
    SELECT own.number, id, records.modified, sortindex, expires, payload
    FROM newer.records AS records JOIN newer.collections AS old ON old.number = records.collection
    JOIN main.collections AS own ON own.uid = old.uid AND own.name = old.name WHERE old.uid IN (SELECT uid FROM kept);
  INSERT INTO main.leases SELECT uid, lease FROM newer.leases WHERE uid IN (SELECT uid FROM kept)`;
/** A uid's owner comes from the same database as its data. Other owners are kept, so that their uids stay taken. */
const COPY_OWNERS = `DELETE FROM main.owners WHERE uid IN (SELECT uid FROM kept);
  INSERT OR IGNORE INTO main.owners SELECT uid, owner FROM newer.owners`;

/**
 * Gives each restored collection a new timestamp, so that any sync in progress is rejected and restarts. Records
 * outside `meta` and `crypto` keep their timestamps, because devices use them to resolve conflicts.
 */
function advanceTimestamps(database: DatabaseSync, now: number): void {
  const isRestoredUser = 'uid IN (SELECT uid FROM main.collections)';
  database.prepare(`UPDATE main.users SET modified = max(?, modified + 1) WHERE ${isRestoredUser}`).run(now);
  database.exec(`UPDATE main.collections SET modified = (SELECT modified FROM main.users WHERE users.uid = collections.uid);
    UPDATE main.records SET modified = (SELECT modified FROM main.collections WHERE number = collection)
    WHERE collection IN (SELECT number FROM main.collections WHERE name IN ('meta', 'crypto'))`);
}

const globalSchema = z.looseObject({ syncID: z.string().min(1) });
const syncIdsSchema = z.looseObject({ globalSyncID: z.string() });

function renewSyncIds(database: DatabaseSync): void {
  const selectPayload = database.prepare('SELECT payload FROM main.records WHERE collection = ? AND id = ?');
  const updatePayload = database.prepare('UPDATE main.records SET payload = ? WHERE collection = ? AND id = ?');
  const read = <Value>(collection: number, id: string, schema: z.ZodType<Value>) =>
    schema.safeParse(tryParseJson(String(selectPayload.get(collection, id)?.['payload']))).data;
  for (const { number } of database.prepare("SELECT number FROM main.collections WHERE name = 'meta'").all()) {
    const collection = Number(number);
    const metaGlobal = read(collection, 'global', globalSchema);
    if (metaGlobal === undefined) continue;
    const syncID = randomBytes(SYNC_ID_BYTES).toString('base64url');
    updatePayload.run(JSON.stringify({ ...metaGlobal, syncID }), collection, 'global');
    // `meta/syncids` holds a sync id for each engine (a data type, such as bookmarks). The record is valid only if it
    // references the id in `meta/global`, so update that reference. Otherwise desktop Firefox would find no id for an
    // engine and wipe that engine's records.
    const engineSyncIds = read(collection, 'syncids', syncIdsSchema);
    if (engineSyncIds?.globalSyncID === metaGlobal.syncID)
      updatePayload.run(JSON.stringify({ ...engineSyncIds, globalSyncID: syncID }), collection, 'syncids');
  }
}
