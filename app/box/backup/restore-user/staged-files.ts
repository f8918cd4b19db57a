/** The databases that the restore of one user works on in the staging folder. */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { SqlConnection } from '../../../storage/sql/dialect/dialect.ts';
import { openSqlite } from '../../../storage/sql/dialect/sqlite.ts';
import { migrateToLatest } from '../../../storage/sql/migrate.ts';
import { RECORDS_FILE, realPathOf, SIDE_FILE_SUFFIXES } from '../../data-folder/layout.ts';

export function recordsPaths(staging: string) {
  const staged = realPathOf(join(staging, RECORDS_FILE));
  return { staged, extract: `${staged}.user`, presentExtract: `${staged}.user-present` };
}

export function removeDatabase(file: string): void {
  for (const suffix of ['', ...SIDE_FILE_SUFFIXES]) rmSync(file + suffix, { force: true });
}

/** Opens a staged database of accounts, and migrates it. */
export async function withSqlite<Value>(
  file: string,
  step: (connection: SqlConnection) => Promise<Value>,
): Promise<Value> {
  const connection = openSqlite({ file, readOnly: false });
  try {
    await migrateToLatest(connection.database);
    return await step(connection);
  } finally {
    await connection.close();
  }
}
