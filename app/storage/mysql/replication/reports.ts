/**
 * The positions that callers report for their replicas, which dbwriters cannot reach. They are stored, so that every
 * dbwriter also knows a replica whose region has gone silent. Each is an expiring row of `limits`, with the position in
 * `windowStartedAt`.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { DAY_MS } from '../../../platform/durations.ts';
import type { Database } from '../../sql/schema.ts';
import type { Position } from './position.ts';

const KEY_PREFIX = 'replica:';
/** A replica that no caller has reported for this long counts as removed. */
const REPORT_LIFETIME_MS = DAY_MS;
/** Several probes of each caller, and well within the timeout of an operator command. */
const WAIT_MS = 10_000;
const POLL_INTERVAL_MS = 100;
const REPLICAS_MAX = 100;

export async function storeReport(database: Database, replica: string, micros: number): Promise<void> {
  const record = { hits: 0, blockedUntil: 0, windowStartedAt: micros, expiresAt: Date.now() + REPORT_LIFETIME_MS };
  await database
    .insertInto('limits')
    .values({ ...record, limitKey: KEY_PREFIX + replica })
    .onConflict((conflict) => conflict.column('limitKey').doUpdateSet(record))
    .execute();
}

/** @returns the replicas that did not report the position in time. */
export async function waitForReports(database: Database, { micros }: Position): Promise<readonly string[]> {
  const deadline = performance.now() + WAIT_MS;
  for (;;) {
    const lagging = await database
      .selectFrom('limits')
      .select('limitKey')
      .where('limitKey', 'like', `${KEY_PREFIX}%`)
      .where('windowStartedAt', '<', micros)
      .where('expiresAt', '>', Date.now())
      .limit(REPLICAS_MAX)
      .execute();
    if (lagging.length === 0 || performance.now() >= deadline)
      return lagging.map(({ limitKey }) => limitKey.slice(KEY_PREFIX.length));
    await sleep(POLL_INTERVAL_MS);
  }
}
