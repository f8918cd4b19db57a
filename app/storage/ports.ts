/**
 * The storage interfaces for accounts. Every service may use the reader; only the dbwriter service uses the writable
 * store. Terms in the names:
 * - sealed: encrypted.
 * - kill, dead: revoke, revoked. `deadAt` is the time to record for the revocation.
 * - confirmed: checked in all regions. An unconfirmed read is cheaper, but may miss another region's latest write.
 * - stored id: the hash of a token's id, under which the token is stored.
 * - generation: increases with each new password, which revokes the tokens of older generations.
 * - security record: one encrypted value with an account's second factor and recovery key, and an operator's lock.
 * - device command: a message from one device to another.
 * - feed: a region's log of account events.
 */

import type { Hex } from '../domain/accounts/hex.ts';
import type { MailReader, MailStore } from './mail-ports.ts';
import type {
  AccountEvent,
  AccountRecord,
  DeviceCommandRecord,
  DeviceRecord,
  DeviceWithSession,
  LimitRecord,
  OneTimeTokenKind,
  OneTimeTokenRecord,
  SealedAccountRecord,
  SessionRecord,
  StoredAccountEvent,
  TokenWithAccount,
} from './records.ts';

/**
 * The client that caused a read. Reads that check other regions are expensive, so they are limited per client IP
 * address.
 */
export interface Requester {
  readonly clientAddress: string;
}

/** Stands in for the client when an operator acts on an account. */
export const OPERATOR = { clientAddress: 'operator', userAgent: null, acceptLanguage: null } as const;

/**
 * Identifies an account. The email is the row key, and the uid distinguishes the account from earlier ones with the
 * same email.
 */
export interface AccountKey {
  readonly uid: Hex;
  readonly normalizedEmail: string;
}

/**
 * Reads go to the local region, so a record may be stale. In two cases the store reads again from all regions: before
 * it reports a record as missing, and if a token has a newer generation than the local copy of its account.
 * Every method may throw StoreUnavailable.
 */
export interface AccountReader extends MailReader {
  /**
   * @param requester `'unconfirmed'` reads only the local region, which needs no requester. Any result may then be
   * stale, so use it only before a conditional write.
   */
  accountByEmail(normalizedEmail: string, requester: Requester | 'unconfirmed'): Promise<AccountRecord | undefined>;
  accountByUid(uid: Hex, requester: Requester): Promise<AccountRecord | undefined>;
  /** Returns the stored row even if it is revoked. `app/storage/live-tokens.ts` decides whether it is valid. */
  sessionWithAccount(storedId: Hex, requester: Requester): Promise<TokenWithAccount<SessionRecord> | undefined>;
  /**
   * @param options `unconfirmed` reports a token as missing if the local region lacks it. Other reads, such as that of
   * its account, may still check all regions, so `requester` is required.
   */
  oneTimeTokenWithAccount(
    kind: OneTimeTokenKind,
    storedId: Hex,
    requester: Requester,
    options?: { readonly unconfirmed: boolean },
  ): Promise<TokenWithAccount<OneTimeTokenRecord> | undefined>;
  /**
   * Lists up to `DEVICES_MAX` devices whose session is not revoked, oldest first. Callers must skip sessions of
   * an older generation.
   */
  devicesOf(account: AccountKey): Promise<readonly DeviceWithSession[]>;
  /**
   * Lists up to `SESSIONS_MAX` unrevoked sessions and refresh tokens, newest first. Callers must skip those of an
   * older generation.
   */
  sessionsOf(account: Pick<AccountKey, 'uid'>): Promise<readonly SessionRecord[]>;
  /** Lists a device's queued messages, oldest first. */
  deviceCommands(device: Pick<DeviceRecord, 'uid' | 'id'>): Promise<readonly DeviceCommandRecord[]>;
  /** Resolves if the store is reachable. A writable store on MySQL must also be able to commit. */
  ping(): Promise<void>;
  close(): Promise<void>;
}

