/** Rate limit counters on Cassandra: per-region rows with a TTL, updated by compare-and-swap. */

import { StoreUnavailable } from '../errors.ts';
import type { AccountStore } from '../ports.ts';
import type { LimitRecord } from '../records.ts';
import { readRow } from './claims.ts';
import type { Row } from './client.ts';
import { limitRecord, limitValues, textOf } from './columns.ts';
import { limitSeconds } from './lifetimes.ts';
import type { Lwt } from './lwt.ts';
import { createExpectedValuesReader } from './mapping.ts';
import { classifyByChange, operationDeadline, randomBackoff, runLwt, type StoreContext } from './operation.ts';
import { LIMIT_ROW, STATEMENTS } from './statements.ts';

/** Maximum attempts when concurrent callers win the race. */
const ATTEMPTS_MAX = 40;
/** A cleared counter. All zeros is equivalent to a missing row. */
const CLEARED: LimitRecord = { hits: 0, windowStartedAt: 0, blockedUntil: 0, expiresAt: 0 };

const expectedLimitValues = createExpectedValuesReader(LIMIT_ROW);

type ChangeLimit = AccountStore['changeLimit'];

export function createLimitOperations(context: StoreContext): Pick<AccountStore, 'changeLimit'> {
  return { changeLimit: (key, options) => changeLimit(context, key, options) };
}

async function changeLimit(
  context: StoreContext,
  key: string,
  { now, change }: Parameters<ChangeLimit>[1],
): ReturnType<ChangeLimit> {
  const { client, region } = context;
  const deadline = operationDeadline(context);
  let row = await readRow(client, STATEMENTS.readLimit, { region, key });
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const stored = row === undefined || row['expires_at'] === null ? undefined : limitRecord(row);
    const unexpired = stored !== undefined && stored.expiresAt > now ? stored : undefined;
    const changed = change(unexpired);
    // Most calls only read the counter: an unchanged one is not written.
    if (changed === unexpired) return changed;
    const result = await runLwt(context, limitLwt(context, { key, row, now, changed }), deadline);
    if (result.outcome === 'done') return changed;
    ({ row } = result);
    await randomBackoff();
  }
  throw new StoreUnavailable(`a counter was modified concurrently ${ATTEMPTS_MAX} times: too many callers for one key`);
}

interface LimitChange {
  readonly key: string;
  readonly row: Row | undefined;
  readonly now: number;
  readonly changed: LimitRecord | undefined;
}

function limitLwt({ region, newId }: StoreContext, { key, row, now, changed = CLEARED }: LimitChange): Lwt {
  const changeId = newId();
  const seenId = textOf(row, 'change_id');
  const newValues = { region, key, ...limitValues(changed), change_id: changeId, seconds: limitSeconds(changed, now) };
  const change =
    row === undefined || seenId === ''
      ? { cql: STATEMENTS.createLimit, values: newValues }
      : { cql: STATEMENTS.changeLimit, values: { ...newValues, ...expectedLimitValues(row) } };
  return {
    scope: 'region',
    change,
    readBack: { cql: STATEMENTS.readLimit, values: { region, key } },
    classify: classifyByChange({ seenId, changeId }),
  };
}
