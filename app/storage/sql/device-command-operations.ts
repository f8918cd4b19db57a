/** Queues of messages between devices in a SQL store. */

import { sql } from 'kysely';
import { isQueueFull } from '../account-limits.ts';
import type { AccountStore } from '../ports.ts';
import type { SqlStoreContext } from './dialect/dialect.ts';
import { createTransactionRunner } from './unavailable.ts';

type DeviceCommandOperations = Pick<AccountStore, 'addDeviceCommand' | 'acknowledgeDeviceCommands'>;

export function createDeviceCommandOperations({ connection }: SqlStoreContext): DeviceCommandOperations {
  const { withLock } = createTransactionRunner(connection);
  return {
    addDeviceCommand: (command) =>
      withLock(['account', command.uid], async (transaction) => {
        const usageQuery = transaction
          .selectFrom('deviceCommands')
          .select(({ fn }) => [
            fn.countAll<number>().as('count'),
            sql<number>`coalesce(sum(${fn('length', ['payload'])}), 0)`.as('characters'),
          ])
          .where('uid', '=', command.uid);
        const accountUsage = await usageQuery.executeTakeFirstOrThrow();
        const deviceUsage = await usageQuery.where('deviceId', '=', command.deviceId).executeTakeFirstOrThrow();
        if (isQueueFull({ device: deviceUsage, account: accountUsage })) return undefined;
        const { insertId } = await transaction
          .insertInto('deviceCommands')
          .values({ ...command, givenAt: null })
          .executeTakeFirstOrThrow();
        return Number(insertId);
      }),

    acknowledgeDeviceCommands: ({ uid, id }, { given: deliveredIndexes, seen: acknowledgedIndexes, givenAt }) =>
      withLock(['account', uid], async (transaction) => {
        if (deliveredIndexes.length > 0) {
          await transaction
            .updateTable('deviceCommands')
            .set({ givenAt })
            .where('uid', '=', uid)
            .where('deviceId', '=', id)
            .where('index', 'in', deliveredIndexes)
            .execute();
        }
        if (acknowledgedIndexes.length > 0) {
          await transaction
            .deleteFrom('deviceCommands')
            .where('uid', '=', uid)
            .where('deviceId', '=', id)
            .where('index', 'in', acknowledgedIndexes)
            .execute();
        }
      }),
  };
}
