/** The dbwriter commands that queue and deliver messages between an account's devices, such as "send tab". */

import type { AccountWriter } from '../../../storage/commands/table.ts';
import type { CommandContext } from './context.ts';
import { authenticateSession } from './proofs.ts';

/** The maximum JSON size of the messages in one response. Callers accept up to 1 MiB. */
const MAX_RESPONSE_BYTES = 900_000;

export function createDeviceCommands(
  context: CommandContext,
): Pick<AccountWriter, 'sendDeviceCommand' | 'takeDeviceCommands'> {
  const { store, now } = context;
  return {
    sendDeviceCommand: async ({ target, command, payload, ...signed }) => {
      const auth = await authenticateSession(context, 'sendDeviceCommand', signed);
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

    takeDeviceCommands: async ({ from, limit, ...signed }) => {
      const auth = await authenticateSession(context, 'takeDeviceCommands', signed);
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { deviceId: id, uid } = auth.token;
      if (id === null) return { outcome: 'taken', commands: [], areAll: true };
      const waiting = await store.deviceCommands({ uid, id });
      // Requesting index `from` acknowledges all lower indexes. A message that was never delivered (`givenAt` is null)
      // is exempt, because it may have replicated to this region late.
      const isSeen = ({ index, givenAt }: (typeof waiting)[number]) => index < from && givenAt !== null;
      const due = waiting.filter((command) => !isSeen(command));
      const wanted = due.slice(0, limit);
      const delivered = wanted.slice(0, countWithin(wanted, MAX_RESPONSE_BYTES));
      const seen = waiting.filter(isSeen);
      if (delivered.length > 0 || seen.length > 0) {
        const indices = (commands: typeof waiting) => commands.map(({ index }) => index);
        await store.acknowledgeDeviceCommands(
          { uid, id },
          { given: indices(delivered), seen: indices(seen), givenAt: now() },
        );
      }
      return {
        outcome: 'taken',
        commands: delivered.map(({ index, command, payload, sender }) => ({ index, command, payload, sender })),
        areAll: delivered.length === due.length,
      };
    },
  };
}

/** Counts the leading messages that fit into `bytesMax` bytes of JSON. The first is always included. */
function countWithin(commands: readonly object[], bytesMax: number): number {
  let bytes = 0;
  const beyond = commands.findIndex((command, index) => {
    bytes += Buffer.byteLength(JSON.stringify(command));
    return index > 0 && bytes > bytesMax;
  });
  return beyond === -1 ? commands.length : beyond;
}
