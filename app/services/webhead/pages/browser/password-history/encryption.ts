/**
 * Encrypts and decrypts Sync records: AES-256-CBC, then HMAC-SHA-256 over the base64 ciphertext. Uses WebCrypto, but no
 * DOM.
 * @see Sync storage format, version 5
 */

import { bytesToHex, hexToBytes } from '@noble/hashes/utils.js';

const KEY_BYTES = 32;
const IV_BYTES = 16;

export interface KeyBundle {
  readonly encryptionKey: CryptoKey;
  readonly hmacKey: CryptoKey;
}

const utf8 = (text: string) => new TextEncoder().encode(text);
const fromBase64 = (text: string) => Uint8Array.from(atob(text), (character) => character.charCodeAt(0));

export function toBase64(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
}

/** @param bytes the encryption key, followed by the HMAC key */
export async function importKeyBundle(bytes: Uint8Array): Promise<KeyBundle> {
  const { subtle } = crypto;
  const hmac = { name: 'HMAC', hash: 'SHA-256' };
  return {
    encryptionKey: await subtle.importKey('raw', bytes.slice(0, KEY_BYTES), 'AES-CBC', false, ['encrypt', 'decrypt']),
    hmacKey: await subtle.importKey('raw', bytes.slice(KEY_BYTES), hmac, false, ['sign', 'verify']),
  };
}

/**
 * Returns the keys for passwords in a `crypto/keys` payload: the collection's optional key, and then the default one.
 * Devices use only the first. The list is empty if the payload cannot be read.
 */
export async function readPasswordKeys(payload: string, syncKey: KeyBundle): Promise<readonly KeyBundle[]> {
  const keys = Object(await decryptRecord(payload, [syncKey]));
  try {
    const pairs: readonly string[][] = [keys.collections?.passwords, keys.default].filter(Boolean);
    const decoded = pairs.map((pair) => Uint8Array.from(pair.flatMap((key) => [...fromBase64(key)])));
    return decoded.every(({ length }) => length === 2 * KEY_BYTES) ? Promise.all(decoded.map(importKeyBundle)) : [];
  } catch {
    return [];
  }
}

/** @returns the parsed cleartext, or undefined if the payload is malformed or none of the keys has signed it */
export async function decryptRecord(payload: string, bundles: readonly KeyBundle[]): Promise<unknown> {
  try {
    const { ciphertext, IV, hmac } = JSON.parse(payload);
    for (const { encryptionKey, hmacKey } of bundles) {
      if (!(await crypto.subtle.verify('HMAC', hmacKey, hexToBytes(hmac), utf8(ciphertext)))) continue;
      const algorithm = { name: 'AES-CBC', iv: fromBase64(IV) };
      const cleartext = await crypto.subtle.decrypt(algorithm, encryptionKey, fromBase64(ciphertext));
      return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(cleartext));
    }
  } catch {
    // One damaged record must not hide the others.
  }
  return undefined;
}

/** Whether the payload has the mark of {@link encryptRecord}. It is not signed, so it may only choose a label. */
export function isMarkedAsRestored(payload: string): boolean {
  return payload.endsWith(',"restored":true}');
}

/**
 * @param restored marks the payload, outside its ciphertext. Firefox ignores the field, and drops it with its next
 * upload, whereas it would keep a field of the cleartext.
 */
export async function encryptRecord(
  cleartext: object,
  { encryptionKey, hmacKey }: KeyBundle,
  restored: boolean,
): Promise<string> {
  const iv = crypto.getRandomValues(new Uint8Array(IV_BYTES));
  const encrypted = await crypto.subtle.encrypt(
    { name: 'AES-CBC', iv },
    encryptionKey,
    utf8(JSON.stringify(cleartext)),
  );
  const ciphertext = toBase64(new Uint8Array(encrypted));
  const hmac = bytesToHex(new Uint8Array(await crypto.subtle.sign('HMAC', hmacKey, utf8(ciphertext))));
  return JSON.stringify({ ciphertext, IV: toBase64(iv), hmac, ...(restored && { restored }) });
}
