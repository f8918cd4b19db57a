/** Static checks on the text of all CQL statements. */

import { expect, test } from '@jest/globals';
import { ACCOUNT_STATEMENTS } from '../../../../app/storage/cassandra/account-statements.ts';
import { ASSIGNMENT_STATEMENTS } from '../../../../app/storage/cassandra/assignments/statements.ts';
import { MIGRATIONS } from '../../../../app/storage/cassandra/migrations/list.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import { statementOf, TABLES } from './cql-parser.ts';

type Kind = 'global' | 'region' | 'plain';

/** All statements except the clock query. */
const all = Object.entries<string>({ ...STATEMENTS, ...ASSIGNMENT_STATEMENTS })
  .filter(([name]) => name !== 'readTime')
  .map(([name, cql]) => [name, cql.replace(/\s+/g, ' ')] as const);

/** The partition key of each table, from the migrations. */
const partitionKeys = new Map(
  MIGRATIONS.flatMap(({ statements }) => statements).map((cql) => {
    const table = /EXISTS (\S+)/.exec(cql)?.[1] ?? '';
    const key = /PRIMARY KEY \((\([^)]*\)|\w+)/.exec(cql)?.[1] ?? /(\w+) \w+ PRIMARY KEY/.exec(cql)?.[1] ?? '';
    return [table, key.replace(/[()]/g, '').split(', ')] as const;
  }),
);

/** The single kind of write that each table allows. */
const KINDS: Readonly<Record<string, Kind>> = {
  'picl_claims.accounts': 'global',
  'picl.account_emails': 'plain',
  'picl.sessions': 'plain',
  'picl.one_time_tokens': 'region',
  'picl.newest_tokens': 'plain',
  'picl.devices': 'plain',
  'picl.device_commands': 'plain',
  'picl.account_sessions': 'plain',
  'picl.mails': 'plain',
  'picl.newest_mails': 'plain',
  'picl.session_devices': 'region',
  'picl.limits': 'region',
  'picl.events': 'plain',
  'picl.event_hours': 'plain',
  'picl.feed_readers': 'region',
  'picl_claims.assignments': 'global',
  'picl_claims.numbers': 'global',
  'picl.nodes': 'plain',
  'picl.node_users': 'plain',
  'picl.left_data': 'plain',
  'picl.left_days': 'plain',
};

const tableOf = (cql: string) => /(?:FROM|UPDATE|INTO) (\S+)/.exec(cql)?.[1] ?? '';
const isWrite = (cql: string) => !cql.startsWith('SELECT');
const isConditional = (cql: string) => / IF /.test(cql);

/** @see Cassandra 5.0, org/apache/cassandra/cql3/reserved_keywords.txt */
const RESERVED =
  `add allow alter and apply asc authorize batch begin by columnfamily create delete desc describe drop entries
  execute from full grant if in index infinity insert into is keyspace limit materialized modify nan norecursive not null of on or
  order primary rename revoke schema select set table to token truncate unlogged update use using view where with`.split(
    /\s+/,
  );

test('no column name is a reserved CQL keyword', () => {
  const created = MIGRATIONS.flatMap(({ statements }) => statements).join('\n');
  const columns = [...created.matchAll(/^ +(\w+) (?:text|\w*int|boolean|uuid|set)\b/gm)].map(([, name]) => name);
  expect(columns).toContain('message_index');
  expect(columns.filter((name = '') => RESERVED.includes(name))).toEqual([]);
});

test('statements use only columns of their table', () => {
  const unknown = all.flatMap(([name, cql]) => {
    const { table, selected, assigned, where, conditions } = statementOf(cql);
    const named = [...assigned, ...where, ...conditions].map(({ column }) => column);
    const read = selected.filter(Boolean).map((one) => /\((\w+)\)/.exec(one)?.[1] ?? one);
    return [...named, ...read].filter((column) => !TABLES.get(table)?.columns.has(column)).map((one) => [name, one]);
  });
  expect(unknown).toEqual([]);
});

test('every written parameter is named after its column', () => {
  const others = all.flatMap(([name, cql]) =>
    statementOf(cql).assigned.flatMap(({ column, operand }) =>
      'name' in operand && operand.name !== column ? [`${name}: ${column} = :${operand.name}`] : [],
    ),
  );
  expect(others).toEqual([
    'setPassword: previous_generation = :seen_generation',
    'setPasswordAndSecurity: previous_generation = :seen_generation',
    'setPasswordAndSecurityOverNull: previous_generation = :seen_generation',
  ]);
});

/** The janitor's paged table scans. */
const TABLE_SCANS = ['firstAccounts', 'accountsAfter', 'firstEmailEntries', 'emailEntriesAfter'] as const;

