/** Column mappings between records and Cassandra rows. Null is stored as an empty string or 0. */

import type { Hex } from '../../domain/accounts/hex.ts';
import type { VerifierVersion } from '../../domain/accounts/verifier.ts';
import type {
  AccountEvent,
  AccountRecord,
  DeviceCommandRecord,
  DeviceRecord,
  OneTimeTokenKind,
  OneTimeTokenRecord,
  SealedAccountRecord,
  SessionRecord,
} from '../records.ts';
import type { NamedValues, Row } from './client.ts';
import {
  createPartialRowWriter,
  createRowReader,
  createRowWriter,
  flag,
  json,
  namesOf,
  number,
  numberOrNull,
  optionalNumber,
  optionalText,
  text,
  textOrNull,
} from './mapping.ts';

/** The uid in a row without an account. */
export const NO_UID = '00000000-0000-0000-0000-000000000000';

/** Reads a text column; empty if unset. */
export function textOf(row: Row | undefined, column: string): string {
  const value = row?.[column];
  return typeof value === 'string' ? value : '';
}

/** Reads a numeric column; 0 if unset. */
export function numberOf(row: Row | undefined, column: string): number {
  const value = row?.[column];
  return typeof value === 'number' ? value : 0;
}

/** Reads a `set<text>` column. */
export function textSetOf(row: Row | undefined, column: string): readonly string[] {
  const value = row?.[column];
  return Array.isArray(value) ? value : [];
}

/** Columns of an account that every service may read. */
export const ACCOUNT = {
  normalizedEmail: text('normalized_email'),
  uid: text('uid'),
  email: text('email'),
  verified: flag('verified'),
  generation: number('generation'),
  keysChangedAt: number('keys_changed_at'),
  createdAt: number('created_at'),
  verifierVersion: number<VerifierVersion>('verifier_version'),
  authSalt: text('auth_salt'),
  lockedAt: numberOrNull('locked_at'),
  locale: textOrNull('locale'),
};
/** Encrypted columns, which only dbwriters need. */
export const SEALED = {
  sealedSecrets: text('sealed_secrets'),
  sealedEmailCode: text('sealed_email_code'),
  sealedUnlockCode: textOrNull('sealed_unlock_code'),
};
/** The encrypted security record. Without one, the column is null, or empty if the row held an earlier account. */
export const SECURITY = { sealedSecurity: optionalText('sealed_security') };
/** The exact form (spelling) of the email address with which the password was verified; empty until it is known. */
export const SPELLING = { spelling: text('spelling'), spellingGeneration: number('spelling_generation') };
/** The columns written when a password is set. */
export const PASSWORD = {
  generation: ACCOUNT.generation,
  keysChangedAt: ACCOUNT.keysChangedAt,
  verifierVersion: ACCOUNT.verifierVersion,
  authSalt: ACCOUNT.authSalt,
  sealedSecrets: SEALED.sealedSecrets,
  ...SPELLING,
};

export const accountRecord: (row: Row) => AccountRecord = createRowReader(ACCOUNT);
export const newAccountValues = createRowWriter({ ...ACCOUNT, ...SEALED });
export const passwordValues = createPartialRowWriter(PASSWORD);
const sealedRecord = createRowReader({ ...ACCOUNT, ...SEALED, ...SECURITY });
const spellingRecord = createRowReader(SPELLING);

export function sealedAccountRecord(row: Row): SealedAccountRecord {
  const spellingFields = spellingRecord(row);
  return spellingFields.spelling === '' ? sealedRecord(row) : { ...sealedRecord(row), ...spellingFields };
}

/** Whether an account row holds an account that is not deleted. If `uid` is given, it must match too. */
export function isLive(row: Row | undefined, uid?: Hex): row is Row {
  return row?.['state'] === 'live' && (uid === undefined || row['uid'] === uid);
}

/**
 * Whether an account row records that the account with this uid was deleted or replaced. A result of `true` is final.
 */
export function isDeletedOrReplaced(row: Row | undefined, uid: Hex): boolean {
  return row?.['ended_uid'] === uid;
}

/** The columns written when a session is created or touched. Other operations write `device_id` and `dead_at`. */
export const SESSION = {
  storedId: text('stored_id'),
  uid: text('uid'),
  normalizedEmail: text('normalized_email'),
  sealedHawkKey: text('sealed_hawk_key'),
  generation: number('generation'),
  createdAt: number('created_at'),
  lastAccessAt: number('last_access_at'),
  syncedAt: numberOrNull('synced_at'),
  userAgent: textOrNull('user_agent'),
  clientId: textOrNull('client_id'),
  scope: textOrNull('scope'),
  lineage: optionalText('lineage'),
  origin: optionalText('origin'),
  passwordOnlyAt: optionalNumber('password_only_at'),
};
export const sessionValues: (session: SessionRecord & { normalizedEmail: string }) => NamedValues =
  createPartialRowWriter(SESSION);
