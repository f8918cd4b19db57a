/**
 * Seeds a new SQLite store for a benchmark with bulk inserts, which are much faster than the service's own commands.
 */

import { DatabaseSync } from 'node:sqlite';
import { openSqlite } from '../../app/storage/sql/dialect/sqlite.ts';
import { migrateToLatest } from '../../app/storage/sql/migrate.ts';
import type { Tables } from '../../app/storage/sql/schema.ts';

const ITEMS_PER_TRANSACTION = 50_000;

interface BulkOptions {
  /** Path of the SQLite file, created when missing. No other process may write to it. */
  readonly file: string;
  readonly count: number;
  readonly progress: (text: string) => void;
}

/** Inserts a row, using its field names as column names. */
type Insert = (table: keyof Tables, row: object) => void;

/** Creates the tables and calls `insertRows` for each index below `count`. The data is not durable until it returns. */
export async function insertInBulk(
  { file, count, progress }: BulkOptions,
  insertRows: (index: number, insert: Insert) => void,
): Promise<void> {
  const { database, close } = openSqlite({ file, readOnly: false });
  await migrateToLatest(database).finally(close);
  const sqlite = new DatabaseSync(file);
  sqlite.exec('PRAGMA synchronous = OFF; PRAGMA cache_size = -262144');
  const statements = new Map<string, ReturnType<DatabaseSync['prepare']>>();
  const insert: Insert = (table, row) => {
    let statement = statements.get(table);
    if (statement === undefined) {
      const names = Object.keys(row);
      const columns = names.map((name) => `"${name}"`).join(', ');
      statement = sqlite.prepare(`INSERT INTO "${table}" (${columns}) VALUES (${names.map(() => '?').join(', ')})`);
      statements.set(table, statement);
    }
    statement.run(...Object.values(row));
  };
  for (let index = 0; index < count; index += 1) {
    if (index % ITEMS_PER_TRANSACTION === 0) {
      sqlite.exec(index === 0 ? 'BEGIN' : 'COMMIT; BEGIN');
      progress(`filling: ${index} of ${count}`);
    }
    insertRows(index, insert);
  }
  sqlite.exec('COMMIT; PRAGMA wal_checkpoint(TRUNCATE)');
  sqlite.close();
}
