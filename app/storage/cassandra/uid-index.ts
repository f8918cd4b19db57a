/**
 * The uid-to-email index (`account_emails`). Writes are ordered so that a crash can at worst leave an account without
 * its index entry.
 */

import type { Hex } from '../../domain/accounts/hex.ts';
import type { AccountKey } from '../ports.ts';
import { readRow } from './claims.ts';
import type { CassandraClient, Row } from './client.ts';
import { numberOf, textOf } from './columns.ts';
import { NO_EXPIRY_SECONDS, PENDING_ENTRY_SECONDS, REVOCATION_SECONDS } from './lifetimes.ts';
import { STATEMENTS } from './statements.ts';

type Writer = Pick<CassandraClient, 'read' | 'write' | 'timestamp'>;

/** Call before the account row is written. The entry has a TTL, so it expires if the account is never created. */
export function writePendingEntry(client: Writer, account: AccountKey): Promise<void> {
  return writeEntry(client, account, { seconds: PENDING_ENTRY_SECONDS });
}

/** Call after the account row is written, and before the change is acknowledged. */
export function writePermanentEntry(client: Writer, account: AccountKey): Promise<void> {
  return writeEntry(client, account, { seconds: NO_EXPIRY_SECONDS });
}

/**
 * Call after the account is deleted. Clears the email, and marks the uid as deleted for as long as the account's tokens
 * may be presented.
 */
export function writeDeletedEntry(client: Writer, { uid }: Pick<AccountKey, 'uid'>): Promise<void> {
  return writeEntry(client, { uid, normalizedEmail: '' }, { seconds: REVOCATION_SECONDS });
}

/**
 * Rewrites an account's index entry if it is missing or has a TTL.
 * @returns whether the entry needed repair.
 */
export async function repairEntry(client: Writer, account: AccountKey): Promise<boolean> {
  const row = await readRow(client, STATEMENTS.readEmailEntry, { uid: account.uid });
  if (textOf(row, 'normalized_email') !== '' && row?.['seconds_left'] === null) return false;
  await writeEntry(client, account, { seconds: NO_EXPIRY_SECONDS, after: numberOf(row, 'written_at') });
  return true;
}

/** A stored index entry that has an email. */
export interface StoredEntry extends AccountKey {
  readonly writtenAt: number;
}

/**
 * Reads the entry in a row. Returns undefined if the email was cleared, or the entry is pending (the account is still
 * being created).
 */
export function toPermanentEntry(row: Row): StoredEntry | undefined {
  const normalizedEmail = textOf(row, 'normalized_email');
  const { seconds_left: secondsLeft } = row;
  // Only a short TTL marks a pending entry. An entry with a long TTL belongs to an account that an older release
  // deleted without clearing the email address.
  const isPending = typeof secondsLeft === 'number' && secondsLeft <= PENDING_ENTRY_SECONDS;
  if (normalizedEmail === '' || isPending) return undefined;
  return { uid: textOf(row, 'uid'), normalizedEmail, writtenAt: numberOf(row, 'written_at') };
}

/** Clears the email in the entry of a deleted account. */
export function clearEntry(client: Writer, { uid, writtenAt: after }: StoredEntry): Promise<void> {
  return writeEntry(client, { uid, normalizedEmail: '' }, { seconds: REVOCATION_SECONDS, after });
}

function writeEntry(
  client: Writer,
  { uid, normalizedEmail }: { uid: Hex; normalizedEmail: string },
  { seconds, after }: { seconds: number; after?: number },
): Promise<void> {
  const entry = { uid, normalized_email: normalizedEmail };
  return client.write(STATEMENTS.writeEmailEntry, { ...entry, written_at: client.timestamp(after), seconds });
}
