/**
 * Creates and deletes accounts on Cassandra. Each operation is one global LWT on the account's row, which is keyed by
 * email address.
 */

import { StoreUnavailable } from '../errors.ts';
import type { AccountKey, AccountStore } from '../ports.ts';
import type { SealedAccountRecord } from '../records.ts';
import { readRow } from './claims.ts';
import type { Row } from './client.ts';
import { isDeletedOrReplaced, isLive, NO_UID, newAccountValues, numberOf, textOf } from './columns.ts';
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
  const changeId = context.newId();
  let row = await readRow(client, STATEMENTS.readAccount, keyOf(account));
  let isRowAuthoritative = false;
  let hasIndexEntry = false;
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    const change = creationStatement(row, creation, changeId);
    if (change === undefined) {
      if (isRowAuthoritative) return 'email-taken';
      row = await readAtSerial(context, account);
      isRowAuthoritative = true;
      continue;
    }
    if (!hasIndexEntry) await writePendingEntry(client, account);
    hasIndexEntry = true;
    const result = await runLwt(context, creationLwt(row, account, change), deadline);
    if (result.outcome === 'done') {
      await retryUntilDone(context, () => finishCreation(context, creation), deadline);
      return 'created';
    }
    // A rejected LWT returns only the columns in its condition. For a new row that is just `state`, so read the full
    // row.
    row = result.row === undefined || 'uid' in result.row ? result.row : await readAtSerial(context, account);
    isRowAuthoritative = true;
  }
  throw contentionError();
}

/**
 * Returns the statement that creates the account, given the existing row; undefined if that row must not be replaced.
 */
function creationStatement(
  row: Row | undefined,
  { account, replacesUid }: Creation,
  changeId: string,
): Statement | undefined {
  const values = { ...newAccountValues(account), verified_by: NO_UID };
  if (isLive(row)) {
    if (replacesUid === undefined || row['uid'] !== replacesUid || row['verified'] === true) return undefined;
    return {
      cql: STATEMENTS.createAccountOverUnverified,
      values: {
        ...values,
        ended_uid: replacesUid,
        ended_by: changeId,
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
function creationLwt(previousRow: Row | undefined, account: SealedAccountRecord, change: Statement): Lwt {
  const classify = (row: Row | undefined): ChangeState => {
    if (row?.['uid'] === account.uid || isDeletedOrReplaced(row, account.uid)) return 'mine';
    const isUnchanged =
      textOf(row, 'state') === textOf(previousRow, 'state') &&
      textOf(row, 'uid') === textOf(previousRow, 'uid') &&
      (row?.['verified'] === true) === (previousRow?.['verified'] === true);
    return isUnchanged ? 'as-seen' : 'moved';
  };
  return { scope: 'global', change, readBack: readBack(account), classify };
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
  const changeId = newId();
  let row = await readRow(client, STATEMENTS.readAccount, keyOf(account));
  let isRowAuthoritative = false;
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    if (!isLive(row, account.uid)) {
      if (isRowAuthoritative || isDeletedOrReplaced(row, account.uid)) return 'unknown-account';
      row = await readAtSerial(context, account);
      isRowAuthoritative = true;
      continue;
    }
    if (onlyUnverified && row['verified'] === true) return 'verified-account';
    const result = await runLwt(context, deletionLwt(row, deletion, changeId), deadline);
    if (result.outcome === 'done') {
      await retryUntilDone(context, () => writeDeletedEntry(client, account), deadline);
      await deleteAccountMessages(client, account.uid);
      return 'deleted';
    }
    ({ row } = result);
    isRowAuthoritative = true;
  }
  throw contentionError();
}

function deletionLwt(previousRow: Row, { account, deadAt, onlyUnverified }: Deletion, changeId: string): Lwt {
  const { uid } = account;
  const generation = numberOf(previousRow, 'generation');
  const cql = onlyUnverified ? STATEMENTS.markUnverifiedAccountDead : STATEMENTS.markAccountDead;
  const values = {
    ...keyOf(account),
    uid,
    verified_by: NO_UID,
    generation,
    ended_uid: uid,
    ended_by: changeId,
    ended_at: deadAt,
  };
  const classify = (row: Row | undefined): ChangeState => {
    if (isDeletedOrReplaced(row, uid)) return textOf(row, 'ended_by') === changeId ? 'mine' : 'moved';
    // Later writes hide whether this deletion was applied.
    if (!isLive(row, uid)) return 'obscured';
    const isUnchanged = numberOf(row, 'generation') === generation && !(onlyUnverified && row['verified'] === true);
    return isUnchanged ? 'as-seen' : 'moved';
  };
  return {
    scope: 'global',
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
async function readAtSerial({ client }: StoreContext, account: AccountKey): Promise<Row | undefined> {
  const [row] = await client.read(STATEMENTS.readAccount, keyOf(account), { confirmed: 'serial' });
  return row;
}

function contentionError(): StoreUnavailable {
  return new StoreUnavailable(`the account was modified concurrently ${MAX_ATTEMPTS} times: try again`);
}
