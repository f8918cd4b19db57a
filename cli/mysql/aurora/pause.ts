/** Estimates how long `picl-idp cluster restore` closes the database. */

import type { Database } from '../../../app/storage/sql/schema.ts';
import { estimatePause } from '../../../app/store-move/pause.ts';
import { query } from '../../../app/store-move/sql/export.ts';

/** The large tables that a restore copies. It drops all sessions, tokens and devices. */
const COPIED_TABLES = ['accounts', 'users', 'events', 'limits'];

/**
 * @param database the restored copy or, until it exists, the database that it will replace. Tables may be missing.
 * @param ends the routes to that database and to the copy.
 */
export async function describeRestorePause(
  database: Database,
  ends: readonly [{ readonly isTunneled: boolean }, { readonly isTunneled: boolean }],
): Promise<string> {
  const tables = await query<{ name: string }>(
    database,
    'select table_name as name from information_schema.tables where table_schema = database() and table_name in (?)',
    [COPIED_TABLES],
  );
  let rows = 0;
  for (const { name } of tables) {
    const [counted] = await query<{ count: number }>(database, `select count(*) as count from \`${name}\``);
    rows += Number(counted?.count);
  }
  return estimatePause({ rows, tunnels: ends.filter(({ isTunneled }) => isTunneled).length }).text;
}
