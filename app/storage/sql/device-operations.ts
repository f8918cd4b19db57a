/** Device operations in a SQL store. They maintain a one-to-one relation between devices and sessions. */

import type { Transaction } from 'kysely';
import { DEVICES_MAX } from '../account-limits.ts';
import type { AccountStore } from '../ports.ts';
import { sessionSignOutEvent } from '../records.ts';
import type { SqlStoreContext } from './dialect/dialect.ts';
import { appendEvents } from './events.ts';
import type { Tables } from './schema.ts';
import { createTransactionRunner } from './unavailable.ts';

type DeviceOperations = Pick<AccountStore, 'registerDevice' | 'updateDevice' | 'killDevice'>;
/** An operation that takes a transaction as its first argument. */
type InTransaction<Operation> = Operation extends (...parameters: infer Parameters) => infer Result
  ? (transaction: Transaction<Tables>, ...parameters: Parameters) => Result
  : never;

export function createDeviceOperations(context: SqlStoreContext): DeviceOperations {
  const { withLock } = createTransactionRunner(context.connection);
  return {
    registerDevice: (device) => withLock(['account', device.uid], (transaction) => registerDevice(transaction, device)),
    updateDevice: (device) => withLock(['account', device.uid], (transaction) => updateDevice(transaction, device)),
    killDevice: ({ uid, id }, { deadAt }) =>
      withLock(['account', uid], async (transaction) => {
        const storedId = await findSession(transaction, { uid, id });
        if (storedId === undefined) return 'unknown-device';
        await deleteDevice(transaction, { uid, id });
        await revokeSession(transaction, context, { uid, storedId, deadAt });
        return 'destroyed';
      }),
  };
}

const registerDevice: InTransaction<DeviceOperations['registerDevice']> = async (transaction, device) => {
  const existingDeviceId = await deviceOfSession(transaction, device.sessionStoredId);
  if (existingDeviceId !== undefined) return { outcome: 'session-has-device', deviceId: existingDeviceId };
  const { count } = await transaction
    .selectFrom('devices')
    .select(({ fn }) => fn.countAll<number>().as('count'))
    .where('uid', '=', device.uid)
    .executeTakeFirstOrThrow();
  if (count >= DEVICES_MAX) return { outcome: 'too-many-devices' };
  if (!(await setSessionDevice(transaction, device.sessionStoredId, device.id))) return { outcome: 'dead-session' };
  await transaction.insertInto('devices').values(device).execute();
  return { outcome: 'registered' };
};

const updateDevice: InTransaction<DeviceOperations['updateDevice']> = async (transaction, { uid, id, ...changes }) => {
  const oldSessionId = await findSession(transaction, { uid, id });
  if (oldSessionId === undefined) return { outcome: 'unknown-device' };
  const { sessionStoredId } = changes;
  const existingDeviceId = await deviceOfSession(transaction, sessionStoredId);
  if (existingDeviceId !== undefined && existingDeviceId !== id)
    return { outcome: 'session-has-device', deviceId: existingDeviceId };
  if (!(await setSessionDevice(transaction, sessionStoredId, id))) return { outcome: 'dead-session' };
  await transaction.updateTable('devices').set(changes).where('uid', '=', uid).where('id', '=', id).execute();
  if (oldSessionId !== sessionStoredId) await setSessionDevice(transaction, oldSessionId, null);
  return { outcome: 'updated' };
};

/** Marks a session as revoked, and adds its event, unless it is revoked already. */
export async function revokeSession(
  transaction: Transaction<Tables>,
  context: SqlStoreContext,
  { uid, storedId, deadAt }: { uid: string; storedId: string; deadAt: number },
): Promise<void> {
  const { numUpdatedRows } = await transaction
    .updateTable('sessions')
    .set({ deadAt })
    .where('storedId', '=', storedId)
    .where('deadAt', 'is', null)
    .executeTakeFirst();
  if (numUpdatedRows > 0n) await appendEvents(transaction, context, [sessionSignOutEvent({ uid, storedId }, deadAt)]);
}

/** Deletes a device and its queued messages. */
export async function deleteDevice(
  transaction: Transaction<Tables>,
  { uid, id }: { uid: string; id: string },
): Promise<void> {
  await transaction.deleteFrom('devices').where('uid', '=', uid).where('id', '=', id).execute();
  await transaction.deleteFrom('deviceCommands').where('uid', '=', uid).where('deviceId', '=', id).execute();
}

/** The device's session; undefined when the account has no such device. */
async function findSession(
  transaction: Transaction<Tables>,
  { uid, id }: { uid: string; id: string },
): Promise<string | undefined> {
  const device = await transaction
    .selectFrom('devices')
    .select('sessionStoredId')
    .where('uid', '=', uid)
    .where('id', '=', id)
    .executeTakeFirst();
  return device?.sessionStoredId;
}

async function deviceOfSession(transaction: Transaction<Tables>, sessionStoredId: string): Promise<string | undefined> {
  const device = await transaction
    .selectFrom('devices')
    .select('id')
    .where('sessionStoredId', '=', sessionStoredId)
    .executeTakeFirst();
  return device?.id;
}

/**
 * Sets the device of a session, unless the session is revoked. A device on a revoked session would be hidden, but would
 * count toward the device limit forever.
 * @returns whether the session is live.
 */
async function setSessionDevice(
  transaction: Transaction<Tables>,
  storedId: string,
  deviceId: string | null,
): Promise<boolean> {
  const { numUpdatedRows } = await transaction
    .updateTable('sessions')
    .set({ deviceId })
    .where('storedId', '=', storedId)
    .where('deadAt', 'is', null)
    .executeTakeFirst();
  return numUpdatedRows === 1n;
}
