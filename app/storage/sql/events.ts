/**
 * The account event feed in a SQL store. Events are written in the same transaction as their change, and read by
 * cursor.
 */

import type { Transaction } from 'kysely';
import { HOUR_MS } from '../../platform/durations.ts';
import type { AccountStore } from '../ports.ts';
import type { AccountEvent, StoredAccountEvent } from '../records.ts';
import { revokeServiceCredentials } from '../revoke-credentials.ts';
import { credentialOperationsIn } from './assignments/user-operations.ts';
import type { SqlStoreContext } from './dialect/dialect.ts';
import type { Database, Tables } from './schema.ts';

const MS_DIGITS = 15;
const COUNT_DIGITS = 6;

/**
 * Appends events and revokes the service credentials that they invalidate. Cursors increase even if the clock does not.
 */
export async function appendEvents(
  transaction: Transaction<Tables>,
  { region, accountsHost }: Pick<SqlStoreContext, 'region' | 'accountsHost'>,
  events: readonly AccountEvent[],
): Promise<void> {
  if (events.length === 0) return;
  const { last } = await transaction
    .selectFrom('events')
    .select(({ fn }) => fn.max('cursor').as('last'))
    .where('region', '=', region)
    .executeTakeFirstOrThrow();
  let cursor: string | null = last;
  for (const event of events) {
    const { kind, uid, at, details } = event;
    cursor = nextCursor(cursor, at);
    const hour = Math.floor(at / HOUR_MS);
    await transaction
      .insertInto('events')
      .values({ cursor, region, hour, kind, uid, at, details: JSON.stringify(details) })
      .execute();
    await revokeServiceCredentials(credentialOperationsIn(transaction, at), event, accountsHost);
  }
}

/**
 * Returns the cursor after `last`. It uses the event's time if that is later, and otherwise increments the sequence
 * number.
 */
function nextCursor(last: string | null, at: number): string {
  const [lastMs = 0, lastCount = 0] = (last ?? '').split('-').map(Number);
  const [ms, count] = at > lastMs ? [at, 0] : [lastMs, lastCount + 1];
  return `${String(ms).padStart(MS_DIGITS, '0')}-${String(count).padStart(COUNT_DIGITS, '0')}`;
}

export async function readEvents(
  database: Database,
  { region, after, limit }: { region: string; after: string | undefined; limit: number },
): Promise<readonly StoredAccountEvent[]> {
  const rows = await database
    .selectFrom('events')
    .selectAll()
    .where('region', '=', region)
    .where('cursor', '>', after ?? '')
    .orderBy('cursor')
    .limit(limit)
    .execute();
  return rows.map(({ kind, uid, at, details, cursor }) => ({
    kind: kind as AccountEvent['kind'],
    uid,
    at,
    details: JSON.parse(details),
    cursor,
  }));
}

/**
 * Acquires or renews a consumer's lease on the feed, and saves its cursor. Returns undefined if another holder has
 * the lease.
 */
export function takeFeed(
  database: Database,
  { region, reader, turn: lease }: { region: string; reader: string; turn: Parameters<AccountStore['takeFeed']>[1] },
): ReturnType<AccountStore['takeFeed']> {
  const { holder, now, heldUntil, cursor } = lease;
  return database.transaction().execute(async (transaction) => {
    const row = await transaction
      .selectFrom('feedReaders')
      .selectAll()
      .where('region', '=', region)
      .where('reader', '=', reader)
      .executeTakeFirst();
    if (row !== undefined && row.holder !== holder && row.heldUntil > now) return undefined;
    const next = { cursor: cursor ?? row?.cursor ?? null, holder, heldUntil };
    await transaction
      .insertInto('feedReaders')
      .values({ region, reader, ...next })
      .onConflict((conflict) => conflict.columns(['region', 'reader']).doUpdateSet(next))
      .execute();
    return { cursor: next.cursor ?? undefined };
  });
}
