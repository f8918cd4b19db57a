/**
 * Plans the restore of the Sync records, and turns the backup's database into the one to install. In the SQL, `main` is
 * the backup and `present` is the data folder's database, which is only read.
 *
 * Devices normally sync incrementally, so they would never upload again the changes that a restore has lost. The
 * unencrypted `meta/global` record holds a sync id for the user's whole storage. When that id changes, a device resets
 * its sync state and merges its data with the server's in both directions.
 */

import { randomBytes } from 'node:crypto';
import type { DatabaseSync } from 'node:sqlite';
import * as z from 'zod';
import { tryParseJson } from '../../platform/json-depth.ts';
import { inTransaction, openRecords } from '../../services/syncstorage/store/database.ts';
import { ERASE_ALL_HISTORIES } from '../../services/syncstorage/store/password-history/schema.ts';
import { carryHistories } from './password-history.ts';
import type { PresentRecords } from './present-records.ts';
import { IS_NEWER_PASSWORD, readUserFacts } from './user-facts.ts';
import { planUser, STORAGE_SOURCES, type UserPlan } from './user-plan.ts';

/** Encodes to 12 base64url characters, like the ids that clients generate. */
const SYNC_ID_BYTES = 9;

export interface RecordsRestore {
  /** The records database from the backup. */
  readonly file: string;
  readonly present: PresentRecords;
  /** Whether the data folder lists the backup, and so is at least as new. */
  readonly isFolderNewer: boolean;
  /**
   * Whether the restore keeps the data folder's accounts. Those accounts already reflect any change of the storage
   * node's URL since the backup.
   */
  readonly keepsAccounts: boolean;
  /** The uids that have an account once the restore is complete. */
  readonly assignedUids: readonly number[];
  /** Hundredths of a second since the epoch. */
  readonly now: number;
}

export interface RecordsPlan {
  readonly users: readonly UserPlan[];
  /** Whether the users' `PasswordChanges` are kept. */
  readonly keepsPasswords: boolean;
}

/** @throws RecordsRefused if a newer release wrote the backup */
export function planRecords(restore: RecordsRestore): readonly UserPlan[] {
  const { assignedUids, now } = restore;
  using database = openRecords(restore.file);
  const facts = readUserFacts(database, { ...attachPresent(database, restore), assignedUids, now });
  return facts.map(planUser);
}

export function applyRecordsPlan(restore: RecordsRestore, { users, keepsPasswords }: RecordsPlan): void {
  const { present, keepsAccounts, now } = restore;
  using database = openRecords(restore.file);
  const { hasPresent, isPresentNewer } = attachPresent(database, restore);
  const uidsWhere = (matches: (user: UserPlan) => boolean) => users.filter(matches).map(({ uid }) => uid);
  const lists = {
    restored: uidsWhere(({ storage }) => STORAGE_SOURCES[storage] === 'backup'),
    kept: uidsWhere(({ storage }) => STORAGE_SOURCES[storage] === 'present'),
    withNewerPasswords: uidsWhere(({ passwords }) => keepsPasswords && passwords.records > 0),
  };
  inTransaction(database, () => {
    for (const [name, uids] of Object.entries(lists)) {
      database.exec(`CREATE TEMP TABLE ${name} (uid INTEGER PRIMARY KEY)`);
      database.prepare(`INSERT INTO ${name} SELECT value FROM json_each(?)`).run(JSON.stringify(uids));
    }
    // Otherwise versions that were erased after the backup would return.
    database.exec(ERASE_ALL_HISTORIES);
    database.exec(DROP_UNRESTORED);
    if (isPresentNewer) {
      if (keepsAccounts) database.exec(FOLLOW_PRESENT_ACCOUNTS);
      database.exec(`${COPY_URLS_AND_TIMESTAMPS}; ${COPY_OWNERS}; ${ADD_MISSING_PASSWORDS}`);
      database.prepare(COPY_NEWER_PASSWORDS).run(now);
    }
    // A salvaged storage lacks most collections, so its devices must upload again too. An intact one stays as it is.
    if (isPresentNewer && present.state === 'salvaged') database.exec(COPY_KEPT);
    advanceTimestamps(database, now);
    renewMetaRecords(database);
    if (isPresentNewer && present.state === 'intact') database.exec(COPY_KEPT);
    const uids = uidsWhere(({ history }) => history === 'kept');
    if (hasPresent) carryHistories(database, { uids, isPresentNewer, now });
  });
}

