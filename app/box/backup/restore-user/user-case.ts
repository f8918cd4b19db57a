/** Decides whether one user's account must go back, and between which Sync uids their data moves. Pure. */

import type { SealedAccountRecord } from '../../../storage/records.ts';
import { type FoundUser, refusal, type SyncRow } from './find-user.ts';

/** `kept`, or why the account goes back. */
export type AccountCase = 'kept' | 'deleted' | 'reset' | 'damaged';

/** One application's data. Firefox and Thunderbird each have their own. */
export interface StorageMove {
  readonly owner: string;
  /** The backup's uid with the data. */
  readonly source: SyncRow;
  /** The uid that devices use now, if any. */
  readonly current: SyncRow | undefined;
  /** Whether the data goes to that uid. Otherwise it gets a new one, because a uid that was left is never used again. */
  readonly reusesCurrent: boolean;
  /** The present uids whose data has the same Sync key, newest first. One of them may have newer passwords. */
  readonly sameKeyUids: readonly number[];
}

export interface UserCase {
  readonly account: AccountCase;
  readonly moves: readonly StorageMove[];
}

export interface CaseFacts extends FoundUser {
  /** Whether the keyring fails to decrypt a value of the present account. */
  readonly isDamaged: boolean;
  readonly isOnMysql: boolean;
  /** Whether the backup has Sync data of this uid and owner. */
  readonly hasData: (row: SyncRow) => boolean;
  /** Whether the uid is on the built-in storage node, which records no other owner for it. */
  readonly isWritable: (row: SyncRow) => boolean;
}

/** @throws Error if the backup has nothing that this user could use */
export function chooseUserCase(facts: CaseFacts): UserCase {
  const { uid, backup, present } = facts;
  const sources = ownersOf(uid)
    .flatMap((owner) => newestOf(backup.rows, owner) ?? [])
    .filter((row) => facts.hasData(row) && !isLocked(row, backup.account));
  const account = chooseAccountCase(facts, sources);
  // The deletion of an account retires its users too. Any other retirement is the operator's, and is permanent.
  const rows = account === 'deleted' ? backup.rows : present.rows;
  if (ownersOf(uid).some((owner) => newestOf(rows, owner)?.isRetired))
    throw refusal('this user is retired, which is permanent');
  if (account === 'kept' && sources.length === 0)
    throw refusal('the backup has no Sync data that this user could read at its time: choose another backup');
  if (account !== 'kept') checkAccountCanGoBack(facts);
  const moves = sources.map((source) => planMove(source, facts));
  if (facts.isOnMysql && moves.some(({ reusesCurrent }) => !reusesCurrent))
    throw refusal('this user has no storage at present: start the server, let one of their devices sync, and repeat');
  return { account, moves };
}

export function ownersOf(uid: string): readonly string[] {
  return [uid, `${uid}:thunderbird`];
}

export function newestOf(rows: readonly SyncRow[], owner: string): SyncRow | undefined {
  return rows.findLast((row) => row.owner === owner);
}

/** Whether a reset has replaced the uid's key. The token server learns of that only when a device signs in. */
export function isLocked(row: SyncRow, account: SealedAccountRecord | undefined): boolean {
  if (account === undefined || account.keysChangedAt <= account.createdAt) return false;
  return account.keysChangedAt > (row.keysChangedAt || row.createdAt);
}

function chooseAccountCase(facts: CaseFacts, sources: readonly SyncRow[]): AccountCase {
  const { backup, present, isOnMysql } = facts;
  const isLocal = backup.account !== undefined || (isOnMysql && present.rows.some(({ isRetired }) => isRetired));
  if (isLocal && present.account === undefined) return 'deleted';
  if (facts.isDamaged) return 'damaged';
  if (sources.length === 0) return 'kept';
  if (backup.account !== undefined)
    return backup.account.keysChangedAt === present.account?.keysChangedAt ? 'kept' : 'reset';
  const hasOtherKey = (source: SyncRow) =>
    isLocked(source, present.account) ||
    (newestOf(present.rows, source.owner) ?? source).clientState !== source.clientState;
  return sources.some(hasOtherKey) ? 'reset' : 'kept';
}

function checkAccountCanGoBack({ backup, present, isOnMysql, addressHolder }: CaseFacts): void {
  if (isOnMysql)
    throw refusal(
      "the account would have to go back too, and no restore changes MySQL. Return the account and its rows in `users` to the backup's time from that database's own backup, and repeat",
    );
  if (backup.account === undefined)
    throw refusal(
      present.account === undefined
        ? "the backup's data is locked by an earlier password, and no restore undoes a reset at the accounts service"
        : 'the account would have to go back too, and the backup does not have it: choose another backup',
    );
  if (addressHolder !== undefined)
    throw refusal(
      `the account must go back to ${backup.account.email}, which the account ${addressHolder} has now. Start the server, change that account's address or delete it, and repeat`,
    );
}

function planMove(source: SyncRow, { present, isWritable }: CaseFacts): StorageMove {
  const { owner, clientState } = source;
  const newest = newestOf(present.rows, owner);
  const current = newest?.isCurrent ? newest : undefined;
  if (current !== undefined && !isWritable(current))
    throw refusal(`this user's present storage, Sync uid ${current.uid}, is on another node or has another owner`);
  const sameKey = present.rows.filter((row) => row.owner === owner && row.clientState === clientState);
  const sameKeyUids = sameKey.map(({ uid }) => uid).reverse();
  return { owner, source, current, reusesCurrent: current?.clientState === clientState, sameKeyUids };
}
