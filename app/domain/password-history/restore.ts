/** Decides what a restore from the password history uploads. */

import type { ListedVersion } from './listing.ts';
import { asLogin, compareWithLive, contentOf, DuplicateIndex, type LiveRecords, type Login } from './logins.ts';

export interface RestorePlan {
  readonly uploads: readonly Login[];
  /** The ids of the uploads that undo a restore. */
  readonly undoIds: ReadonlySet<string>;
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
 * Plans the restore of the chosen versions. Of several versions of one login, or of duplicates, the newest wins. The
 * uploads are independent of each other, so a restore may stop after any of them.
 * @param live the records as they are now, which may differ from those of the listing
 * @param now ms since the epoch
 */
export function planRestore(chosen: readonly ListedVersion[], live: LiveRecords, now: number): RestorePlan {
  const index = new DuplicateIndex(live);
  const decidedIds = new Set<string>();
  const uploads: Login[] = [];
  const undoIds = new Set<string>();
  const skipped: ListedVersion[] = [];
  for (const version of [...chosen].sort((left, right) => right.replacedAt - left.replacedAt)) {
    const { login } = version;
    if (decidedIds.has(login.id)) continue;
    decidedIds.add(login.id);
    const state = compareWithLive(login, live, index);
    if (state === 'live') continue;
    const current = asLogin(live.get(login.id));
    const hasChanged = (current && contentOf(current)) !== (version.current && contentOf(version.current));
    if (hasChanged || version.isBlocked || state !== undefined) {
      skipped.push(version);
      continue;
    }
    uploads.push(restoredLogin(version, current, now));
    if (version.kind === 'replacedByRestore') undoIds.add(login.id);
    index.add(login);
  }
  return { uploads, undoIds, skipped };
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

/** Keeps the id. With a new one, a device that has edited the login offline would lose it. */
function restoredLogin({ login, newest }: ListedVersion, current: Login | undefined, now: number): Login {
  if (login === newest) return login;
  // A device that merges from scratch keeps the password with the later time, even if that is in the future.
  const replacedTime = (current ?? newest)['timePasswordChanged'];
  const timePasswordChanged = Number.isSafeInteger(replacedTime) ? Math.max(now, Number(replacedTime) + 1) : now;
  // The page shows no other fields, so their live values stay.
  const { hostname, formSubmitURL, httpRealm, username, password, usernameField, passwordField } = login;
  const reverted = { hostname, formSubmitURL, httpRealm, username, password, usernameField, passwordField };
  return { ...login, ...current, ...reverted, timePasswordChanged };
}
