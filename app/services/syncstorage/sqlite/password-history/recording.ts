/**
 * Records the password history with temporary triggers, which see every write path. They end with the connection, so a
 * restore never copies a record.
 */

import type { DatabaseSync } from 'node:sqlite';
import { isThunderbirdUser } from '../../../../domain/assignments/account-users.ts';
import { RECORD_OVERHEAD_BYTES } from '../../rules.ts';
import { inTransaction } from '../steps.ts';
import { startDating } from './dates.ts';
import { createDeviceActivity, type DeviceActivity } from './device-activity.ts';
import { type ExpiryClock, type HostClocks, startExpiryClock } from './expiry-clock.ts';
import {
  DATE_GUARDS,
  DROP_ALL_DATES,
  DROP_DATE_GUARDS,
  DROP_GAP_TRIGGERS,
  ERASE_ALL_HISTORIES,
  INSERT_VERSION,
  KEYS_BYTES_MAX,
} from './schema.ts';

/** Whether the collection's records can become versions. */
export function isHistoryCollection(collection: string): boolean {
  return collection === 'passwords' || collection === 'crypto';
}

interface HistorySettings {
  readonly days: number;
  /** In hundredths of a second since the epoch. Null if nothing is recorded. */
  readonly recordingSince: number | null;
}

interface Recording extends HistorySettings {
  readonly clock: ExpiryClock;
  /** Undefined if nothing is recorded. */
  readonly activity?: DeviceActivity;
}

/**
 * Applies the option to the file, and installs the triggers. Call it after `temp_store` is set, which drops them.
 * @param days undefined keeps the existing versions for the remembered number of days, and 0 erases them
 * @returns undefined if the file has no password history
 */
export function startRecording(
  database: DatabaseSync,
  days: number | undefined,
  clocks: HostClocks,
): Recording | undefined {
  const readSettings = () =>
    database.prepare('SELECT days, recordingSince FROM passwordHistorySettings').get() as HistorySettings | undefined;
  if (!days && readSettings() === undefined) return undefined;
  if (days === 0) return void inTransaction(database, () => database.exec(ERASE_ALL_HISTORIES));
  const started = inTransaction(database, () => {
    if (readSettings() === undefined) database.exec('DELETE FROM passwordHistoryClock');
    database.exec(CLOSE_GAPS);
    if (days === undefined)
      database.exec(`UPDATE passwordHistorySettings SET recordingSince = NULL; ${DROP_ALL_DATES}`);
    else {
      database.exec(DROP_DATE_GUARDS);
      database.prepare(SAVE_SETTINGS).run(days, clocks.now());
      database.exec(DATE_GUARDS);
    }
    const settings = readSettings() as HistorySettings;
    return { ...settings, clock: startExpiryClock(database, settings.days, clocks) };
  });
  database.function('versionSavedAt', () => started.clock.savedAt());
  database.function('isThunderbirdUser', { deterministic: true }, (owner) => Number(isThunderbirdUser(String(owner))));
  database.exec(UPKEEP_TRIGGERS);
  if (days === undefined) return started;
  database.exec(RECORDING_TRIGGERS);
  const activity = createDeviceActivity(clocks.now);
  startDating(database, started.clock, activity);
  return { ...started, activity };
}

const SAVE_SETTINGS = `INSERT INTO passwordHistorySettings VALUES (1, ?1, ?2)
  ON CONFLICT (id) DO UPDATE SET days = ?1, recordingSince = ifnull(recordingSince, ?2)`;

/** Catches up with a release that had no history, whose cleaner may also have removed wiped records. */
const CLOSE_GAPS = `
  UPDATE passwordHistories SET uid = NULL WHERE uid IN (SELECT uid FROM passwordHistoryGaps WHERE mustErase);
  UPDATE passwordHistorySettings SET recordingSince = NULL WHERE EXISTS (SELECT 1 FROM passwordHistoryGaps)
    OR EXISTS (SELECT 1 FROM passwordHistoryWipes WHERE number NOT IN (SELECT number FROM deletedCollections));
  DELETE FROM passwordHistoryWipes WHERE number NOT IN (SELECT number FROM deletedCollections)
    OR history IN (SELECT number FROM passwordHistories WHERE uid IS NULL);
  DELETE FROM passwordHistoryGaps;
  ${DROP_GAP_TRIGGERS}`;

