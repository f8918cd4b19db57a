/** Raises the counters from which MySQL allocates Sync uids and message indexes. */

import type { Sequences, SqlConnection } from '../sql/dialect/dialect.ts';
import { runTransaction } from '../sql/unavailable.ts';

const NO_MESSAGE = { uid: '', deviceId: '', command: '', payload: '', createdAt: 0 };

/** Ensures that all future values are above the given ones. Never lowers a counter. */
export function raiseSequences(connection: SqlConnection, { uid, messageIndex }: Sequences): Promise<void> {
  return runTransaction(connection, ['assignments'], async (transaction) => {
    await transaction
      .updateTable('counters')
      .set({ value: uid })
      .where('name', '=', 'uid')
      .where('value', '<', uid)
      .execute();
    // Inserting a row raises AUTO_INCREMENT for good, on replicas too. ALTER TABLE could also lower it.
    await transaction
      .insertInto('deviceCommands')
      .ignore()
      .values({ ...NO_MESSAGE, index: messageIndex })
      .execute();
    await transaction.deleteFrom('deviceCommands').where('uid', '=', NO_MESSAGE.uid).execute();
  });
}
