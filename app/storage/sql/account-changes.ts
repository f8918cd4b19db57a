/**
 * The table in which a SQLite store notes its changed accounts, so that a box can copy them to its backup folder.
 * Triggers maintain it, whichever program writes. It is no migration, because the previous release would refuse the file.
 */

import { sql, type Transaction } from 'kysely';
import type { Database, Tables } from './schema.ts';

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

/** Estimates the number of the latest change in a database that lacks the table. A generation is a password's time. */
export const SELECT_LAST_UNNOTED_CHANGE = `SELECT max(at) AS number FROM (
  SELECT max(generation, ifnull(deadAt, 0)) AS at FROM accounts UNION ALL SELECT at FROM events WHERE kind <> 'login')`;
/** The uid of the row that stands for all changes from before the table. */
export const UNNOTED = '';

/** Creates the table and its triggers, unless they exist. */
export async function startNotingChanges(database: Database): Promise<void> {
  await sql.raw(TABLE).execute(database);
  if ((await database.selectFrom('accountChanges').select('number').limit(1).executeTakeFirst()) === undefined)
    await sql`INSERT INTO accountChanges SELECT number, ${UNNOTED} FROM (${sql.raw(SELECT_LAST_UNNOTED_CHANGE)})
      WHERE number IS NOT NULL`.execute(database);
  for (const [name, definition] of Object.entries(TRIGGERS))
    await sql.raw(`CREATE TRIGGER IF NOT EXISTS ${name} ${definition}`).execute(database);
}

/** Runs a transaction whose writes are nobody's change of an account, such as those of a restore. */
export function withoutNotingChanges(
  database: Database,
  write: (transaction: Transaction<Tables>) => Promise<void>,
): Promise<void> {
  return database.transaction().execute(async (transaction) => {
    for (const name of Object.keys(TRIGGERS)) await sql.raw(`DROP TRIGGER IF EXISTS ${name}`).execute(transaction);
    await write(transaction);
    await startNotingChanges(transaction);
  });
}
