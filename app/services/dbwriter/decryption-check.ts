/** Tests a keyring on every encrypted value that an account still needs. */

import { SealBroken, type SealingKeyring } from '../../domain/accounts/sealing.ts';
import { openSecurity } from '../../domain/accounts/security.ts';
import type { SealedAccountRecord } from '../../storage/records.ts';
import { decryptCode, decryptSecrets } from './commands/account-secrets.ts';

/**
 * Values are re-encrypted at different times, so one account can need several keys. Reset codes and queued emails are
 * not tested, because they expire and users can request new ones.
 * @param row an account record, or a row of the SQL table `accounts` of any release
 * @returns `partial` if the password verifier and keys decrypt, but another value does not
 */
export function checkDecryption(row: object, keyring: SealingKeyring): 'complete' | 'partial' | 'none' {
  const account = row as SealedAccountRecord;
  const { uid, verified, lockedAt, sealedEmailCode, sealedUnlockCode, sealedSecurity } = account;
  let hasSecrets = false;
  try {
    decryptSecrets(account, keyring);
    hasSecrets = true;
    if (sealedSecurity) openSecurity(account, keyring);
    if (!verified) decryptCode(sealedEmailCode, `email-code:${uid}`, keyring);
    if (lockedAt !== null && sealedUnlockCode !== null) decryptCode(sealedUnlockCode, `unlock-code:${uid}`, keyring);
    return 'complete';
  } catch (error) {
    if (!(error instanceof SealBroken)) throw error;
    return hasSecrets ? 'partial' : 'none';
  }
}

interface DecryptionCounts {
  opened: number;
  failed: number;
  /** Whether any account decrypts at least in part, which shows that the keyring belongs to this database. */
  isOwnKeyring: boolean;
}

/** @param sampleSize the count stops after this many accounts, unless the keyring has fitted none of them */
export function countDecryptable(
  rows: Iterable<object>,
  keyring: SealingKeyring,
  sampleSize = Number.POSITIVE_INFINITY,
): DecryptionCounts {
  const counts = { opened: 0, failed: 0, isOwnKeyring: false };
  for (const row of rows) {
    const result = checkDecryption(row, keyring);
    counts[result === 'complete' ? 'opened' : 'failed'] += 1;
    counts.isOwnKeyring ||= result !== 'none';
    if (counts.isOwnKeyring && counts.opened + counts.failed >= sampleSize) break;
  }
  return counts;
}
