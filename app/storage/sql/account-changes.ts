/**
 * The table in which a SQLite store notes its changed accounts, so that a box can copy them to its backup folder.
 * Triggers maintain it, whichever program writes. It is no migration, because the previous release would refuse the file.
 */

import { sql } from 'kysely';
import type { Database } from './schema.ts';

/**
 * An account has one row, whose number rises with each change. Numbers follow the clock in ms, so that a database that
 * has gone back in time does not use them again.
 */
const TABLE = 'CREATE TABLE IF NOT EXISTS accountChanges (number INTEGER PRIMARY KEY, uid TEXT NOT NULL UNIQUE) STRICT';
const NOTE_CHANGE = `INSERT INTO accountChanges VALUES (
    max(ifnull((SELECT max(number) FROM accountChanges), 0) + 1, CAST(unixepoch('subsec') * 1000 AS INTEGER)), new.uid)
  ON CONFLICT (uid) DO UPDATE SET number = excluded.number`;
const TRIGGERS = {
  noteNewAccount: `AFTER INSERT ON accounts BEGIN ${NOTE_CHANGE}; END`,
  noteChangedAccount: `AFTER UPDATE ON accounts BEGIN ${NOTE_CHANGE}; END`,
  noteSignOut: `AFTER UPDATE OF deadAt ON sessions BEGIN ${NOTE_CHANGE}; END`,
  // The highest number stays, because it shows how new the database is.
  forgetPrunedAccount: `AFTER DELETE ON accounts BEGIN
    DELETE FROM accountChanges WHERE uid = old.uid AND number < (SELECT max(number) FROM accountChanges); END`,
};

/** Creates the table and its triggers, unless they exist. */
export async function startNotingChanges(database: Database): Promise<void> {
  await sql.raw(TABLE).execute(database);
  for (const [name, definition] of Object.entries(TRIGGERS))
    await sql.raw(`CREATE TRIGGER IF NOT EXISTS ${name} ${definition}`).execute(database);
}

/** Runs writes that are nobody's change of an account, such as those of a restore. Call this in a transaction. */
export async function withoutNotingChanges(transaction: Database, write: () => Promise<void>): Promise<void> {
  for (const name of Object.keys(TRIGGERS)) await sql.raw(`DROP TRIGGER IF EXISTS ${name}`).execute(transaction);
  await write();
  await startNotingChanges(transaction);
}
