/**
 * Verifies the issuer's signature on the certificate and the user's signature on the assertion. This is the
 * CPU-intensive part of BrowserID.
 */

import { type KeyObject, verify } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { dsaSignature } from './dsa-key.ts';
import {
  type BrowserIdAlgorithm,
  importVerificationKey,
  type SerializedKey,
  type VerificationKey,
} from './verification-key.ts';

export interface SignedText {
  /** The algorithm in the header. */
  readonly algorithm: string;
  readonly text: string;
  /** base64url */
  readonly signature: string;
}

/** The inputs for verifying a backed assertion. */
export interface SignatureCheck {
  readonly certificate: SignedText;
  /** The issuer's keys as JSON strings. One of them must have signed the certificate. */
  readonly issuerKeys: readonly string[];
  readonly assertion: SignedText;
  readonly userKey: SerializedKey;
}

const HASHES: Readonly<Record<BrowserIdAlgorithm, string>> = {
  RS64: 'sha256',
  RS128: 'sha256',
  RS256: 'sha256',
  DS128: 'sha1',
  DS256: 'sha256',
};

/** The size of the issuer key cache. There are few issuers, and every request needs their keys. */
const ISSUER_KEYS_MAX = 1000;

/** The arguments of one call of node:crypto's `verify`. */
interface Verification {
  readonly hash: string;
  readonly text: Buffer;
  /**
   * The key is passed without an options object, because node:crypto takes as long to process the options as to verify
   * an RSA signature. The default padding (PKCS #1 v1.5) and encoding (DER) are correct.
   */
  readonly key: KeyObject;
  readonly signature: Buffer;
  readonly isRsa: boolean;
}

/**
 * Creates a verifier that caches issuer keys.
 * @returns `check`, which is synchronous, and `checkLater`, which verifies DSA signatures on the libuv thread pool.
 */
export function createSignatureVerifier(): {
  check(check: SignatureCheck): boolean;
  checkLater(check: SignatureCheck): Promise<boolean>;
} {
  const issuerKeys = new LRUCache<string, { readonly key: VerificationKey | undefined }>({
    max: ISSUER_KEYS_MAX,
    memoMethod: (keyJson) => ({ key: importVerificationKey(JSON.parse(keyJson) as SerializedKey) }),
  });
  const certificateVerifications = ({ certificate, issuerKeys: serializedKeys }: SignatureCheck) =>
    serializedKeys.flatMap((key) => prepareVerification(certificate, issuerKeys.memo(key).key));
  const assertionVerifications = ({ assertion, userKey }: SignatureCheck) =>
    prepareVerification(assertion, importVerificationKey(userKey));
  return {
    check: (check) =>
      certificateVerifications(check).some(verifySync) && assertionVerifications(check).some(verifySync),
    checkLater: async (check) => {
      const isCertified = await verifyAny(certificateVerifications(check));
      return isCertified && verifyAny(assertionVerifications(check));
    },
  };
}

/**
 * Verifies RSA synchronously, because with a small exponent that is cheaper than a thread switch. DSA costs several
 * times more, so it uses the thread pool.
 */
async function verifyAny(verifications: readonly Verification[]): Promise<boolean> {
  for (const verification of verifications)
    if (verification.isRsa ? verifySync(verification) : await verifyAsync(verification)) return true;
  return false;
}

/** Returns an empty array if the algorithm or signature length does not match the key. */
function prepareVerification(
  { algorithm, text, signature }: SignedText,
  key: VerificationKey | undefined,
): Verification[] {
  if (key === undefined || key.algorithm !== algorithm) return [];
  const bytes = Buffer.from(signature, 'base64url');
  if (bytes.length === 0 || bytes.length > key.signatureBytes) return [];
  // Some signers strip leading zeros from a signature.
  const padded =
    bytes.length === key.signatureBytes
      ? bytes
      : Buffer.concat([Buffer.alloc(key.signatureBytes - bytes.length), bytes]);
  const isRsa = algorithm.startsWith('RS');
  const encoded = isRsa ? padded : dsaSignature(padded);
  return [{ hash: HASHES[key.algorithm], text: Buffer.from(text), key: key.key, signature: encoded, isRsa }];
}

function verifySync({ hash, text, key, signature }: Verification): boolean {
  return verify(hash, text, key, signature);
}

function verifyAsync({ hash, text, key, signature }: Verification): Promise<boolean> {
  return new Promise((resolve, reject) =>
    verify(hash, text, key, signature, (error, isValid) => (error === null ? resolve(isValid) : reject(error))),
  );
}
