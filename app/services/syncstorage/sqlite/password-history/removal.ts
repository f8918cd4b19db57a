/** Removes versions and dates from the password history: by erasure, by age, and beyond a user's limits. */

import type { DatabaseSync, SQLInputValue } from 'node:sqlite';
import { INTERNAL_LIMITS } from '../../limits.ts';
import type { Caller } from '../../ports.ts';
import { inTransaction, rowsForOneStep, STEP_RECORDS, type Steps } from '../steps.ts';
import { createEviction, type VersionRow } from './eviction.ts';
import type { ExpiryClock } from './expiry-clock.ts';
import { DROP_OWNER_DATES } from './schema.ts';

const { passwordHistoryBytes, passwordHistoryKeys, passwordDates } = INTERNAL_LIMITS;

export interface HistoryRemoval {
  /** Erases the uid's history and key id, and leaves the versions to `clean`. It advances the account's `erasedAt`. */
  erase(uid: number): void;
  /** The same for a uid that its account has left, which says nothing about the account's current history. */
  discard(uid: number): void;
  /**
   * Erases the uid's history unless it was written under the caller's key. Call it before versions are listed or made.
   * A new key normally comes with a new uid, but a stolen device can keep the old uid after a password reset.
   */
  eraseIfKeyChanged(caller: Caller): void;
  /** Erases the owner's dates and the histories of all their uids, keeps their key ids, and saves the owner's off switch. */
  eraseAccount(owner: string, isEnabled: boolean): void;
  /** Deletes the owner's off switch and dates, and any key id of the owner's uids. */
  forgetAccount(owner: string): void;
  /**
   * Call it before a device deletes only the `passwords` collection. Other devices may not notice that, and would then
   * miss the next upload's backdated records.
   */
  dropDatesIfPasswordsExist(uid: number): void;
  /** Evicts the user's versions and dates until the limits are met. */
  trim(uid: number): Steps;
  /** Runs one cleanup step. @returns whether more work may remain */
  clean(): boolean;
}

interface HistoryRow {
  readonly number: number;
  readonly bytes: number;
}

/**
 * @param clock undefined if the file has no password history
 * @param now hundredths of a second since the epoch
 */
