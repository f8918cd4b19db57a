/**
 * The client side of onepw, the password protocol of Firefox Accounts. It derives credentials from a password and
 * decrypts the server's key bundle.
 * An account has two master keys, kA and kB. The server returns kB only in wrapped form (`wrapKb`). The client unwraps
 * it with `unwrapBkey`, which is derived from the password.
 */
import { hkdf } from '@noble/hashes/hkdf.js';
import { hmac } from '@noble/hashes/hmac.js';
import { pbkdf2Async } from '@noble/hashes/pbkdf2.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, hexToBytes, utf8ToBytes } from '@noble/hashes/utils.js';
import { ONEPW_NAMESPACE } from '../domain/accounts/onepw-namespace.js';
const QUICK_STRETCH_ROUNDS = 1000;
const KEY_BYTES = 32;
/** The key bundle was modified in transit or belongs to another token. */
export class KeyBundleBroken extends Error {
    name = 'KeyBundleBroken';
}
/** Derives a client's credentials. @see onepw protocol, quickStretchedPW */
export async function deriveCredentials(email, password) {
    const salt = utf8ToBytes(`${ONEPW_NAMESPACE}quickStretch:${email}`);
    const stretched = await pbkdf2Async(sha256, utf8ToBytes(password), salt, {
        c: QUICK_STRETCH_ROUNDS,
        dkLen: KEY_BYTES,
    });
    const authPW = bytesToHex(derive(stretched, 'authPW', KEY_BYTES));
    return { email, authPW, unwrapBkey: derive(stretched, 'unwrapBkey', KEY_BYTES) };
}
/** Derives the id and the keys of a token. @param token 64 hex characters */
export function deriveTokenKeys(kind, token) {
    const bytes = derive(hexToBytes(token), kind, 3 * KEY_BYTES);
    return { id: bytesToHex(bytes.subarray(0, 32)), hawkKey: bytes.subarray(32, 64), bundleKey: bytes.subarray(64) };
}
/**
 * Verifies and decrypts a key bundle.
 * @param bundle 192 hex characters, as returned by GET /account/keys.
 * @returns kA and wrapKb, 32 bytes each.
 * @throws KeyBundleBroken if the MAC is invalid.
 */
export function openKeyBundle(bundleKey, bundle) {
    const keys = derive(bundleKey, 'account/keys', 3 * KEY_BYTES);
    const bytes = hexToBytes(bundle);
    const ciphertext = bytes.subarray(0, 2 * KEY_BYTES);
    const expectedMac = hmac(sha256, keys.subarray(0, KEY_BYTES), ciphertext);
    if (bytes.length !== 3 * KEY_BYTES || !equalBytes(expectedMac, bytes.subarray(2 * KEY_BYTES))) {
        throw new KeyBundleBroken('failed to decrypt the key bundle');
    }
    const plaintext = xor(ciphertext, keys.subarray(KEY_BYTES));
    return { kA: plaintext.subarray(0, KEY_BYTES), wrapKb: plaintext.subarray(KEY_BYTES) };
}
/** XORs two byte arrays of equal length. Used to wrap and unwrap kB. */
export function xor(left, right) {
    return left.map((byte, index) => byte ^ (right[index] ?? 0));
}
function derive(secret, name, length) {
    return hkdf(sha256, secret, undefined, utf8ToBytes(ONEPW_NAMESPACE + name), length);
}
function equalBytes(left, right) {
    if (left.length !== right.length)
        return false;
    let difference = 0;
    for (const [index, byte] of left.entries())
        difference |= byte ^ (right[index] ?? 0);
    return difference === 0;
}