/** @param source a table or view that has the columns of `passwordHistoryWipes` */
const insertVersion = (source: string) =>
  `${INSERT_VERSION}
   SELECT history, name = 'crypto', old.id, old.modified, replacedAt, savedAt,
     octet_length(old.payload) + ${RECORD_OVERHEAD_BYTES}, old.payload
   FROM ${source} WHERE number = old.collection AND old.payload <> ''
     AND (name = 'passwords' OR (old.id = 'keys' AND octet_length(old.payload) <= ${KEYS_BYTES_MAX}))`;

/** Needed as long as versions exist, even if no new ones are recorded. */
const UPKEEP_TRIGGERS = `
  CREATE TEMP TRIGGER countVersionAdded AFTER INSERT ON main.passwordVersions WHEN NOT new.isKeys BEGIN
    UPDATE passwordHistories SET bytes = bytes + new.bytes WHERE number = new.history;
  END;
  CREATE TEMP TRIGGER countVersionDeleted AFTER DELETE ON main.passwordVersions BEGIN
    UPDATE passwordHistories SET bytes = bytes - iif(old.isKeys, 0, old.bytes),
      completeSince = max(completeSince, old.replacedAt + 1) WHERE number = old.history;
  END;
  CREATE TEMP TRIGGER keepWiped AFTER DELETE ON main.records
  WHEN old.expires IS NULL AND EXISTS (SELECT 1 FROM passwordHistoryWipes WHERE number = old.collection) BEGIN
    ${insertVersion('passwordHistoryWipes')};
  END;
  CREATE TEMP TRIGGER finishWipe AFTER DELETE ON main.deletedCollections BEGIN
    DELETE FROM passwordHistoryWipes WHERE number = old.number;
  END`;

const isRecorded = (collection: string) => `EXISTS (SELECT 1 FROM recordedCollections WHERE number = ${collection})`;
const ensureHistory = (collection: string) =>
  `INSERT INTO passwordHistories (uid) SELECT uid FROM recordedCollections WHERE number = ${collection} AND history IS NULL`;

/**
 * Thunderbird's data is left out, because its user could neither see nor erase those versions. A user's timestamp is that
 * of the running write, also while a batch is applied.
 *
 * Records with a ttl are meant to disappear. They are ruled out first, which keeps uploads of tabs and history cheap.
 * Giving a password a ttl counts as deleting it.
 */
const RECORDING_TRIGGERS = `
  CREATE TEMP VIEW recordedCollections AS
    SELECT number, uid, owner, name, users.modified AS replacedAt, versionSavedAt() AS savedAt,
      (SELECT number FROM passwordHistories WHERE passwordHistories.uid = collections.uid) AS history
    FROM collections CROSS JOIN users USING (uid) CROSS JOIN owners USING (uid)
    WHERE name IN ('passwords', 'crypto') AND NOT isThunderbirdUser(owner)
      AND NOT EXISTS (SELECT 1 FROM passwordHistoryAccounts AS account WHERE account.owner = owners.owner AND NOT isEnabled);
  CREATE TEMP TRIGGER keepReplaced AFTER UPDATE OF payload ON main.records
  WHEN old.expires IS NULL AND ${isRecorded('old.collection')}
    AND (new.payload IS NOT old.payload OR new.expires IS NOT NULL) BEGIN
    ${ensureHistory('old.collection')};
    ${insertVersion('recordedCollections')};
  END;
  CREATE TEMP TRIGGER keepDeleted AFTER DELETE ON main.records
  WHEN old.expires IS NULL AND ${isRecorded('old.collection')} BEGIN
    ${ensureHistory('old.collection')};
    ${insertVersion('recordedCollections')};
  END;
  CREATE TEMP TRIGGER startWipe BEFORE DELETE ON main.collections WHEN ${isRecorded('old.number')} BEGIN
    ${ensureHistory('old.number')};
    INSERT INTO passwordHistoryWipes (number, history, name, replacedAt, savedAt)
    SELECT number, history, name, replacedAt, savedAt FROM recordedCollections WHERE number = old.number;
  END`;
