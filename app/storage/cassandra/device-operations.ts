/** Device operations on Cassandra. They maintain a one-to-one relation between devices and sessions. */

import type { Hex } from '../../domain/accounts/hex.ts';
import { type AccountReader, type AccountStore, DEVICES_MAX } from '../ports.ts';
import { claimOfToken, findRow, readRow } from './claims.ts';
import type { CassandraClient, Row } from './client.ts';
import { deviceValues, liveDeviceRecord, numberOf, sessionRecord, textOf } from './columns.ts';
import { SESSION_SECONDS } from './lifetimes.ts';
import { afterPartialWrite, deadlineOf, requesterFor, type StoreContext } from './operation.ts';
import {
  type AttachedDevice,
  claimSession,
  endAttachment,
  type FoundSession,
  findAttachedDevice,
  foundSession,
  freeSession,
  hasDevice,
} from './session-device.ts';
import { markDeviceDead, markSessionDead, removeFromList, setDeviceOfSession } from './session-operations.ts';
import { STATEMENTS } from './statements.ts';

type DeviceOperations = Pick<AccountStore, 'registerDevice' | 'updateDevice' | 'killDevice'>;
type DeviceContext = StoreContext & { readonly reader: Pick<AccountReader, 'devicesOf'> };
type Operation<Name extends keyof DeviceOperations> = (
  context: DeviceContext,
  ...parameters: Parameters<DeviceOperations[Name]>
) => ReturnType<DeviceOperations[Name]>;

/** Maximum rows of destroyed devices that one registration cleans up. */
const CLEARED_MAX = 20;

export function createDeviceOperations(context: DeviceContext): DeviceOperations {
  return {
    registerDevice: (device) => registerDevice(context, device),
    updateDevice: (device) => updateDevice(context, device),
    killDevice: (device, options) => killDevice(context, device, options),
  };
}

const registerDevice: Operation<'registerDevice'> = async (context, device) => {
  const { client } = context;
  const deadline = deadlineOf(context);
  const [session, rows] = await Promise.all([
    findSession(context, device),
    client.read(STATEMENTS.readDeviceDeaths, { uid: device.uid }),
  ]);
  if (session === undefined) return { outcome: 'dead-session' };
  const { deviceId } = session;
  if (deviceId !== null && (await hasDevice(context, session, deviceId)))
    return { outcome: 'session-has-device', deviceId };
  if (await isFull(context, rows, session)) return { outcome: 'too-many-devices' };
  await clearDeadDevices(client, device.uid, rows);
  const claimed = await claimSession(context, { session, deviceId: device.id, deadline });
  if (claimed.outcome === 'dead') return { outcome: 'dead-session' };
  if (claimed.outcome === 'held') return { outcome: 'session-has-device', deviceId: claimed.deviceId };
  // A device that registers again after a password change keeps its id, so this write must be newer than its old row.
  const previous = rows.find((row) => row['id'] === device.id);
  await afterPartialWrite(writeDevice(client, device, numberOf(previous, 'birth_written_at')));
  await afterPartialWrite(setDeviceOfSession(client, session, device.id));
  return { outcome: 'registered' };
};

const updateDevice: Operation<'updateDevice'> = async (context, { sessionStoredId, ...changes }) => {
  const { client } = context;
  const { uid, id } = changes;
  const deadline = deadlineOf(context);
  const known = await findLiveDevice(context, { uid, id });
  if (known === undefined) return { outcome: 'unknown-device' };
  const { session: before, writtenAt: after } = known;
  // Do not rewrite the session column, because a concurrent writer may be moving the device.
  if (before.storedId === sessionStoredId) {
    await writeDevice(client, changes, after);
    return { outcome: 'updated' };
  }
  const target = await findSession(context, { uid, sessionStoredId });
  if (target === undefined) return { outcome: 'dead-session' };
  const claimed = await claimSession(context, { session: target, deviceId: id, deadline });
  if (claimed.outcome === 'dead') return { outcome: 'dead-session' };
  if (claimed.outcome === 'held') return { outcome: 'session-has-device', deviceId: claimed.deviceId };
  // Update the device row last. After a crash before that, the old session is still valid and a retry completes the
  // move.
  const pointedAt = await afterPartialWrite(setDeviceOfSession(client, target, id));
  await afterPartialWrite(writeDevice(client, { ...changes, sessionStoredId }, after));
  // Write, then read: if a concurrent writer destroys the device, at least one of the two sees the other's change.
  const isDead =
    liveDeviceRecord(await afterPartialWrite(readRow(client, STATEMENTS.readDevice, { uid, id }))) === undefined;
  // A concurrent destroy revokes one of the two sessions. Detach both, so that the surviving session remains usable
  // without a device.
  for (const session of isDead ? [before, { ...target, pointedAt }] : [before]) {
    await afterPartialWrite(setDeviceOfSession(client, session, ''));
    await afterPartialWrite(freeSession(context, { session, deviceId: id, deadline }));
  }
  return { outcome: isDead ? 'unknown-device' : 'updated' };
};

