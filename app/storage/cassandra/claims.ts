/**
 * Reads an account's row, which is called a claim because it reserves the email address globally. The local region is
 * read first. An inconclusive result is confirmed by a cross-region read.
 */

import type { Hex } from '../../domain/accounts/hex.ts';
import { skippedSecondFactor } from '../../domain/accounts/security.ts';
import type { Requester } from '../ports.ts';
import type { CassandraClient, NamedValues, Row } from './client.ts';
import { isDeletedOrReplaced, isLive, numberOf, textOf } from './columns.ts';
import type { Confirmations } from './confirmation.ts';
import { STATEMENTS } from './statements.ts';

export interface ReadingContext {
  readonly client: Pick<CassandraClient, 'read'>;
  readonly confirmations: Confirmations;
}

/** Selects the columns to read. Only dbwriters need the encrypted ones. */
type Columns = 'readAccount' | 'readSealedAccount';

interface TokenOwner {
  readonly uid: Hex;
  readonly normalizedEmail: string;
  readonly generation: number;
  readonly passwordOnlyAt?: number | undefined;
}

/** Reads one row by key. Returns undefined if the row is missing or the key is empty. */
export async function readRow(
  client: Pick<CassandraClient, 'read'>,
  cql: string,
  keys: NamedValues,
): Promise<Row | undefined> {
  if (hasEmptyKey(keys)) return undefined;
  return (await client.read(cql, keys))[0];
}

/** Finds the claim of a live account by email. A miss is confirmed globally, unless `requester` is `unconfirmed`. */
export async function claimByEmail(
  context: ReadingContext,
  columns: Columns,
  { normalizedEmail, requester }: { normalizedEmail: string; requester: Requester | 'unconfirmed' },
): Promise<Row | undefined> {
  const row =
    requester === 'unconfirmed'
      ? await readRow(context.client, STATEMENTS[columns], { normalized_email: normalizedEmail })
      : await findClaim(context, columns, { normalizedEmail, requester, isFinal: (candidate) => isLive(candidate) });
  return isLive(row) ? row : undefined;
}

/** Finds the claim of a live account through the uid-to-email index. */
export async function claimByUid(
  context: ReadingContext,
  columns: Columns,
  { uid, requester }: { uid: Hex; requester: Requester },
): Promise<Row | undefined> {
  const indexEntry = await findRow(context, STATEMENTS.readEmailEntry, {
    keys: { uid },
    requester,
    isThere: (row) => row !== undefined,
  });
  const normalizedEmail = textOf(indexEntry, 'normalized_email');
  const isFinal = (row: Row | undefined) => isLive(row, uid) || isDeletedOrReplaced(row, uid);
  const row = await findClaim(context, columns, { normalizedEmail, requester, isFinal });
  return isLive(row, uid) ? row : undefined;
}

/**
 * Finds the claim of a token's account. The local row may be stale if it is missing, has another uid, or has an older
 * generation (password version) than the token. A cross-region read confirms these cases, unless the row records that
 * this account was deleted. A token that skipped the second factor has no account. That is confirmed too, because the
 * second factor may have been removed.
 */
export async function claimOfToken(
  context: ReadingContext,
  { uid, normalizedEmail, generation, passwordOnlyAt }: TokenOwner,
  requester: Requester,
): Promise<Row | undefined> {
  const acceptsToken = (row: Row | undefined) =>
    isLive(row, uid) && !skippedSecondFactor(passwordOnlyAt, numberOf(row, 'second_factor_at'));
  const isFinal = (row: Row | undefined) =>
    (acceptsToken(row) && numberOf(row, 'generation') >= generation) || isDeletedOrReplaced(row, uid);
  const row = await findClaim(context, 'readAccount', { normalizedEmail, requester, isFinal });
  return acceptsToken(row) ? row : undefined;
}

async function findClaim(
  { client, confirmations }: ReadingContext,
  columns: Columns,
  options: { normalizedEmail: string; requester: Requester; isFinal: (row: Row | undefined) => boolean },
): Promise<Row | undefined> {
  const { normalizedEmail, requester, isFinal } = options;
  if (normalizedEmail === '') return undefined;
  const key = { normalized_email: normalizedEmail };
  const row = await readRow(client, STATEMENTS[columns], key);
  if (isFinal(row)) return row;
  const [confirmed] = await confirmations.claims(STATEMENTS[columns], key, requester);
  return confirmed;
}

/** Reads a row in keyspace `picl`. A local miss is confirmed in all regions. */
export async function findRow(
  { client, confirmations }: ReadingContext,
  cql: string,
  options: { keys: NamedValues; requester: Requester; isThere: (row: Row | undefined) => boolean },
): Promise<Row | undefined> {
  const { keys, requester, isThere } = options;
  if (hasEmptyKey(keys)) return undefined;
  const row = await readRow(client, cql, keys);
  if (isThere(row)) return row;
  const [confirmed] = await confirmations.rows(cql, keys, requester);
  return confirmed;
}

function hasEmptyKey(keys: NamedValues): boolean {
  for (const name in keys) if (keys[name] === '') return true;
  return false;
}