test("every statement except the janitor's scans targets one partition", () => {
  const others = all.filter(([, cql]) => {
    const key = partitionKeys.get(tableOf(cql)) ?? [];
    if (cql.startsWith('INSERT')) return !key.every((column) => new RegExp(`\\((.*, )?${column}[,)]`).test(cql));
    const where = / WHERE (.*)/.exec(cql)?.[1] ?? '';
    return key.length === 0 || !key.every((column) => new RegExp(`(^| )${column} = :`).test(where));
  });
  expect(others.map(([name]) => name)).toEqual(TABLE_SCANS);
});

test('no table mixes plain writes and LWTs', () => {
  const kinds = all.filter(([, cql]) => isWrite(cql)).map(([name, cql]) => [name, tableOf(cql), isConditional(cql)]);
  for (const [name, table, conditional] of kinds) {
    expect([name, KINDS[String(table)] !== 'plain']).toEqual([name, conditional]);
  }
  expect([...new Set(all.map(([, cql]) => tableOf(cql)))].sort()).toEqual(Object.keys(KINDS).sort());
});

test('no statement writes null, which would create a tombstone', () => {
  const writing = all.map(([name, cql]) => [name, cql.split(' IF ')[0] ?? ''] as const);
  expect(writing.filter(([, cql]) => isWrite(cql) && /\bnull\b/i.test(cql))).toEqual([]);
});

test('plain writes set a timestamp, and LWTs do not', () => {
  const wrong = all.filter(([, cql]) => isWrite(cql) && /USING TIMESTAMP :/.test(cql) === isConditional(cql));
  expect(wrong).toEqual([]);
});

test('only writes of permanent data and deletes omit the TTL', () => {
  const withoutTtl = all.filter(([, cql]) => isWrite(cql) && !/TTL :/.test(cql)).map(([name]) => name);
  // This includes account deletion: if its marker expired, a replica that missed it would resurrect the account.
  const ofAccounts = Object.entries(ACCOUNT_STATEMENTS).flatMap(([name, cql]) => (isWrite(cql) ? [name] : []));
  const ofUsers = Object.entries(ASSIGNMENT_STATEMENTS).filter(([, cql]) => isWrite(cql));
  const removals = [
    'deleteDevice',
    'deleteEvent',
    'deleteAccountSession',
    'deleteDeviceCommand',
    'deleteDeviceCommands',
  ];
  const others = ['createFeedReader', 'changeFeedReader', ...ofUsers.map(([name]) => name)];
  expect(withoutTtl.sort()).toEqual([...ofAccounts, ...removals, ...others].sort());
});

test('no insert writes dead_at, and no statement clears it', () => {
  const inserts = ['writeSession', 'createToken', 'writeDevice', 'createSessionDevice', 'changeSessionDevice'] as const;
  for (const name of inserts) expect(STATEMENTS[name].split(' IF ')[0]).not.toMatch(/dead_at/);
  expect(all.filter(([, cql]) => /dead_at = (0|'|null)/.test(cql.split(' IF ')[0] ?? ''))).toEqual([]);
});

test('every DELETE targets one partition, with a timestamp or a condition', () => {
  const removals = all.filter(([, cql]) => cql.startsWith('DELETE')).map(([, cql]) => cql.replace(/:\w+/g, '?'));
  expect(removals).toEqual([
    "DELETE FROM picl_claims.accounts WHERE normalized_email = ? IF state = 'dead' AND uid = ?",
    'DELETE FROM picl.account_sessions USING TIMESTAMP ? WHERE uid = ? AND created_at = ? AND stored_id = ?',
    'DELETE FROM picl.device_commands USING TIMESTAMP ? WHERE uid = ? AND device_id = ? AND message_index = ?',
    'DELETE FROM picl.device_commands USING TIMESTAMP ? WHERE uid = ? AND device_id = ?',
    'DELETE FROM picl.devices USING TIMESTAMP ? WHERE uid = ? AND id = ?',
    'DELETE FROM picl.events USING TIMESTAMP ? WHERE region = ? AND hour = ? AND cursor = ?',
    'DELETE FROM picl_claims.assignments WHERE service = ? AND email = ? IF change_id = ?',
    'DELETE FROM picl.node_users USING TIMESTAMP ? WHERE service = ? AND node = ? AND bucket = ? AND uid = ?',
    // These drop a whole day once it is fully purged.
    'DELETE FROM picl.left_days USING TIMESTAMP ? WHERE service = ? AND day = ?',
    'DELETE FROM picl.left_data USING TIMESTAMP ? WHERE service = ? AND day = ?',
  ]);
});

test('every multi-row query has a LIMIT', () => {
  const many = [
    ...TABLE_SCANS,
    'readDevices',
    'readDeviceStates',
    'readAccountSessions',
    'readDeviceCommands',
    'readDeviceCommandSizes',
    'eventHoursFrom',
    'eventsAfter',
    'mailsAfter',
  ] as const;
  for (const name of many) expect(STATEMENTS[name]).toMatch(/LIMIT/);
});
