/** A region's store whose rows end within seconds instead of years, for proofs of what is there when every clock has run out. */

import { pino } from 'pino';
import { DEAD_SECONDS } from '../../../app/storage/cassandra/lifetimes.ts';
import { openRing } from '../../../app/storage/cassandra/open-ring.ts';
import type { RingClient, Values } from '../../../app/storage/cassandra/ring-client.ts';
import { createCassandraStore } from '../../../app/storage/cassandra/store.ts';
import type { Store } from '../../../app/storage/open.ts';
import type { Ring } from '../ring/ring.ts';
import { withRetries } from '../workload/with-retries.ts';
import type { Operator } from './operator.ts';

/** What lives longest of all that ends by itself, a mark of death, lives for so long here. All other rows end in proportion. */
export const LONGEST_MS = 10_000;

export interface ShortClocks {
  readonly store: Store;
  readonly client: RingClient;
}

/** Opens the store of a region, as a dbwriter there has it but for its clocks. Closing the store closes the client. */
export async function openWithShortClocks(
  ring: Ring,
  {
    region,
    sessionIdleMs,
    longestMs = LONGEST_MS,
  }: { readonly region: string; readonly sessionIdleMs: number; readonly longestMs?: number },
): Promise<ShortClocks> {
  const settings = ring.settings(region, 'dbwriter');
  const { client: own, confirmations } = await withRetries(() =>
    openRing({ settings, now: Date.now, log: pino({ level: 'silent' }) }),
  );
  const client: RingClient = {
    ...own,
    write: (cql, values) => own.write(cql, shortened(values, longestMs)),
    decide: (cql, values, scope) => own.decide(cql, shortened(values, longestMs), scope),
  };
  const store = createCassandraStore({
    client,
    confirmations,
    region,
    now: Date.now,
    sessionIdleMs,
  });
  return { store, client };
}

/** Statements name the time that their row has `seconds`; 0 is no end. */
function shortened(values: Values, longestMs: number): Values {
  if (!('seconds' in values) || values.seconds === 0) return values;
  return { ...values, seconds: Math.ceil((Number(values.seconds) * longestMs) / 1000 / DEAD_SECONDS) };
}

/** What is read at the end. With nodes away each change of a table waits for a while. */
const TABLES = ['picl_claims.accounts', 'picl.account_emails', 'picl.sessions', 'picl.one_time_tokens'];

/** From now on tombstones are purged after some seconds. */
export async function shortenGrace(operator: Operator, graceSeconds: number) {
  const before: { readonly table: string; readonly seconds: number }[] = [];
  for (const table of TABLES) {
    const [row] = await operator.execute(
      'SELECT gc_grace_seconds FROM system_schema.tables WHERE keyspace_name = ? AND table_name = ?',
      table.split('.'),
    );
    before.push({ table, seconds: Number(row?.['gc_grace_seconds']) });
  }
  const set = async (table: string, seconds: number) => {
    await operator.execute(`ALTER TABLE ${table} WITH gc_grace_seconds = ${seconds}`);
  };
  for (const { table } of before) await set(table, graceSeconds);
  return {
    before,
    restore: async () => {
      for (const { table, seconds } of before) await set(table, seconds);
    },
  };
}