export interface NewPassword {
  readonly generation: number;
  readonly keysChangedAt: number;
  /** Selects the server's password hash function. */
  readonly verifierVersion: AccountRecord['verifierVersion'];
  readonly authSalt: Hex;
  readonly sealedSecrets: string;
  /**
   * The exact form of the email address from which the client derived the password hash. If undefined, the stored one
   * stays, as the best guess for the next sign-in.
   */
  readonly spelling?: SealedAccountRecord['spelling'];
  /** The generation of the password for which `spelling` is known to be right. */
  readonly spellingGeneration?: SealedAccountRecord['spellingGeneration'];
}

export interface EmailChange {
  readonly seenGeneration: number;
  /** The same password, salted with the new address. */
  readonly password: NewPassword;
  /** `seen` is the security record that the caller read. */
  readonly security: { readonly seen: string; readonly sealedSecurity: string };
  readonly address: Pick<AccountRecord, 'email' | 'normalizedEmail'>;
  /** The unverified account that has the address. It is deleted, unless it has been verified meanwhile. */
  readonly replacesUid: Hex | undefined;
  readonly events: readonly AccountEvent[];
}

/**
 * The operations from which the dbwriter's commands are built. Each is atomic. Its `events` are in the feed before it
 * is acknowledged, and are never delivered if it was not applied.
 */
export interface AccountStore
  extends AccountReader,
    AccountOperations,
    SessionOperations,
    OneTimeTokenOperations,
    DeviceOperations,
    FeedOperations,
    MailStore {
  /**
   * Atomically updates a rate limit counter, and returns the last result of `change`, which is called again on
   * conflict. If a response is lost, the update may be applied twice, so a counter can be too high but never too low.
   */
  changeLimit(
    key: string,
    options: { now: number; change: (record: LimitRecord | undefined) => LimitRecord | undefined },
  ): Promise<LimitRecord | undefined>;

  /**
   * Removes one batch of expired rows and expired unverified accounts. Cassandra's rows expire by themselves, so it
   * uses this call to repair its index tables.
   * @returns the number removed. Fewer than `rowsMax` means that no work is left for now.
   */
  prune(options: PruneOptions): Promise<number>;
}

interface AccountOperations {
  /** Like `accountByUid`, but includes the encrypted fields. The same goes for `sealedAccountByEmail`. */
  sealedAccountByUid(uid: Hex, requester: Requester): Promise<SealedAccountRecord | undefined>;
  sealedAccountByEmail(normalizedEmail: string, requester: Requester): Promise<SealedAccountRecord | undefined>;
  /** Reads the latest account, whichever region wrote it. Call it before rejecting a password. */
  confirmedAccount(account: AccountKey, requester: Requester): Promise<SealedAccountRecord | undefined>;
  /**
   * Waits until an account's committed changes are visible to the dbwriters of all regions, except a region that an
   * operator has fenced (declared lost). The account need not exist. Idempotent.
   * @returns the regions that did not respond in time.
   */
  replicateAccount(normalizedEmail: string): Promise<readonly string[]>;

