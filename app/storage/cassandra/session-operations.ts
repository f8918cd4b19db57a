/**
 * Session operations on Cassandra. They use plain writes instead of LWTs, which is safe because no write ever clears
 * the revocation time, `dead_at`.
 */

import type { AccountStore } from '../ports.ts';
import { type SessionRecord, sessionSignOutEvent } from '../records.ts';
import { readRow } from './claims.ts';
import type { CassandraClient, Row } from './client.ts';
import { DEVICE, liveDeviceRecord, numberOf, sessionRecord, sessionValues, textOf } from './columns.ts';
import { deleteMessages } from './device-command-operations.ts';
import type { EventFeed } from './events.ts';
import { REVOCATION_SECONDS, SESSION_SECONDS } from './lifetimes.ts';
import { namesOf } from './mapping.ts';
import { afterPartialWrite, operationDeadline, retryUntilDone, type StoreContext } from './operation.ts';
import type { StoredSession } from './session-device.ts';
import { STATEMENTS } from './statements.ts';

type SessionOperations = Pick<AccountStore, 'createSession' | 'countSessions' | 'touchSession' | 'killSession'>;

export function createSessionOperations(context: StoreContext, feed: EventFeed): SessionOperations {
  const { client } = context;
  return {
    createSession: async (session, { normalizedEmail, events }) => {
      const deadline = operationDeadline(context);
      const values = sessionValues({ ...session, normalizedEmail });
      await Promise.all([
        client.write(STATEMENTS.writeSession, { ...values, written_at: client.timestamp(), seconds: SESSION_SECONDS }),
        addToSessionIndex(client, session),
      ]);
      if (events.length > 0) await retryUntilDone(context, feed.prepare(events), deadline);
    },

    countSessions: async ({ uid }) => (await client.read(STATEMENTS.readAccountSessions, { uid })).length,

    touchSession: async (storedId, usage) => {
      const row = await readRow(client, STATEMENTS.readSessionWithTimes, { stored_id: storedId });
      const session = sessionRecord(row);
      if (session === undefined || session.deadAt !== null || session.lastAccessAt > usage.lastAccessAt) return;
      const values = sessionValues({ ...session, ...usage });
      const writtenAt = client.timestamp(numberOf(row, 'used_written_at'));
      await Promise.all([
        client.write(STATEMENTS.writeSession, { ...values, written_at: writtenAt, seconds: SESSION_SECONDS }),
        addToSessionIndex(client, session),
        session.deviceId === null ? undefined : renewDeviceTtl(client, session, row),
      ]);
    },

    killSession: async (storedId, { deadAt }) => {
      const session = sessionRecord(await readRow(client, STATEMENTS.readSession, { stored_id: storedId }));
      if (session !== undefined && session.deadAt !== null) return;
      // A new session may not have reached this region yet. Its event needs no uid.
      await revokeSession(client, feed, { uid: session?.uid ?? '', storedId, deadAt });
      if (session === undefined) return;
      await afterPartialWrite(destroySessionDevice(client, session, deadAt));
      await afterPartialWrite(removeFromSessionIndex(client, session));
    },
  };
}

/** Adds a session to its account's list. */
function addToSessionIndex(client: CassandraClient, { uid, createdAt, storedId }: SessionRecord): Promise<void> {
  const row = { uid, created_at: createdAt, stored_id: storedId, written: true };
  return client.write(STATEMENTS.writeAccountSession, {
    ...row,
    written_at: client.timestamp(),
    seconds: SESSION_SECONDS,
  });
}

/** Removes a revoked session from its account's list. */
export function removeFromSessionIndex(
  client: CassandraClient,
  { uid, createdAt, storedId }: Pick<SessionRecord, 'uid' | 'createdAt' | 'storedId'>,
): Promise<void> {
  const key = { uid, created_at: createdAt, stored_id: storedId };
  return client.write(STATEMENTS.deleteAccountSession, { ...key, written_at: client.timestamp() });
}

