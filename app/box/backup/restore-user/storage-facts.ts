/** Reads what a Sync database records about its uids, for the decisions of `restore --user`. */

import { DatabaseSync } from 'node:sqlite';
import { readAddresses } from '../../../services/syncstorage/sqlite/addresses.ts';
import { openRecords } from '../../../services/syncstorage/sqlite/database.ts';

export interface StorageFacts {
  /** The node's URLs, with the current one last. */
  readonly addresses: readonly string[];
  readonly lastUid: number;
  readonly hasOtherOwner: (uid: number, owner: string) => boolean;
  readonly hasData: (uid: number) => boolean;
  readonly hasHistory: (uid: number) => boolean;
}

/** @param uri undefined stands for an empty database */
export function readStorageFacts(uri: string | undefined): StorageFacts {
  using database = uri === undefined ? openRecords(':memory:') : new DatabaseSync(uri, { readOnly: true });
  const readUids = (table: string) => {
    const rows = database.prepare(`SELECT DISTINCT uid FROM ${table}`).all();
    return new Set(rows.map(({ uid }) => uid));
  };
  const ownerRows = database.prepare('SELECT uid, owner FROM owners').all();
  const owners = new Map(ownerRows.map(({ uid, owner }) => [uid, owner]));
  const withData = readUids('collections');
  const withHistory = readUids('passwordHistories');
  const last = database.prepare('SELECT max(uid) AS uid FROM (SELECT uid FROM users UNION ALL SELECT uid FROM owners)');
  return {
    addresses: readAddresses(database),
    lastUid: Number(last.get()?.['uid'] ?? 0),
    hasOtherOwner: (uid, owner) => (owners.get(uid) ?? owner) !== owner,
    hasData: (uid) => withData.has(uid),
    hasHistory: (uid) => withHistory.has(uid),
  };
}