const { normalizedEmail: _email, ...SESSION_WITHOUT_EMAIL } = SESSION;
const SESSION_STATE = { deviceId: textOrNull('device_id'), deadAt: numberOrNull('dead_at') };
const readSession = createRowReader({ ...SESSION, ...SESSION_STATE });

/** Reads a session without its account's email. The row must satisfy {@link isCreated}. */
export const createdSessionRecord: (row: Row) => SessionRecord = createRowReader({
  ...SESSION_WITHOUT_EMAIL,
  ...SESSION_STATE,
});

/** Whether the write that created a session or token has replicated to this region. */
export function isCreated(row: Row | undefined): row is Row {
  return row !== undefined && row['uid'] !== null;
}

/** Returns undefined if the row is missing, or if later updates have replicated before the insert. */
export function sessionRecord(row: Row | undefined): (SessionRecord & { normalizedEmail: string }) | undefined {
  return isCreated(row) ? readSession(row) : undefined;
}

/** The columns written when a one-time token is created. */
export const TOKEN = {
  storedId: text('stored_id'),
  kind: text<OneTimeTokenKind>('kind'),
  uid: text('uid'),
  normalizedEmail: text('normalized_email'),
  sealedHawkKey: text('sealed_hawk_key'),
  generation: number('generation'),
  createdAt: number('created_at'),
  payload: textOrNull('payload'),
  triesLeft: number('tries_left'),
};
export const oneTimeTokenValues = createRowWriter(TOKEN);
const readToken = createRowReader({ ...TOKEN, deadAt: numberOrNull('dead_at') });

export function oneTimeTokenRecord(
  row: Row | undefined,
): (OneTimeTokenRecord & { normalizedEmail: string }) | undefined {
  return isCreated(row) ? readToken(row) : undefined;
}

export const DEVICE_KEY = { uid: text('uid'), id: text('id') };
/** Device columns. An insert writes all of them, an update only those that change. */
export const DEVICE = {
  sessionStoredId: text('session_stored_id'),
  name: text('name'),
  type: text('type'),
  createdAt: number('created_at'),
  pushCallback: textOrNull('push_callback'),
  pushPublicKey: textOrNull('push_public_key'),
  pushAuthKey: textOrNull('push_auth_key'),
  availableCommands: textOrNull('available_commands'),
};
export const deviceValues = createPartialRowWriter({ ...DEVICE_KEY, ...DEVICE });
const readDevice = createRowReader({ ...DEVICE_KEY, ...DEVICE });

/** Returns undefined if the device is destroyed, or its insert has not replicated yet. */
export function liveDeviceRecord(row: Row | undefined): DeviceRecord | undefined {
  return row === undefined || row['created_at'] === null || row['dead_at'] !== null ? undefined : readDevice(row);
}

/** Returns the latest write timestamp among the device's columns. */
export function deviceWrittenAt(row: Row | undefined): number {
  return Math.max(...namesOf(DEVICE).map((name) => numberOf(row, `${name}_written_at`)));
}

export const DEVICE_COMMAND = {
  uid: text('uid'),
  deviceId: text('device_id'),
  index: number('message_index'),
  command: text('command'),
  payload: text('payload'),
  sender: textOrNull('sender'),
  createdAt: number('created_at'),
};
export const deviceCommandValues = createRowWriter(DEVICE_COMMAND);
const readDeviceCommand = createRowReader({ ...DEVICE_COMMAND, givenAt: numberOrNull('given_at') });

/** Returns undefined if the delivery marker has replicated but the message has not. */
export function deviceCommandRecord(row: Row): DeviceCommandRecord | undefined {
  return row['command'] === null ? undefined : readDeviceCommand(row);
}

export const LIMIT = {
  hits: number('hits'),
  windowStartedAt: number('window_started_at'),
  blockedUntil: number('blocked_until'),
  expiresAt: number('expires_at'),
};
export const limitRecord = createRowReader(LIMIT);
export const limitValues = createRowWriter(LIMIT);

export const MAIL = {
  id: text('id'),
  uid: text('uid'),
  kind: text('kind'),
  sealed: text('sealed'),
  takenAt: number('taken_at'),
};
export const queuedMail = createRowReader(MAIL);
export const mailValues = createRowWriter(MAIL);

export const EVENT = {
  cursor: text('cursor'),
  kind: text<AccountEvent['kind']>('kind'),
  uid: text('uid'),
  at: number('at'),
  details: json<AccountEvent['details']>('details'),
};
export const storedEvent = createRowReader(EVENT);
export const eventValues = createRowWriter(EVENT);
