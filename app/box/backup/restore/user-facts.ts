/** Reads what user-plan.ts decides on. In the SQL, `main` is the backup and `present` is the data folder's database. */

import type { DatabaseSync } from 'node:sqlite';
import { isUnfinished, parseMetaGlobal } from '../../../services/syncstorage/lease/meta-global.ts';
import { parseChoice, readChoiceTimes } from './data-types.ts';
import { type HistoryFacts, NO_DATA, type UserData, type UserFacts } from './user-plan.ts';

type Schema = 'main' | 'present';

interface FactsOptions {
  /** The uids that have an account once the restore is complete. Undefined stands for all. */
  readonly assignedUids: readonly number[] | undefined;
  /** Whether `present` is attached. */
  readonly hasPresent: boolean;
  readonly isFolderNewer: boolean;
  /** Hundredths of a second since the epoch. */
  readonly now: number;
}

/** @returns the users of both databases, ordered by uid */
export function readUserFacts(database: DatabaseSync, options: FactsOptions): readonly UserFacts[] {
  const { hasPresent, isFolderNewer, now } = options;
  const assignedUids = options.assignedUids && new Set(options.assignedUids);
  const backup = readUserData(database, 'main');
  const present = hasPresent ? readUserData(database, 'present') : undefined;
  const passwordRows = hasPresent ? database.prepare(COMPARE_PASSWORDS).all(now, Number(isFolderNewer)) : [];
  const passwords = new Map(passwordRows.map((row) => [Number(row['uid']), row]));
  const histories = hasPresent ? readHistories(database) : undefined;
  const backupOwners = readOwners(database, 'main');
  const presentOwners = hasPresent ? readOwners(database, 'present') : undefined;
  const uids = new Set([...backup.keys(), ...(present?.keys() ?? []), ...(histories?.keys() ?? [])]);
  return [...uids]
    .sort((one, other) => one - other)
    .map((uid) => ({
      uid,
      isAssigned: assignedUids?.has(uid) ?? true,
      backup: backup.get(uid) ?? NO_DATA,
      present: present?.get(uid) ?? NO_DATA,
      newerPasswords: Number(passwords.get(uid)?.['newerPasswords'] ?? 0),
      hasSameKeys: passwords.get(uid)?.['hasSameKeys'] === 1,
      owners: { backup: backupOwners.get(uid), present: presentOwners?.get(uid) },
      history: histories?.get(uid),
    }));
}

function readOwners(database: DatabaseSync, schema: Schema): ReadonlyMap<number, string> {
  const rows = database.prepare(`SELECT uid, owner FROM ${schema}.owners`).all();
  return new Map(rows.map(({ uid, owner }) => [Number(uid), String(owner)]));
}

function readHistories(database: DatabaseSync): ReadonlyMap<number, HistoryFacts> {
  const select = database.prepare(`SELECT uid, mustErase,
      coalesce(presentAccount.isEnabled, mainAccount.isEnabled, 1) AS isEnabled,
      ifnull(mainAccount.erasedAt, 0) > ifnull(presentAccount.erasedAt, 0) AS isErasedInBackup
    FROM present.passwordHistories LEFT JOIN present.owners USING (uid) LEFT JOIN present.passwordHistoryGaps USING (uid)
    LEFT JOIN present.passwordHistoryAccounts AS presentAccount USING (owner)
    LEFT JOIN main.passwordHistoryAccounts AS mainAccount USING (owner) WHERE uid IS NOT NULL`);
  const histories = new Map<number, HistoryFacts>();
  for (const { uid, mustErase, isEnabled, isErasedInBackup } of select.iterate())
    histories.set(Number(uid), {
      isEnabled: isEnabled === 1,
      awaitsErasure: mustErase === 1,
      isErasedInBackup: isErasedInBackup === 1,
    });
  return histories;
}

/** Selects a record of the user `source.uid`. */
const payloadOf = (schema: Schema, collection: string, id: string) =>
  `(SELECT ifnull(payload, '') FROM ${schema}.collections JOIN ${schema}.records ON collection = number
    WHERE uid = source.uid AND name = '${collection}' AND id = '${id}')`;

function readUserData(database: DatabaseSync, schema: Schema): ReadonlyMap<number, UserData> {
  const hasRow = (table: string) => `EXISTS (SELECT 1 FROM ${schema}.${table} WHERE uid = source.uid)`;
  const select =
    database.prepare(`SELECT uid, ifnull(modified, 0) AS modified, ifnull(deletedAt, 0) AS deletedAt, emptiedAt,
      ${hasRow('collections')} AS hasData,
      ${hasRow('leases')} AS hasLease, ${payloadOf(schema, 'meta', 'syncids')} AS syncIds,
      ${payloadOf(schema, 'meta', 'global')} AS metaGlobal
    FROM (SELECT uid FROM ${schema}.collections UNION SELECT uid FROM ${schema}.dataDeletions) AS source
    LEFT JOIN ${schema}.users USING (uid) LEFT JOIN ${schema}.dataDeletions USING (uid)`);
  const choiceTimes = readChoiceTimes(database, schema);
  const users = new Map<number, UserData>();
  for (const { uid, modified, deletedAt, emptiedAt, hasData, hasLease, syncIds, metaGlobal } of select.iterate()) {
    const meta = metaGlobal === null ? undefined : parseMetaGlobal(String(metaGlobal));
    // The storage service reports such a record as missing once its lease has expired.
    const isAbandoned = meta !== undefined && isUnfinished(meta) && hasLease === 1 && syncIds === null;
    users.set(Number(uid), {
      modified: Number(modified),
      hasData: hasData === 1,
      isFirstSyncFinished: meta !== undefined && !isAbandoned,
      deletedAt: Number(deletedAt),
      isEmptySinceUpgrade: hasData === 0 && emptiedAt === modified,
      types: parseChoice(String(metaGlobal), String(syncIds), choiceTimes.get(Number(uid)) ?? 0),
    });
  }
  return users;
}

/**
 * Matches a present password `record` of the user `source.uid` that is newer than the backup's. A deleted password is an
 * encrypted record like any other. One that has expired at the time `?1` counts as absent. Unless the folder is known
 * to be newer (`?2`), the record must be later than the user's last write in the backup, which may have wiped it.
 */
export const IS_NEWER_PASSWORD = `(record.expires IS NULL OR record.expires > ?1) AND record.modified > ifnull((
  SELECT restored.modified FROM main.collections JOIN main.records AS restored ON collection = number
  WHERE uid = source.uid AND name = 'passwords' AND id = record.id), -1)
  AND (?2 OR record.modified > (SELECT modified FROM main.users WHERE uid = source.uid))`;

const COMPARE_PASSWORDS = `SELECT uid,
    ${payloadOf('main', 'crypto', 'keys')} = ${payloadOf('present', 'crypto', 'keys')} AS hasSameKeys,
    (SELECT count(*) FROM present.records AS record WHERE record.collection = source.number AND ${IS_NEWER_PASSWORD}) AS newerPasswords
  FROM present.collections AS source WHERE name = 'passwords'`;
