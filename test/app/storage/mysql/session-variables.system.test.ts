/** Tests that no session variable which a connection inherits from a real server changes a result or a commit. */

import { afterEach, expect, test } from '@jest/globals';
import { sql } from 'kysely';
import { connectMysql } from '../../../../app/storage/mysql/connect.ts';
import { sessionVariables } from '../../../../app/storage/mysql/session-variables.ts';
import type { SqlConnection } from '../../../../app/storage/sql/dialect/dialect.ts';
import { openMysqlStore, useMysql } from '../../../support/mysql.ts';

/** The variables that sessions do not assign by name, by the reason. `*` matches any text. */
const UNASSIGNED = {
  'set by SET NAMES': 'character_set_client character_set_connection character_set_results collation_connection',
  'rejected if wrong':
    'binlog_format character_set_database collation_database max_allowed_packet transaction_read_only',
  'limits that a session cannot raise, and that fail a statement with an error': `connection_memory_*
    global_connection_memory_tracking max_user_connections parser_max_mem_size`,
  'the state of one session, which has no server default': `error_count external_user gtid_next gtid_owned identity
    immediate_server_version insert_id last_insert_id original_* proxy_user pseudo_* rand_seed* require_row_format
    resultset_metadata sql_log_bin statement_id transaction_allow_batching use_secondary_engine warning_count`,
  'only speed or memory': `*_block_size *_buffer_size *_prealloc_size big_tables eq_range_index_dive_limit
    innodb_ddl_threads innodb_parallel_read_threads innodb_tmpdir internal_tmp_mem_storage_engine low_priority_updates
    max_heap_table_size max_length_for_sort_data max_seeks_for_key net_buffer_length net_retry_count old_alter_table
    optimizer_max_subgraph_pairs optimizer_prune_level optimizer_search_depth sql_buffer_result tmp_table_size`,
  'only logs and diagnostics': `end_markers_in_json explain_* long_query_time max_error_count min_examined_row_limit
    optimizer_trace* print_identified_with_as_hex profiling* session_track_* show_* sql_log_off sql_notes
    sql_quote_show_create sql_warnings terminology_use_previous`,
  "the operator's choice of replication and encryption": `binlog_direct_* binlog_row* binlog_transaction_compression*
    default_table_encryption group_replication_consistency rbr_exec_mode`,
  'defaults and checks that the schema does not depend on': `character_set_server collation_server
    default_collation_for_utf8mb4 default_storage_engine innodb_strict_mode sql_generate_invisible_primary_key
    sql_require_primary_key`,
  'features that no statement relies on': `block_encryption_mode character_set_filesystem cte_max_recursion_depth
    default_tmp_storage_engine default_week_format explicit_defaults_for_timestamp foreign_key_checks
    generated_random_password_length histogram_* information_schema_stats_expiry innodb_ft_* innodb_table_locks
    interactive_timeout keep_files_on_create lc_time_names max_*delayed_threads max_points_in_geometry
    max_sp_recursion_depth myisam_* restrict_fk_on_non_standard_key secondary_engine_* select_into_*
    updatable_views_with_limit windowing_use_high_precision xa_detach_on_prepare`,
};

const server = useMysql();
const cleanUps: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanUp of cleanUps.splice(0)) await cleanUp();
});

async function run(statement: string, { database }: Pick<SqlConnection, 'database'> = server().operator) {
  return (await sql.raw<Record<string, unknown>>(statement).execute(database)).rows;
}

async function setGlobal(name: string, value: string): Promise<void> {
  await run(`set global ${name} = ${value}`);
  cleanUps.push(() => run(`set global ${name} = default`));
}

async function connect(): Promise<SqlConnection> {
  const settings = { ...server().settings('dbwriter'), MYSQL_CONNECTIONS_MAX: 1, MYSQL_REQUEST_MS_MAX: 60_000 };
  const connection = await connectMysql(settings, { readOnly: false });
  cleanUps.push(connection.close);
  return connection;
}

test("each of the server's session variables is set, or has a reason not to be", async () => {
  const assigned = Object.keys(sessionVariables({ timeoutMs: 1, waitTimeoutSeconds: 1 }));
  const unassigned = Object.values(UNASSIGNED).flatMap((names) => names.replaceAll('*', '.*').split(/\s+/));
  const known = new RegExp(`^(${[...assigned, ...unassigned].join('|')})$`);
  const names: string[] = [];
  // This list includes the variables that are only global.
  for (const row of await run('show session variables')) {
    const name = String(row['Variable_name']);
    if (await run(`select @@session.${name}`).catch(() => false)) names.push(name);
  }
  expect(names).toEqual(expect.arrayContaining(assigned));
  expect(names.filter((name) => !known.test(name))).toEqual([]);
});

test.each([
  ['completion_type', "'CHAIN'"],
  ['completion_type', "'RELEASE'"],
  ['autocommit', '0'],
  ['init_connect', "'set completion_type = 1, autocommit = 0'"],
  ['init_connect', "'start transaction'"],
])('with %s = %s, single statements commit before and after a transaction', async (name, value) => {
  await run("replace into counters values ('test', 0)");
  await setGlobal(name, value);
  const connection = await connect();
  const increment = "update counters set value = value + 1 where name = 'test'";
  const readCommitted = () => run("select value from counters where name = 'test'");
  await run(increment, connection);
  expect(await readCommitted()).toEqual([{ value: 1 }]);
  await connection.database.transaction().execute((database) => run(increment, { database }));
  await run(increment, connection);
  expect(await readCommitted()).toEqual([{ value: 3 }]);
});

test('init_connect does not stop the clock', async () => {
  await setGlobal('init_connect', "'set timestamp = 1'");
  expect(await run('select unix_timestamp() > 1 as isRunning', await connect())).toEqual([{ isRunning: 1 }]);
});

test('small packets are rejected with a fix that works', async () => {
  await setGlobal('max_allowed_packet', '65536');
  const { message } = await connect().catch((error) => error);
  expect(message).toContain('max_allowed_packet: got 65536, allowed: 1048576 or more');
  await run(message.split('Run: ')[1]);
  await connect();
});

test('read-only transactions fail the health check, which names the variable', async () => {
  await setGlobal('transaction_read_only', 'on');
  const store = await openMysqlStore(server());
  cleanUps.push(store.close);
  await expect(store.ping()).rejects.toThrow('SET PERSIST transaction_read_only = OFF');
});