const killDevice: Operation<'killDevice'> = async (context, { uid, id }, { deadAt }) => {
  const { client } = context;
  const deadline = deadlineOf(context);
  const known = await findLiveDevice(context, { uid, id });
  if (known === undefined) return 'unknown-device';
  const { session } = known;
  // Revoke the session first, which also hides the device. If the device were marked first, a retry could no longer
  // find its session.
  await markSessionDead(client, session.storedId, deadAt);
  await afterPartialWrite(Promise.all([markDeviceDead(client, known.device, deadAt), removeFromList(client, session)]));
  const movedTo = textOf(
    await afterPartialWrite(readRow(client, STATEMENTS.readDevice, { uid, id })),
    'session_stored_id',
  );
  if (movedTo !== '' && movedTo !== session.storedId) await afterPartialWrite(markSessionDead(client, movedTo, deadAt));
  const isFirst = await afterPartialWrite(endAttachment(context, { session, deviceId: id, deadline, deadAt }));
  return isFirst ? 'destroyed' : 'unknown-device';
};

/** Finds a live session of this account. */
async function findSession(
  context: StoreContext,
  { uid, sessionStoredId }: { uid: Hex; sessionStoredId: Hex },
): Promise<FoundSession | undefined> {
  const row = await findRow(context, STATEMENTS.readSessionWithTimes, {
    keys: { stored_id: sessionStoredId },
    requester: requesterFor(uid),
    isThere: (found) => sessionRecord(found) !== undefined || numberOf(found, 'dead_at') > 0,
  });
  const session = foundSession(row);
  return session?.deadAt === null && session.uid === uid ? session : undefined;
}

/** Finds a device whose session is live, points back to the device, and has the account's current generation. */
async function findLiveDevice(
  context: StoreContext,
  device: { uid: Hex; id: Hex },
): Promise<AttachedDevice | undefined> {
  const attached = await findAttachedDevice(context, device);
  if (attached === undefined) return undefined;
  const claim = await claimOfToken(context, attached.session, requesterFor(device.uid));
  return claim !== undefined && attached.session.generation >= numberOf(claim, 'generation') ? attached : undefined;
}

/** Checks the device limit. Reads the sessions only if the row count alone reaches the limit. */
async function isFull({ reader }: DeviceContext, rows: readonly Row[], session: FoundSession): Promise<boolean> {
  if (rows.filter((row) => row['dead_at'] === null).length < DEVICES_MAX) return false;
  return (await reader.devicesOf(session)).length >= DEVICES_MAX;
}

/** Writes the given fields of a device. @param after the timestamp of the previous write. */
function writeDevice(
  client: CassandraClient,
  device: Parameters<typeof deviceValues>[0],
  after?: number,
): Promise<void> {
  const values = { ...deviceValues(device), written_at: client.timestamp(after), seconds: SESSION_SECONDS };
  return client.write(STATEMENTS.writeDevice, values);
}

/**
 * Deletes the rows of destroyed devices. If a row is resurrected without `dead_at`, its revoked session still hides it.
 */
async function clearDeadDevices(client: CassandraClient, uid: Hex, rows: readonly Row[]): Promise<void> {
  const dead = rows.filter((row) => numberOf(row, 'dead_at') > 0).slice(0, CLEARED_MAX);
  const clear = (row: Row) => {
    const after = Math.max(numberOf(row, 'birth_written_at'), numberOf(row, 'death_written_at'));
    return client.write(STATEMENTS.clearDevice, { uid, id: row['id'], written_at: client.timestamp(after) });
  };
  await Promise.all(dead.map(clear));
}