  /**
   * Creates an account with a unique email. Atomically deletes the unverified account `replacesUid` and its tokens. If
   * this races with `markVerified` for that account, only one of them succeeds.
   *
   * If sign-ups race with the same email and `replacesUid` (undefined for none), at most one gets `created`.
   */
  createAccount(
    account: SealedAccountRecord,
    options: { replacesUid: Hex | undefined; events: readonly AccountEvent[] },
  ): Promise<'created' | 'email-taken'>;
  /**
   * Atomically writes all password fields, if the account still has `seenGeneration`. If callers race with the same
   * generation, exactly one gets `set`. This revokes the tokens, sessions and devices of the older generation.
   * @param options `security` replaces the security record in the same write, with one that has the same second
   * factor. `security.seen` is the record that the caller read.
   * @returns `generation-moved`, without writing anything, if either the generation or that record has changed.
   */
  setPassword(
    account: AccountKey,
    options: {
      seenGeneration: number;
      password: NewPassword;
      security?: { seen: string | undefined; sealedSecurity: string };
      events: readonly AccountEvent[];
    },
  ): Promise<'set' | 'generation-moved' | 'unknown-account'>;
  /** False on Cassandra, where the address is the key of the account's row, and no write can move a row atomically. */
  canChangeEmail(): Promise<boolean>;
  /**
   * Atomically writes the address, the password fields and the security record. Sessions and refresh tokens move to the
   * new generation with their devices, and one-time tokens are revoked. If callers race for an address, one gets it.
   * @returns `conflict` if the generation or the security record has changed, or the account is deleted. Only `set`
   * writes anything.
   */
  changeEmail(account: AccountKey, change: EmailChange): Promise<'set' | 'email-taken' | 'conflict'>;
  /**
   * Replaces the security record, if it still equals `seen`, the one that the caller read. If callers race with the
   * same `seen`, even in different regions, at most one gets `set`. A deleted account gives `conflict` too.
   * @param options `secondFactorAt` is when the second factor was turned on. A lagging Cassandra region may not ask for
   * it yet, so sessions that are created without it after that time are invalid.
   */
  setSecurity(
    account: AccountKey,
    options: {
      seen: string | undefined;
      sealedSecurity: string;
      secondFactorAt?: number | undefined;
      events: readonly AccountEvent[];
    },
  ): Promise<'set' | 'conflict'>;
  /**
   * Whether security records may be created. Older releases would ignore them and accept a password alone, so this is
   * true only once the schema version keeps those releases from starting. Always true on SQL.
   */
  isSecurityEnabled(): Promise<boolean>;
  /** Stores re-encrypted secrets, if the stored ones still equal `seen`, the ones that the caller read. */
  resealSecrets(account: AccountKey, options: { seen: string; sealedSecrets: string }): Promise<void>;
  /** Stores the email spelling with which the password was verified, if the account still has that generation. */
  rememberSpelling(account: AccountKey, verifiedWith: { generation: number; spelling: string }): Promise<void>;
  /**
   * Marks the email address as verified, which is never undone. `events` are emitted only if the account was not
   * verified before. `unlock` also does what `unlockAccount` does.
   */
  markVerified(
    account: AccountKey,
    options: { unlock: boolean; events: readonly AccountEvent[] },
  ): Promise<'verified' | 'already-verified' | 'unknown-account'>;
  /** Blocks sign-ins until the user enters the emailed unlock code. This is not the operator's lock. */
  lockAccount(
    account: AccountKey,
    options: { lockedAt: number; sealedUnlockCode: string },
  ): Promise<'locked' | 'already-locked' | 'unknown-account'>;
  unlockAccount(account: AccountKey): Promise<void>;
  /**
   * Lists up to `limit` normalized emails that follow `after` in the store's own order. It reads only this region, and
   * may include deleted accounts. Paging returns each account once, unless it is created or deleted meanwhile.
   * @param containing unless empty, selects the emails that contain any of these texts. That may scan all accounts, so
   * it suits only a single-host deployment.
   */
  emailsAfter(after: string | undefined, limit: number, containing?: readonly string[]): Promise<readonly string[]>;
  /** Sets the locale of an account that has none. */
  backfillLocale(account: AccountKey, locale: string): Promise<void>;
  /** Erases the account's data and frees its email. With `onlyUnverified`, a verified account is left unchanged. */
  deleteAccount(
    account: AccountKey,
    options: { deadAt: number; onlyUnverified: boolean; events: readonly AccountEvent[] },
  ): Promise<'deleted' | 'verified-account' | 'unknown-account'>;
}

interface SessionOperations {
  /** Takes the account's `normalizedEmail`, because a store may need it to find the account. */
  createSession(
    session: SessionRecord,
    options: { normalizedEmail: string; events: readonly AccountEvent[] },
  ): Promise<void>;
  /** Returns an upper bound on the length of {@link AccountReader.sessionsOf}, using a single read. */
  countSessions(account: AccountKey): Promise<number>;
  /** Best effort, and never restores a revoked session. If `syncedAt` is omitted, the stored value is kept. */
  touchSession(
    storedId: Hex,
    options: { lastAccessAt: number; userAgent: string | null; syncedAt?: number },
  ): Promise<void>;
  /**
   * Revokes a session, and deletes its device and the device's messages. Idempotent. No session is revoked without its
   * `sessionSignOutEvent`. On Cassandra the event is written first, so a failed call may leave only the event.
   */
  killSession(storedId: Hex, options: { deadAt: number }): Promise<void>;
}

