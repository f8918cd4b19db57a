/** Downloads and decrypts a user's password history, and uploads restored logins. Uses no DOM. */

import { PASSWORD_HISTORY_PATH, type PasswordHistoryPage } from '../../../../../domain/password-history/api.ts';
import { type ListedVersion, listVersions } from '../../../../../domain/password-history/listing.ts';
import {
  asLogin,
  type LiveRecords,
  type Login,
  parsePasswordRecord,
  syncsPasswords,
} from '../../../../../domain/password-history/logins.ts';
import {
  type EncryptedRecord,
  firstUpload,
  planRestore,
  type RestorePlan,
  type UploadLimits,
} from '../../../../../domain/password-history/restore.ts';
import { decryptRecord, encryptRecord, isMarkedAsRestored, type KeyBundle, readPasswordKeys } from './encryption.ts';
import { type CallStorage, hasStatus } from './storage.ts';

/** Records that are decrypted between two reports of progress. */
const DECRYPTION_STEP = 200;
/** For one upload or download. A device's sync causes one or two conflicts, so more mean that it keeps uploading. */
const ATTEMPTS_MAX = 5;

export type OnProgress = (done: number, total: number) => void;

export interface Listing {
  readonly versions: readonly ListedVersion[];
  readonly unreadableCount: number;
  /** False while devices do not sync passwords. */
  readonly canRestore: boolean;
}

export interface RestoreResult {
  readonly outcome: 'finished' | 'not-synced' | 'too-many-conflicts';
  /** Logins that are live now. */
  readonly restoredCount: number;
  /** Logins that were changed or saved again after the listing, or that the server has refused. */
  readonly skippedCount: number;
}

export interface EncryptedStorage {
  readonly call: CallStorage;
  readonly syncKey: KeyBundle;
}

/** The timestamps of `info/collections`. */
type CollectionTimes = Readonly<Partial<Record<'meta' | 'crypto' | 'passwords', number>>>;

interface LiveState {
  readonly times: CollectionTimes;
  /** The timestamp of the whole storage, from a moment at which `times` were current. */
  readonly lastModified: number;
  /** ms since the epoch, by the server's clock */
  readonly now: number;
  readonly keys: readonly KeyBundle[];
  /** The key that devices use for passwords. Undefined if they do not sync any. */
  readonly uploadKey: KeyBundle | undefined;
  readonly records: LiveRecords;
  /** The {@link writeKey} of each downloaded record that a restore has uploaded. */
  readonly restores: readonly string[];
}

interface StoredRecord extends EncryptedRecord {
  /** A Sync timestamp, in seconds. */
  readonly modified: number;
}

/** Identifies one write of one record. */
const writeKey = (id: string, ms: number) => `${Math.round(ms)} ${id}`;

/** @returns the first page, with the versions of all pages */
export async function downloadHistory(call: CallStorage): Promise<PasswordHistoryPage> {
  const { body: first } = await call<PasswordHistoryPage>(PASSWORD_HISTORY_PATH);
  const versions = [...first.versions];
  for (let { nextOffset } = first; nextOffset !== undefined;) {
    const { body } = await call<PasswordHistoryPage>(
      `${PASSWORD_HISTORY_PATH}?offset=${encodeURIComponent(nextOffset)}`,
    );
    versions.push(...body.versions);
    nextOffset = body.nextOffset;
  }
  return { ...first, versions };
}

export async function listHistory(
  storage: EncryptedStorage,
  history: PasswordHistoryPage,
  onProgress: OnProgress,
): Promise<Listing> {
  const live = await readLive(storage);
  const oldKeys = await Promise.all(history.keys.map((payload) => readPasswordKeys(payload, storage.syncKey)));
  const restoredVersions = history.versions.filter(({ payload }) => isMarkedAsRestored(payload));
  const restores = new Set([...live.restores, ...restoredVersions.map(({ id, modified }) => writeKey(id, modified))]);
  const labeled = history.versions.map((version) => ({
    ...version,
    isReplacedByRestore: restores.has(writeKey(version.id, version.replacedAt)),
  }));
  const versions = await decryptAll(labeled, [...live.keys, ...oldKeys.flat()], onProgress);
  return {
    versions: listVersions(versions, live.records),
    unreadableCount: versions.filter(({ record }) => record === 'unreadable').length,
    canRestore: live.uploadKey !== undefined,
  };
}

