/**
 * Background scan of accounts and the uid-to-email index. It repairs writes that a crash interrupted, deletes expired
 * sign-ups, and purges long-deleted accounts.
 */

import { randomUUID } from 'node:crypto';
import { isExpiredSignUp } from '../../domain/accounts/sign-up-marks.ts';
import { StoreUnavailable } from '../errors.ts';
import type { AccountStore, PruneOptions } from '../ports.ts';
import { readRow } from './claims.ts';
import type { CassandraClient, Row } from './client.ts';
import { isDeletedOrReplaced, isLive, numberOf, textOf } from './columns.ts';
import { isPurgeable, purgeDeletedAccount } from './deleted-accounts.ts';
import { STATEMENTS } from './statements.ts';
import { clearEntry, repairEntry, toPermanentEntry } from './uid-index.ts';

type JanitorClient = Pick<CassandraClient, 'read' | 'write' | 'executeSerial' | 'timestamp'>;
/** Processes one row. @returns whether it wrote anything. */
type RowVisitor = (row: Row, now: number) => Promise<boolean>;

/** Maximum rows scanned per table and call. At one call a minute, a million accounts take three and a half days. */
const ROWS_MAX = 200;

/**
 * Creates the janitor. Each call scans the next page of accounts and index entries, and wraps around at the end.
 * @returns a function that resolves to the number of rows changed.
 */
export function createJanitor(
  client: JanitorClient,
  store: Pick<AccountStore, 'deleteAccount'>,
): (options: PruneOptions) => Promise<number> {
  const scans = [
    createScan(client, {
      firstPageCql: STATEMENTS.firstAccounts,
      nextPageCql: STATEMENTS.accountsAfter,
      key: 'normalized_email',
      visit: async (row, now) => (await deleteIfExpired(store, row, now)) || maintainAccount(client, row, now),
    }),
    createScan(client, {
      firstPageCql: STATEMENTS.firstEmailEntries,
      nextPageCql: STATEMENTS.emailEntriesAfter,
      key: 'uid',
      visit: (row) => maintainEntry(client, row),
    }),
  ];
  return async ({ now, rowsMax }) => {
    const limit = Math.min(ROWS_MAX, rowsMax);
    let changedRows = 0;
    for (const scan of scans) if (changedRows < limit) changedRows += await scan(now, limit - changedRows);
    return changedRows;
  };
}

interface TableScan {
  readonly firstPageCql: string;
  readonly nextPageCql: string;
  /** The partition key column. */
  readonly key: string;
  readonly visit: RowVisitor;
}

function createScan(client: JanitorClient, { firstPageCql, nextPageCql, key, visit }: TableScan) {
  // Start at a random token, so that processes cover different ranges and frequent restarts do not rescan the same
  // rows.
  let lastKey: string | undefined = randomUUID();
  return async (now: number, limit: number): Promise<number> => {
    const rows =
      lastKey === undefined
        ? await client.read(firstPageCql, { rows_max: limit })
        : await client.read(nextPageCql, { [key]: lastKey, rows_max: limit });
    let changedRows = 0;
    for (const row of rows) if (await visit(row, now)) changedRows += 1;
    lastKey = rows.length < limit ? undefined : textOf(rows.at(-1), key);
    return changedRows;
  };
}

async function deleteIfExpired(store: Pick<AccountStore, 'deleteAccount'>, row: Row, now: number): Promise<boolean> {
  const signUp = {
    verified: row['verified'] === true,
    createdAt: numberOf(row, 'created_at'),
    sealedEmailCode: textOf(row, 'sealed_email_code'),
  };
  if (!isLive(row) || !isExpiredSignUp(signUp, now)) return false;
  // The encrypted security record may hold an operator's lock, which a deletion would lift.
  if (textOf(row, 'sealed_security') !== '') return false;
  const account = { uid: textOf(row, 'uid'), normalizedEmail: textOf(row, 'normalized_email') };
  const deletion = { deadAt: now, onlyUnverified: true, events: [] };
  return skipIfUnavailable(async () => (await store.deleteAccount(account, deletion)) === 'deleted');
}

async function maintainAccount(client: JanitorClient, row: Row, now: number): Promise<boolean> {
  const normalizedEmail = textOf(row, 'normalized_email');
  const uid = textOf(row, 'uid');
  // Accounts always have a uid. Skip a malformed row, so that it cannot abort every scan.
  if (uid === '') return false;
  if (isLive(row)) return repairEntry(client, { uid, normalizedEmail });
  return isPurgeable(row, now) && skipIfUnavailable(() => purgeDeletedAccount(client, { normalizedEmail, now }));
}

/** Clears the email from an index entry whose account was deleted or never created. */
async function maintainEntry(client: JanitorClient, row: Row): Promise<boolean> {
  const entry = toPermanentEntry(row);
  if (entry === undefined) return false;
  const { uid, normalizedEmail } = entry;
  const key = { normalized_email: normalizedEmail };
  const localAccountRow = await readRow(client, STATEMENTS.readAccount, key);
  if (isLive(localAccountRow, uid)) return false;
  return skipIfUnavailable(async () => {
    const [accountRow] = isDeletedOrReplaced(localAccountRow, uid)
      ? [localAccountRow]
      : await client.read(STATEMENTS.readAccount, key, { confirmed: 'serial' });
    if (isLive(accountRow, uid)) return false;
    await clearEntry(client, entry);
    return true;
  });
}

/** Runs work that needs other regions. If they are unavailable, leaves it for a later scan. */
async function skipIfUnavailable(work: () => Promise<boolean>): Promise<boolean> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof StoreUnavailable) return false;
    throw error;
  }
}
