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
import { tryParseJson } from '../../../platform/text/json-depth.ts';
import { inTransaction, openRecords } from '../../../services/syncstorage/sqlite/database.ts';
import { DROP_ALL_DATES, ERASE_ALL_HISTORIES } from '../../../services/syncstorage/sqlite/password-history/schema.ts';
import { type Progress, runTask, type Task } from '../tasks/run-task.ts';
import { noteChoiceTime, repeatChoice } from './data-types.ts';
import { carryHistories } from './password-history.ts';
import type { PresentRecords } from './present-records.ts';
import { IS_NEWER_PASSWORD, readUserFacts } from './user-facts.ts';
import { planUser, type Situation, STORAGE_SOURCES, type UserPlan } from './user-plan.ts';

/** Encodes to 12 base64url characters, like the ids that clients generate. */
const SYNC_ID_BYTES = 9;

export interface RecordsRestore extends Situation {
  /** The records database from the backup. */
  readonly file: string;
  readonly present: PresentRecords;
  /**
   * Whether the restore keeps the data folder's accounts. Those accounts already reflect any change of the storage
   * node's URL since the backup.
   */
  readonly keepsAccounts: boolean;
  /** Whether the present database has gone back in time itself. @default false */
  readonly hasGoneBack?: boolean;
  /** The uids that have an account once the restore is complete. Undefined for a copy, which loses no uid. */
  readonly assignedUids: readonly number[] | undefined;
  /** Hundredths of a second since the epoch. */
  readonly now: number;
}

export interface RecordsPlan {
  readonly users: readonly UserPlan[];
  /** Whether the users' `PasswordChanges` are kept. */
  readonly keepsPasswords: boolean;
}

export const PLAN_TASK: Task<RecordsRestore, readonly UserPlan[]> = { name: 'plan', run: planRecords };
export const APPLY_TASK: Task<readonly [RecordsRestore, RecordsPlan], void> = {
  name: 'apply',
  run: (inputs) => applyRecordsPlan(...inputs),
};

/** Runs both tasks on one restore. */
export function recordsTasks(restore: RecordsRestore, progress: Progress) {
  const files = [restore.file, restore.present.uri ?? []].flat();
  return {
    plan: () => runTask(PLAN_TASK, restore, { phase: 'planning', files, progress }),
    apply: (plan: RecordsPlan) => runTask(APPLY_TASK, [restore, plan], { phase: 'applying the plan', files, progress }),
  };
}

/** @throws RecordsRefused if a newer release wrote the backup */
export function planRecords(restore: RecordsRestore): readonly UserPlan[] {
  const { present, assignedUids, isFolderNewer, now } = restore;
  using database = openWithPresent(restore);
  const facts = readUserFacts(database, { hasPresent: present.uri !== undefined, assignedUids, isFolderNewer, now });
  return facts.map((user) => planUser(user, restore));
}

