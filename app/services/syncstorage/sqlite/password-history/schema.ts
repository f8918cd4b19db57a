/** The tables of the password history. */

/**
 * Not a migration, so that older releases still open the file. Times are in hundredths of a second since the epoch.
 *
 * - `passwordHistories` has a row for each uid with versions. Erasing sets `uid` to NULL, and the cleaner does the rest.
 * - `passwordVersions.replacedAt` is the timestamp of the write, which can be ahead of the clock. Expiry therefore uses
 *   `savedAt`. `isKeys` marks an earlier `crypto/keys`.
 * - `passwordHistoryWipes` lists the deleted collections whose records become versions as the cleaner removes them.
 * - `passwordHistoryKeyIds` has the `fxa_kid` of the tokens that wrote each uid's versions.
 * - `passwordHistoryAccounts` is keyed by owner, so that it outlives a uid.
 * - `passwordDates` is keyed by owner too. `refilledAt` is the timestamp of the last refill that could use the date.
 * - `passwordHistorySettings` has a row once the history has been on. `recordingSince` is NULL while it is off.
 * - `passwordHistoryClock` has the last reading of the clock in `expiry-clock.ts`. An outdated one only delays expiry.
 * - `passwordHistoryGaps` lists the uids that a release without a history has changed. `mustErase` marks a deletion.
 */
export const PASSWORD_HISTORY_TABLES = `
  CREATE TABLE IF NOT EXISTS passwordHistories (
    number INTEGER PRIMARY KEY, uid INTEGER UNIQUE, bytes INTEGER NOT NULL DEFAULT 0,
    completeSince INTEGER NOT NULL DEFAULT 0
  ) STRICT;
  CREATE TABLE IF NOT EXISTS passwordVersions (
    history INTEGER NOT NULL, isKeys INTEGER NOT NULL, id TEXT NOT NULL, modified INTEGER NOT NULL,
    replacedAt INTEGER NOT NULL, savedAt INTEGER NOT NULL, bytes INTEGER NOT NULL, payload TEXT NOT NULL
  ) STRICT;
  CREATE INDEX IF NOT EXISTS passwordVersionsByTime ON passwordVersions (history, isKeys, replacedAt);
  CREATE INDEX IF NOT EXISTS passwordVersionsByLogin ON passwordVersions (history, isKeys, id, replacedAt);
  CREATE INDEX IF NOT EXISTS passwordVersionsByAge ON passwordVersions (isKeys, savedAt);
  CREATE TABLE IF NOT EXISTS passwordHistoryWipes (
    number INTEGER PRIMARY KEY, history INTEGER NOT NULL, name TEXT NOT NULL, replacedAt INTEGER NOT NULL,
    savedAt INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE IF NOT EXISTS passwordHistoryKeyIds (uid INTEGER PRIMARY KEY, keyId TEXT NOT NULL) STRICT;
  CREATE TABLE IF NOT EXISTS passwordHistoryAccounts (
    owner TEXT PRIMARY KEY, isEnabled INTEGER NOT NULL DEFAULT 1, erasedAt INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE IF NOT EXISTS passwordDates (
    owner TEXT NOT NULL, id TEXT NOT NULL, date INTEGER NOT NULL, savedAt INTEGER NOT NULL, refilledAt INTEGER,
    PRIMARY KEY (owner, id)
  ) STRICT, WITHOUT ROWID;
  CREATE INDEX IF NOT EXISTS passwordDatesByAge ON passwordDates (savedAt);
  CREATE TABLE IF NOT EXISTS passwordHistorySettings (
    id INTEGER PRIMARY KEY, days INTEGER NOT NULL, recordingSince INTEGER
  ) STRICT;
  CREATE TABLE IF NOT EXISTS passwordHistoryClock (
    id INTEGER PRIMARY KEY, systemAt INTEGER NOT NULL, steadyAt INTEGER NOT NULL, bootId TEXT NOT NULL,
    uptimeMs INTEGER NOT NULL, lagSince INTEGER NOT NULL, lagMs INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE IF NOT EXISTS passwordHistoryGaps (uid INTEGER PRIMARY KEY, mustErase INTEGER NOT NULL) STRICT`;

/** Firefox's `crypto/keys` has about 400 bytes. The limit bounds the response with all of a user's earlier keys. */
export const KEYS_BYTES_MAX = 8192;

export const INSERT_VERSION =
  'INSERT INTO passwordVersions (history, isKeys, id, modified, replacedAt, savedAt, bytes, payload)';

/** Version 0.10.0 creates these permanent triggers at each start. They would note this release's writes as gaps. */
export const DROP_GAP_TRIGGERS = `
  DROP TRIGGER IF EXISTS main.noteDeletedCollection;
  DROP TRIGGER IF EXISTS main.noteEmptyStorage;
  DROP TRIGGER IF EXISTS main.noteChangedCollection`;

/** Drops the dates (see dates.ts) of the owner that is bound to it. */
export const DROP_OWNER_DATES = 'DELETE FROM main.passwordDates WHERE owner = ?';
export const DROP_ALL_DATES = 'DELETE FROM main.passwordDates';

/**
 * A date that misses a write lets an outdated password win. Every start and every restore of 0.10.0 writes the settings,
 * and these permanent triggers then drop the dates.
 */
export const DATE_GUARDS = `
  CREATE TRIGGER dropDatesAtChangedSettings AFTER UPDATE ON passwordHistorySettings BEGIN DELETE FROM passwordDates; END;
  CREATE TRIGGER dropDatesAtDeletedSettings AFTER DELETE ON passwordHistorySettings BEGIN DELETE FROM passwordDates; END`;
export const DROP_DATE_GUARDS = `
  DROP TRIGGER IF EXISTS main.dropDatesAtChangedSettings;
  DROP TRIGGER IF EXISTS main.dropDatesAtDeletedSettings`;

/**
 * Erases everyone's history in one statement per table. The users' off switches stay. `DATE_GUARDS` drop the dates, so
 * this also works on a file of 0.10.0, which lacks their table.
 */
export const ERASE_ALL_HISTORIES = `
  ${DROP_GAP_TRIGGERS};
  DELETE FROM main.passwordVersions;
  DELETE FROM main.passwordHistoryWipes;
  DELETE FROM main.passwordHistories;
  DELETE FROM main.passwordHistoryKeyIds;
  DELETE FROM main.passwordHistorySettings;
  DELETE FROM main.passwordHistoryGaps;
  ${DROP_DATE_GUARDS}`;
