/**
 * Stores this storage node's public URLs ("addresses"). After the URL changes, former URLs are kept until all users
 * have been migrated to the current URL.
 */

import type { DatabaseSync } from 'node:sqlite';

/** Records the current address. @returns all addresses, with the current one last */
export function saveCurrentAddress(database: DatabaseSync, address: string): readonly string[] {
  database.prepare('INSERT OR REPLACE INTO addresses (address) VALUES (?)').run(address);
  return readAddresses(database);
}

/** @returns all addresses, with the most recent one last */
export function readAddresses(database: DatabaseSync): readonly string[] {
  return database
    .prepare('SELECT address FROM addresses ORDER BY rowid')
    .all()
    .map(({ address }) => String(address));
}

/**
 * Records the URL that the node is about to move to. The row gets the lowest rowid, so that it does not become the
 * current address yet.
 * @returns all addresses, with the current address last
 */
export function addPendingAddress(database: DatabaseSync, address: string): readonly string[] {
  database
    .prepare('INSERT OR IGNORE INTO addresses (rowid, address) SELECT ifnull(min(rowid), 1) - 1, ? FROM addresses')
    .run(address);
  return readAddresses(database);
}

/** Completes a move by deleting the former addresses, which other nodes may then reuse. */
export function deleteOtherAddresses(database: DatabaseSync, address: string): void {
  database.prepare('DELETE FROM addresses WHERE address <> ?').run(address);
}
