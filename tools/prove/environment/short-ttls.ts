/** A store whose TTLs are scaled from years down to seconds, for testing what remains after rows expire. */

import { pino } from 'pino';
import type { CassandraClient, Values } from '../../../app/storage/cassandra/client.ts';
import { connectCassandra } from '../../../app/storage/cassandra/connect.ts';
import { REVOCATION_SECONDS } from '../../../app/storage/cassandra/lifetimes.ts';
import { createCassandraStore } from '../../../app/storage/cassandra/store.ts';
import type { Store } from '../../../app/storage/open.ts';
import type { TestCluster } from '../../rigs/cassandra/test-cluster.ts';
import { retryStoreCall } from '../workload/retry-store-call.ts';
import type { OperatorSession } from './operator.ts';

/**
 * The longest TTL after scaling. It applies to the markers of revoked tokens, and all other TTLs shrink by the same
 * factor.
 */
export const LONGEST_TTL_MS = 10_000;

export interface ShortTtlStore {
  readonly store: Store;
  readonly client: CassandraClient;
}

/** Opens a region's dbwriter store with scaled TTLs. Closing the store closes the client. */
export async function openWithShortTtls(
  cluster: TestCluster,
  {
    region,
    sessionIdleMs,
    longestMs = LONGEST_TTL_MS,
  }: { readonly region: string; readonly sessionIdleMs: number; readonly longestMs?: number },
): Promise<ShortTtlStore> {
  const settings = cluster.settings(region, 'dbwriter');
  const { client: realClient, confirmations } = await retryStoreCall(() =>
    connectCassandra({ settings, now: Date.now, log: pino({ level: 'silent' }) }),
  );
  const client: CassandraClient = {
    ...realClient,
    write: (cql, values, options) => realClient.write(cql, scaleTtl(values, longestMs), options),
    executeSerial: (cql, values, scope) => realClient.executeSerial(cql, scaleTtl(values, longestMs), scope),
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

/** Scales a statement's `seconds` parameter, which is its TTL. 0 means no expiry. */
function scaleTtl(values: Values, longestMs: number): Values {
  if (!('seconds' in values) || values.seconds === 0) return values;
  return { ...values, seconds: Math.ceil((Number(values.seconds) * longestMs) / 1000 / REVOCATION_SECONDS) };
}

/**
 * The tables whose `gc_grace_seconds` is lowered. The list has only the tables that scenarios verify, because each
 * ALTER is slow while nodes are down.
 */
const TABLES = ['picl_claims.accounts', 'picl.account_emails', 'picl.sessions', 'picl.one_time_tokens'];

/** Lowers `gc_grace_seconds`, so that tombstones can be purged within seconds. */
export async function shortenGcGrace(operator: OperatorSession, graceSeconds: number) {
  const originalValues: { readonly table: string; readonly seconds: number }[] = [];
  for (const table of TABLES) {
    const [row] = await operator.execute(
      'SELECT gc_grace_seconds FROM system_schema.tables WHERE keyspace_name = ? AND table_name = ?',
      table.split('.'),
    );
    originalValues.push({ table, seconds: Number(row?.['gc_grace_seconds']) });
  }
  const setGcGrace = async (table: string, seconds: number) => {
    await operator.execute(`ALTER TABLE ${table} WITH gc_grace_seconds = ${seconds}`);
  };
  for (const { table } of originalValues) await setGcGrace(table, graceSeconds);
  return {
    before: originalValues,
    restore: async () => {
      for (const { table, seconds } of originalValues) await setGcGrace(table, seconds);
    },
  };
}
