/** Makes the `ping` of a dbwriter's SQL store fail while writes fail. */

import { randomBytes } from 'node:crypto';
import { createWriteProbe, type WriteProbe } from '../mysql/write-probe.ts';
import { observeFailures } from '../observe-failures.ts';
import type { AccountStore } from '../ports.ts';
import { DatabaseUnwritable } from '../sqlite/errors.ts';
import type { SqlConnection } from './dialect/dialect.ts';
import { runTransaction, withStoreErrors } from './unavailable.ts';

/** More than any command writes, and more than fits into the pages of a new table. */
const LARGE_BYTES = 262_144;
/** Anyone can request a heartbeat, and each test write flushes the disk. */
const SQLITE_PROBE_EVERY_MS = 5000;

export function withWriteHealth<Store extends AccountStore>(store: Store, connection: SqlConnection): Store {
  // No account has this uid. The table of emails is used because it accepts large values.
  const uid = `probe-${randomBytes(8).toString('hex')}`;
  const smallRow = { uid, kind: 'probe', id: uid, sealed: '', takenAt: 0, minute: 0, failedAt: null };
  // The primary key is (uid, kind). `createWriteProbe` says why the small row keeps its key, and a large one must not.
  const newLargeRow = () => ({ ...smallRow, kind: randomBytes(8).toString('hex'), sealed: 'x'.repeat(LARGE_BYTES) });
  const createProbe = connection.dialect === 'mysql' ? createWriteProbe : createSqliteProbe;
  const probe = createProbe(({ isLarge }) =>
    runTransaction(connection, undefined, async (transaction) => {
      const rows = isLarge ? [smallRow, newLargeRow()] : [smallRow];
      for (const row of rows) {
        await transaction.insertInto('mails').values(row).execute();
        await transaction.deleteFrom('mails').where('uid', '=', uid).where('kind', '=', row.kind).execute();
      }
    }),
  );
  const ping = async () => {
    await probe.check();
    await store.ping();
  };
  return { ...observeFailures(store, probe.noteFailure), ping };
}

/** After a failed write, the check fails until a large test write succeeds, because a small one may still fit. */
function createSqliteProbe(write: (options: { readonly isLarge: boolean }) => Promise<void>): WriteProbe {
  let hasFailed = false;
  let probedAt = Number.NEGATIVE_INFINITY;
  return {
    check: async () => {
      if (!hasFailed && performance.now() - probedAt < SQLITE_PROBE_EVERY_MS) return;
      await withStoreErrors(() => write({ isLarge: hasFailed }));
      hasFailed = false;
      probedAt = performance.now();
    },
    noteFailure: (error) => {
      hasFailed ||= error instanceof DatabaseUnwritable;
    },
  };
}
