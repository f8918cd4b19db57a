/**
 * Moves one user's Sync data from a backup into a copy of the present database:
 *
 * 1. `EXTRACT_TASK` copies their data from both sides into two small databases, under the backup's uids. It then runs an
 *    ordinary restore on those, which keeps newer passwords and the choice of data types, and renews the sync ids.
 * 2. `INSERT_TASK` puts the result in place of their present storage.
 */

import type { DatabaseSync } from 'node:sqlite';
import { readUptime } from '../../../platform/time/steady-clock.ts';
import { inTransaction, openRecords } from '../../../services/syncstorage/sqlite/database.ts';
import { startRecording } from '../../../services/syncstorage/sqlite/password-history/recording.ts';
import { DROP_OWNER_DATES } from '../../../services/syncstorage/sqlite/password-history/schema.ts';
import { toSyncTime } from '../../../services/syncstorage/times.ts';
import { immutableUri } from '../contents/databases.ts';
import { noteChoiceTime, readChoiceTimes } from '../restore/data-types.ts';
import { applyRecordsPlan, dropStorages, planRecords } from '../restore/records.ts';
import type { UserPlan } from '../restore/user-plan.ts';
import type { Task } from '../tasks/run-task.ts';
import type { StorageMove } from './user-case.ts';

interface Extraction {
  /** The backup's database, with the current schema. */
  readonly backup: string;
  /** The URI of the present database. */
  readonly present: string;
  /** Free paths. The first gets the result. */
  readonly extract: string;
  readonly presentExtract: string;
  readonly moves: readonly StorageMove[];
  readonly isFolderNewer: boolean;
  readonly keepsPasswords: boolean;
}

interface Insertion {
  /** A copy of the present database. */
  readonly file: string;
  readonly extract: string;
  readonly targets: readonly Target[];
  /** The storage tokens to revoke. */
  readonly revocation: { readonly uids: readonly number[]; readonly generation: number } | undefined;
}

interface Target {
  readonly owner: string;
  /** The uid in the extract. */
  readonly from: number;
  readonly to: number;
  readonly chosenAt: number;
}

/** @returns the plans, by the backup's uids */
export const EXTRACT_TASK: Task<Extraction, readonly UserPlan[]> = { name: 'extract', run: extractStorages };
export const INSERT_TASK: Task<Insertion, void> = { name: 'insert', run: insertStorages };

function extractStorages(extraction: Extraction): readonly UserPlan[] {
  const { backup, present, extract, presentExtract, moves, isFolderNewer, keepsPasswords } = extraction;
  withSource(extract, immutableUri(backup), (database) => {
    const choiceTimes = readChoiceTimes(database, 'source');
    for (const { uid, owner } of moves.map(({ source }) => source)) {
      database.prepare(COPY_OFF_SWITCH).run(owner);
      copyCollections(database, { from: uid, to: uid });
      noteChoiceTime(database, uid, choiceTimes.get(uid) ?? 0);
    }
  });
  withSource(presentExtract, present, (database) => {
    for (const move of moves) extractPresent(database, move);
  });
  const restore = {
    file: extract,
    present: { state: 'intact', uri: immutableUri(presentExtract) } as const,
    isFolderNewer,
    keepsAccounts: true,
    assignedUids: undefined,
    now: toSyncTime(Date.now()),
  };
  const users = planRecords(restore);
  applyRecordsPlan(restore, { users, keepsPasswords });
  return users;
}

/** After a reset, the passwords with the backup's key are in a uid that was left, and the latest choice is in the new one. */
function extractPresent(database: DatabaseSync, { source, current, sameKeyUids }: StorageMove): void {
  const to = source.uid;
  const choiceTimes = readChoiceTimes(database, 'source');
  const withSameKey = sameKeyUids.find((uid) => choiceTimes.has(uid));
  const withChoice = current !== undefined && choiceTimes.has(current.uid) ? current.uid : withSameKey;
  if (withSameKey !== undefined) copyCollections(database, { from: withSameKey, to, names: ['crypto', 'passwords'] });
  if (withChoice === undefined) return;
  copyCollections(database, { from: withChoice, to, names: ['meta'] });
  noteChoiceTime(database, to, choiceTimes.get(withChoice) ?? 0);
}

