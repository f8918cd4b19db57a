/**
 * Lets the newer password win when a device refills an empty storage.
 *
 * Desktop Firefox keeps its own login only if it changed after the timestamp of the server's record, so a fresh upload
 * would beat every other device. A replaced login therefore gets a *date*, and a refill uses that as its timestamp.
 *
 * Firefox 153 counts a download of a changed password as a change. So a date must be later than the last time that
 * a device could have uploaded or downloaded an earlier version, and should be earlier than the latest change.
 *
 * Only the write that creates a storage's first `passwords` collection is backdated. No device can have read anything
 * from it yet, so none misses a record with `newer=`. Its keys are new too, so no restore mixes it with older records.
 */

import type { DatabaseSync } from 'node:sqlite';
import { DAY_MS } from '../../../../platform/durations.ts';
import { toSyncTime } from '../../times.ts';
import type { DeviceActivity } from './device-activity.ts';
import type { ExpiryClock } from './expiry-clock.ts';

/**
 * A date lies halfway between that time and the latest upload, which allows for wrong clocks and for a late
 * upload. A day covers a clock that is set to the wrong time zone.
 */
const MARGIN_MAX = toSyncTime(DAY_MS);

/** Call it after the recording triggers are installed, whose view and functions it uses. */
export function startDating(database: DatabaseSync, clock: ExpiryClock, activity: DeviceActivity): void {
  database.function('expiryCutoff', () => clock.cutoff());
  database.function('transferredAt', (owner, modified) => activity.transferredAt(String(owner), Number(modified)));
  database.function('downloadedAt', (owner) => activity.downloadedAt(String(owner)));
  database.exec(`${DATE_REPLACED}; ${START_REFILL}; ${DATE_ADDED}`);
}

/** It includes an expired old record, because a restore from the history marks a tombstone as expired. */
const DATE_REPLACED = `
  CREATE TEMP TRIGGER dateReplaced AFTER UPDATE OF payload ON main.records
  WHEN new.expires IS NULL AND EXISTS (SELECT 1 FROM collections WHERE number = new.collection AND name = 'passwords')
    AND new.payload IS NOT old.payload BEGIN
    INSERT INTO passwordDates (owner, id, date, savedAt)
    SELECT owner, new.id, earliest + max(0, min(${MARGIN_MAX}, (new.modified - earliest) / 2)), savedAt FROM (
      SELECT owner, savedAt, CAST(transferredAt(owner, old.modified) AS INTEGER) AS earliest
      FROM recordedCollections WHERE number = new.collection)
    WHERE true ON CONFLICT (owner, id) DO UPDATE SET date = excluded.date, savedAt = excluded.savedAt, refilledAt = NULL;
  END`;

/**
 * Marks the dates that the write may use. The mark is stored, because a batch is applied later, perhaps after a crash.
 *
 * - Without `meta`, the write is no refill. It comes from a device that has not noticed the wipe.
 * - A takeover or a restarted Firefox uses the dates again. That ends once a refill has been downloaded, because the
 *   device may have adopted an outdated password, which then looks new.
 */
const START_REFILL = `
  CREATE TEMP TRIGGER startRefill AFTER INSERT ON main.collections
  WHEN new.name = 'passwords' AND EXISTS (SELECT 1 FROM collections WHERE uid = new.uid AND name = 'meta') BEGIN
    UPDATE passwordDates SET refilledAt = new.modified
    WHERE owner = (SELECT owner FROM owners WHERE uid = new.uid) AND savedAt > (SELECT expiryCutoff())
      AND (refilledAt IS NULL OR refilledAt > downloadedAt(owner));
  END`;

const IS_DATE_OF_NEW_RECORD = `passwordDates.id = new.id AND owner = (
  SELECT owner FROM collections CROSS JOIN owners USING (uid) WHERE number = new.collection AND name = 'passwords')`;

/** Outside a refill, an added login may be a later version than its date allows for, so it loses that date. */
const DATE_ADDED = `
  CREATE TEMP TRIGGER dateAdded AFTER INSERT ON main.records
  WHEN new.expires IS NULL AND EXISTS (SELECT 1 FROM passwordDates WHERE ${IS_DATE_OF_NEW_RECORD}) BEGIN
    DELETE FROM passwordDates WHERE ${IS_DATE_OF_NEW_RECORD} AND refilledAt IS NOT new.modified;
    UPDATE records SET modified = min(modified, ifnull((SELECT date FROM passwordDates WHERE ${IS_DATE_OF_NEW_RECORD}), modified))
    WHERE rowid = new.rowid;
  END`;
