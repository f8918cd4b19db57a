/** Creates and parses the secret that holds the dbwriter's encryption keyring. */

import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import type { SealingKeyring } from '../../domain/accounts/sealing.ts';
import { readJsonSecret } from '../../platform/settings/secrets.ts';

const KEY = z.string().regex(/^[0-9a-f]{64}$/);
const KEY_BYTES = 32;
const KEY_ID = z.string().regex(/^[a-z0-9-]{1,16}$/);

/** The JSON schema of the keyring secret. */
export const keyringSecret = z
  .strictObject({
    currentKeyId: KEY_ID,
    /** All keys that may still be needed for decryption, by id. */
    keys: z.record(KEY_ID, KEY),
    /** The key used to hash the ids of rate limit counters. */
    limitsKey: KEY,
  })
  .refine(({ currentKeyId, keys }) => keys[currentKeyId] !== undefined, { path: ['currentKeyId'] });

interface DbwriterKeys {
  readonly keyring: SealingKeyring;
  readonly limitsKey: Buffer;
}

/** Generates the initial keyring secret. */
export function createKeyring(): z.infer<typeof keyringSecret> {
  return { currentKeyId: '1', keys: { '1': newKey() }, limitsKey: newKey() };
}

/** Loads the keyring. @throws SecretUnavailable naming the invalid field. */
export async function readKeyring(reference: string): Promise<DbwriterKeys> {
  const secret = await readJsonSecret(reference, keyringSecret);
  return { keyring: decodeKeyring(secret), limitsKey: Buffer.from(secret.limitsKey, 'hex') };
}

export function decodeKeyring({ currentKeyId, keys }: z.infer<typeof keyringSecret>): SealingKeyring {
  const entries = Object.entries(keys).map(([id, key]): [string, Buffer] => [id, Buffer.from(key, 'hex')]);
  return { currentKeyId, keys: new Map(entries) };
}

/**
 * Checks that `keyring` contains every key in `older`.
 * @returns the id of the first key that is missing or different, or undefined if all keys match
 */
export function missingKeyId(keyring: SealingKeyring, older: SealingKeyring): string | undefined {
  return [...older.keys].find(([id, key]) => Buffer.compare(keyring.keys.get(id) ?? Buffer.of(), key) !== 0)?.[0];
}

function newKey(): string {
  return randomBytes(KEY_BYTES).toString('hex');
}
