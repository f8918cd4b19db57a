/**
 * Stores this storage node's public addresses. Former addresses are kept until the box has migrated its users to the
 * current one.
 */

import type { DatabaseSync } from 'node:sqlite';

/** Records the current address. @returns all addresses, with the current one last */
export function rememberAddress(database: DatabaseSync, address: string): readonly string[] {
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

/** Records the target address of a move without making it current. @returns all addresses, with the current one last */
export function announceAddress(database: DatabaseSync, address: string): readonly string[] {
  database
    .prepare('INSERT OR IGNORE INTO addresses (rowid, address) SELECT ifnull(min(rowid), 1) - 1, ? FROM addresses')
    .run(address);
  return readAddresses(database);
}

/** Completes a move by deleting the former addresses, which other nodes may then reuse. */
export function forgetOtherAddresses(database: DatabaseSync, address: string): void {
  database.prepare('DELETE FROM addresses WHERE address <> ?').run(address);
}
