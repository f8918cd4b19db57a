/** Finds the SQL columns that a move of the sample leaves empty, and lists those that it may leave empty. */

import type { Database } from '../../../app/storage/sql/schema.ts';
import { query } from '../../../app/store-move/sql/export.ts';

/** Tables and columns that a move leaves out on purpose. */
const LEFT_OUT = [
  // Revoked rows are not copied.
  'accounts.deadAt',
  'sessions.deadAt',
  'oneTimeTokens.deadAt',
  // The first assignment releases capacity.
  'nodes.available',
  // The target has its own schema, locks, leases and settings. The uid counter is raised.
  'migrations',
  'locks',
  'feedReaders',
  'dynamic_settings',
  'counters',
  'replication',
];

export async function forgottenSqlColumns(database: Database): Promise<readonly string[]> {
  const forgotten: string[] = [];
  for (const { name: table, columns } of await database.introspection.getTables()) {
    if (LEFT_OUT.includes(table)) continue;
    const rows = await query(
      database,
      `select ${columns.map(({ name }) => `cast(\`${name}\` as char) as \`${name}\``)} from ${table}`,
    );
    for (const { name, hasDefaultValue } of columns)
      if (hasDefaultValue || rows.every((row) => !row[name] || row[name] === '0')) forgotten.push(`${table}.${name}`);
  }
  return forgotten.filter((name) => !LEFT_OUT.includes(name));
}
