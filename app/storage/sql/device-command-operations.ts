/** Queues of messages between devices in a SQL store. */

import { sql } from 'kysely';
import { type AccountStore, isQueueFull } from '../ports.ts';
import type { SqlStoreContext } from './dialect/dialect.ts';
import { createTransactionRunner } from './unavailable.ts';

type DeviceCommandOperations = Pick<AccountStore, 'addDeviceCommand' | 'acknowledgeDeviceCommands'>;

export function createDeviceCommandOperations({ connection }: SqlStoreContext): DeviceCommandOperations {
  const inTransaction = createTransactionRunner(connection.database);
  return {
    addDeviceCommand: (command) =>
      inTransaction(async (transaction) => {
        const ofAccount = transaction
          .selectFrom('deviceCommands')
          .select(({ fn }) => [
            fn.countAll<number>().as('count'),
            sql<number>`coalesce(sum(length(payload)), 0)`.as('characters'),
          ])
          .where('uid', '=', command.uid);
        const account = await ofAccount.executeTakeFirstOrThrow();
        const device = await ofAccount.where('deviceId', '=', command.deviceId).executeTakeFirstOrThrow();
        if (isQueueFull({ device, account })) return undefined;
        const { insertId } = await transaction
          .insertInto('deviceCommands')
          .values({ ...command, givenAt: null })
          .executeTakeFirstOrThrow();
        return Number(insertId);
      }),

    acknowledgeDeviceCommands: ({ uid, id }, { given, seen, givenAt }) =>
      inTransaction(async (transaction) => {
        if (given.length > 0) {
          await transaction
            .updateTable('deviceCommands')
            .set({ givenAt })
            .where('uid', '=', uid)
            .where('deviceId', '=', id)
            .where('index', 'in', given)
            .execute();
        }
        if (seen.length > 0) {
          await transaction
            .deleteFrom('deviceCommands')
            .where('uid', '=', uid)
            .where('deviceId', '=', id)
            .where('index', 'in', seen)
            .execute();
        }
      }),
  };
}