export function applyRecordsPlan(restore: RecordsRestore, { users, keepsPasswords }: RecordsPlan): void {
  const { present, isFolderNewer, isCopy, now } = restore;
  using database = openWithPresent(restore);
  const uidsWhere = (matches: (user: UserPlan) => boolean) => users.filter(matches).map(({ uid }) => uid);
  const uidsFrom = (source: string) => uidsWhere(({ storage }) => STORAGE_SOURCES[storage] === source);
  const restored = uidsFrom('backup');
  const kept = uidsFrom('present');
  const withNewerPasswords = uidsWhere(({ passwords }) => keepsPasswords && passwords.records > 0);
  const withLaterChoice = users.filter(({ types }) => types.turnedOff.length + types.turnedOn.length > 0);
  const merged = new Set([...withNewerPasswords, ...withLaterChoice.map(({ uid }) => uid)]);
  // The users whose devices must upload again. Devices know a copy's sync ids, and a salvaged storage lacks most collections.
  const renewed = [
    ...(isCopy ? merged : restored),
    ...(present.state === 'salvaged' || restore.hasGoneBack ? kept : []),
  ];
  const lists = { restored, kept, renewed, withNewerPasswords };
  // A write-ahead log would hold a second copy of the data that stays. A rollback journal has no added pages.
  database.exec('PRAGMA main.journal_mode = DELETE');
  inTransaction(database, () => {
    for (const [name, uids] of Object.entries(lists)) {
      database.exec(`CREATE TEMP TABLE ${name} (uid INTEGER PRIMARY KEY)`);
      database.prepare(`INSERT INTO ${name} SELECT value FROM json_each(?)`).run(JSON.stringify(uids));
    }
    // Otherwise versions that were erased after the backup would return.
    database.exec(ERASE_ALL_HISTORIES);
    database.exec(isCopy ? dropStorages('uid IN kept') : `${DROP_BATCHES}; ${dropStorages('uid NOT IN restored')}`);
    if (present.uri !== undefined) copyFromPresent(database, restore);
    for (const user of withLaterChoice) repeatChoice(database, user);
    advanceTimestamps(database, now);
    renewMetaRecords(database);
    for (const { uid, types } of users) noteChoiceTime(database, uid, types.chosenAt);
    const uids = uidsWhere(({ history }) => history === 'kept');
    if (present.uri !== undefined) carryHistories(database, { uids, isFolderNewer, now });
  });
  database.exec('PRAGMA main.journal_mode = WAL');
}

/** Makes the devices of every user upload their data again. @param now hundredths of a second since the epoch */
export function renewAllSyncIds(file: string, now: number): void {
  using database = openRecords(file);
  inTransaction(database, () => {
    database.exec('CREATE TEMP TABLE renewed AS SELECT DISTINCT uid FROM collections');
    advanceTimestamps(database, now);
    renewMetaRecords(database);
    database.exec(DROP_ALL_DATES);
  });
}

function openWithPresent({ file, present, isCopy }: RecordsRestore): DatabaseSync {
  const database = openRecords(file, { finishesCommits: !isCopy });
  if (present.uri !== undefined) database.prepare('ATTACH ? AS present').run(present.uri);
  return database;
}

function copyFromPresent(database: DatabaseSync, { isFolderNewer, isCopy, keepsAccounts, now }: RecordsRestore): void {
  if (isFolderNewer || isCopy) database.exec(COPY_OWNERS);
  database.exec(`${COPY_DELETIONS}; ${COPY_SIGN_OUTS}; ${COPY_KEPT}`);
  // Because of the triggers, SQLite first writes all of a statement's rows to a temporary file.
  const copyRecords = database.prepare(COPY_RECORDS_OF_USER);
  for (const { uid } of database.prepare('SELECT uid FROM kept').all()) copyRecords.run(uid ?? null);
  database.exec(ADD_MISSING_PASSWORDS);
  database.prepare(COPY_NEWER_PASSWORDS).run(now, Number(isFolderNewer));
  // No timestamp is reused even if the clock is behind.
  database.exec(keepLatest('users', 'modified', isFolderNewer ? 'true' : 'uid IN renewed'));
  if (!isFolderNewer) return;
  if (keepsAccounts) database.exec(FOLLOW_PRESENT_ACCOUNTS);
  database.exec(COPY_URLS);
}

/** Discards unfinished batch uploads. */
const DROP_BATCHES = 'DELETE FROM main.batches; DELETE FROM main.batchRecords';
/** The collections are only marked as deleted, and the storage service removes their records later. */
export const dropStorages = (condition: string) => `
  DELETE FROM main.batchRecords WHERE batch IN (SELECT id FROM main.batches WHERE ${condition});
  INSERT INTO main.deletedCollections (number) SELECT number FROM main.collections WHERE ${condition};
  DELETE FROM main.batches WHERE ${condition}; DELETE FROM main.collections WHERE ${condition};
  DELETE FROM main.leases WHERE ${condition}`;
