/** The test write of the MySQL store's health check. It runs the statements of a real upload, and leaves no data. */

import { randomInt } from 'node:crypto';
import { OPERATOR_VALID_AT } from '../../../domain/assignments/token-payload.ts';
import { createWriteProbe, type WriteProbe } from '../../../storage/mysql/write-probe.ts';
import type { Database } from '../../../storage/sql/schema.ts';
import { LIMITS } from '../limits.ts';
import { type Context, idsOf, query } from './database.ts';
import { deleteRecords } from './records.ts';
import { withUserLock } from './user-lock.ts';
import { readWriteState } from './write-state.ts';
import { storeUpload } from './writer.ts';

/** Creates a probe that uploads a batch of one record and deletes it again, in one committed transaction. */
export function createUploadProbe(context: Context): WriteProbe {
  // The uid is negative so that no user has it, and random so that the probes of two instances lock different rows.
  const target = { uid: -randomInt(1, 2 ** 31), validAt: OPERATOR_VALID_AT, collection: 'probe' };
  const withoutQuota = { ...context, quotaBytes: undefined };

  const uploadAndDelete = async (transaction: Database, isLarge: boolean) => {
    // The large rows have new keys despite the fixed id, because each upload gets a new batch and collection number.
    const payload = isLarge ? 'x'.repeat(LIMITS.max_record_payload_bytes) : '';
    const changes = [{ id: 'probe', payload, sortindex: undefined, ttl: undefined }];
    const startBatch = { changes, batch: undefined, isLast: false, check: () => undefined };
    const { batch } = await storeUpload(withoutQuota, { transaction, target, upload: startBatch });
    const commitBatch = { ...startBatch, changes: [], batch, isLast: true };
    await storeUpload(withoutQuota, { transaction, target, upload: commitBatch });

    const { user, records } = await readWriteState(context, transaction, { target, ids: idsOf(changes) });
    if (user.collection === null || records.length === 0) throw new Error('the test upload was not stored');

    await deleteRecords(transaction, user.collection, records);
    await query(transaction, 'delete from collections where uid = ? and name = ?', [target.uid, target.collection]);
    await query(transaction, 'delete from users where uid = ?', [target.uid]);
  };

  return createWriteProbe(({ isLarge }) =>
    withUserLock(context, target, (transaction) => uploadAndDelete(transaction, isLarge)),
  );
}
