/**
 * Generates password fields for fault-injection workloads. The fields can be traced to one password change, so the
 * consistency checker can detect an account that mixes two changes.
 */

import { hash } from 'node:crypto';
import type { Hex } from '../../../app/domain/accounts/hex.ts';
import {
  openWithKeyring,
  SealBroken,
  type SealingKeyring,
  sealWithKeyring,
} from '../../../app/domain/accounts/sealing.ts';
import type { NewPassword } from '../../../app/storage/ports.ts';
import type { SealedAccountRecord } from '../../../app/storage/records.ts';
import type { ObservedAccount, PasswordFingerprint } from '../history/history.ts';
import type { Random } from './random.ts';

const VERIFY_HASH_BYTES = 32;
const KEYRING: SealingKeyring = { currentKeyId: 'prove', keys: new Map([['prove', Buffer.alloc(32, 7)]]) };

interface WorkloadPassword extends NewPassword {
  readonly fingerprint: PasswordFingerprint;
}

/**
 * Generates the fields of a password change. The salt and the verifier version are derived from the secret that is
 * encrypted in `sealedSecrets`, so `canLogIn` can check that they belong together.
 */
export function newPassword({ uid, generation }: { uid: Hex; generation: number }, random: Random): WorkloadPassword {
  const verifyHash = random.hex(VERIFY_HASH_BYTES);
  const sealedSecrets = sealWithKeyring(Buffer.from(verifyHash, 'hex'), {
    keyring: KEYRING,
    context: encryptionContext({ uid, generation }),
    random: (bytes) => Buffer.from(random.hex(bytes), 'hex'),
  });
  const password = {
    generation,
    keysChangedAt: generation,
    verifierVersion: deriveVersion(verifyHash),
    authSalt: deriveSalt(verifyHash),
    sealedSecrets,
  };
  return { ...password, fingerprint: { generation, fields: recordedFields(password) } };
}

/** Extracts the account fields that a history records. */
export function toObservedAccount(account: SealedAccountRecord | undefined): ObservedAccount | undefined {
  if (account === undefined) return undefined;
  const { uid, verified, generation } = account;
  return { uid, verified, generation, fields: recordedFields(account) };
}

/** Whether an account's secrets decrypt and match its salt and verifier version, as a login requires. */
export function canLogIn(account: SealedAccountRecord): boolean {
  try {
    const plaintext = openWithKeyring(account.sealedSecrets, { keyring: KEYRING, context: encryptionContext(account) });
    const verifyHash = plaintext.toString('hex');
    return account.authSalt === deriveSalt(verifyHash) && account.verifierVersion === deriveVersion(verifyHash);
  } catch (error) {
    if (error instanceof SealBroken) return false;
    throw error;
  }
}

function recordedFields(password: NewPassword): Readonly<Record<string, string>> {
  return {
    keysChangedAt: String(password.keysChangedAt),
    verifierVersion: String(password.verifierVersion),
    authSalt: password.authSalt,
    // A short hash is enough to identify this long value.
    sealedSecrets: hash('sha256', password.sealedSecrets, 'hex').slice(0, 16),
  };
}

function encryptionContext({ uid, generation }: { uid: Hex; generation: number }): string {
  return `secrets:${uid}:${generation}`;
}

function deriveSalt(verifyHash: Hex): Hex {
  return hash('sha256', verifyHash, 'hex');
}

function deriveVersion(verifyHash: Hex): 1 | 2 {
  return Number.parseInt(verifyHash.slice(-1), 16) % 2 === 0 ? 1 : 2;
}
