/**
 * Chooses the encryption keyring for `picl-idp restore`. The candidates are the keyring in the data folder and the
 * keyring in the backup, and each is tested by decrypting the accounts.
 */

import { join } from 'node:path';
import type { SealingKeyring } from '../../domain/accounts/sealing.ts';
import { keyringOf, keyringSecret, missingKeyId } from '../../services/dbwriter/keyring.ts';
import { decryptAccounts } from './accounts.ts';
import { immutable } from './databases.ts';
import { ACCOUNTS_FILE } from './layout.ts';
import { BackupRefused } from './manifest.ts';
import { KEYRING, readSecretFile } from './secrets.ts';

interface KeyringChoice {
  readonly from: 'folder' | 'backup';
  /**
   * Whether the keyring decrypts the data folder's accounts, which are newer than the backup. If so, the restore keeps
   * them.
   */
  readonly opensNewerAccounts: boolean;
  readonly warnings: readonly string[];
}

/** Reads a folder's keyring. @returns undefined if the keyring is missing or corrupt */
export async function keyringIn(folder: string): Promise<SealingKeyring | undefined> {
  const secret = await readSecretFile(join(folder, KEYRING), keyringSecret);
  return secret && keyringOf(secret);
}

/**
 * Prefers a keyring that decrypts the data folder's newer accounts, so that losing only the keyring does not roll the
 * accounts back. An older release (commit 3c2abfa) did not verify its backups, so a backup may lack the keyring or
 * contain undecryptable accounts.
 * @throws BackupRefused if no keyring decrypts any account
 */
export async function chooseKeyring(options: {
  readonly staging: string;
  readonly folder: string;
  readonly hasNewerAccounts: boolean;
}): Promise<KeyringChoice> {
  const { staging, folder, hasNewerAccounts } = options;
  const [own, backedUp] = [await keyringIn(folder), await keyringIn(staging)];
  const keyrings = [
    ...(own === undefined ? [] : [{ from: 'folder', keyring: own } as const]),
    ...(backedUp === undefined ? [] : [{ from: 'backup', keyring: backedUp } as const]),
  ];
  // If the folder's keyring has all of the backup's keys, as it does after a rotation, it is the only candidate.
  // Otherwise try the backup's keyring first.
  const candidates = hasAllKeys(own, backedUp) ? keyrings.slice(0, 1) : keyrings.toReversed();
  const [preferred] = candidates;
  if (preferred === undefined) throw new BackupRefused(`it has no usable ${KEYRING}: put a copy into ${folder}`);
  const restored = decryptAccounts(immutable(join(staging, ACCOUNTS_FILE)), preferred.keyring);
  const opensNone = restored.count > 0 && restored.unopened.size === restored.count;
  for (const { from, keyring } of hasNewerAccounts ? candidates : []) {
    const { unopened } = decryptAccounts(join(folder, ACCOUNTS_FILE), keyring);
    // Tolerate accounts that are also undecryptable in the backup, because a rollback would not recover them.
    if ([...unopened].every((uid) => !opensNone && restored.unopened.has(uid)))
      return { from, opensNewerAccounts: true, warnings: warningsOn(unopened) };
  }
  if (opensNone) throw new BackupRefused(`${KEYRING} opens none of its ${restored.count} accounts`);
  return { from: preferred.from, opensNewerAccounts: false, warnings: warningsOn(restored.unopened) };
}

function hasAllKeys(keyring: SealingKeyring | undefined, older: SealingKeyring | undefined): boolean {
  return keyring !== undefined && (older === undefined || missingKeyId(keyring, older) === undefined);
}

function warningsOn({ size }: ReadonlySet<string>): readonly string[] {
  return size === 0 ? [] : [`Accounts that ${KEYRING} does not open, and whose users cannot sign in: ${size}.`];
}
