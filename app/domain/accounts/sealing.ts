/**
 * Encryption at rest. To "seal" is to encrypt, and to "open" is to decrypt. Decrypting a stored value requires either a
 * token id from a client request or the keyring of the dbwriter (the service that writes accounts), so a stolen
 * database is not enough.
 */

import { createCipheriv, createDecipheriv, createSecretKey, hash, timingSafeEqual } from 'node:crypto';
import type { Hex } from './hex.ts';
import { xorBytes } from './key-bundle.ts';

const ALGORITHM = 'aes-256-gcm';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const KEY_BYTES = 32;
const HAWK_KEY_PAD_LABEL = 'picl-idp/seal/hawk-key-pad/1\n';
const HAWK_KEY_TAG_LABEL = 'picl-idp/seal/hawk-key-tag/1\n';

/** A source of random bytes, injected so that tests can be deterministic. */
export type RandomBytes = (size: number) => Buffer;

/** Decryption failed because of a wrong key, a wrong context or tampered data. The message never contains the value. */
export class SealBroken extends Error {
  override readonly name = 'SealBroken';
}

/**
 * Encryption keys held only by dbwriters. Each ciphertext records its key id, so an old key must be retained until all
 * its values are re-encrypted.
 */
export interface SealingKeyring {
  /** Id of the key used to encrypt: 1 to 16 characters from `a-z0-9-`. */
  readonly currentKeyId: string;
  /** All decryption keys by id, 32 bytes each. */
  readonly keys: ReadonlyMap<string, Uint8Array>;
}

/**
 * Hashes a token id into the id used in the store.
 * @param tokenId the Hawk id from the request, 64 hex characters.
 * @returns the SHA-256 of the id's bytes, 64 hex characters.
 */
export function storedTokenId(tokenId: Hex): Hex {
  return hash('sha256', Buffer.from(tokenId, 'hex'), 'hex');
}

/**
 * Encrypts a token's Hawk key under the token id.
 * The id is 32 random bytes unique to the token, so a labeled hash of it serves as a one-time pad. The tag detects a
 * wrong id or tampering. A cipher would cost several times as much on every signed request.
 * @param hawkKey 32 bytes
 * @returns 32 bytes of ciphertext and a 16-byte tag, in hex.
 */
export function sealHawkKey(hawkKey: Uint8Array, tokenId: Hex): Hex {
  if (hawkKey.length !== KEY_BYTES)
    throw new RangeError(`a Hawk key must be ${KEY_BYTES} bytes, got ${hawkKey.length}`);
  return xorBytes(hawkKey, hawkKeyPad(tokenId)).toString('hex') + hawkKeyTag(hawkKey, tokenId);
}

/**
 * Decrypts the output of {@link sealHawkKey}.
 * @throws SealBroken if the token id is wrong or the value was modified.
 */
export function openHawkKey(sealed: Hex, tokenId: Hex): Buffer {
  const bytes = Buffer.from(sealed, 'hex');
  if (bytes.length !== KEY_BYTES + TAG_BYTES) throw new SealBroken('the encrypted Hawk key has the wrong length');
  const hawkKey = xorBytes(bytes.subarray(0, KEY_BYTES), hawkKeyPad(tokenId));
  const tag = Buffer.from(hawkKeyTag(hawkKey, tokenId), 'hex');
  if (!timingSafeEqual(tag, bytes.subarray(KEY_BYTES))) throw new SealBroken('failed to decrypt the Hawk key');
  return hawkKey;
}

function hawkKeyPad(tokenId: Hex): Buffer {
  // Get the digest as a string and convert it. If `hash` returned a Buffer, it would allocate outside Node's buffer
  // pool, which costs twice as much as the hashing.
  return Buffer.from(hash('sha256', HAWK_KEY_PAD_LABEL + tokenId, 'binary'), 'binary');
}

function hawkKeyTag(hawkKey: Uint8Array, tokenId: Hex): Hex {
  return hash('sha256', Buffer.concat([Buffer.from(HAWK_KEY_TAG_LABEL + tokenId), hawkKey]), 'hex').slice(
    0,
    2 * TAG_BYTES,
  );
}

/**
 * Encrypts a value with the keyring's current key.
 * @param context additional authenticated data, for example `secrets:UID:GENERATION`. Decryption requires the same
 * context.
 * @returns `KEYID.HEX`.
 */
export function sealWithKeyring(
  plaintext: Uint8Array,
  options: { keyring: SealingKeyring; context: string; random: RandomBytes },
): string {
  const { keyring, context, random } = options;
  const key = keyring.keys.get(keyring.currentKeyId);
  if (key === undefined) throw new RangeError(`sealing keyring has no key ${keyring.currentKeyId}`);
  return `${keyring.currentKeyId}.${encrypt(plaintext, { key, context, random }).toString('hex')}`;
}

/**
 * Decrypts the output of {@link sealWithKeyring}, using the key id in the value.
 * @throws SealBroken if the keyring lacks that key, the context differs or the value was modified.
 */
export function openWithKeyring(
  sealed: string,
  { keyring, context }: { keyring: SealingKeyring; context: string },
): Buffer {
  // In a damaged SQLite row, a column can have any type.
  if (typeof sealed !== 'string') throw new SealBroken('the encrypted value is not text');
  const [keyId = '', hex = ''] = sealed.split('.', 2);
  const key = keyring.keys.get(keyId);
  if (key === undefined) throw new SealBroken('the value was encrypted with a key that is not in this keyring');
  return decrypt(Buffer.from(hex, 'hex'), { key, context });
}

/** Whether a value was encrypted with an old key and should be re-encrypted on its next write. */
export function isSealedWithOldKey(sealed: string, keyring: SealingKeyring): boolean {
  return !sealed.startsWith(`${keyring.currentKeyId}.`);
}

function encrypt(
  plaintext: Uint8Array,
  { key, context, random }: { key: Uint8Array; context: string; random: RandomBytes },
): Buffer {
  if (key.length !== KEY_BYTES) throw new RangeError(`a sealing key must be ${KEY_BYTES} bytes, got ${key.length}`);
  const nonce = random(NONCE_BYTES);
  // Node's type checks on a raw key take longer than creating a KeyObject and encrypting.
  const cipher = createCipheriv(ALGORITHM, createSecretKey(key), nonce).setAAD(Buffer.from(context));
  return Buffer.concat([nonce, cipher.update(plaintext), cipher.final(), cipher.getAuthTag()]);
}

function decrypt(sealed: Buffer, { key, context }: { key: Uint8Array; context: string }): Buffer {
  if (sealed.length < NONCE_BYTES + TAG_BYTES) throw new SealBroken('the encrypted value is too short');
  const decipher = createDecipheriv(ALGORITHM, createSecretKey(key), sealed.subarray(0, NONCE_BYTES), {
    authTagLength: TAG_BYTES,
  })
    .setAAD(Buffer.from(context))
    .setAuthTag(sealed.subarray(-TAG_BYTES));
  const plaintext = decipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES));
  try {
    return Buffer.concat([plaintext, decipher.final()]);
  } catch (cause) {
    throw new SealBroken('failed to decrypt the value', { cause });
  }
}
