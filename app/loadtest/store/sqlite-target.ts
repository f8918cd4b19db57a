/**
 * Inserts load test accounts into a SQLite file. Each batch is one short transaction, so the service can keep running.
 */

import { DatabaseSync, type StatementSync } from 'node:sqlite';
import { accountRow } from '../../storage/sql/account-operations.ts';
import type { Tables } from '../../storage/sql/schema.ts';
import type { SeedTarget } from './seed.ts';

/** How long to wait while the running service holds the write lock. */
const BUSY_TIMEOUT_MS = 30_000;

/** @param file a database that has this release's schema. */
export function openSqliteTarget(file: string): SeedTarget {
  const sqlite = new DatabaseSync(file, { timeout: BUSY_TIMEOUT_MS });
  // NORMAL is enough: a power failure can lose whole batches, but the stored count is rolled back with them.
  sqlite.exec('PRAGMA synchronous = NORMAL; PRAGMA cache_size = -65536');
  const statements = new Map<string, StatementSync>();
  /** @returns whether the row was written. */
  const insert = (table: keyof Tables, row: object, onConflict = 'DO NOTHING'): boolean => {
    if (!statements.has(table)) {
      const columns = Object.keys(row);
      const values = `("${columns.join('", "')}") VALUES (${columns.map(() => '?').join(', ')})`;
      statements.set(table, sqlite.prepare(`INSERT INTO "${table}" ${values} ON CONFLICT ${onConflict}`));
    }
    return statements.get(table)?.run(...Object.values(row)).changes === 1;
  };
  return {
    maxBatchSize: 4096,
    // The number of seeded accounts is stored in the rate limit table, as a counter that never expires.
    readCount: async (key) =>
      Number(sqlite.prepare('SELECT hits FROM limits WHERE limitKey = ?').get(key)?.['hits'] ?? 0),
    insert: async (batch, { key, count }) => {
      sqlite.exec('BEGIN IMMEDIATE');
      for (const { account, session, device } of batch) {
        if (!insert('accounts', accountRow(account))) continue;
        insert('sessions', session);
        insert('devices', device);
      }
      const counter = { limitKey: key, hits: count, windowStartedAt: 0, blockedUntil: 0 };
      insert(
        'limits',
        { ...counter, expiresAt: Number.MAX_SAFE_INTEGER },
        'DO UPDATE SET hits = max(hits, excluded.hits)',
      );
      sqlite.exec('COMMIT');
    },
    // Closing the database also rolls back the transaction of a failed batch.
    close: async () => sqlite.close(),
  };
}
