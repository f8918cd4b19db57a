/** Deletes expired rows from a SQL store, in small batches so that writes are not blocked for long. */

import { DEVICE_COMMAND_LIFETIME_MS, MAIL_LIFETIME_MS, TOKEN_LIFETIME_MS } from '../../domain/accounts/lifetimes.ts';
import { MARKED_CODE_PATTERN, UNVERIFIED_LIFETIME_MS } from '../../domain/accounts/sign-up-marks.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../platform/durations.ts';
import type { PruneOptions } from '../ports.ts';
import type { OneTimeTokenKind } from '../records.ts';
import { softDeleteAccount } from './account-operations.ts';
import type { SqlStoreContext } from './dialect/dialect.ts';
import type { Database } from './schema.ts';
import { runTransaction } from './unavailable.ts';

/** The idle timeout of a session that has a device. It equals the session TTL on Cassandra. */
const DEVICE_SESSION_IDLE_MS = 400 * DAY_MS;

interface PruneBatch extends Pick<SqlStoreContext, 'connection' | 'region'> {
  readonly options: PruneOptions;
  /** Maximum rows to remove. */
  readonly rows: number;
}

/** @returns how many rows were removed or marked dead; fewer than `rowsMax` means that nothing is left to do. */
export async function pruneRows({ connection, region }: SqlStoreContext, options: PruneOptions): Promise<number> {
  let remaining = options.rowsMax;
  for (const remove of PRUNE_STEPS) {
    if (remaining > 0) remaining -= await remove(connection.database, { connection, region, options, rows: remaining });
  }
  return options.rowsMax - remaining;
}

// Each function selects expired keys by index and then deletes by key, because not every dialect supports DELETE with
// LIMIT. The delete rechecks any condition that a client may have changed in between.
const PRUNE_STEPS: readonly ((database: Database, removal: PruneBatch) => Promise<number>)[] = [
  expireIdleSessions,
  expireIdleDevices,
  removeDeadSessions,
  removeDeadTokens,
  removeOldTokens('passwordChangeToken'),
  removeOldTokens('passwordForgotToken'),
  removeOldTokens('accountResetToken'),
  removeOldTokens('keyFetchToken'),
  removeOldTokens('authorizationCode'),
  removeOldTokens('pendingSession'),
  removeOldDeviceCommands,
  removeOldMails,
  deleteExpiredSignUps,
  removeDeadAccounts,
  removeExpiredLimits,
  removeOldEvents,
];

async function expireIdleSessions(database: Database, { options, rows }: PruneBatch): Promise<number> {
  const { now, sessionIdleMs } = options;
  const expired = await database
    .selectFrom('sessions')
    .select('storedId')
    .where('deadAt', 'is', null)
    .where('deviceId', 'is', null)
    .where('lastAccessAt', '<', now - sessionIdleMs)
    .limit(rows)
    .execute();
  const keys = expired.map(({ storedId }) => storedId);
  if (keys.length === 0) return 0;
  await database
    .updateTable('sessions')
    .set({ deadAt: now })
    .where('storedId', 'in', keys)
    .where('deviceId', 'is', null)
    .where('lastAccessAt', '<', now - sessionIdleMs)
    .execute();
  return keys.length;
}

/** SQLite keeps devices forever, which a single host can afford, and has no index for this query. */
async function expireIdleDevices(database: Database, { connection, options, rows }: PruneBatch): Promise<number> {
  if (connection.dialect === 'sqlite') return 0;
  const idleSince = options.now - DEVICE_SESSION_IDLE_MS;
  const expired = await database
    .selectFrom('sessions')
    .select(['storedId', 'uid'])
    .where('deadAt', 'is', null)
    .where('lastAccessAt', '<', idleSince)
    .limit(rows)
    .execute();
  for (const { storedId, uid } of expired) {
    await runTransaction(connection, ['account', uid], async (transaction) => {
      const { numUpdatedRows } = await transaction
        .updateTable('sessions')
        .set({ deadAt: options.now })
        .where('storedId', '=', storedId)
        .where('lastAccessAt', '<', idleSince)
        .executeTakeFirst();
      if (numUpdatedRows > 0n)
        await transaction.deleteFrom('devices').where('sessionStoredId', '=', storedId).execute();
    });
  }
  return expired.length;
}

async function removeDeadSessions(database: Database, { options, rows }: PruneBatch): Promise<number> {
  const expired = await database
    .selectFrom('sessions')
    .select('storedId')
    .where('deadAt', '<', options.now - options.deadRowsRetentionMs)
    .limit(rows)
    .execute();
  const keys = expired.map(({ storedId }) => storedId);
  if (keys.length > 0) await database.deleteFrom('sessions').where('storedId', 'in', keys).execute();
  return keys.length;
}

