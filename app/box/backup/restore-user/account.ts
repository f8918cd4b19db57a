/** Takes one account back in a staged copy of the present accounts, and assigns the Sync uids for its data. */

import { randomBytes } from 'node:crypto';
import { nextGeneration } from '../../../domain/accounts/generation.ts';
import { SealBroken, type SealingKeyring } from '../../../domain/accounts/sealing.ts';
import { mailboxOf, openSecurity, type Security, sealSecurity } from '../../../domain/accounts/security.ts';
import { likelySpellings } from '../../../domain/accounts/spellings.ts';
import { SYNC_SERVICE } from '../../../domain/assignments/services.ts';
import { decryptSecrets, encryptSecrets, generateCode } from '../../../services/dbwriter/commands/account-secrets.ts';
import { checkDecryption } from '../../../services/dbwriter/decryption-check.ts';
import type { SealedAccountRecord } from '../../../storage/records.ts';
import { accountRow, revokeTokens } from '../../../storage/sql/account-operations.ts';
import { createUserOperations } from '../../../storage/sql/assignments/user-operations.ts';
import type { SqlConnection } from '../../../storage/sql/dialect/dialect.ts';
import type { AccountRow, Database } from '../../../storage/sql/schema.ts';
import { type FoundUser, refusal, type SyncRow } from './find-user.ts';
import { isLocked, newestOf, ownersOf, type StorageMove } from './user-case.ts';

export interface Keyrings {
  readonly present: SealingKeyring;
  readonly backup: SealingKeyring | undefined;
}

/**
 * Builds the row of an account that goes back. It has the backup's password and keys, under a new generation, and is
 * encrypted with the present keyring. The address goes back too, because clients salt the password with it.
 * @throws Error if no keyring decrypts the backup's account
 */
export function rebuildAccount(account: SealedAccountRecord, user: FoundUser, keyrings: Keyrings): AccountRow {
  const { uid, present, backup } = user;
  const oldKeyring = [keyrings.backup, keyrings.present].find(
    (keyring) => keyring !== undefined && checkDecryption(account, keyring) === 'complete',
  );
  if (oldKeyring === undefined) throw refusal('the account is damaged in this backup: choose an earlier one');
  const earlier = [account, present.account, ...present.rows, ...backup.rows].map((one) => one?.generation ?? 0);
  const generation = nextGeneration(Date.now(), Math.max(...earlier));
  const deps = { keyring: keyrings.present, random: randomBytes, now: Date.now };
  const security = chooseSecurity(openSecurity(account, oldKeyring), account, present.account, keyrings.present);
  const [spelling, ...alternatives] = likelySpellings(account);
  return {
    ...accountRow(account),
    generation,
    sealedSecrets: encryptSecrets(decryptSecrets(account, oldKeyring), { uid, generation }, deps),
    sealedEmailCode: generateCode(`email-code:${uid}`, deps).sealed,
    sealedSecurity: sealSecurity(account, { ...security, minGeneration: generation }, deps),
    lockedAt: null,
    sealedUnlockCode: null,
    spelling,
    spellingGeneration: alternatives.length === 0 ? generation : null,
  };
}

/**
 * The present second factor, lock and mailbox stay, so that the owner of an old address cannot reset the password. The
 * recovery key must hold the Sync key that goes back.
 */
function chooseSecurity(
  old: Security,
  account: SealedAccountRecord,
  present: SealedAccountRecord | undefined,
  keyring: SealingKeyring,
): Security {
  const current = present && tryOpenSecurity(present, keyring);
  const { setup, pendingEmails, ...lasting } = current ?? old;
  if (present === undefined) return lasting;
  const hasSameKey = present.keysChangedAt === account.keysChangedAt;
  const mailbox = present.email === account.email ? lasting.mailbox : mailboxOf(current ?? {}, present);
  return { ...lasting, mailbox, recoveryKey: hasSameKey ? lasting.recoveryKey : old.recoveryKey };
}

function tryOpenSecurity(account: SealedAccountRecord, keyring: SealingKeyring): Security | undefined {
  try {
    return openSecurity(account, keyring);
  } catch (error) {
    if (error instanceof SealBroken) return undefined;
    throw error;
  }
}

/** Stores the account, and revokes all of its credentials. */
export function writeAccount(database: Database, row: AccountRow, { present }: FoundUser): Promise<void> {
  const { uid, generation } = row;
  const uids = present.rows.filter(({ owner }) => ownersOf(uid).includes(owner)).map((one) => one.uid);
  return database.transaction().execute(async (transaction) => {
    await transaction
      .insertInto('accounts')
      .values(row)
      .onConflict((conflict) => conflict.column('uid').doUpdateSet(row))
      .execute();
    await revokeTokens(transaction, { uid, deadAt: generation });
    // Queued emails contain codes. An undelivered deletion would make a token server retire the user again.
    await transaction.deleteFrom('mails').where('uid', '=', uid).execute();
    await transaction.deleteFrom('events').where('uid', '=', uid).where('kind', '=', 'delete').execute();
    // As after a new password. This also undoes the retirement of a deleted account's users.
    await transaction
      .updateTable('users')
      .set({ generation: generation - 1 })
      .where('uid', 'in', uids)
      .execute();
  });
}

interface AssignOptions {
  readonly moves: readonly StorageMove[];
  /** Set if the account goes back. */
  readonly account: AccountRow | undefined;
  /** The URL of the built-in storage node. */
  readonly node: string | undefined;
  /** Above every uid that the Sync databases know. */
  readonly minUid: number;
}

/**
 * Makes the token server accept the restored key. It rejects every key but that of a user's newest row.
 * @returns the uids that it has assigned, by owner
 */
export async function assignUids(connection: SqlConnection, user: FoundUser, options: AssignOptions) {
  const { moves, account, node, minUid } = options;
  // The region and the host matter only to account events, and these operations publish none.
  const store = createUserOperations({ connection, now: Date.now, region: '', accountsHost: '' });
  const assigned = new Map<string, number>();
  for (const owner of ownersOf(user.uid)) {
    const move = moves.find((one) => one.owner === owner);
    const newest = newestOf(user.present.rows, owner);
    const key = move?.source ?? (account && newest && findKey(user, owner));
    const name = (newest ?? move?.source)?.name;
    if (key === undefined || name === undefined || (newest?.isCurrent && newest.clientState === key.clientState))
      continue;
    const serviceUser = { service: SYNC_SERVICE, email: name };
    const { user: seen } = await store.confirmedUser(serviceUser, { clientAddress: name });
    const generation =
      seen?.generation ?? BigInt((account ?? user.present.account ?? { generation: 1 }).generation - 1);
    const claims = { generation, keysChangedAt: BigInt(key.keysChangedAt), clientState: key.clientState };
    const result = await store.assignUser(serviceUser, { seen, claims, minUid, ...(move && node && { node }) });
    if (result.outcome !== 'assigned')
      throw refusal(`no storage node takes the user (${result.outcome}): check \`picl-idp nodes list\``);
    assigned.set(owner, result.user.uid);
  }
  return assigned;
}

/** For an application that has no data in the backup. If it has never used the restored key, any key is accepted. */
function findKey({ backup, present }: FoundUser, owner: string): Pick<SyncRow, 'clientState' | 'keysChangedAt'> {
  const rows = [
    ...backup.rows.filter((row) => !isLocked(row, backup.account)),
    ...present.rows.filter(({ keysChangedAt }) => keysChangedAt === backup.account?.keysChangedAt),
  ];
  return newestOf(rows, owner) ?? { clientState: '', keysChangedAt: 0 };
}
