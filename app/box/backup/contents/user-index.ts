/** Reads whom each Sync uid belongs to, so that a restore's plan can speak of people. */

import { join } from 'node:path';
import { ownerOf } from '../../../domain/assignments/token-payload.ts';
import { openSqlite } from '../../../storage/sql/dialect/sqlite.ts';
import type { Database } from '../../../storage/sql/schema.ts';
import { findLostLog } from '../../../storage/sqlite/damage.ts';
import { ACCOUNTS_FILE } from '../../data-folder/layout.ts';
import { hasLog, immutableUri } from './databases.ts';
import { hasAccountsInMysql, readUserList } from './user-list.ts';

export const PAGE_ROWS = 10_000;

export interface SyncUser {
  /** The account's uid, with a suffix for Thunderbird's data or a kept data set. */
  readonly owner: string;
  /** Whether the token server sends the owner's devices to this uid. */
  readonly isCurrent: boolean;
  /** The key that encrypts the uid's data. Undefined if it is not recorded. */
  readonly key: { readonly clientState: string; readonly changedAt: number } | undefined;
}

interface Account {
  /** Undefined once the account is deleted. */
  readonly address: string | undefined;
  /** When a password reset last replaced the key, or 0. */
  readonly resetAt: number;
}

/** The users of one accounts database. */
export interface UserIndex {
  /** By Sync uid. */
  readonly users: ReadonlyMap<number, SyncUser>;
  /** By account uid. External accounts have no entry. */
  readonly accounts: ReadonlyMap<string, Account>;
}

export const EMPTY_USER_INDEX: UserIndex = { users: new Map(), accounts: new Map() };

/** @param folder a data folder, or an unpacked backup. Missing or damaged accounts must not prevent a restore. */
export async function readFolderUserIndex(folder: string): Promise<UserIndex> {
  try {
    if (hasAccountsInMysql(folder)) return await readListedUserIndex(folder);
    const file = join(folder, ACCOUNTS_FILE);
    const readsLog = hasLog(file) && (await findLostLog(file)) === undefined;
    const { database, close } = openSqlite({ file: readsLog ? file : immutableUri(file), readOnly: true });
    return await readUserIndex(database).finally(close);
  } catch {
    return EMPTY_USER_INDEX;
  }
}

export async function readUserIndex(database: Database): Promise<UserIndex> {
  const users = new Map<number, SyncUser>();
  const selectUsers = database
    .selectFrom('users')
    .select(['uid', 'email', 'client_state', 'created_at', 'replaced_at', 'nodeid', 'keys_changed_at'])
    .orderBy('uid')
    .limit(PAGE_ROWS);
  for await (const row of paged(-1, (last: number) => selectUsers.where('uid', '>', last).execute())) {
    const key = { clientState: row.client_state, changedAt: Number(row.keys_changed_at ?? row.created_at) };
    users.set(row.uid, { owner: ownerOf(row.email), isCurrent: row.replaced_at === null && row.nodeid !== 0, key });
  }
  const accounts = new Map<string, Account>();
  const selectAccounts = database
    .selectFrom('accounts')
    .select(['uid', 'email', 'deadAt', 'createdAt', 'keysChangedAt'])
    .orderBy('uid')
    .limit(PAGE_ROWS);
  for await (const row of paged('', (last: string) => selectAccounts.where('uid', '>', last).execute())) {
    const resetAt = row.keysChangedAt > row.createdAt ? row.keysChangedAt : 0;
    accounts.set(row.uid, { address: row.deadAt === null ? row.email : undefined, resetAt });
  }
  return { users, accounts };
}

/** Yields the rows of a query that is ordered by uid, one page at a time. */
export async function* paged<Uid, Row extends { readonly uid: Uid }>(
  start: NoInfer<Uid>,
  readAfter: (uid: Uid) => Promise<readonly Row[]>,
): AsyncGenerator<Row> {
  for (let last = start; ;) {
    const page = await readAfter(last);
    yield* page;
    const next = page.at(-1)?.uid ?? last;
    // A damaged table may be out of order.
    if (next <= last) return;
    last = next;
  }
}

/** The list is ordered by uid, and an owner's latest uid is the current one. */
async function readListedUserIndex(folder: string): Promise<UserIndex> {
  const { owners } = await readUserList(folder);
  const latestUids = new Map(owners.map(([uid, owner]) => [owner, uid]));
  const users = owners.map(
    ([uid, owner]) => [uid, { owner, isCurrent: latestUids.get(owner) === uid, key: undefined }] as const,
  );
  return { ...EMPTY_USER_INDEX, users: new Map(users) };
}
