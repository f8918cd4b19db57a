/**
 * The interface between the Sync protocol and its database. Timestamps are in hundredths of a second since the epoch,
 * and are 0 for missing resources. A uid names one user's storage. An account gets a new uid when its key changes.
 */

import type { PasswordHistoryPage } from '../../domain/password-history/api.ts';

/**
 * Asynchronous work, which scheduler.ts runs. It yields a promise to wait for it, or nothing to let other
 * users' requests run. If the promise rejects, the `yield` throws its error. Unlike an async function, a task that
 * never waits finishes synchronously, so a SQLite read is answered without ever being tracked as a waiting request.
 */
export type Task<Result = void> = Generator<Promise<unknown> | undefined, Result, void>;

/** Receives the last-modified time of a resource, and throws to cancel the operation. */
export type Precondition = (lastModified: number) => void;

/** The holder of a verified token. */
export interface Caller {
  readonly uid: number;
  /** When the token's credential was known to be valid, in ms since the epoch. */
  readonly validAt: number;
  /**
   * The account that the token was issued to. The first account to use a uid becomes its owner, and others are then
   * rejected. This protects the data if the token server assigns the uid again, as it can after a backup is restored.
   * @default - the uid's owner is neither set nor checked
   */
  readonly owner?: string | undefined;
  /** The token's `fxa_kid`, which changes with the account's key. A password history belongs to one such key. */
  readonly keyId?: string | undefined;
  /** A hash of the token. It identifies the calling device. Undefined if the call has no token. */
  readonly tokenId?: string | undefined;
  /** The session or refresh token that the token comes from. Undefined if the token names none. */
  readonly sessionId?: string | undefined;
  /**
   * Whether the user signed in on the password history's web page to get the token. A syncing device cannot get such a
   * token.
   * @default false
   */
  readonly isPasswordHistorySignIn?: boolean;
  /**
   * The lease that the operation expects and stores. Pass it only to writes, `record` and `collections`.
   * @default - the lease is neither checked nor changed, except that `deleteAll` deletes it
   */
  readonly leaseUpdate?: LeaseUpdate | undefined;
}

/**
 * A compare-and-set of the user's lease. The lease gives one device at a time the right to fill an empty storage, so
 * that two first syncs cannot overwrite each other. The store treats it as opaque text, and null means no lease.
 * The operation throws LeaseChanged unless the lease is `expected`, and a write that succeeds stores `next`.
 */
export interface LeaseUpdate {
  readonly expected: string | null;
  readonly next: string | null;
}

export interface StoredLease {
  readonly text: string | null;
  /** The store's clock, on which all instances agree. */
  readonly now: number;
}

/** A partial update of a record. Undefined fields are left unchanged. */
export interface RecordChange {
  readonly id: string;
  readonly payload: string | undefined;
  readonly sortindex: number | undefined;
  /** Time to live from now, in seconds. */
  readonly ttl: number | undefined;
}

export interface UserCollection {
  readonly uid: number;
  readonly collection: string;
}

export interface Target extends Caller, UserCollection {}

/** A collection's name and last-modified time. */
export interface CollectionState {
  readonly name: string;
  readonly modified: number;
}

export interface StoredRecord {
  readonly id: string;
  readonly modified: number;
  readonly sortindex: number | null;
  readonly payload: string;
}

export const ORDERS = ['newest', 'oldest', 'index'] as const;
export type Order = (typeof ORDERS)[number];

/** A position in a sorted collection, for keyset pagination: the sort value, and the record id as a tiebreaker. */
export type Position = readonly [value: number, id: string];

/** The filter and sort order of a collection read. */
export interface Selection {
  readonly ids?: readonly string[];
  readonly newer?: number;
  readonly older?: number;
  readonly order: Order;
  readonly after?: Position;
  /** The last position that belongs to the selection. */
  readonly until?: Position;
}

export interface PageOptions {
  /** At least 1. */
  readonly limit: number;
  /** If false, only ids are returned. */
  readonly withPayloads: boolean;
}

export interface Page {
  /** May be empty even if later pages have records. */
  readonly records: readonly StoredRecord[];
  /** Where the next page starts. Undefined when the selection is known to have no more records. */
  readonly next: Position | undefined;
  /** True if the store has seen a record after this page. A defined `next` only means that there may be one. */
  readonly isFollowed?: boolean | undefined;
}

/**
 * What recovered logins overwrite: current logins, or tombstones, which are the records that mark logins as deleted.
 * The client must say which, because both are encrypted.
 */
export type Replaced = 'logins' | 'tombstones';

export interface Upload {
  readonly changes: readonly RecordChange[];
  /** The batch id. Undefined if the upload starts a batch or is not batched. */
  readonly batch: string | undefined;
  /** Whether this request commits the records. False if more requests of the batch will follow. */
  readonly isLast: boolean;
  /** The record that `check` applies to. @default - the collection */
  readonly recordId?: string;
  readonly check: Precondition;
  /**
   * Set if the upload recovers logins from the password history. `check` then also covers the collections `meta` and
   * `crypto`, which hold the list of synced data types and the encryption keys. Unless the upload is a batch, its
   * records lose any earlier ttl, and the tombstones that they overwrite are not added to the history.
   */
  readonly restoresOver?: Replaced | undefined;
}

export interface UploadResult {
  /** The collection's last-modified time after the upload. */
  readonly modified: number;
  /** The id of the batch, if it is still open. */
  readonly batch?: string;
}

