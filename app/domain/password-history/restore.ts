/** Decides which versions of a password history are offered, and what a restore uploads. */

import { asLogin, contentOf, DuplicateIndex, type LiveRecords, type Login, type PasswordRecord } from './logins.ts';

export interface DecryptedVersion {
  readonly id: string;
  readonly record: PasswordRecord;
  /** ms since the epoch */
  readonly replacedAt: number;
}

/**
 * - `duplicate`: a live login with another id has the same site and username, but another password.
 * - `unreadable`: the live record cannot be read, so the user cannot know what a restore would overwrite.
 */
type Obstacle = 'duplicate' | 'unreadable';

/** A version as the user sees it. */
export interface ListedVersion {
  readonly login: Login;
  /** ms since the epoch */
  readonly replacedAt: number;
  /** `deleted` is the last version of a login that no longer exists. All others are `changed`. */
  readonly kind: 'deleted' | 'changed';
  /** The live login at the time of the listing. A restore overwrites no other. */
  readonly current: Login | undefined;
  /** The login's newest known state, which an offline device may still hold. */
  readonly newest: Login;
  readonly obstacle: Obstacle | undefined;
}

export interface RestorePlan {
  readonly uploads: readonly Login[];
  /** The versions that are neither uploaded nor live already. */
  readonly skipped: readonly ListedVersion[];
}

export interface EncryptedRecord {
  readonly id: string;
  readonly payload: string;
}

/** From `info/configuration`. */
export type UploadLimits = Readonly<
  Record<'max_post_records' | 'max_post_bytes' | 'max_request_bytes' | 'max_record_payload_bytes', number>
>;

/**
 * Returns the versions that differ from the live logins. Of a login's equal versions, only the newest is listed,
 * because a device that resets its Sync state uploads every login again.
 * @param versions newest first, as is the result
 */
export function listVersions(versions: readonly DecryptedVersion[], live: LiveRecords): readonly ListedVersion[] {
  const index = new DuplicateIndex(live);
  const newestById = new Map<string, Login>();
  const seen = new Set<string>();
  const listed: ListedVersion[] = [];
  for (const { id, record, replacedAt } of versions) {
    const login = asLogin(record);
    if (login === undefined) continue;
    const current = asLogin(live.get(id));
    const newest = current ?? newestById.get(id) ?? login;
    newestById.set(id, newest);
    const key = id + contentOf(login);
    const state = compareWithLive(login, live, index);
    if (seen.has(key) || state === 'live') continue;
    seen.add(key);
    const isDeleted = current === undefined && newest === login;
    listed.push({ login, replacedAt, kind: isDeleted ? 'deleted' : 'changed', current, newest, obstacle: state });
  }
  return listed;
}

/**
 * Plans the restore of the chosen versions. Of several versions of one login, or of duplicates, the newest wins. The
 * uploads are independent of each other, so a restore may stop after any of them.
 * @param live the records as they are now, which may differ from those of the listing
 * @param now ms since the epoch
 */
export function planRestore(chosen: readonly ListedVersion[], live: LiveRecords, now: number): RestorePlan {
  const index = new DuplicateIndex(live);
  const decidedIds = new Set<string>();
  const uploads: Login[] = [];
  const skipped: ListedVersion[] = [];
  for (const version of [...chosen].sort((left, right) => right.replacedAt - left.replacedAt)) {
    const { login } = version;
    if (decidedIds.has(login.id)) continue;
    decidedIds.add(login.id);
    const state = compareWithLive(login, live, index);
    if (state === 'live') continue;
    const current = asLogin(live.get(login.id));
    const hasChanged = (current && contentOf(current)) !== (version.current && contentOf(version.current));
    if (hasChanged || (state ?? version.obstacle) !== undefined) {
      skipped.push(version);
      continue;
    }
    uploads.push(restoredLogin(version, current, now));
    index.add(login);
  }
  return { uploads, skipped };
}

/** Splits off the records that fit into one request. @returns none if the first is too large by itself */
export function firstUpload(records: readonly EncryptedRecord[], limits: UploadLimits): readonly EncryptedRecord[] {
  let payloadBytes = 0;
  let requestBytes = '['.length;
  // Ids and payloads are ASCII.
  const end = records.findIndex((record, index) => {
    payloadBytes += record.payload.length;
    requestBytes += `${JSON.stringify(record)},`.length;
    return (
      index === limits.max_post_records ||
      record.payload.length > limits.max_record_payload_bytes ||
      payloadBytes > limits.max_post_bytes ||
      requestBytes > limits.max_request_bytes
    );
  });
  return end === -1 ? records : records.slice(0, end);
}

function compareWithLive(login: Login, live: LiveRecords, index: DuplicateIndex): 'live' | Obstacle | undefined {
  const record = live.get(login.id);
  // Reverting only the password adds no duplicate, even if the login has one already.
  if (typeof record === 'object' && contentOf({ ...record, password: login.password }) === contentOf(login))
    return record.password === login.password ? 'live' : undefined;
  const duplicates = index.duplicatesOf(login);
  if (duplicates.some(({ password }) => password === login.password)) return 'live';
  if (record === 'unreadable') return 'unreadable';
  return duplicates.length > 0 ? 'duplicate' : undefined;
}

/** Keeps the id. With a new one, a device that has edited the login offline would lose it. */
function restoredLogin({ kind, login, newest }: ListedVersion, current: Login | undefined, now: number): Login {
  if (kind === 'deleted') return login;
  // A device that merges from scratch keeps the password with the later time, even if that is in the future.
  const replacedTime = (current ?? newest)['timePasswordChanged'];
  const timePasswordChanged = Number.isSafeInteger(replacedTime) ? Math.max(now, Number(replacedTime) + 1) : now;
  // The page shows no other fields, so their live values stay.
  const { hostname, formSubmitURL, httpRealm, username, password, usernameField, passwordField } = login;
  const reverted = { hostname, formSubmitURL, httpRealm, username, password, usernameField, passwordField };
  return { ...login, ...current, ...reverted, timePasswordChanged };
}
