/**
 * Registers, updates and destroys devices on Cassandra. Each device belongs to exactly one session, and the two rows
 * point to each other. A device is visible only while both pointers match and its session is live.
 * The rows cannot be written atomically, so the order of the writes matters. `claimSession` first reserves the session
 * with an LWT, so that two devices cannot attach to the same session.
 */

import type { Hex } from '../../domain/accounts/hex.ts';
import { DEVICES_MAX } from '../account-limits.ts';
import type { AccountReader, AccountStore } from '../ports.ts';
import { claimOfToken, findRow, readRow } from './claims.ts';
import type { CassandraClient, Row } from './client.ts';
import { deviceValues, liveDeviceRecord, numberOf, sessionRecord, textOf } from './columns.ts';
import type { EventFeed } from './events.ts';
import { SESSION_SECONDS } from './lifetimes.ts';
import { afterPartialWrite, operationDeadline, requesterFor, type StoreContext } from './operation.ts';
import {
  type AttachedDevice,
  claimSession,
  endAttachment,
  findAttachedDevice,
  freeSession,
  hasDevice,
  type StoredSession,
  toStoredSession,
} from './session-device.ts';
import { markDeviceDead, removeFromSessionIndex, revokeSession, setDeviceOfSession } from './session-operations.ts';
import { STATEMENTS } from './statements.ts';

type DeviceOperations = Pick<AccountStore, 'registerDevice' | 'updateDevice' | 'killDevice'>;
type DeviceContext = StoreContext & { readonly reader: Pick<AccountReader, 'devicesOf'>; readonly feed: EventFeed };
type Operation<Name extends keyof DeviceOperations> = (
  context: DeviceContext,
  ...parameters: Parameters<DeviceOperations[Name]>
) => ReturnType<DeviceOperations[Name]>;

/** Maximum rows of destroyed devices that one registration cleans up. */
const MAX_CLEANUP_ROWS = 20;

export function createDeviceOperations(context: DeviceContext): DeviceOperations {
  return {
    registerDevice: (device) => registerDevice(context, device),
    updateDevice: (device) => updateDevice(context, device),
    killDevice: (device, options) => killDevice(context, device, options),
  };
}

const registerDevice: Operation<'registerDevice'> = async (context, device) => {
  const { client } = context;
  const deadline = operationDeadline(context);
  const [session, rows] = await Promise.all([
    findSession(context, device),
    client.read(STATEMENTS.readDeviceStates, { uid: device.uid }),
  ]);
  if (session === undefined) return { outcome: 'dead-session' };
  const { deviceId } = session;
  if (deviceId !== null && (await hasDevice(context, session, deviceId)))
    return { outcome: 'session-has-device', deviceId };
  if (await isAtDeviceLimit(context, rows, session)) return { outcome: 'too-many-devices' };
  await clearDeadDevices(client, device.uid, rows);
  const claimResult = await claimSession(context, { session, deviceId: device.id, deadline });
  if (claimResult.outcome === 'dead') return { outcome: 'dead-session' };
  if (claimResult.outcome === 'held') return { outcome: 'session-has-device', deviceId: claimResult.deviceId };
  // A device that registers again after a password change keeps its id, so this write must be newer than its old row.
  const previous = rows.find((row) => row['id'] === device.id);
  await afterPartialWrite(writeDevice(client, device, numberOf(previous, 'birth_written_at')));
  await afterPartialWrite(setDeviceOfSession(client, session, device.id));
  return { outcome: 'registered' };
};

const updateDevice: Operation<'updateDevice'> = async (context, { sessionStoredId, ...changes }) => {
  const { client } = context;
  const { uid, id } = changes;
  const deadline = operationDeadline(context);
  const attached = await findLiveDevice(context, { uid, id });
  if (attached === undefined) return { outcome: 'unknown-device' };
  const { session: oldSession, writtenAt: previousWrittenAt } = attached;
  // The session is unchanged. Do not rewrite the session column, because that could undo a concurrent move of the
  // device to another session.
  if (oldSession.storedId === sessionStoredId) {
    await writeDevice(client, changes, previousWrittenAt);
    return { outcome: 'updated' };
  }
  const newSession = await findSession(context, { uid, sessionStoredId });
  if (newSession === undefined) return { outcome: 'dead-session' };
  const claimResult = await claimSession(context, { session: newSession, deviceId: id, deadline });
  if (claimResult.outcome === 'dead') return { outcome: 'dead-session' };
  if (claimResult.outcome === 'held') return { outcome: 'session-has-device', deviceId: claimResult.deviceId };
  // Update the device row last. After a crash before that, the old session is still valid and a retry completes the
  // move.
  const pointedAt = await afterPartialWrite(setDeviceOfSession(client, newSession, id));
  await afterPartialWrite(writeDevice(client, { ...changes, sessionStoredId }, previousWrittenAt));
  // Read the device again after writing it. `killDevice` does the same, so if both run concurrently, at least one of
  // them sees the other's write.
  const isDead =
    liveDeviceRecord(await afterPartialWrite(readRow(client, STATEMENTS.readDevice, { uid, id }))) === undefined;
  // Detach the old session. If the device was destroyed concurrently, detach the new session too: the destroy may have
  // revoked only one session, and the other must remain usable without a device.
  for (const session of isDead ? [oldSession, { ...newSession, pointedAt }] : [oldSession]) {
    await afterPartialWrite(setDeviceOfSession(client, session, ''));
    await afterPartialWrite(freeSession(context, { session, deviceId: id, deadline }));
  }
  return { outcome: isDead ? 'unknown-device' : 'updated' };
};