function insertStorages({ file, extract, targets, revocation }: Insertion): void {
  using database = openRecords(file);
  resumeHistory(database);
  database.prepare('ATTACH ? AS source').run(immutableUri(extract));
  inTransaction(database, () => {
    for (const target of targets) replaceStorage(database, target);
    const revoke = database.prepare(
      'INSERT INTO main.revokedTokens VALUES (?1, ?2) ON CONFLICT (uid) DO UPDATE SET revokedBefore = max(revokedBefore, ?2)',
    );
    for (const uid of revocation?.uids ?? []) revoke.run(uid, revocation?.generation ?? 0);
  });
}

/** Installs the storage service's own triggers, so that the replaced passwords enter the history as after a device's wipe. */
function resumeHistory(database: DatabaseSync): void {
  const days = database.prepare('SELECT days FROM passwordHistorySettings WHERE recordingSince IS NOT NULL').get();
  startRecording(database, days && Number(days['days']), { now: () => toSyncTime(Date.now()), readUptime });
}

function replaceStorage(database: DatabaseSync, { owner, from, to, chosenAt }: Target): void {
  database.prepare('INSERT OR IGNORE INTO main.owners (uid, owner) VALUES (?, ?)').run(to, owner);
  database.prepare(COPY_OFF_SWITCH).run(owner);
  database.prepare(DROP_OWNER_DATES).run(owner);
  // An emptied storage may have a later timestamp than the extract, and no timestamp is reused.
  const advance = `INSERT INTO main.users (uid, modified) SELECT ?1, modified FROM source.users WHERE uid = ?2
    ON CONFLICT (uid) DO UPDATE SET modified = max(modified + 1, excluded.modified) RETURNING modified`;
  const modified = Number(database.prepare(advance).get(to, from)?.['modified']);
  database.exec(dropStorages(`uid = ${to}`));
  copyCollections(database, { from, to });
  database.prepare('UPDATE main.collections SET modified = ? WHERE uid = ?').run(modified, to);
  const renew = `UPDATE main.records SET modified = ?
    WHERE collection IN (SELECT number FROM main.collections WHERE uid = ? AND name IN ('meta', 'crypto'))`;
  database.prepare(renew).run(modified, to);
  noteChoiceTime(database, to, chosenAt);
}

function withSource(file: string, source: string, step: (database: DatabaseSync) => void): void {
  using database = openRecords(file);
  database.prepare('ATTACH ? AS source').run(source);
  inTransaction(database, () => step(database));
}

interface Copy {
  readonly from: number;
  readonly to: number;
  /** @default - all collections */
  readonly names?: readonly string[];
}

/** The deletion of an account forgets that its user has turned the password history off. */
const COPY_OFF_SWITCH =
  'INSERT OR IGNORE INTO main.passwordHistoryAccounts SELECT * FROM source.passwordHistoryAccounts WHERE owner = ? AND NOT isEnabled';
const COPY_COLLECTIONS = `INSERT INTO main.collections (uid, name, modified) SELECT :to, name, modified FROM source.collections
  WHERE uid = :from AND (:names IS NULL OR name IN (SELECT value FROM json_each(:names))) RETURNING number, name`;
const COPY_RECORDS = `INSERT INTO main.records (collection, id, modified, sortindex, expires, payload)
  SELECT ?, id, record.modified, sortindex, expires, payload
  FROM source.collections CROSS JOIN source.records AS record ON collection = number WHERE uid = ? AND name = ?`;
const COPY_TIMESTAMP = `INSERT INTO main.users (uid, modified) SELECT ?, modified FROM source.users WHERE uid = ?
  ON CONFLICT (uid) DO UPDATE SET modified = max(modified, excluded.modified)`;

function copyCollections(database: DatabaseSync, { from, to, names }: Copy): void {
  const parameters = { from, to, names: names === undefined ? null : JSON.stringify(names) };
  for (const { number, name } of database.prepare(COPY_COLLECTIONS).all(parameters))
    database.prepare(COPY_RECORDS).run(Number(number), from, String(name));
  database.prepare(COPY_TIMESTAMP).run(to, from);
}
