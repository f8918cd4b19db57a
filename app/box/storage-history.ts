/** Reads where users' Sync data is stored, before any service starts. Works with the databases of any release. */

import { existsSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { parseAccountUser } from '../domain/assignments/account-users.ts';
import type { NodeSecrets } from '../domain/assignments/node-secrets.ts';
import { readAddresses } from '../services/syncstorage/store/addresses.ts';
import type { DataActivity } from '../storage/move-users.ts';
import type { DataFolder } from './data-folder.ts';

/** A child process of a killed box may still hold a database lock. */
const BUSY_TIMEOUT_MS = 5000;

export interface StorageHistory {
  /** The secrets of the known storage nodes. */
  readonly nodeSecrets: NodeSecrets;
  /** Whether the built-in storage service has run before. */
  readonly hasRecords: boolean;
  /** The past addresses of the built-in storage service, oldest first. */
  readonly addresses: readonly string[];
  /** The number of users per storage node. */
  readonly people: ReadonlyMap<string, number>;
}

export function readStorageHistory(
  { recordsFile, sqliteFile }: Pick<DataFolder, 'recordsFile' | 'sqliteFile'>,
  nodeSecrets: NodeSecrets,
): StorageHistory {
  return {
    nodeSecrets,
    hasRecords: existsSync(recordsFile),
    addresses: readOwnAddresses(recordsFile),
    people: new Map(readFrom(sqliteFile, readUserCounts)),
  };
}

/** Returns the past addresses of the built-in storage service, oldest first. */
export function readOwnAddresses(recordsFile: string): readonly string[] {
  return readFrom(recordsFile, readAddresses) ?? [];
}

/** Whether any account's token server user is stored under another host name or has a retained data set. */
export function hasUsersToMove(
  sqliteFile: string,
  { host, foreignHosts }: { readonly host: string; readonly foreignHosts: readonly string[] },
): boolean {
  const read = (database: DatabaseSync) => {
    for (const { email } of database.prepare('SELECT DISTINCT email FROM users').iterate()) {
      const user = parseAccountUser(String(email));
      if (user === undefined || foreignHosts.includes(user.host)) continue;
      if (user.host !== host || user.kept !== undefined) return true;
    }
    return false;
  };
  return readFrom(sqliteFile, read) ?? false;
}

/**
 * Summarizes a uid's data in the built-in storage service.
 * @throws SQLite errors, because guessing could deactivate a user's data
 */
export function readActivity(recordsFile: string, uid: number): DataActivity {
  using database = new DatabaseSync(recordsFile, { readOnly: true, timeout: BUSY_TIMEOUT_MS });
  // Use record timestamps, because a restore advances the collection timestamps.
  const collections = database
    .prepare(
      'SELECT name, (SELECT max(modified) FROM records WHERE collection = number) AS at FROM collections WHERE uid = ?',
    )
    .all(uid)
    .filter(({ at }) => at !== null);
  const ofUser = collections.filter(({ name }) => !['meta', 'crypto', 'clients'].includes(String(name)));
  return { hasRecords: collections.length > 0, writtenAt: Math.max(0, ...ofUser.map(({ at }) => Number(at))) };
}

function readUserCounts(database: DatabaseSync): readonly (readonly [string, number])[] {
  const nodes = database.prepare('SELECT node, current_load AS people FROM nodes').all();
  return nodes.map(({ node, people }) => [String(node), Number(people)]);
}

/** @returns undefined if the file is missing or corrupt. The service that owns the file reports that error. */
function readFrom<Value>(file: string, read: (database: DatabaseSync) => Value): Value | undefined {
  if (!existsSync(file)) return undefined;
  try {
    const database = new DatabaseSync(file, { readOnly: true, timeout: BUSY_TIMEOUT_MS });
    try {
      return read(database);
    } finally {
      database.close();
    }
  } catch {
    return undefined;
  }
}
