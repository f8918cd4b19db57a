/** Record builders for store tests. Records are derived from a number, so that tests can write out expected values. */

import { randomBytes } from 'node:crypto';
import type {
  AccountEvent,
  DeviceRecord,
  OneTimeTokenKind,
  OneTimeTokenRecord,
  SealedAccountRecord,
  SessionRecord,
} from '../../../app/storage/records.ts';

/** The default creation time of all records, in epoch ms. */
export const CREATED_AT = 1_700_000_000_000;

/** The client on whose behalf tests read. */
export const REQUESTER = { clientAddress: '192.0.2.1' };

const SALT_BYTES = 5;
/** Makes keys unique per test. Its initial value is the same in every process. */
let salt = '00'.repeat(SALT_BYTES);

/** Picks a new salt. Stores may be shared and are not emptied, so each test needs unique records. */
export function freshRecords(): void {
  salt = randomBytes(SALT_BYTES).toString('hex');
}

/** Builds a hex value of `bytes` bytes from a kind byte, the salt and a number. */
export function hexOf(kind: number, number: number, bytes: number): string {
  return kind.toString(16).padStart(2, '0') + salt + number.toString(16).padStart(2 * (bytes - 1 - SALT_BYTES), '0');
}

/** Returns an email unique to this test. */
export function emailOf(name: string, domain = 'example.org'): string {
  return `${name}.${salt}@${domain}`;
}

/** Returns a counter key unique to this test. */
export function limitKeyOf(name: string): string {
  return `${name}.${salt}`;
}

export function accountOf(number: number, changes: Partial<SealedAccountRecord> = {}): SealedAccountRecord {
  return {
    uid: hexOf(0xa0, number, 16),
    normalizedEmail: emailOf(`person${number}`),
    email: emailOf(`Person${number}`, 'Example.org'),
    verified: false,
    generation: CREATED_AT,
    keysChangedAt: CREATED_AT,
    createdAt: CREATED_AT,
    verifierVersion: 2,
    authSalt: hexOf(0xa1, number, 32),
    lockedAt: null,
    locale: 'en',
    sealedSecrets: `a.${hexOf(0xa2, number, 124)}`,
    sealedEmailCode: `a.${hexOf(0xa3, number, 44)}`,
    sealedUnlockCode: null,
    ...changes,
  };
}

export function sessionOf(number: number, account: SealedAccountRecord, changes: Partial<SessionRecord> = {}) {
  return {
    storedId: hexOf(0xb0, number, 32),
    uid: account.uid,
    sealedHawkKey: hexOf(0xb1, number, 60),
    generation: account.generation,
    createdAt: CREATED_AT,
    lastAccessAt: CREATED_AT,
    syncedAt: null,
    userAgent: `agent ${number}`,
    deviceId: null,
    clientId: null,
    scope: null,
    deadAt: null,
    ...changes,
  } satisfies SessionRecord;
}

export function tokenOf(
  kind: OneTimeTokenKind,
  number: number,
  account: SealedAccountRecord,
  changes: Partial<OneTimeTokenRecord> = {},
): OneTimeTokenRecord {
  return {
    kind,
    storedId: hexOf(0xc0, number, 32),
    uid: account.uid,
    sealedHawkKey: hexOf(0xc1, number, 60),
    generation: account.generation,
    createdAt: CREATED_AT,
    payload: kind === 'keyFetchToken' ? hexOf(0xc2, number, 96) : null,
    triesLeft: kind === 'passwordForgotToken' ? 3 : 0,
    deadAt: null,
    ...changes,
  };
}

export function deviceOf(number: number, session: SessionRecord, changes: Partial<DeviceRecord> = {}): DeviceRecord {
  return {
    uid: session.uid,
    id: hexOf(0xd0, number, 16),
    sessionStoredId: session.storedId,
    name: `device ${number}`,
    type: 'desktop',
    createdAt: CREATED_AT + number,
    pushCallback: 'https://push.example/1',
    pushPublicKey: 'key',
    pushAuthKey: 'auth',
    availableCommands: '{}',
    ...changes,
  };
}

export function eventOf(kind: AccountEvent['kind'], { uid }: { uid: string }, at = CREATED_AT): AccountEvent {
  return { kind, uid, at, details: { email: 'person@example.org', deviceCount: 1, locale: null } };
}

/** Builds the fields of a password change. */
export function passwordOf(number: number, generation: number) {
  return {
    generation,
    keysChangedAt: generation,
    verifierVersion: 2,
    authSalt: hexOf(0xe1, number, 32),
    sealedSecrets: `a.${hexOf(0xe2, number, 124)}`,
  } as const;
}