const killDevice: Operation<'killDevice'> = async (context, { uid, id }, { deadAt }) => {
  const { client, feed } = context;
  const deadline = operationDeadline(context);
  const attached = await findLiveDevice(context, { uid, id });
  if (attached === undefined) return 'unknown-device';
  const { session } = attached;
  // Revoke the session first, which also hides the device. If the device were marked first, a retry could no longer
  // find its session.
  await revokeSession(client, feed, { uid, storedId: session.storedId, deadAt });
  await afterPartialWrite(
    Promise.all([markDeviceDead(client, attached.device, deadAt), removeFromSessionIndex(client, session)]),
  );
  // A concurrent update may have moved the device to another session. Revoke that session too.
  const currentSessionId = textOf(
    await afterPartialWrite(readRow(client, STATEMENTS.readDevice, { uid, id })),
    'session_stored_id',
  );
  if (currentSessionId !== '' && currentSessionId !== session.storedId)
    await afterPartialWrite(revokeSession(client, feed, { uid, storedId: currentSessionId, deadAt }));
  const wonRace = await afterPartialWrite(endAttachment(context, { session, deviceId: id, deadline, deadAt }));
  return wonRace ? 'destroyed' : 'unknown-device';
};

/** Finds a live session of this account. */
async function findSession(
  context: StoreContext,
  { uid, sessionStoredId }: { uid: Hex; sessionStoredId: Hex },
): Promise<StoredSession | undefined> {
  const row = await findRow(context, STATEMENTS.readSessionWithTimes, {
    keys: { stored_id: sessionStoredId },
    requester: requesterFor(uid),
    isThere: (candidate) => sessionRecord(candidate) !== undefined || numberOf(candidate, 'dead_at') > 0,
  });
  const session = toStoredSession(row);
  return session?.deadAt === null && session.uid === uid ? session : undefined;
}

/** Finds a device whose session is live, points back to the device, and has the account's current generation. */
async function findLiveDevice(
  context: StoreContext,
  device: { uid: Hex; id: Hex },
): Promise<AttachedDevice | undefined> {
  const attached = await findAttachedDevice(context, device);
  if (attached === undefined) return undefined;
  const accountRow = await claimOfToken(context, attached.session, requesterFor(device.uid));
  return accountRow !== undefined && attached.session.generation >= numberOf(accountRow, 'generation')
    ? attached
    : undefined;
}

/** Checks the device limit. Reads the sessions only if the row count alone reaches the limit. */
async function isAtDeviceLimit(
  { reader }: DeviceContext,
  rows: readonly Row[],
  session: StoredSession,
): Promise<boolean> {
  if (rows.filter((row) => row['dead_at'] === null).length < DEVICES_MAX) return false;
  return (await reader.devicesOf(session)).length >= DEVICES_MAX;
}

/** Writes the given fields of a device. @param previousWrittenAt the timestamp of the previous write. */
function writeDevice(
  client: CassandraClient,
  device: Parameters<typeof deviceValues>[0],
  previousWrittenAt?: number,
): Promise<void> {
  const values = { ...deviceValues(device), written_at: client.timestamp(previousWrittenAt), seconds: SESSION_SECONDS };
  return client.write(STATEMENTS.writeDevice, values);
}

/**
 * Deletes the rows of destroyed devices. Even if a stale replica brings a row back without `dead_at`, the device stays
 * hidden, because its session is revoked.
 */
async function clearDeadDevices(client: CassandraClient, uid: Hex, rows: readonly Row[]): Promise<void> {
  const dead = rows.filter((row) => numberOf(row, 'dead_at') > 0).slice(0, MAX_CLEANUP_ROWS);
  const clear = (row: Row) => {
    const previousWrittenAt = Math.max(numberOf(row, 'birth_written_at'), numberOf(row, 'death_written_at'));
    return client.write(STATEMENTS.deleteDevice, {
      uid,
      id: row['id'],
      written_at: client.timestamp(previousWrittenAt),
    });
  };
  await Promise.all(dead.map(clear));
}
