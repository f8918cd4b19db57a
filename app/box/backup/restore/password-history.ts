/**
 * Gives a database that `restore` installs the present password history. Its own history may hold versions that users have
 * erased since, whereas the present one reflects every erasure. In the SQL, `main` is the database to install.
 */

import { DatabaseSync } from 'node:sqlite';
import { RECORD_OVERHEAD_BYTES } from '../../../services/syncstorage/rules.ts';
import { inTransaction } from '../../../services/syncstorage/sqlite/database.ts';
import {
  ERASE_ALL_HISTORIES,
  INSERT_VERSION,
  KEYS_BYTES_MAX,
  PASSWORD_HISTORY_TABLES,
} from '../../../services/syncstorage/sqlite/password-history/schema.ts';
import { type ReadOptions, readColumn, readWithLog } from '../contents/inspect-database.ts';
import { TaskEnded } from '../tasks/run-task.ts';

interface CarryOptions {
  /** The users who keep their history. */
  readonly uids: readonly number[];
  readonly isFolderNewer: boolean;
  /** Hundredths of a second since the epoch. */
  readonly now: number;
}

/**
 * Copies histories, settings and off switches from the attached database `present`. Call it after `ERASE_ALL_HISTORIES`.
 */
export function carryHistories(database: DatabaseSync, { uids, isFolderNewer, now }: CarryOptions): void {
  database.prepare(COPY_SWITCHES).run(Number(isFolderNewer));
  if (database.prepare('SELECT 1 FROM present.passwordHistorySettings').get() === undefined) return;
  database.exec(COPY_CLOCK);
  database.prepare(COPY_HISTORIES).run(JSON.stringify(uids));
  database.exec(COPY_VERSIONS);
  database.prepare(ADD_REPLACED_KEYS).run(now);
  database.exec(COUNT_BYTES);
}

const COPY_SWITCHES = `INSERT INTO main.passwordHistoryAccounts SELECT * FROM present.passwordHistoryAccounts WHERE true
  ON CONFLICT (owner) DO UPDATE SET isEnabled = excluded.isEnabled, erasedAt = max(erasedAt, excluded.erasedAt)
  WHERE ?1 OR NOT excluded.isEnabled OR excluded.erasedAt >= erasedAt`;
/** The versions' times are readings of this clock. */
const COPY_CLOCK = `DELETE FROM main.passwordHistoryClock;
  INSERT INTO main.passwordHistoryClock SELECT * FROM present.passwordHistoryClock`;
const COPY_HISTORIES = `INSERT INTO main.passwordHistories
  SELECT * FROM present.passwordHistories WHERE uid IN (SELECT value FROM json_each(?))`;
const IS_CARRIED = 'history IN (SELECT number FROM main.passwordHistories)';
const VERSION_BYTES = `octet_length(payload) + ${RECORD_OVERHEAD_BYTES}`;
const IS_KEYS = `name = 'crypto' AND id = 'keys' AND octet_length(payload) BETWEEN 1 AND ${KEYS_BYTES_MAX}`;
/**
 * The records of a wiped collection become versions only as the cleaner removes them, so the rest of them do so here. If
 * an older release's cleaner has removed them, the history is complete only from the next start. Passwords that an
 * upload was still replacing when the server crashed become no versions, unless the server has run since.
 */
const COPY_VERSIONS = `
  INSERT INTO main.passwordHistorySettings SELECT * FROM present.passwordHistorySettings;
  UPDATE main.passwordHistorySettings SET recordingSince = NULL WHERE EXISTS (SELECT 1 FROM present.passwordHistoryGaps)
    OR EXISTS (SELECT 1 FROM present.passwordHistoryWipes WHERE number NOT IN (SELECT number FROM present.deletedCollections));
  INSERT INTO main.passwordHistoryKeyIds
    SELECT * FROM present.passwordHistoryKeyIds WHERE uid IN (SELECT uid FROM main.passwordHistories);
  INSERT INTO main.passwordVersions SELECT * FROM present.passwordVersions WHERE ${IS_CARRIED} ORDER BY rowid;
  ${INSERT_VERSION} SELECT history, name = 'crypto', id, modified, replacedAt, savedAt, ${VERSION_BYTES}, payload
    FROM present.passwordHistoryWipes CROSS JOIN present.records ON collection = number
    WHERE ${IS_CARRIED} AND expires IS NULL AND ((name = 'passwords' AND payload <> '') OR (${IS_KEYS}))`;
/** Versions may need the present keys, which the restore replaces. They expire with the newest version. */
const ADD_REPLACED_KEYS = `${INSERT_VERSION}
  SELECT histories.number, 1, id, record.modified, max(?, users.modified + 1), savedAt, ${VERSION_BYTES}, payload
  FROM (SELECT history, max(savedAt) AS savedAt FROM main.passwordVersions GROUP BY history)
  JOIN main.passwordHistories AS histories ON histories.number = history JOIN present.users AS users USING (uid)
  JOIN present.collections AS source USING (uid) JOIN present.records AS record ON record.collection = source.number
  WHERE ${IS_KEYS} AND NOT EXISTS (
    SELECT 1 FROM main.collections JOIN main.records AS restored ON collection = number
    WHERE uid = histories.uid AND name = 'crypto' AND id = 'keys' AND restored.payload = record.payload)`;
const COUNT_BYTES = `UPDATE main.passwordHistories SET bytes = (
  SELECT ifnull(sum(version.bytes), 0) FROM main.passwordVersions AS version WHERE history = number AND isKeys = 0)`;

export function hasPasswordHistory(file: string): boolean {
  return readColumn(file, 'SELECT days FROM passwordHistorySettings').length > 0;
}

/**
 * Returns the owners who have turned their history off. After a crash, the latest switches are in the write-ahead log.
 * The file is also read without its log, because that may be damaged or belong to another database.
 */
export async function readOffSwitches(file: string, options: ReadOptions): Promise<readonly string[]> {
  const query = 'SELECT owner FROM passwordHistoryAccounts WHERE NOT isEnabled';
  const withoutLog = readColumn(file, query);
  try {
    return await readWithLog(file, options, (path) => {
      const turnedOn = new Set(readColumn(path, 'SELECT owner FROM passwordHistoryAccounts WHERE isEnabled'));
      const turnedOff = new Set([...withoutLog, ...readColumn(path, query)]);
      return [...turnedOff].filter((owner) => !turnedOn.has(owner));
    });
  } catch (error) {
    if (error instanceof TaskEnded) throw error;
    // A database that cannot be copied must not prevent its replacement.
    return withoutLog;
  }
}

/** Erases all versions in a copy that gets nothing else from the present database, and applies the present off switches. */
export function erasePasswordHistory(copy: string, ownersWithoutHistory: readonly string[]): void {
  if (!hasPasswordHistory(copy) && ownersWithoutHistory.length === 0) return;
  using database = new DatabaseSync(copy);
  // A copy from an older release lacks the tables.
  database.exec(PASSWORD_HISTORY_TABLES);
  const turnOff = database.prepare(
    'INSERT INTO passwordHistoryAccounts (owner, isEnabled, erasedAt) VALUES (?, 0, 0) ON CONFLICT DO UPDATE SET isEnabled = 0',
  );
  inTransaction(database, () => {
    database.exec(ERASE_ALL_HISTORIES);
    for (const owner of ownersWithoutHistory) turnOff.run(owner);
  });
}
