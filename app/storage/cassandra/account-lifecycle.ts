/**
 * Creates and deletes accounts on Cassandra. Each operation is one global LWT on the account's row, which is keyed by
 * email address.
 */

import { StoreUnavailable } from '../errors.ts';
import type { AccountKey, AccountStore } from '../ports.ts';
import type { SealedAccountRecord } from '../records.ts';
import { readRow } from './claims.ts';
import type { Row } from './client.ts';
import { hasEnded, isLive, NO_UID, newAccountValues, numberOf, textOf } from './columns.ts';
import { deleteAccountMessages } from './device-command-operations.ts';
import type { EventFeed } from './events.ts';
import type { ChangeState, Lwt, Statement } from './lwt.ts';
import { retryUntilDone, runLwt, type StoreContext } from './operation.ts';
import { STATEMENTS } from './statements.ts';
import { writeDeletedEntry, writePendingEntry, writePermanentEntry } from './uid-index.ts';

/** Maximum LWT attempts when concurrent writers keep changing the row. */
const MAX_ATTEMPTS = 5;

export function createAccountLifecycle(
  context: StoreContext,
  feed: EventFeed,
): Pick<AccountStore, 'createAccount' | 'deleteAccount'> {
  return {
    createAccount: (account, { events, replacesUid }) =>
      feed.withEvents('created', { account, events }, (deadline) =>
        createAccount(context, { account, replacesUid }, deadline),
      ),
    deleteAccount: (account, { events, ...options }) =>
      feed.withEvents('deleted', { account, events }, (deadline) =>
        deleteAccount(context, { account, ...options }, deadline),
      ),
  };
}

interface Creation {
  readonly account: SealedAccountRecord;
  readonly replacesUid: string | undefined;
}

async function createAccount(
  context: StoreContext,
  creation: Creation,
  deadline: number,
): Promise<'created' | 'email-taken'> {
  const { client } = context;
  const { account } = creation;
  const endedBy = context.newId();
  let row = await readRow(client, STATEMENTS.readAccount, keyOf(account));
  let isConfirmed = false;
  let hasEntry = false;
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    const change = creationStatement(row, creation, endedBy);
    if (change === undefined) {
      if (isConfirmed) return 'email-taken';
      row = await readConfirmed(context, account);
      isConfirmed = true;
      continue;
    }
    if (!hasEntry) await writePendingEntry(client, account);
    hasEntry = true;
    const result = await runLwt(context, creationLwt(row, account, change), deadline);
    if (result.outcome === 'done') {
      await retryUntilDone(context, () => finishCreation(context, creation), deadline);
      return 'created';
    }
    // A rejected LWT returns only the columns in its condition. For a new row that is just `state`, so read the full
    // row.
    row = result.row === undefined || 'uid' in result.row ? result.row : await readConfirmed(context, account);
    isConfirmed = true;
  }
  throw contentionError();
}

/**
 * Returns the statement that creates the account, given the existing row; undefined if that row must not be replaced.
 */
function creationStatement(
  row: Row | undefined,
  { account, replacesUid }: Creation,
  endedBy: string,
): Statement | undefined {
  const values = { ...newAccountValues(account), verified_by: NO_UID };
  if (isLive(row)) {
    if (replacesUid === undefined || row['uid'] !== replacesUid || row['verified'] === true) return undefined;
    return {
      cql: STATEMENTS.createAccountOverUnverified,
      values: {
        ...values,
        ended_uid: replacesUid,
        ended_by: endedBy,
        ended_at: account.createdAt,
        seen_uid: replacesUid,
      },
    };
  }
  // The account that should be replaced does not exist.
  if (replacesUid !== undefined) return undefined;
  return row?.['state'] === 'dead'
    ? { cql: STATEMENTS.createAccountOverDead, values: { ...values, seen_uid: row['uid'] } }
    : { cql: STATEMENTS.createAccount, values };
}

/**
 * After a timeout, `classify` determines from the row whether the LWT was applied (`mine`), can be retried
 * (`as-seen`) or lost a race (`moved`).
 */
