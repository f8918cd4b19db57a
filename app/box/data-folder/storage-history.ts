/**
 * Reads from the databases of a box (the single-host deployment) where users' Sync data is stored. This runs before any
 * service starts, and works with the schema of any release.
 */

import { existsSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { parseAccountUser } from '../../domain/assignments/account-users.ts';
import type { NodeSecrets } from '../../domain/assignments/node-secrets.ts';
import { readAddresses } from '../../services/syncstorage/sqlite/addresses.ts';
import type { DataActivity } from '../../storage/move-users.ts';
import type { DataFolder } from './data-folder.ts';

/** SQLite's busy timeout. A process left over from a killed run may still hold a lock. */
const BUSY_TIMEOUT_MS = 5000;

export interface StorageHistory {
  /** The secrets of the known storage nodes. */
  readonly nodeSecrets: NodeSecrets;
  /** Whether the built-in storage service has run before. */
  readonly hasRecords: boolean;
  /** The URLs that the built-in storage service has had, oldest first. */
  readonly addresses: readonly string[];
  /** The number of users of each storage node, by the node's URL. */
  readonly usersByNode: ReadonlyMap<string, number>;
}

export function readStorageHistory(
  { recordsFile, sqliteFile }: Pick<DataFolder, 'recordsFile' | 'sqliteFile'>,
  nodeSecrets: NodeSecrets,
): StorageHistory {
  return {
    nodeSecrets,
    hasRecords: existsSync(recordsFile),
    addresses: readBuiltInNodeUrls(recordsFile),
    usersByNode: new Map(tryRead(sqliteFile, readUserCounts)),
  };
}

/** Returns the URLs that the built-in storage service has had, oldest first. */
export function readBuiltInNodeUrls(recordsFile: string): readonly string[] {
  return tryRead(recordsFile, readAddresses) ?? [];
}

/** Returns the highest uid that has ever stored data in the built-in storage service, or 0. */
export function readHighestUid(recordsFile: string): number {
  const read = (database: DatabaseSync) => database.prepare('SELECT max(uid) AS uid FROM users').get()?.['uid'];
  return Number(tryRead(recordsFile, read) ?? 0);
}

/**
 * Whether any Sync user id (UID@HOST) has a host other than `host`, or names an inactive data set left by an earlier
 * URL change. Users of `foreignHosts` are ignored.
 */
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
  return tryRead(sqliteFile, read) ?? false;
}

/**
 * Returns whether a uid has records in the built-in storage service, and when user data was last written.
 * @throws SQLite errors. They are not swallowed, because the result determines which of a user's data sets stays
 * active.
 */
export function readActivity(recordsFile: string, uid: number): DataActivity {
  using database = new DatabaseSync(recordsFile, { readOnly: true, timeout: BUSY_TIMEOUT_MS });
  // Use the timestamps of the records. Collection timestamps do not show user activity, because a restore advances
  // them.
  const collections = database
    .prepare(
      'SELECT name, (SELECT max(modified) FROM records WHERE collection = number) AS at FROM collections WHERE uid = ?',
    )
    .all(uid)
    .filter(({ at }) => at !== null);
  // Exclude Sync's bookkeeping collections.
  const userDataCollections = collections.filter(({ name }) => !['meta', 'crypto', 'clients'].includes(String(name)));
  return {
    hasRecords: collections.length > 0,
    writtenAt: Math.max(0, ...userDataCollections.map(({ at }) => Number(at))),
  };
}

function readUserCounts(database: DatabaseSync): readonly (readonly [string, number])[] {
  const nodes = database.prepare('SELECT node, current_load AS users FROM nodes').all();
  return nodes.map(({ node, users }) => [String(node), Number(users)]);
}

/** @returns undefined if the file is missing or corrupt. The service that owns the file reports that error. */
function tryRead<Value>(file: string, read: (database: DatabaseSync) => Value): Value | undefined {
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
