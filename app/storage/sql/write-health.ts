/** Makes the `ping` of a dbwriter's MySQL store fail while writes fail. */

import { randomBytes } from 'node:crypto';
import { createWriteProbe } from '../mysql/write-probe.ts';
import { observeFailures } from '../observe-failures.ts';
import type { AccountStore } from '../ports.ts';
import type { SqlConnection } from './dialect/dialect.ts';
import { runTransaction } from './unavailable.ts';

/** More than any command writes, and more than fits into the pages of a new table. */
const LARGE_BYTES = 262_144;

export function withWriteHealth<Store extends AccountStore>(store: Store, connection: SqlConnection): Store {
  // No account has this uid. The table of emails is used because it accepts large values.
  const key = { uid: `probe-${randomBytes(8).toString('hex')}`, kind: 'probe' };
  const probe = createWriteProbe(({ isLarge }) =>
    runTransaction(connection, undefined, async (transaction) => {
      const sealed = isLarge ? 'x'.repeat(LARGE_BYTES) : '';
      const row = { ...key, id: key.uid, sealed, takenAt: 0, minute: 0, failedAt: null };
      await transaction.insertInto('mails').values(row).execute();
      await transaction.deleteFrom('mails').where('uid', '=', key.uid).where('kind', '=', key.kind).execute();
    }),
  );
  const ping = async () => {
    await probe.check();
    await store.ping();
  };
  return { ...observeFailures(store, probe.noteFailure), ping };
}
