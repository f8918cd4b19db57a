/**
 * Chooses the encryption keyring for `picl-idp restore`. The candidates are the keyring in the data folder and the
 * keyring in the backup, and each is tested by decrypting the accounts.
 */

import { join } from 'node:path';
import type { SealingKeyring } from '../../../domain/accounts/sealing.ts';
import { decodeKeyring, keyringSecret, missingKeyId } from '../../../services/dbwriter/keyring.ts';
import { ACCOUNTS_FILE } from '../../data-folder/layout.ts';
import { BackupRefused } from '../archive/manifest.ts';
import { decryptAccounts } from './accounts.ts';
import { immutableUri } from './databases.ts';
import { KEYRING, readSecretFile } from './secret-files.ts';

interface KeyringChoice {
  readonly from: 'folder' | 'backup';
  /**
   * Whether the keyring decrypts the data folder's accounts, which are newer than the backup. If so, the restore keeps
   * them.
   */
  readonly decryptsNewerAccounts: boolean;
  readonly warnings: readonly string[];
}

/** Reads a folder's keyring. @returns undefined if the keyring is missing or corrupt */
export async function readFolderKeyring(folder: string): Promise<SealingKeyring | undefined> {
  const secret = await readSecretFile(join(folder, KEYRING), keyringSecret);
  return secret && decodeKeyring(secret);
}

/**
 * Chooses the keyring. A keyring that decrypts the data folder's newer accounts is preferred. If only the keyring was
 * lost, the restore can then keep those accounts instead of replacing them with the backup's.
 * A backup may lack the keyring or contain undecryptable accounts, because release 0.2.0 did not
 * verify its backups.
 * @param options `staging` is the unpacked backup, and `folder` is the data folder
 * @throws BackupRefused if no keyring decrypts any account
 */
export async function chooseKeyring(options: {
  readonly staging: string;
  readonly folder: string;
  readonly hasNewerAccounts: boolean;
}): Promise<KeyringChoice> {
  const { staging, folder, hasNewerAccounts } = options;
  const folderKeyring = await readFolderKeyring(folder);
  const backupKeyring = await readFolderKeyring(staging);
  const keyrings = [
    ...(folderKeyring === undefined ? [] : [{ from: 'folder', keyring: folderKeyring } as const]),
    ...(backupKeyring === undefined ? [] : [{ from: 'backup', keyring: backupKeyring } as const]),
  ];
  // If the folder's keyring has all of the backup's keys, as it does after a rotation, it is the only candidate.
  // Otherwise try the backup's keyring first.
  const candidates = hasAllKeys(folderKeyring, backupKeyring) ? keyrings.slice(0, 1) : keyrings.toReversed();
  const [preferred] = candidates;
  if (preferred === undefined) throw new BackupRefused(`it has no usable ${KEYRING}: put a copy into ${folder}`);
  const backupAccounts = decryptAccounts(immutableUri(join(staging, ACCOUNTS_FILE)), preferred.keyring);
  const decryptsNone = backupAccounts.count > 0 && backupAccounts.unopened.size === backupAccounts.count;
  const [best] = (hasNewerAccounts ? candidates : [])
    .map(({ from, keyring }) => ({ from, ...decryptAccounts(join(folder, ACCOUNTS_FILE), keyring) }))
    // Tolerate accounts that are also undecryptable in the backup, because a rollback would not recover them. A damaged
    // security record or code is only reported, because a rollback would revive every user's old password.
    .filter(({ unopened }) => [...unopened].every((uid) => !decryptsNone && backupAccounts.unopened.has(uid)))
    .toSorted((one, other) => one.damaged - other.damaged);
  if (best !== undefined)
    return { from: best.from, decryptsNewerAccounts: true, warnings: undecryptableWarnings(best.damaged) };
  if (decryptsNone) throw new BackupRefused(`${KEYRING} opens none of its ${backupAccounts.count} accounts`);
  return {
    from: preferred.from,
    decryptsNewerAccounts: false,
    warnings: undecryptableWarnings(backupAccounts.damaged),
  };
}

export function hasAllKeys(keyring: SealingKeyring | undefined, older: SealingKeyring | undefined): boolean {
  return keyring !== undefined && (older === undefined || missingKeyId(keyring, older) === undefined);
}

export function undecryptableWarnings(count: number): readonly string[] {
  return count === 0 ? [] : [`Accounts that ${KEYRING} does not open, and whose users cannot sign in: ${count}.`];
}
