/**
 * Server-side password hashing. Runs scrypt on authPW (the password hash that the client sends), and derives the
 * verifier hash and a key-wrapping key from the result.
 */

import { hkdfSync, type ScryptOptions, scrypt } from 'node:crypto';
import { promisify } from 'node:util';
import { xorBytes } from './key-bundle.ts';
import { ONEPW_NAMESPACE } from './onepw-namespace.ts';

const PASSWORD_BYTES = 32;

/**
 * The password hashing scheme of an account.
 * 0: authPW XOR authSalt instead of scrypt. For tests only.
 * 1: scrypt, with the output passed to HKDF as lowercase hex, as in the original server.
 * 2: scrypt, with the output passed to HKDF as bytes, as in the published protocol.
 */
export type VerifierVersion = 0 | 1 | 2;

/** Costs 64 MiB and about 0.2 s per password. `maxmem` must exceed 128 * N * r, and Node's default is too low. */
const SCRYPT_COST: ScryptOptions = { N: 65_536, r: 8, p: 1, maxmem: 128 * 65_536 * 8 + 1_048_576 };

interface VerifierKeys {
  /** 32 bytes. Compared with the stored value to verify the password. */
  readonly verifyHash: Buffer;
  /** 32 bytes. Removes the server's layer of encryption from the user's key kB: wrapKb = wrapWrapKb XOR wrapwrapKey. */
  readonly wrapwrapKey: Buffer;
}

const scryptAsync = promisify<Uint8Array, Uint8Array, number, ScryptOptions, Buffer>(scrypt);

/**
 * Hashes a client's authPW with the account's salt.
 * @param authPW 32 bytes, as sent by the client.
 * @param authSalt 32 bytes, regenerated on every password change or reset.
 * @returns the keys that verify the password and unwrap kB.
 * @throws RangeError if a value is not 32 bytes.
 * @see onepw protocol, bigStretchedPW
 */
export async function stretchPassword(password: {
  readonly authPW: Uint8Array;
  readonly authSalt: Uint8Array;
  readonly verifierVersion: VerifierVersion;
}): Promise<VerifierKeys> {
  const { authPW, authSalt, verifierVersion } = password;
  for (const [name, value] of Object.entries({ authPW, authSalt })) {
    if (value.length !== PASSWORD_BYTES)
      throw new RangeError(`${name} must be ${PASSWORD_BYTES} bytes, got ${value.length}`);
  }
  const stretched =
    verifierVersion === 0
      ? xorBytes(authPW, authSalt)
      : await scryptAsync(authPW, authSalt, PASSWORD_BYTES, SCRYPT_COST);
  return verifierKeys(stretched, verifierVersion);
}

function verifierKeys(stretched: Buffer, verifierVersion: VerifierVersion): VerifierKeys {
  const keyMaterial = verifierVersion === 2 ? stretched : Buffer.from(stretched.toString('hex'), 'latin1');
  const derive = (name: string) =>
    Buffer.from(hkdfSync('sha256', keyMaterial, '', ONEPW_NAMESPACE + name, PASSWORD_BYTES));
  return { verifyHash: derive('verifyHash'), wrapwrapKey: derive('wrapwrapKey') };
}
