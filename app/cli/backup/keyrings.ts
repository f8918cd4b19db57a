/** Chooses the keyring of a restored box, by trying the folder's and the backup's on the accounts. */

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
  /** Whether the folder's accounts can stay. */
  readonly opensNewerAccounts: boolean;
  readonly warnings: readonly string[];
}

/** @returns undefined where it is missing or damaged */
export async function keyringIn(folder: string): Promise<SealingKeyring | undefined> {
  const secret = await readSecretFile(join(folder, KEYRING), keyringSecret);
  return secret && keyringOf(secret);
}

/**
 * Keeps newer accounts if either keyring decrypts them, so a lost keyring alone causes no rollback. Release 3c2abfa did
 * not verify its backups, which may lack the keyring or contain accounts that it cannot decrypt.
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
  // A keyring that was rotated since has all keys of the backup, and stays.
  const candidates = hasAllKeys(own, backedUp) ? keyrings.slice(0, 1) : keyrings.toReversed();
  const [preferred] = candidates;
  if (preferred === undefined) throw new BackupRefused(`it has no usable ${KEYRING}: put a copy into ${folder}`);
  const restored = decryptAccounts(immutable(join(staging, ACCOUNTS_FILE)), preferred.keyring);
  const opensNone = restored.count > 0 && restored.unopened.size === restored.count;
  for (const { from, keyring } of hasNewerAccounts ? candidates : []) {
    const { unopened } = decryptAccounts(join(folder, ACCOUNTS_FILE), keyring);
    // Restoring cannot help an account that is also undecryptable in the backup.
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