function attachPresent(database: DatabaseSync, { present, isFolderNewer }: RecordsRestore) {
  const { uri } = present;
  const hasPresent = uri !== undefined;
  if (hasPresent) database.prepare('ATTACH ? AS present').run(uri);
  return { hasPresent, isPresentNewer: hasPresent && isFolderNewer };
}

/**
 * Discards unfinished batch uploads, and the backup's collections that are not restored. Those are only marked as
 * deleted, and the storage service removes their records later.
 */
const DROP_UNRESTORED = `DELETE FROM main.batches; DELETE FROM main.batchRecords;
  INSERT INTO main.deletedCollections (number) SELECT number FROM main.collections WHERE uid NOT IN restored;
  DELETE FROM main.collections WHERE uid NOT IN restored;
  DELETE FROM main.leases WHERE uid NOT IN restored`;
const keepLatest = (table: string, time: string) =>
  `INSERT INTO main.${table} (uid, ${time}) SELECT uid, ${time} FROM present.${table} WHERE true
   ON CONFLICT (uid) DO UPDATE SET ${time} = max(${time}, excluded.${time})`;
/**
 * Drops the backup's list of this node's URLs: a former URL may now belong to another node, and the next start would
 * take over that node's users. Keeps the later revocations, because their tokens may not have expired.
 */
const FOLLOW_PRESENT_ACCOUNTS = `DELETE FROM main.addresses WHERE EXISTS (SELECT 1 FROM present.addresses);
  ${keepLatest('revokedUsers', 'revokedAt')}; ${keepLatest('revokedTokens', 'revokedBefore')}`;
/** No timestamp is reused even if the clock is behind, and the next restore still finds each deletion. */
const COPY_URLS_AND_TIMESTAMPS = `
  INSERT OR REPLACE INTO main.addresses (address) SELECT address FROM present.addresses ORDER BY present.addresses.rowid;
  ${keepLatest('users', 'modified')}; ${keepLatest('dataDeletions', 'deletedAt')};
  ${keepLatest('dataDeletions', 'emptiedAt')}`;
/** A uid's owner comes from the same database as its data. Other owners are kept, so that their uids stay taken. */
const COPY_OWNERS = `DELETE FROM main.owners WHERE uid IN kept;
  INSERT OR IGNORE INTO main.owners SELECT uid, owner FROM present.owners`;
const COPY_KEPT = `INSERT INTO main.collections (uid, name, modified)
    SELECT uid, name, modified FROM present.collections WHERE uid IN kept;
  INSERT INTO main.records (collection, id, modified, sortindex, expires, payload)
    SELECT target.number, id, record.modified, sortindex, expires, payload
    FROM present.collections AS source CROSS JOIN present.records AS record ON record.collection = source.number
    JOIN main.collections AS target ON target.uid = source.uid AND target.name = source.name WHERE source.uid IN kept;
  INSERT INTO main.leases SELECT uid, lease FROM present.leases WHERE uid IN kept`;
const ADD_MISSING_PASSWORDS = `INSERT INTO main.collections (uid, name, modified)
  SELECT uid, 'passwords', 0 FROM withNewerPasswords WHERE true ON CONFLICT (uid, name) DO NOTHING`;
/** `INSERT OR REPLACE` would skip the triggers that subtract a replaced record from its collection's size. */
const COPY_NEWER_PASSWORDS = `INSERT INTO main.records (collection, id, modified, sortindex, expires, payload)
  SELECT target.number, id, record.modified, sortindex, expires, payload
  FROM present.collections AS source CROSS JOIN present.records AS record ON record.collection = source.number
  JOIN main.collections AS target ON target.uid = source.uid AND target.name = source.name
  WHERE source.uid IN withNewerPasswords AND source.name = 'passwords' AND ${IS_NEWER_PASSWORD}
  ON CONFLICT (collection, id) DO UPDATE SET modified = excluded.modified, sortindex = excluded.sortindex,
    expires = excluded.expires, payload = excluded.payload`;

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

/** Replaces each user's sync id. */
function renewMetaRecords(database: DatabaseSync): void {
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
    if (engineSyncIds?.globalSyncID !== metaGlobal.syncID) continue;
    updatePayload.run(JSON.stringify({ ...engineSyncIds, globalSyncID: syncID }), collection, 'syncids');
  }
}