interface OneTimeTokenOperations {
  /** Stores a token. For kinds that allow one token per account, this revokes the previous token. */
  createOneTimeToken(token: OneTimeTokenRecord, options: { normalizedEmail: string }): Promise<void>;
  /**
   * Returns the `createdAt` of the newest `passwordForgotToken` that is neither used nor revoked, or null if there is
   * none. It may have expired. Cassandra returns undefined, because it cannot find these tokens by account.
   */
  newestForgotTokenAt(account: { readonly uid: Hex; readonly generation: number }): Promise<number | null | undefined>;
  /** Consumes a token. If callers race, at most one gets true. */
  takeOneTimeToken(kind: OneTimeTokenKind, storedId: Hex, options: { deadAt: number }): Promise<boolean>;
  /**
   * Counts one attempt at the emailed code of a `passwordForgotToken`, by decrementing `triesLeft`. Concurrent callers
   * count one each. The token stays valid at 0. Returns undefined if the token is invalid.
   */
  spendTry(storedId: Hex): Promise<{ triesLeft: number } | undefined>;
}

interface DeviceOperations {
  /** If registrations race on one session, exactly one gets `registered`, or none if the session was revoked. */
  registerDevice(
    device: DeviceRecord,
  ): Promise<
    | { outcome: 'registered' }
    | { outcome: 'session-has-device'; deviceId: Hex }
    | { outcome: 'too-many-devices' }
    | { outcome: 'dead-session' }
  >;
  /**
   * Updates only the given fields, because concurrent writers may update others. Moves the device to `sessionStoredId`.
   */
  updateDevice(
    device: Pick<DeviceRecord, 'uid' | 'id' | 'sessionStoredId'> & Partial<Omit<DeviceRecord, 'createdAt'>>,
  ): Promise<
    | { outcome: 'updated' }
    | { outcome: 'unknown-device' }
    | { outcome: 'session-has-device'; deviceId: Hex }
    | { outcome: 'dead-session' }
  >;
  /** Atomically deletes the device and revokes its session. Otherwise like `killSession`. */
  killDevice(device: { uid: Hex; id: Hex }, options: { deadAt: number }): Promise<'destroyed' | 'unknown-device'>;

  /**
   * Queues a message for a device. @returns its index, or undefined if the queue is full. Concurrent senders may each
   * exceed the limit by one.
   */
  addDeviceCommand(command: Omit<DeviceCommandRecord, 'index' | 'givenAt'>): Promise<number | undefined>;
  /**
   * Records the progress of a device's queue. Idempotent.
   * @param indexes the messages in `given` are marked as delivered at `givenAt`. Those in `seen` are deleted, because
   * the device has acknowledged them.
   */
  acknowledgeDeviceCommands(
    device: Pick<DeviceRecord, 'uid' | 'id'>,
    indexes: { readonly given: readonly number[]; readonly seen: readonly number[]; readonly givenAt: number },
  ): Promise<void>;
}

interface FeedOperations {
  /**
   * Acquires or renews a consumer's lease on this region's feed, and saves its cursor. If callers race, one gets
   * the lease until `heldUntil`, and the others get undefined.
   * @param consumer the name of the job that reads the feed.
   * @param lease `holder` is the process that runs it. `cursor` is the last processed event; undefined keeps the
   * stored one.
   * @returns the cursor after which to continue. That field is undefined for a new consumer.
   */
  takeFeed(
    consumer: string,
    lease: { holder: string; now: number; heldUntil: number; cursor: string | undefined },
  ): Promise<{ readonly cursor: string | undefined } | undefined>;

  /**
   * Lists up to `limit` events of this region after `cursor`, oldest first. Without a cursor, starts at the oldest
   * retained event.
   */
  eventsAfter(cursor: string | undefined, limit: number): Promise<readonly StoredAccountEvent[]>;
}

export interface PruneOptions {
  readonly now: number;
  /** Idle timeout of sessions without a device. */
  readonly sessionIdleMs: number;
  /** How long revoked and expired rows are retained. */
  readonly deadRowsRetentionMs: number;
  readonly eventsRetentionMs: number;
  /** Maximum rows removed per call, so that pruning never blocks writes for long. */
  readonly rowsMax: number;
}