/** Destroys a session's device, unless the device has since moved to another session. */
async function destroySessionDevice(
  client: CassandraClient,
  { storedId, uid, deviceId }: SessionRecord,
  deadAt: number,
): Promise<void> {
  const key = { uid, id: deviceId ?? '' };
  const device = liveDeviceRecord(await readRow(client, STATEMENTS.readDevice, key));
  if (device?.sessionStoredId !== storedId) return;
  await markDeviceDead(client, device, deadAt);
  // A concurrent update may have moved the device to another session without seeing that the device was destroyed. Read
  // the device again, and detach that session.
  const currentSessionId = textOf(await readRow(client, STATEMENTS.readDevice, key), 'session_stored_id');
  if (currentSessionId === '' || currentSessionId === storedId) return;
  const row = await readRow(client, STATEMENTS.readSessionWithTimes, { stored_id: currentSessionId });
  await setDeviceOfSession(client, { storedId: currentSessionId, pointedAt: numberOf(row, 'device_written_at') }, '');
}

/**
 * Renews the TTL of a session's `device_id` and of its device row. Each cell is rewritten with its original write
 * timestamp, so that a concurrent newer write is not overwritten. The renewal still takes effect, because Cassandra
 * prefers the later expiry when timestamps are equal.
 */
async function renewDeviceTtl(
  client: CassandraClient,
  { uid, storedId, deviceId }: SessionRecord,
  row: Row | undefined,
): Promise<void> {
  const pointedAt = numberOf(row, 'device_written_at');
  const seconds = SESSION_SECONDS;
  const pointer = { stored_id: storedId, device_id: deviceId };
  await client.write(STATEMENTS.setDeviceIdInSession, { ...pointer, written_at: pointedAt, seconds });
  const key = { uid, id: deviceId ?? '' };
  const device = await readRow(client, STATEMENTS.readDevice, key);
  if (device === undefined || liveDeviceRecord(device) === undefined) return;
  const allColumns = namesOf(DEVICE);
  const populatedColumns = allColumns.filter((name) => device[name] !== null);
  for (const [writtenAt, names] of Map.groupBy(populatedColumns, (name) => device[`${name}_written_at`])) {
    const values = Object.fromEntries(
      allColumns.map((name) => [name, names.includes(name) ? device[name] : undefined]),
    );
    await client.write(STATEMENTS.writeDevice, { ...key, ...values, written_at: writtenAt, seconds });
  }
}

/** Sets a session's `device_id`; an empty id detaches it. @returns the write timestamp, for use as `pointedAt`. */
export async function setDeviceOfSession(
  client: CassandraClient,
  { storedId, pointedAt }: Pick<StoredSession, 'storedId' | 'pointedAt'>,
  deviceId: string,
): Promise<number> {
  const writtenAt = client.timestamp(pointedAt);
  const pointer = { stored_id: storedId, device_id: deviceId };
  await client.write(STATEMENTS.setDeviceIdInSession, { ...pointer, written_at: writtenAt, seconds: SESSION_SECONDS });
  return writtenAt;
}

/** Writes the event first, because a retry cannot tell whether a session that is already revoked has its event. */
export async function revokeSession(
  client: CassandraClient,
  feed: EventFeed,
  { uid, storedId, deadAt }: { uid: string; storedId: string; deadAt: number },
): Promise<void> {
  await feed.prepare([sessionSignOutEvent({ uid, storedId }, deadAt)])();
  await afterPartialWrite(markSessionDead(client, storedId, deadAt));
}

export function markSessionDead(client: CassandraClient, storedId: string, deadAt: number): Promise<void> {
  const marker = { stored_id: storedId, dead_at: deadAt };
  return client.write(STATEMENTS.markSessionDead, {
    ...marker,
    written_at: client.timestamp(),
    seconds: REVOCATION_SECONDS,
  });
}

/** Also deletes the device's queued messages. */
export async function markDeviceDead(
  client: CassandraClient,
  { uid, id }: { uid: string; id: string },
  deadAt: number,
): Promise<void> {
  const marker = { uid, id, dead_at: deadAt };
  await client.write(STATEMENTS.markDeviceDead, {
    ...marker,
    written_at: client.timestamp(),
    seconds: REVOCATION_SECONDS,
  });
  await deleteMessages(client, { uid, id });
}
