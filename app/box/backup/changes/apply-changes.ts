/** Applies recorded changes to a staged copy of the accounts. */

import { join } from 'node:path';
import type { Transaction } from 'kysely';
import type * as z from 'zod';
import { parseAccountUser } from '../../../domain/assignments/account-users.ts';
import { checkDecryption } from '../../../services/dbwriter/decryption-check.ts';
import { decodeKeyring, keyringSecret } from '../../../services/dbwriter/keyring.ts';
import type { AccountEvent } from '../../../storage/records.ts';
import { revokeServiceCredentials } from '../../../storage/revoke-credentials.ts';
import { withoutNotingChanges } from '../../../storage/sql/account-changes.ts';
import { revokeTokens, softDeleteAccount } from '../../../storage/sql/account-operations.ts';
import { credentialOperationsIn } from '../../../storage/sql/assignments/user-operations.ts';
import type { SqlConnection } from '../../../storage/sql/dialect/dialect.ts';
import type { Tables } from '../../../storage/sql/schema.ts';
import { ACCOUNTS_FILE, realPathOf } from '../../data-folder/layout.ts';
import { withSqlite } from '../contents/accounts.ts';
import { KEYRING, readSecretFile, writeJson } from '../contents/secret-files.ts';
import { type AccountChange, changeFileName, KEYRING_FILE } from './change-record.ts';

export interface ChangesToApply {
  /** The path of the change record. */
  readonly record: string;
  /** Oldest first. */
  readonly changes: readonly AccountChange[];
}

export function unusableChange(record: string, uid: string, reason: string): Error {
  return new Error(
    `nothing was changed, because the latest change of the account ${uid} ${reason}. To go on without it, move ${join(record, changeFileName(uid))} to another folder. That account's earlier password then works again`,
  );
}

/** @param keyringFolder has the keyring that the restore has chosen */
export async function applyChanges(
  staging: string,
  keyringFolder: string,
  changes: ChangesToApply,
): Promise<{ readonly hasStagedKeyring: boolean }> {
  const hasStagedKeyring = await stageRecordedKeys(staging, keyringFolder, changes);
  await replaceAccounts(staging, changes);
  return { hasStagedKeyring };
}

/**
 * Stages a keyring that has the record's keys too, unless the chosen one has them already.
 * @returns whether it has staged one
 * @throws Error if a changed account cannot be decrypted, because its user would be locked out
 */
async function stageRecordedKeys(
  staging: string,
  keyringFolder: string,
  { record, changes }: ChangesToApply,
): Promise<boolean> {
  const base = await readSecretFile(join(keyringFolder, KEYRING), keyringSecret);
  if (base === undefined) throw new Error(`${join(keyringFolder, KEYRING)} is missing or damaged: restore a backup`);
  const recorded = await readSecretFile(join(record, KEYRING_FILE), keyringSecret);
  const hasNewKeys = recorded !== undefined && Object.keys(recorded.keys).some((id) => base.keys[id] === undefined);
  const merged: z.infer<typeof keyringSecret> = hasNewKeys
    ? { ...recorded, keys: { ...recorded.keys, ...base.keys } }
    : base;
  const keyring = decodeKeyring(merged);
  for (const { uid, account } of changes)
    if (account !== undefined && checkDecryption(account, keyring) === 'none')
      throw unusableChange(record, uid, 'cannot be decrypted');
  if (hasNewKeys) await writeJson(join(staging, KEYRING), merged);
  return hasNewKeys;
}

/** Replaces or deletes each changed account, and revokes its sessions, because the change may have been a sign-out. */
async function replaceAccounts(staging: string, { record, changes }: ChangesToApply): Promise<void> {
  const now = Date.now();
  const apply = async (connection: SqlConnection, transaction: Transaction<Tables>) => {
    // An account may have taken another's address, so all addresses are freed first.
    for (const { uid } of changes)
      await transaction.updateTable('accounts').set({ normalizedEmail: null }).where('uid', '=', uid).execute();
    for (const change of changes)
      await applyChange(connection, transaction, change, now).catch((error: unknown) => {
        if (!connection.isUniqueViolation(error)) throw error;
        throw unusableChange(record, change.uid, "gives it another account's address");
      });
  };
  await withSqlite(realPathOf(join(staging, ACCOUNTS_FILE)), (connection) =>
    withoutNotingChanges(connection.database, (transaction) => apply(connection, transaction)),
  );
}

async function applyChange(
  connection: SqlConnection,
  transaction: Transaction<Tables>,
  { number, uid, account }: AccountChange,
  now: number,
): Promise<void> {
  if (account === undefined) await softDeleteAccount(transaction, { uid, deadAt: now, onlyUnverified: false });
  else {
    await transaction.deleteFrom('accounts').where('uid', '=', uid).execute();
    await transaction.insertInto('accounts').values(account).execute();
    await revokeTokens(transaction, { uid, deadAt: now });
  }
  await transaction.replaceInto('accountChanges').values({ number, uid }).execute();

  // The token server must follow. A deleted account's Sync data is then purged as usual.
  const event: AccountEvent =
    account === undefined
      ? { kind: 'delete', uid, at: now, details: {} }
      : { kind: 'passwordChange', uid, at: now, details: { generation: account.generation } };
  for (const host of await findHosts(transaction, uid))
    await revokeServiceCredentials(credentialOperationsIn(connection, transaction, now), event, host);
}

/** Returns the host names under which an account has Sync users. Each user's name begins with the account's uid. */
async function findHosts(transaction: Transaction<Tables>, uid: string): Promise<ReadonlySet<string>> {
  const users = await transaction
    .selectFrom('users')
    .select('email')
    .where('email', '>', uid)
    .where('email', '<', `${uid}~`)
    .execute();
  return new Set(users.flatMap(({ email }) => parseAccountUser(email)?.host ?? []));
}