function creationLwt(seen: Row | undefined, account: SealedAccountRecord, change: Statement): Lwt {
  const classify = (row: Row | undefined): ChangeState => {
    if (row?.['uid'] === account.uid || hasEnded(row, account.uid)) return 'mine';
    const isUnchanged =
      textOf(row, 'state') === textOf(seen, 'state') &&
      textOf(row, 'uid') === textOf(seen, 'uid') &&
      (row?.['verified'] === true) === (seen?.['verified'] === true);
    return isUnchanged ? 'as-seen' : 'moved';
  };
  return { scope: 'world', change, readBack: readBack(account), classify };
}

/** Updates the uid-to-email index after an account is created. */
async function finishCreation({ client }: StoreContext, { account, replacesUid }: Creation): Promise<void> {
  await Promise.all([
    writePermanentEntry(client, account),
    replacesUid === undefined ? undefined : writeDeletedEntry(client, { uid: replacesUid }),
  ]);
}

interface Deletion {
  readonly account: AccountKey;
  readonly deadAt: number;
  readonly onlyUnverified: boolean;
}

async function deleteAccount(
  context: StoreContext,
  deletion: Deletion,
  deadline: number,
): Promise<'deleted' | 'verified-account' | 'unknown-account'> {
  const { client, newId } = context;
  const { account, onlyUnverified } = deletion;
  const endedBy = newId();
  let row = await readRow(client, STATEMENTS.readAccount, keyOf(account));
  let isConfirmed = false;
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    if (!isLive(row, account.uid)) {
      if (isConfirmed || hasEnded(row, account.uid)) return 'unknown-account';
      row = await readConfirmed(context, account);
      isConfirmed = true;
      continue;
    }
    if (onlyUnverified && row['verified'] === true) return 'verified-account';
    const result = await runLwt(context, deletionLwt(row, deletion, endedBy), deadline);
    if (result.outcome === 'done') {
      await retryUntilDone(context, () => writeDeletedEntry(client, account), deadline);
      await deleteAccountMessages(client, account.uid);
      return 'deleted';
    }
    ({ row } = result);
    isConfirmed = true;
  }
  throw contentionError();
}

function deletionLwt(seen: Row, { account, deadAt, onlyUnverified }: Deletion, endedBy: string): Lwt {
  const { uid } = account;
  const generation = numberOf(seen, 'generation');
  const cql = onlyUnverified ? STATEMENTS.deleteUnverifiedAccount : STATEMENTS.deleteAccount;
  const values = {
    ...keyOf(account),
    uid,
    verified_by: NO_UID,
    generation,
    ended_uid: uid,
    ended_by: endedBy,
    ended_at: deadAt,
  };
  const classify = (row: Row | undefined): ChangeState => {
    if (hasEnded(row, uid)) return textOf(row, 'ended_by') === endedBy ? 'mine' : 'moved';
    // Later writes hide whether this deletion was applied.
    if (!isLive(row, uid)) return 'obscured';
    const isUnchanged = numberOf(row, 'generation') === generation && !(onlyUnverified && row['verified'] === true);
    return isUnchanged ? 'as-seen' : 'moved';
  };
  return {
    scope: 'world',
    change: { cql, values },
    readBack: readBack(account),
    classify,
  };
}

function readBack(account: Pick<AccountKey, 'normalizedEmail'>): Statement {
  return { cql: STATEMENTS.readSealedAccount, values: keyOf(account) };
}

function keyOf({ normalizedEmail }: Pick<AccountKey, 'normalizedEmail'>) {
  return { normalized_email: normalizedEmail };
}

/** Reads the account at SERIAL, because the local replicas may be stale. */
async function readConfirmed({ client }: StoreContext, account: AccountKey): Promise<Row | undefined> {
  const [row] = await client.read(STATEMENTS.readAccount, keyOf(account), { confirmed: 'serial' });
  return row;
}

function contentionError(): StoreUnavailable {
  return new StoreUnavailable(`the account was modified concurrently ${MAX_ATTEMPTS} times: try again`);
}
