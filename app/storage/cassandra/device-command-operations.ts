/** Queues of messages between devices, stored in Cassandra as plain rows with a TTL. */

import { forEachConcurrent } from '../../platform/concurrency/for-each-concurrent.ts';
import { isQueueFull } from '../account-limits.ts';
import type { AccountStore } from '../ports.ts';
import type { CassandraClient } from './client.ts';
import { deviceCommandValues, numberOf, textOf } from './columns.ts';
import { DEVICE_COMMAND_SECONDS } from './lifetimes.ts';
import { catchUnavailable } from './lwt.ts';
import type { StoreContext } from './operation.ts';
import { STATEMENTS } from './statements.ts';

type DeviceCommandOperations = Pick<AccountStore, 'addDeviceCommand' | 'acknowledgeDeviceCommands'>;

/** Devices of one account whose queues are read or deleted concurrently. */
const DEVICE_CONCURRENCY = 16;

export function createDeviceCommandOperations({ client }: StoreContext): DeviceCommandOperations {
  return {
    addDeviceCommand: async (message) => {
      const { uid, deviceId } = message;
      const queued = await client.read(STATEMENTS.readDeviceCommands, { uid, device_id: deviceId });
      const characters = queued.reduce((sum, row) => sum + String(row['payload'] ?? '').length, 0);
      const deviceUsage = { count: queued.length, characters };
      const accountUsage = { ...deviceUsage };
      await forEachDevice(client, uid, async (id) => {
        if (id === deviceId) return;
        const sizes = await client.read(STATEMENTS.readDeviceCommandSizes, { uid, device_id: id });
        accountUsage.count += sizes.length;
        // Messages from an older release have no stored size, so they count only toward the message limit.
        accountUsage.characters += sizes.reduce((sum, row) => sum + numberOf(row, 'characters'), 0);
      });
      if (isQueueFull({ device: deviceUsage, account: accountUsage })) return undefined;
      // The index is a timestamp in microseconds, which makes collisions between writers very unlikely.
      const index = client.timestamp(Number(queued.at(-1)?.['message_index'] ?? 0));
      const values = deviceCommandValues({ ...message, index });
      await client.write(STATEMENTS.addDeviceCommand, {
        ...values,
        characters: message.payload.length,
        written_at: index,
        seconds: DEVICE_COMMAND_SECONDS,
      });
      return index;
    },

    acknowledgeDeviceCommands: async ({ uid, id }, { given: deliveredIndexes, seen: acknowledgedIndexes, givenAt }) => {
      const keyOf = (index: number) => ({ uid, device_id: id, message_index: index });
      const markDelivered = (index: number) => {
        const writtenAt = client.timestamp(index);
        // The delivery marker must expire with the message, whose index is its write time.
        const secondsLeft = DEVICE_COMMAND_SECONDS - Math.floor((writtenAt - index) / 1_000_000);
        // A message that was moved here from a SQL store has a lower index. Without its marker, it would be sent again.
        const seconds = secondsLeft > 0 ? secondsLeft : DEVICE_COMMAND_SECONDS;
        const marker = { ...keyOf(index), given_at: givenAt };
        return client.write(STATEMENTS.markDeviceCommandDelivered, { ...marker, written_at: writtenAt, seconds });
      };
      const remove = (index: number) =>
        client.write(STATEMENTS.deleteDeviceCommand, { ...keyOf(index), written_at: client.timestamp(index) });
      await Promise.all([...deliveredIndexes.map(markDelivered), ...acknowledgedIndexes.map(remove)]);
    },
  };
}

/**
 * Deletes a device's queued messages. Best effort: the change that made them obsolete has succeeded and must not be
 * reported as failed. On failure, the client logs the error and the messages expire by TTL.
 */
export async function deleteMessages(client: CassandraClient, { uid, id }: { uid: string; id: string }): Promise<void> {
  const values = { uid, device_id: id, written_at: client.timestamp() };
  await catchUnavailable(client.write(STATEMENTS.deleteDeviceCommands, values));
}

/** Deletes the queued messages of all devices of an account. Best effort, like {@link deleteMessages}. */
export async function deleteAccountMessages(client: CassandraClient, uid: string): Promise<void> {
  await catchUnavailable(forEachDevice(client, uid, (id) => deleteMessages(client, { uid, id })));
}

/** Runs `work` for each device that is not destroyed, regardless of its generation. */
async function forEachDevice(client: CassandraClient, uid: string, work: (id: string) => Promise<void>): Promise<void> {
  const rows = await client.read(STATEMENTS.readDeviceStates, { uid });
  const ids = rows.filter((row) => row['dead_at'] === null).map((row) => textOf(row, 'id'));
  await forEachConcurrent(ids, { atOnce: DEVICE_CONCURRENCY }, work);
}
