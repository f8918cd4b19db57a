/**
 * Derives the credentials of seeded accounts (test accounts inserted before a load test) from one secret, so that load
 * generators do not need a list of the accounts.
 */

import { createHmac, hkdfSync } from 'node:crypto';
import { tryParseJson } from '../platform/text/json-depth.ts';

/** This name is reserved, so no email can be delivered to it. @see RFC 6761, 6.4 */
const DOMAIN = 'loadtest.invalid';

/** Accounts are numbered from 0. Strings are hex, except for email addresses. */
export interface SeededAccounts {
  /** The password-derived login credential. All accounts share it, so that seeding computes only one scrypt hash. */
  readonly authPW: string;
  /** The password-derived key that decrypts kB, an account's Sync encryption key. */
  readonly unwrapBkey: Uint8Array;
  emailOf(index: number): string;
  uidOf(index: number): string;
  sessionTokenOf(index: number): string;
  kBOf(index: number): string;
}

/**
 * Returns the accounts for a secret. A different secret yields different accounts and email addresses. Each method
 * computes at most one HMAC.
 * @param secret the text of the secret `loadtest-key/private`: `{"x":"HEX"}`.
 * @throws RangeError if the secret has another format.
 */
export function seededAccounts(secret: string): SeededAccounts {
  const key = Buffer.from(
    hkdfSync('sha256', parsePrivateKeyHex(secret), '', 'picl-idp/loadtest/seeded-accounts/1', 32),
  );
  const derive = (label: string): string => createHmac('sha256', key).update(label).digest('hex');
  const prefix = `seeded-${derive('email').slice(0, 8)}`;
  return {
    authPW: derive('authPW'),
    unwrapBkey: Buffer.from(derive('unwrapBkey'), 'hex'),
    emailOf: (index) => `${prefix}-${index}@${DOMAIN}`,
    uidOf: (index) => {
      // Format the uid as a version 4 UUID, as in a real account.
      const hex = derive(`uid ${index}`);
      return `${hex.slice(0, 12)}4${hex.slice(13, 16)}8${hex.slice(17, 32)}`;
    },
    sessionTokenOf: (index) => derive(`sessionToken ${index}`),
    kBOf: (index) => derive(`kB ${index}`),
  };
}

function parsePrivateKeyHex(secret: string): string {
  const x: unknown = Object(tryParseJson(secret)).x;
  if (typeof x === 'string' && /^[0-9a-f]+$/i.test(x)) return x.toLowerCase();
  throw new RangeError(
    'the load test secret must be JSON of the form {"x":"HEX"}: use the secret loadtest-key/private',
  );
}
