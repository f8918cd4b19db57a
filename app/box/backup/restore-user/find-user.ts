/** Finds the account that `restore --user` names, and reads what the backup and the data folder know of it. */

import { sql } from 'kysely';
import { normalizeEmail } from '../../../domain/accounts/email-address.ts';
import { uidOfUser } from '../../../domain/assignments/account-users.ts';
import { RETIRED_GENERATION } from '../../../domain/assignments/decide-user.ts';
import { SYNC_SERVICE } from '../../../domain/assignments/services.ts';
import { ownerOf } from '../../../domain/assignments/token-payload.ts';
import { escapeForTerminal } from '../../../platform/terminal/terminal-text.ts';
import type { SealedAccountRecord } from '../../../storage/records.ts';
import { sealedAccountRecord } from '../../../storage/sql/account-columns.ts';
import type { Database } from '../../../storage/sql/schema.ts';
import type { UserList } from '../contents/user-list.ts';

/** The reason becomes the end of a sentence. It should say what to do. */
export function refusal(reason: string): Error {
  return new Error(escapeForTerminal(`nothing was restored, because ${reason}`));
}

/** A Sync uid of the account, as the token server knows it. */
export interface SyncRow {
  readonly uid: number;
  /** `OWNER@HOST` */
  readonly name: string;
  /** The account's uid, with a suffix for Thunderbird's data or a kept data set. */
  readonly owner: string;
  /** The hash of the Sync key. */
  readonly clientState: string;
  /** 0 if it is not recorded. */
  readonly keysChangedAt: number;
  readonly createdAt: number;
  readonly generation: number;
  readonly isRetired: boolean;
  /** Whether the token server sends the owner's devices to this uid. */
  readonly isCurrent: boolean;
  readonly node: string | null;
}

export interface UserState {
  /** Undefined if the account is deleted or external, or if the backup has no accounts. */
  readonly account: SealedAccountRecord | undefined;
  /** Oldest first. */
  readonly rows: readonly SyncRow[];
}

export interface FoundUser {
  readonly uid: string;
  readonly backup: UserState;
  readonly present: UserState;
  /** The uid of another present account that has the address of the backup's account. */
  readonly addressHolder: string | undefined;
}

/** @param backup the backup of accounts in MySQL has only a list of owners. @throws Error if the name fits no one account */
export async function findUser(name: string, backup: Database | UserList, present: Database): Promise<FoundUser> {
  const uid = /^[0-9a-f]{32}$/.test(name)
    ? name
    : await findUid(name, 'owners' in backup ? undefined : backup, present);
  const presentState = await readState(present, uid);
  const backupState = 'owners' in backup ? listedState(backup, uid, presentState) : await readState(backup, uid);
  const holder = backupState.account && (await findAccount(present, backupState.account.email));
  return { uid, backup: backupState, present: presentState, addressHolder: holder === uid ? undefined : holder };
}

async function findUid(address: string, backup: Database | undefined, present: Database): Promise<string> {
  const now = await findAccount(present, address);
  const then = backup && (await findAccount(backup, address));
  const exists = async (database: Database, uid: string) => (await readState(database, uid)).account !== undefined;
  if (backup && then && now && then !== now && ((await exists(backup, now)) || (await exists(present, then))))
    throw refusal(
      `two accounts have had ${address}. Pass --user ${then} for the one that had it then, or --user ${now} for the one that has it now`,
    );
  const uid = then ?? now;
  if (uid !== undefined) return uid;
  throw refusal(
    `no account has the address ${address}, now or in the backup. Pass the address of the backup's time, or a uid. To list the backup's users, restore with --dry-run --json instead of --user`,
  );
}

/** Accounts from older releases are stored under the lowercased address. */
async function findAccount(database: Database, address: string): Promise<string | undefined> {
  const keys = [normalizeEmail(address), address.toLowerCase()];
  const select = database.selectFrom('accounts').select('uid').where('normalizedEmail', 'in', keys);
  return (await select.executeTakeFirst())?.uid;
}

async function readState(database: Database, uid: string): Promise<UserState> {
  const accountRow = await database.selectFrom('accounts').selectAll().where('uid', '=', uid).executeTakeFirst();
  const rows = await database
    .selectFrom('users as u')
    .innerJoin('services as s', 's.id', 'u.service')
    .leftJoin('nodes as n', 'n.id', 'u.nodeid')
    .leftJoin('node_meta as m', 'm.node_id', 'u.nodeid')
    .select(['u.uid', 'u.email', 'u.client_state', 'u.keys_changed_at', 'u.created_at', 'u.replaced_at'])
    .select(['n.node', 'm.revoked_before', sql<string>`cast(u.generation as char)`.as('generation')])
    .where('s.service', '=', SYNC_SERVICE)
    .where('u.email', 'like', `${uid}%`)
    .orderBy('u.created_at')
    .orderBy('u.uid')
    .execute();
  const toSyncRow = (row: (typeof rows)[number]): SyncRow => {
    const isRetired = BigInt(row.generation) === RETIRED_GENERATION;
    return {
      uid: row.uid,
      name: row.email,
      owner: ownerOf(row.email),
      clientState: row.client_state,
      keysChangedAt: Number(row.keys_changed_at ?? 0),
      createdAt: row.created_at,
      generation: isRetired ? 0 : Number(row.generation),
      isRetired,
      isCurrent: row.replaced_at === null && row.node !== null && row.created_at > (row.revoked_before ?? -1),
      node: row.node,
    };
  };
  const ownRows = rows.filter(({ email }) => uidOfUser(email) === uid);
  return { account: sealedAccountRecord(accountRow), rows: ownRows.map(toSyncRow) };
}

/** A uid's key never changes, so the present rows tell what the list lacks. */
function listedState({ owners }: UserList, uid: string, present: UserState): UserState {
  const listed = new Map(owners.filter(([, owner]) => uidOfUser(owner) === uid));
  return { account: undefined, rows: present.rows.filter((row) => listed.get(row.uid) === row.owner) };
}