export interface Deletion extends Pick<Upload, 'recordId' | 'check'> {
  /** Unknown ids are ignored. Undefined deletes the collection itself. */
  readonly ids: readonly string[] | undefined;
}

/** A value, and the user's last-modified time when it was read. */
export interface UserInfo<Value> {
  readonly modified: number;
  readonly value: Value;
}

export interface Usage {
  /** Payload bytes per collection. Expired records count until they are cleaned up. */
  readonly collections: ReadonlyMap<string, number>;
  /** What counts toward the quota, including open batches. */
  readonly storedBytes: number;
}

/**
 * What clients can do. Each operation is one transaction, which includes its precondition and the checks in rules.ts.
 * A read sees one snapshot. A user's writes are serialized, get strictly increasing timestamps, become visible in that
 * order, and are durable on return.
 *
 * A process must run each user's tasks one at a time. They throw StorageRefused if nothing was changed. After any other
 * error, a write has been applied either entirely or not at all.
 */
export interface UserOperations {
  /** Omits the collections if the user's last-modified time is still `knownModified`. */
  collections(caller: Caller, knownModified: number | undefined): Task<UserInfo<readonly CollectionState[]>>;
  /** Counts the unexpired records of each collection. */
  counts(caller: Caller, check: Precondition): Task<UserInfo<ReadonlyMap<string, number>>>;
  usage(caller: Caller): Task<UserInfo<Usage>>;
  record(target: Target, id: string): Task<StoredRecord | undefined>;
  /** A page can end before `limit` is reached, to bound time and memory. `check` applies to the collection. */
  page(target: Target, selection: Selection, options: PageOptions, check?: Precondition): Task<Page>;
  upload(target: Target, upload: Upload): Task<UploadResult>;
  /** @returns the timestamp of the deletion */
  delete(target: Target, deletion: Deletion): Task<number>;
  /** Deletes all collections and open batches. `check` applies to the user. @returns the timestamp of the deletion */
  deleteAll(caller: Caller, check: Precondition): Task<number>;
  readLease(caller: Caller): Task<StoredLease>;
  /** A write that changes only the lease. */
  updateLease(caller: Caller): Task;
}

export interface HistoryCaller extends Caller {
  readonly owner: string;
}

/** A position in the password history: when a version was replaced, and its row number as a tiebreaker. */
export type HistoryCursor = readonly [replacedAt: number, row: number];

/** One page of versions. Its times are in ms since the epoch, unlike the timestamps of records. */
export interface HistoryPage extends Omit<PasswordHistoryPage, 'nextOffset'> {
  readonly next: HistoryCursor | undefined;
}

/**
 * What users can do with their password history, which keeps the earlier versions of changed and deleted logins. As
 * with `UserOperations`, each user's tasks must run one at a time, and writes are durable on return.
 */
export interface PasswordHistoryOperations {
  page(caller: HistoryCaller, after: HistoryCursor | undefined): Task<HistoryPage>;
  /** Erases the history of all the account's uids. */
  erase(caller: HistoryCaller): Task;
  /** Turns the history on or off for all the account's uids. Turning it off also erases it. */
  setEnabled(caller: HistoryCaller, isEnabled: boolean): Task;
}

/** What dbwriters and the service itself can do. These are idempotent, and may run beside a user's tasks. */
export interface AdminOperations {
  usageOf(uid: number): Promise<Usage['collections']>;
  /**
   * The time of the user's newest record, or 0. It ignores `meta` and `crypto` and the user's own last-modified time,
   * because restoring a backup advances those.
   */
  lastUploadOf(uid: number): Promise<number>;
  /** Also erases the password history. `isByUser` marks a deletion that `picl-idp restore` does not undo. */
  deleteData(uid: number, options?: { readonly isByUser?: boolean }): Promise<void>;
  /** Deletes what the password history still stores about an account that is now deleted, such as its off switch. */
  forgetAccount?(owner: string): Promise<void>;
  ownerOf(uid: number): Promise<string | null>;
  /** Lists the owner's uids that have data, at most `OWNED_UIDS_MAX`. */
  uidsOf(owner: string): Promise<readonly number[]>;
  /** Rejects uploads with the uid's earlier tokens, expires its open batches, and erases its password history. */
  revokeUploads(uid: number): Promise<void>;
  /** Rejects callers whose `validAt` is earlier than `before`. An earlier time than the stored one has no effect. */
  revokeTokens(uid: number, before: number): Promise<void>;
  /** Records that the sessions are signed out, for at least `SIGN_OUT_RETENTION_MS` from now. */
  signOut(sessionIds: readonly string[]): Promise<void>;
  /** Removes some expired and deleted data. @returns whether more may remain */
  clean(): Promise<boolean>;
  /** @throws if users cannot be served */
  ping(): Promise<void>;
  close(): Promise<void>;
}

export interface RecordStore {
  readonly users: UserOperations;
  readonly admin: AdminOperations;
  /** A sign-out that another instance has recorded counts after five seconds at most. */
  isSignedOut(sessionId: string): Task<boolean>;
  /** Undefined unless the store records a password history. */
  readonly passwordHistory?: PasswordHistoryOperations | undefined;
  /** The URLs of this storage node: its former ones, followed by the current one. */
  readonly addresses: readonly string[];
  /** The per-user quota, or undefined for no limit. */
  readonly quotaBytes: number | undefined;
  /** Receives the error of each failed request, which `ping` may take into account. */
  noteFailure?(error: unknown): void;
}