const keepLatest = (table: string, time: string, condition = 'true') =>
  `INSERT INTO main.${table} (uid, ${time}) SELECT uid, ${time} FROM present.${table} WHERE ${condition}
   ON CONFLICT (uid) DO UPDATE SET ${time} = max(${time}, excluded.${time})`;
/**
 * Drops the backup's list of this node's URLs: a former URL may now belong to another node, and the next start would
 * take over that node's users. Keeps the later revocations, because their tokens may not have expired.
 */
const FOLLOW_PRESENT_ACCOUNTS = `DELETE FROM main.addresses WHERE EXISTS (SELECT 1 FROM present.addresses);
  ${keepLatest('revokedUsers', 'revokedAt')}; ${keepLatest('revokedTokens', 'revokedBefore')}`;
const COPY_URLS =
  'INSERT OR REPLACE INTO main.addresses (address) SELECT address FROM present.addresses ORDER BY present.addresses.rowid';
const HAS_NO_OTHER_OWNER = `uid NOT IN (
  SELECT uid FROM main.owners AS restored JOIN present.owners AS later USING (uid) WHERE restored.owner <> later.owner)`;
/** The next restore must still find each deletion. */
const COPY_DELETIONS = `${keepLatest('dataDeletions', 'deletedAt', HAS_NO_OTHER_OWNER)};
  ${keepLatest('dataDeletions', 'emptiedAt', HAS_NO_OTHER_OWNER)}`;
const COPY_SIGN_OUTS = 'INSERT OR REPLACE INTO main.signOuts SELECT * FROM present.signOuts';
/** A uid's owner comes from the same database as its data. Other owners are kept, so that their uids stay taken. */
const COPY_OWNERS = `DELETE FROM main.owners WHERE uid IN kept;
  INSERT OR IGNORE INTO main.owners SELECT uid, owner FROM present.owners`;
const COPY_KEPT = `${keepLatest('users', 'modified', 'uid IN kept')};
  INSERT INTO main.collections (uid, name, modified)
    SELECT uid, name, modified FROM present.collections WHERE uid IN kept;
  INSERT INTO main.leases SELECT uid, lease FROM present.leases WHERE uid IN kept`;
const COPY_RECORDS_OF_USER = `INSERT INTO main.records (collection, id, modified, sortindex, expires, payload)
  SELECT target.number, id, record.modified, sortindex, expires, payload
  FROM present.collections AS source CROSS JOIN present.records AS record ON record.collection = source.number
  JOIN main.collections AS target ON target.uid = source.uid AND target.name = source.name WHERE source.uid = ?`;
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
  database.prepare('UPDATE main.users SET modified = max(?, modified + 1) WHERE uid IN renewed').run(now);
  database.exec(`UPDATE main.collections SET modified = (SELECT modified FROM main.users WHERE users.uid = collections.uid)
    WHERE uid IN renewed;
    UPDATE main.records SET modified = (SELECT modified FROM main.collections WHERE number = collection)
    WHERE collection IN (SELECT number FROM main.collections WHERE name IN ('meta', 'crypto') AND uid IN renewed)`);
}

const globalSchema = z.looseObject({ syncID: z.string().min(1) });
const syncIdsSchema = z.looseObject({ globalSyncID: z.string() });

/** Replaces the sync id of each renewed user. */
function renewMetaRecords(database: DatabaseSync): void {
  const selectPayload = database.prepare('SELECT payload FROM main.records WHERE collection = ? AND id = ?');
  const updatePayload = database.prepare('UPDATE main.records SET payload = ? WHERE collection = ? AND id = ?');
  const read = <Value>(collection: number, id: string, schema: z.ZodType<Value>) =>
    schema.safeParse(tryParseJson(String(selectPayload.get(collection, id)?.['payload']))).data;
  for (const { number } of database
    .prepare("SELECT number FROM main.collections WHERE name = 'meta' AND uid IN renewed")
    .all()) {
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
