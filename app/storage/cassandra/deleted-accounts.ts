/**
 * Purges the rows of deleted accounts. Deleting an account leaves its row in place as a deletion marker. The marker
 * must eventually be removed too, because its key is the former user's email address.
 */

import type { CassandraClient, Row } from './client.ts';
import { numberOf } from './columns.ts';
import { DELETED_ACCOUNT_SECONDS } from './lifetimes.ts';
import { STATEMENTS } from './statements.ts';

/** Whether the account was deleted so long ago that no backup still contains it as live. */
export function isPurgeable(row: Row, now: number): boolean {
  return row['state'] === 'dead' && numberOf(row, 'ended_at') < now - DELETED_ACCOUNT_SECONDS * 1000;
}

/**
 * Purges the row of a long-deleted account. A read at ALL first repairs the deletion marker onto every replica, so that
 * none can resurrect the account. A replica that misses the purge can bring back only the marker, which is then purged
 * again.
 * @returns whether the row was removed; false if the email has a new account.
 * @throws StoreUnavailable if any replica does not respond.
 */
export async function purgeDeletedAccount(
  client: Pick<CassandraClient, 'read' | 'executeSerial'>,
  { normalizedEmail, now }: { readonly normalizedEmail: string; readonly now: number },
): Promise<boolean> {
  const key = { normalized_email: normalizedEmail };
  const [row] = await client.read(STATEMENTS.readWholeAccount, key, { confirmed: 'all' });
  if (row === undefined || !isPurgeable(row, now)) return false;
  const { applied } = await client.executeSerial(
    STATEMENTS.deleteDeadAccount,
    { ...key, seen_uid: row['uid'] },
    'global',
  );
  return applied;
}