/** Plans again before each upload, so that it overwrites nothing that a device has synced in the meantime. */
export async function restoreVersions(
  storage: EncryptedStorage,
  chosen: readonly ListedVersion[],
  onProgress: OnProgress,
): Promise<RestoreResult> {
  const { body: limits } = await storage.call<UploadLimits>('/info/configuration');
  const total = new Set(chosen.map(({ login }) => login.id)).size;
  let remaining = chosen;
  let refusedCount = 0;
  let failures = 0;
  for (let live = await readLive(storage); ; live = await readLive(storage, live)) {
    const plan = planRestore(remaining, live.records, live.now);
    const { uploads, skipped } = plan;
    const skippedCount = skipped.length + refusedCount;
    const counts = { restoredCount: total - uploads.length - skippedCount, skippedCount };
    if (live.uploadKey === undefined) return { outcome: 'not-synced', ...counts };
    if (uploads.length === 0) return { outcome: 'finished', ...counts };
    if (failures === ATTEMPTS_MAX) return { outcome: 'too-many-conflicts', ...counts };
    onProgress(total - uploads.length, total);
    try {
      const result = await uploadSome(storage.call, plan, { live, key: live.uploadKey, limits });
      // If a device now changes one of these, that change must stay.
      remaining = remaining.filter(({ login }) => !result.triedIds.has(login.id));
      refusedCount += result.refusedCount;
      live = result.live;
      failures = 0;
    } catch (error) {
      if (!hasStatus(error, 412)) throw error;
      failures += 1;
    }
  }
}

/**
 * Uploads as many logins as fit into one request. Deleted ones have their own requests, so that their tombstones do not
 * become versions and evict those that are not restored yet.
 * @throws StorageError 412 if the logins, the keys or the list of engines are newer than `live`, or were wiped
 */
async function uploadSome(
  call: CallStorage,
  { uploads, undoIds }: RestorePlan,
  { live, key, limits }: { live: LiveState; key: KeyBundle; limits: UploadLimits },
) {
  const deleted = uploads.filter(({ id }) => asLogin(live.records.get(id)) === undefined);
  const [logins, replaces] = deleted.length > 0 ? [deleted, 'tombstones'] : [uploads, 'logins'];
  // An undo gets no mark, so that the list reads as it did before the restore.
  const encrypt = async (login: Login) => ({
    id: login.id,
    payload: await encryptRecord(login, key, !undoIds.has(login.id)),
  });
  const body = firstUpload(await Promise.all(logins.slice(0, limits.max_post_records).map(encrypt)), limits);
  const tried = logins.slice(0, Math.max(1, body.length));
  const triedIds = new Set(tried.map(({ id }) => id));
  if (body.length === 0) return { live, triedIds, refusedCount: 1 };
  const request = { method: 'POST', body, unmodifiedSince: live.lastModified } as const;
  const response = await call<{ success: readonly string[] }>(`/storage/passwords?replaces=${replaces}`, request);
  const stored = tried.filter(({ id }) => response.body.success.includes(id));
  const records = new Map(live.records);
  for (const login of stored) records.set(login.id, login);
  const times = { ...live.times, passwords: response.lastModified };
  return { live: { ...live, times, records }, triedIds, refusedCount: tried.length - stored.length };
}

/**
 * Downloads until the timestamps before and after are equal, so that the keys and the logins belong together. The last
 * attempt may be outdated, and an upload that relies on it then gets 412.
 * @param known is reused if the storage has not changed
 */
async function readLive(storage: EncryptedStorage, known?: LiveState): Promise<LiveState> {
  const names = ['meta', 'crypto', 'passwords'] as const;
  for (let live = known, attempt = 1; ; attempt += 1) {
    const { body: times, lastModified, now } = await storage.call<CollectionTimes>('/info/collections');
    const knownTimes = live?.times;
    if (live && names.every((name) => knownTimes?.[name] === times[name])) return { ...live, lastModified, now };
    live = { times, lastModified, now, ...(await downloadLive(storage)) };
    if (attempt === ATTEMPTS_MAX) return live;
  }
}

async function downloadLive({ call, syncKey }: EncryptedStorage) {
  const metaGlobal = await readPayload(call, '/storage/meta/global');
  const metaSyncIds = await readPayload(call, '/storage/meta/syncids');
  const keys = await readPasswordKeys(await readPayload(call, '/storage/crypto/keys'), syncKey);
  const { body } = await call<readonly StoredRecord[]>('/storage/passwords?full=1');
  const records = new Map((await decryptAll(body, keys)).map(({ id, record }) => [id, record]));
  const restored = body.filter(({ payload }) => isMarkedAsRestored(payload));
  const restores = restored.map(({ id, modified }) => writeKey(id, 1000 * modified));
  return { keys, uploadKey: syncsPasswords(metaGlobal, metaSyncIds) ? keys[0] : undefined, records, restores };
}

/** @returns an empty string if the record is missing */
async function readPayload(call: CallStorage, path: string): Promise<string> {
  try {
    return (await call<EncryptedRecord>(path)).body.payload;
  } catch (error) {
    if (hasStatus(error, 404)) return '';
    throw error;
  }
}

async function decryptAll<Item extends EncryptedRecord>(
  items: readonly Item[],
  keys: readonly KeyBundle[],
  onProgress?: OnProgress,
) {
  const decrypt = async (item: Item) => ({
    ...item,
    record: parsePasswordRecord(item.id, await decryptRecord(item.payload, keys)),
  });
  const decrypted = [];
  for (let start = 0; start < items.length; start += DECRYPTION_STEP) {
    onProgress?.(start, items.length);
    decrypted.push(...(await Promise.all(items.slice(start, start + DECRYPTION_STEP).map(decrypt))));
  }
  return decrypted;
}