export function createHistoryRemoval(
  database: DatabaseSync,
  clock: ExpiryClock | undefined,
  now: () => number,
): HistoryRemoval {
  const eviction = createEviction(database);
  const prepareSelection = (where: string, offset = 0) => {
    const select = database.prepare(
      `SELECT rowid AS row, bytes FROM passwordVersions AS version WHERE ${where} LIMIT ${STEP_RECORDS} OFFSET ${offset}`,
    );
    return (value: SQLInputValue) => rowsForOneStep(select.all(value) as unknown as readonly VersionRow[]);
  };
  const selectVersions = prepareSelection('history = ?');
  const selectExcessKeys = prepareSelection('history = ? AND isKeys = 1 ORDER BY replacedAt DESC', passwordHistoryKeys);
  const selectExpired = prepareSelection('isKeys = 0 AND savedAt <= ?');
  // A password that was uploaded before the keys were replaced may need them, even if it was deleted much later.
  const selectExpiredKeys = prepareSelection(`isKeys = 1 AND savedAt <= ? AND NOT EXISTS (
    SELECT 1 FROM passwordVersions WHERE history = version.history AND isKeys = 0 AND modified <= version.replacedAt)`);
  const deleteVersion = database.prepare('DELETE FROM passwordVersions WHERE rowid = ?');
  const findHistory = database.prepare('SELECT number, bytes FROM passwordHistories WHERE uid = ?');
  const findOversized = database.prepare(
    `SELECT number, bytes FROM passwordHistories WHERE bytes > ${passwordHistoryBytes} LIMIT 1`,
  );
  const findErased = database.prepare('SELECT number FROM passwordHistories WHERE uid IS NULL LIMIT 1');
  const selectOwned = database.prepare('SELECT number FROM owners JOIN passwordHistories USING (uid) WHERE owner = ?');
  const detachHistory = database.prepare('UPDATE passwordHistories SET uid = NULL WHERE number = ?');
  const deleteWipes = database.prepare('DELETE FROM passwordHistoryWipes WHERE history = ?');
  const deleteHistory = database.prepare('DELETE FROM passwordHistories WHERE number = ?');
  const noteErasure = database.prepare(
    `INSERT INTO passwordHistoryAccounts (owner, erasedAt) SELECT owner, ?2 FROM owners WHERE uid = ?1
     ON CONFLICT (owner) DO UPDATE SET erasedAt = ?2`,
  );
  const saveAccount = database.prepare('INSERT OR REPLACE INTO passwordHistoryAccounts VALUES (?, ?, ?)');
  const selectKeyId = database.prepare('SELECT keyId FROM passwordHistoryKeyIds WHERE uid = ?');
  const saveKeyId = database.prepare('INSERT OR REPLACE INTO passwordHistoryKeyIds VALUES (?, ?)');
  const deleteKeyId = database.prepare('DELETE FROM passwordHistoryKeyIds WHERE uid = ?');
  const deleteOwnedKeyIds = database.prepare(
    'DELETE FROM passwordHistoryKeyIds WHERE uid IN (SELECT uid FROM owners WHERE owner = ?)',
  );
  const deleteAccount = database.prepare('DELETE FROM passwordHistoryAccounts WHERE owner = ?');
  const dropDates = database.prepare(DROP_OWNER_DATES);
  const findOwnerOfPasswords = database.prepare(
    "SELECT owner FROM collections JOIN owners USING (uid) WHERE uid = ? AND name = 'passwords'",
  );
  const prepareDateRemoval = (where: string, offset = 0) => {
    const selection = `SELECT owner, id FROM passwordDates WHERE ${where} LIMIT ${STEP_RECORDS} OFFSET ${offset}`;
    const select = database.prepare(selection);
    const deleteDates = database.prepare(`DELETE FROM passwordDates WHERE (owner, id) IN (${selection})`);
    // Nearly always there are none, and the query takes no write lock.
    return (value: number) => select.get(value) !== undefined && deleteDates.run(value).changes > 0;
  };
  const removeExcessDates = prepareDateRemoval('owner = (SELECT owner FROM owners WHERE uid = ?)', passwordDates);
  const removeExpiredDates = prepareDateRemoval('savedAt <= ?');

  const historyOf = (uid: number) => findHistory.get(uid) as HistoryRow | undefined;
  /** @returns whether there were any rows */
  const remove = (rows: readonly VersionRow[]) => {
    for (const { row } of rows) deleteVersion.run(row);
    return rows.length > 0;
  };
  /** @returns whether more work may remain */
  const trimOneStep = (history: HistoryRow | undefined): boolean => {
    if (history === undefined) return false;
    let excessBytes = history.bytes - passwordHistoryBytes;
    if (excessBytes <= 0) {
      const keys = selectExcessKeys(history.number);
      return keys.length > 0 && inTransaction(database, () => remove(keys));
    }
    const candidates = eviction.nextCandidates(history.number);
    if (candidates === 'searching') return true;
    const rows = rowsForOneStep(candidates).filter(({ bytes }) => {
      const isExcess = excessBytes > 0;
      excessBytes -= bytes;
      return isExcess;
    });
    return inTransaction(database, () => remove(rows));
  };
  const detach = (history: number) => {
    deleteWipes.run(history);
    detachHistory.run(history);
  };
  const cleanAnyErased = () => {
    const history = findErased.get()?.['number'];
    if (history === undefined) return false;
    // The history's row goes last, so that no other user gets its number while it has versions.
    if (remove(selectVersions(history))) return true;
    deleteHistory.run(history);
    eviction.forget(Number(history));
    return true;
  };
  const eraseUid = (uid: number, isCurrentHistory: boolean) => {
    const history = historyOf(uid);
    if (history === undefined && selectKeyId.get(uid) === undefined) return;
    inTransaction(database, () => {
      deleteKeyId.run(uid);
      if (history === undefined) return;
      detach(history.number);
      if (isCurrentHistory) noteErasure.run(uid, now());
    });
  };

  return {
    erase: (uid) => eraseUid(uid, true),
    discard: (uid) => eraseUid(uid, false),
    eraseIfKeyChanged: ({ uid, keyId }) => {
      if (clock === undefined || keyId === undefined || selectKeyId.get(uid)?.['keyId'] === keyId) return;
      inTransaction(database, () => {
        eraseUid(uid, true);
        saveKeyId.run(uid, keyId);
      });
    },
    eraseAccount: (owner, isEnabled) =>
      inTransaction(database, () => {
        for (const { number } of selectOwned.all(owner)) detach(Number(number));
        dropDates.run(owner);
        saveAccount.run(owner, Number(isEnabled), now());
      }),
    forgetAccount: (owner) =>
      inTransaction(database, () => {
        deleteAccount.run(owner);
        deleteOwnedKeyIds.run(owner);
        dropDates.run(owner);
      }),
    dropDatesIfPasswordsExist: (uid) => {
      const owner = findOwnerOfPasswords.get(uid)?.['owner'];
      if (owner !== undefined) dropDates.run(owner);
    },
    *trim(uid) {
      while (trimOneStep(historyOf(uid)) || removeExcessDates(uid)) yield;
    },
    clean: () =>
      clock !== undefined &&
      inTransaction(database, () => {
        clock.tick();
        const cutoff = clock.cutoff();
        return [
          cleanAnyErased(),
          trimOneStep(findOversized.get() as HistoryRow | undefined),
          remove(selectExpired(cutoff)) || remove(selectExpiredKeys(cutoff)),
          removeExpiredDates(cutoff),
        ].includes(true);
      }),
  };
}
