/**
 * Fails when a store gains a table or column that a move forgets. Either copy it and give it a value in `sample.ts`,
 * or list it as left out.
 */

import { expect, test } from '@jest/globals';
import { openSqlite } from '../../../app/storage/sql/dialect/sqlite.ts';
import { DATA_TABLES } from '../../../cli/store/cassandra/import.ts';
import { TABLES } from '../../app/storage/cassandra/cql-parser.ts';
import { forgottenSqlColumns } from './columns.ts';
import { fill } from './sample.ts';
import { asDbwriter, cassandraStore, move, sqliteStore } from './stores.ts';

const LEFT_OUT_OF_CASSANDRA = {
  // Deleted and revoked rows are not copied, and neither are the values by which writers resolve a timeout.
  // Nor are sessions that skipped the second factor, or the two times that identify them.
  'picl_claims.accounts': ['previous_generation', 'ended_uid', 'ended_by', 'ended_at', 'second_factor_at'],
  'picl.sessions': ['dead_at', 'password_only_at'],
  'picl.one_time_tokens': ['spent_by', 'dead_at', 'taken_by'],
  'picl.devices': ['dead_at'],
  'picl.session_devices': ['dead_at'],
  'picl.nodes': ['removed'],
  'picl.events': ['pending_email'],
  // The target has its own fences and leases.
  'picl.fences': ['fenced', 'at'],
  'picl.feed_readers': ['region', 'reader', 'cursor', 'holder', 'held_until', 'change_id'],
};

test('a move fills every column of Cassandra and SQLite, except those that are listed', async () => {
  const first = sqliteStore();
  const cassandra = cassandraStore();
  const last = sqliteStore();
  await asDbwriter(first, fill);
  await move(first, cassandra);
  const empty: Record<string, string[]> = {};
  for (const [table, { columns }] of TABLES) {
    const rows = await cassandra.client.read(`SELECT ${[...columns.keys()].join(', ')} FROM ${table}`, []);
    const names = [...columns.keys()].filter((name) => rows.every((row) => !row[name]));
    if (names.length > 0) empty[table] = names;
  }
  expect(empty).toEqual(LEFT_OUT_OF_CASSANDRA);
  expect([...TABLES.keys()].filter((table) => !DATA_TABLES.includes(table))).toEqual([
    'picl.fences',
    'picl_claims.numbers',
  ]);

  await move(cassandra, last);
  const { database, close } = openSqlite({ file: last.file, readOnly: true });
  expect(await forgottenSqlColumns(database).finally(close)).toEqual([]);
}, 120_000);