async function removeDeadTokens(database: Database, { options, rows }: PruneBatch): Promise<number> {
  const expired = await database
    .selectFrom('oneTimeTokens')
    .select('storedId')
    .where('deadAt', '<', options.now - options.deadRowsRetentionMs)
    .limit(rows)
    .execute();
  const keys = expired.map(({ storedId }) => storedId);
  if (keys.length > 0) await database.deleteFrom('oneTimeTokens').where('storedId', 'in', keys).execute();
  return keys.length;
}

/** Removes unused tokens. A key fetch token has no fixed lifetime and uses the session idle timeout. */
function removeOldTokens(kind: OneTimeTokenKind) {
  return async (database: Database, { options, rows }: PruneBatch): Promise<number> => {
    const lifetimeMs = kind === 'keyFetchToken' ? options.sessionIdleMs : TOKEN_LIFETIME_MS[kind];
    const expired = await database
      .selectFrom('oneTimeTokens')
      .select('storedId')
      .where('kind', '=', kind)
      .where('createdAt', '<', options.now - lifetimeMs - options.deadRowsRetentionMs)
      .limit(rows)
      .execute();
    const keys = expired.map(({ storedId }) => storedId);
    if (keys.length > 0) await database.deleteFrom('oneTimeTokens').where('storedId', 'in', keys).execute();
    return keys.length;
  };
}

async function deleteExpiredSignUps(database: Database, { connection, options, rows }: PruneBatch): Promise<number> {
  const expired = await database
    .selectFrom('accounts')
    .select('uid')
    .where('verified', '=', 0)
    .where('createdAt', '<', options.now - UNVERIFIED_LIFETIME_MS)
    // Unverified accounts from older releases do not expire. Newer accounts are recognized by a suffix (the sign-up
    // mark) on their stored verification code.
    .where('sealedEmailCode', 'like', MARKED_CODE_PATTERN)
    // The encrypted security record may hold an operator's lock, which a deletion would lift.
    .where('sealedSecurity', 'is', null)
    .limit(rows)
    .execute();
  if (expired.length === 0) return 0;
  await runTransaction(connection, undefined, async (transaction) => {
    for (const { uid } of expired)
      await softDeleteAccount(transaction, { uid, deadAt: options.now, onlyUnverified: true });
  });
  return expired.length;
}

async function removeDeadAccounts(database: Database, { options, rows }: PruneBatch): Promise<number> {
  const expired = await database
    .selectFrom('accounts')
    .select('uid')
    .where('deadAt', '<', options.now - options.deadRowsRetentionMs)
    .limit(rows)
    .execute();
  const keys = expired.map(({ uid }) => uid);
  if (keys.length > 0) await database.deleteFrom('accounts').where('uid', 'in', keys).execute();
  return keys.length;
}

async function removeOldDeviceCommands(database: Database, { options, rows }: PruneBatch): Promise<number> {
  const expired = await database
    .selectFrom('deviceCommands')
    .select('index')
    .where('createdAt', '<', options.now - DEVICE_COMMAND_LIFETIME_MS)
    .limit(rows)
    .execute();
  const keys = expired.map(({ index }) => index);
  if (keys.length > 0) await database.deleteFrom('deviceCommands').where('index', 'in', keys).execute();
  return keys.length;
}

async function removeOldMails(database: Database, { options, rows }: PruneBatch): Promise<number> {
  const oldestMinute = Math.floor((options.now - MAIL_LIFETIME_MS) / MINUTE_MS);
  const expired = await database
    .selectFrom('mails')
    .select('id')
    .where('minute', '<', oldestMinute)
    .limit(rows)
    .execute();
  const keys = expired.map(({ id }) => id);
  if (keys.length > 0)
    await database.deleteFrom('mails').where('minute', '<', oldestMinute).where('id', 'in', keys).execute();
  return keys.length;
}

async function removeExpiredLimits(database: Database, { options, rows }: PruneBatch): Promise<number> {
  const expired = await database
    .selectFrom('limits')
    .select('limitKey')
    .where('expiresAt', '<', options.now)
    .limit(rows)
    .execute();
  const keys = expired.map(({ limitKey }) => limitKey);
  if (keys.length === 0) return 0;
  await database.deleteFrom('limits').where('limitKey', 'in', keys).where('expiresAt', '<', options.now).execute();
  return keys.length;
}

async function removeOldEvents(database: Database, { region, options, rows }: PruneBatch): Promise<number> {
  const expired = await database
    .selectFrom('events')
    .select('rowid')
    .where('region', '=', region)
    .where('hour', '<', Math.floor((options.now - options.eventsRetentionMs) / HOUR_MS))
    .limit(rows)
    .execute();
  const keys = expired.map(({ rowid }) => rowid);
  if (keys.length > 0) await database.deleteFrom('events').where('rowid', 'in', keys).execute();
  return keys.length;
}
