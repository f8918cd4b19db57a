/** The dbwriter commands that queue and deliver messages between an account's devices, such as "send tab". */

import type { AccountWriter } from '../../../dbwriter-protocol/table.ts';
import type { CommandContext } from './context.ts';
import { authenticateSession } from './proofs.ts';

/** The maximum JSON size of the messages in one response. It stays below the 1 MiB that the calling service accepts. */
const MAX_RESPONSE_BYTES = 900_000;

export function createDeviceCommands(
  context: CommandContext,
): Pick<AccountWriter, 'sendDeviceCommand' | 'takeDeviceCommands'> {
  const { store, now } = context;
  return {
    sendDeviceCommand: async ({ target, command, payload, ...signedRequest }) => {
      const auth = await authenticateSession(context, 'sendDeviceCommand', signedRequest);
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { account, token } = auth;
      const devices = await store.devicesOf(account);
      if (!devices.some(({ device }) => device.id === target)) return { outcome: 'unknown-device' };
      const { deviceId: sender } = token;
      const index = await store.addDeviceCommand({
        uid: account.uid,
        deviceId: target,
        command,
        payload,
        sender,
        createdAt: now(),
      });
      return index === undefined ? { outcome: 'queue-full' } : { outcome: 'sent', index, sender };
    },

    takeDeviceCommands: async ({ from, limit, ...signedRequest }) => {
      const auth = await authenticateSession(context, 'takeDeviceCommands', signedRequest);
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { deviceId: id, uid } = auth.token;
      if (id === null) return { outcome: 'taken', commands: [], areAll: true };
      const queued = await store.deviceCommands({ uid, id });
      // Requesting index `from` acknowledges all lower indexes. A message that was never delivered (`givenAt` is null)
      // is exempt, because it may have replicated to this region late.
      const isAcknowledged = ({ index, givenAt }: (typeof queued)[number]) => index < from && givenAt !== null;
      const pending = queued.filter((command) => !isAcknowledged(command));
      const page = pending.slice(0, limit);
      const delivered = page.slice(0, countThatFit(page, MAX_RESPONSE_BYTES));
      const acknowledged = queued.filter(isAcknowledged);
      if (delivered.length > 0 || acknowledged.length > 0) {
        // The store marks the `given` messages as delivered, and deletes the `seen` messages.
        const indices = (commands: typeof queued) => commands.map(({ index }) => index);
        await store.acknowledgeDeviceCommands(
          { uid, id },
          { given: indices(delivered), seen: indices(acknowledged), givenAt: now() },
        );
      }
      return {
        outcome: 'taken',
        commands: delivered.map(({ index, command, payload, sender }) => ({ index, command, payload, sender })),
        areAll: delivered.length === pending.length,
      };
    },
  };
}

/** Counts the leading messages that fit into `bytesMax` bytes of JSON. The first is always included. */
function countThatFit(commands: readonly object[], bytesMax: number): number {
  let bytes = 0;
  const overflowIndex = commands.findIndex((command, index) => {
    bytes += Buffer.byteLength(JSON.stringify(command));
    return index > 0 && bytes > bytesMax;
  });
  return overflowIndex === -1 ? commands.length : overflowIndex;
}
