/** Seeds the account store for a load test: inserts accounts that can log in, each with one session and one device. */

import { hash, randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { xorBytes } from '../../domain/accounts/key-bundle.ts';
import { type SealingKeyring, sealHawkKey, storedTokenId } from '../../domain/accounts/sealing.ts';
import { deriveToken } from '../../domain/accounts/tokens.ts';
import { stretchPassword } from '../../domain/accounts/verifier.ts';
import { DAY_MS, MINUTE_MS } from '../../platform/durations.ts';
import { encryptSecrets, generateCode } from '../../services/dbwriter/commands/account-secrets.ts';
import { StoreUnavailable } from '../../storage/errors.ts';
import type { DeviceWithSession, SealedAccountRecord } from '../../storage/records.ts';
import type { SeededAccounts } from '../seeded-accounts.ts';

/**
 * Account creation times are spread over the year before this date. The date is fixed, so that writing an account again
 * produces the same keys and the same generation (the account's password version).
 */
const CREATED_BEFORE = Date.UTC(2025, 0, 1);
/**
 * The maximum age of a seeded session's last-access time. The service rewrites that time when it is over an hour old. A
 * real device polls every 12 minutes, so one request in six causes a write. Spreading the ages over 72 minutes gives
 * the same ratio, because one seeded session in six is then over an hour old.
 */
const MAX_LAST_ACCESS_AGE_MS = 72 * MINUTE_MS;
const USER_AGENT = 'Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0';
/**
 * The target duration of a batch, which is far below the service's store timeout. The batch size grows after a faster
 * batch and shrinks after a slower batch.
 */
const TARGET_BATCH_MS = 400;
const MIN_BATCH_SIZE = 8;
/**
 * The maximum number of attempts for one batch. The retries last longer than a long GC pause or the restart of a
 * Cassandra node.
 */
const ATTEMPTS_MAX = 30;

export type SeededRecords = DeviceWithSession & { readonly account: SealedAccountRecord };

/**
 * A store that supports bulk inserts of accounts. It also stores the number of seeded accounts, under a key of at most
 * 64 characters, so that seeding can resume.
 */
export interface SeedTarget {
  /** The maximum number of accounts per `insert` call. */
  readonly maxBatchSize: number;
  readCount(key: string): Promise<number>;
  /**
   * Inserts the accounts, then raises the stored count. The call is idempotent, and never overwrites a later change to
   * an account.
   * @throws StoreUnavailable
   */
  insert(batch: readonly SeededRecords[], progress: { readonly key: string; readonly count: number }): Promise<void>;
  close(): Promise<void>;
}

interface SeedOptions {
  readonly accounts: SeededAccounts;
  readonly count: number;
  readonly keyring: SealingKeyring;
  readonly onProgress: (seededCount: number) => void;
  /** @default 2000 */
  readonly retryDelayMs?: number;
}

/**
 * Inserts accounts until `count` are seeded, resuming where an earlier run stopped.
 * @throws StoreUnavailable
 */
export async function seed(target: SeedTarget, options: SeedOptions): Promise<void> {
  const { accounts, count, onProgress, retryDelayMs = 2000 } = options;
  const key = `loadtest-seed:${accounts.uidOf(0)}`;
  let seededCount = await target.readCount(key);
  if (seededCount >= count) return;
  const createRecords = await createRecordFactory(options);
  for (let batchSize = MIN_BATCH_SIZE, failures = 0; seededCount < count;) {
    const batch = Array.from({ length: Math.min(batchSize, count - seededCount) }, (_, index) =>
      createRecords(seededCount + index),
    );
    const startedAt = performance.now();
    try {
      await target.insert(batch, { key, count: seededCount + batch.length });
    } catch (error) {
      failures += 1;
      if (!(error instanceof StoreUnavailable) || failures >= ATTEMPTS_MAX) throw error;
      batchSize = MIN_BATCH_SIZE;
      await sleep(retryDelayMs);
      continue;
    }
    const factor = performance.now() - startedAt < TARGET_BATCH_MS ? 1.25 : 0.75;
    batchSize = Math.min(target.maxBatchSize, Math.max(MIN_BATCH_SIZE, Math.round(batchSize * factor)));
    failures = 0;
    seededCount += batch.length;
    onProgress(seededCount);
  }
}

async function createRecordFactory({
  accounts,
  keyring,
}: SeedOptions): Promise<(accountIndex: number) => SeededRecords> {
  const authPW = Buffer.from(accounts.authPW, 'hex');
  const salt = hash('sha256', authPW, 'buffer');
  const { verifyHash, wrapwrapKey } = await stretchPassword({ authPW, authSalt: salt, verifierVersion: 2 });
  // The store holds each account's Sync encryption key (kB) XORed with these two password-derived keys. All seeded
  // accounts share one password and salt, so the mask is computed only once.
  const kBMask = xorBytes(accounts.unwrapBkey, wrapwrapKey);
  const encryptionDeps = { keyring, random: randomBytes };
  return (accountIndex) => {
    const uid = accounts.uidOf(accountIndex);
    const email = accounts.emailOf(accountIndex);
    const kB = Buffer.from(accounts.kBOf(accountIndex), 'hex');
    const keys = deriveToken('sessionToken', Buffer.from(accounts.sessionTokenOf(accountIndex), 'hex'));
    const tokenId = keys.tokenId.toString('hex');
    // Derive the ages, the device ID and the key kA from the account's key kB, so that they are repeatable.
    const entropy = hash('sha512', kB, 'buffer');
    const deriveAgeMs = (index: number, maxMs: number) =>
      Math.floor((entropy.readUInt32BE(4 * index) / 2 ** 32) * maxMs);
    const accountAgeMs = deriveAgeMs(0, 365 * DAY_MS);
    const generation = CREATED_BEFORE - accountAgeMs;
    const createdAt = CREATED_BEFORE - deriveAgeMs(1, accountAgeMs);
    const storedId = storedTokenId(tokenId);
    const id = entropy.toString('hex', 16, 32);
    const secrets = { kA: entropy.subarray(32), wrapWrapKb: xorBytes(kB, kBMask), verifyHash };
    const lastAccessAt = Date.now() - deriveAgeMs(2, MAX_LAST_ACCESS_AGE_MS);
    return {
      account: {
        uid,
        email,
        normalizedEmail: email,
        verified: true,
        locale: 'en-US',
        lockedAt: null,
        generation,
        keysChangedAt: generation,
        createdAt: generation,
        verifierVersion: 2,
        authSalt: salt.toString('hex'),
        sealedUnlockCode: null,
        sealedSecrets: encryptSecrets(secrets, { uid, generation }, encryptionDeps),
        sealedEmailCode: generateCode(`email-code:${uid}`, encryptionDeps).sealed,
      },
      session: {
        storedId,
        uid,
        sealedHawkKey: sealHawkKey(keys.hawkKey, tokenId),
        generation,
        createdAt,
        lastAccessAt,
        syncedAt: lastAccessAt - deriveAgeMs(3, DAY_MS),
        userAgent: USER_AGENT,
        // A session that has a device does not expire, and later logins do not evict it.
        deviceId: id,
        clientId: null,
        scope: null,
        deadAt: null,
      },
      device: {
        uid,
        id,
        sessionStoredId: storedId,
        name: 'Firefox on a load generator',
        type: 'desktop',
        createdAt,
        // The device has no push endpoint, so that the service sends no push notifications to other hosts.
        pushCallback: null,
        pushPublicKey: null,
        pushAuthKey: null,
        availableCommands: null,
      },
    };
  };
}
