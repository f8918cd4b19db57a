/**
 * Unit tests for the Cassandra migration list and schema check. `migrate-cases.ts` runs migrations on a real cluster.
 */

import { describe, expect, test } from '@jest/globals';
import { migrateCassandra } from '../../../../app/storage/cassandra/migrate.ts';
import { MIGRATIONS, migrationChecksum, migrationTitle } from '../../../../app/storage/cassandra/migrations/list.ts';
import {
  checkSchema,
  type SchemaReader,
  type SchemaSession,
} from '../../../../app/storage/cassandra/schema-version.ts';

/** Add a digest with each new migration, and never change it. */
const DIGESTS: Readonly<Record<string, string>> = {
  '0001-accounts': 'add4e217f07f20bc9bf9e77abc2e715fc46e35f16b0583ebf394f1bb07a5bf97',
  '0002-assignments': '2fc123694c94a047cb879368fc8b7f4c2ca1b33f6a4970b515887e17d725f2b4',
  '0003-oauth': '9a7cb8c2cb30959f22d5e7de7fe6b25ef9f13cf49f8ea1bc3d0b85e42490dd04',
  '0004-spellings': 'aad6e14c5165faa0a9bbdfa40244aececb39ceccb8ad61338ef5a00ac9765ba4',
  '0005-mails': '03298f1cd5373dbe20390181c40b4bd58555b369f6f4e9ac02b45396193ba449',
  '0006-sync-times': '4da0e6a2e1ac966973b22d8883f86306d110894ef8306569f4616f71edf51f8e',
  '0007-lineage': '55e96164f7314890cfedbc603fee1e2c37646d9523fae17151437a1e4df97db1',
  '0008-security': '883b995a408e33bf2e69eba61024e2002e7e75f50c48ad0a17182019c2e267d1',
};

test('no migration has been modified', () => {
  expect(Object.fromEntries(MIGRATIONS.map((step) => [migrationTitle(step), migrationChecksum(step)]))).toEqual(
    DIGESTS,
  );
});

test('migrations are numbered consecutively and have a valid compatibleWith', () => {
  for (const [index, { number, compatibleWith }] of MIGRATIONS.entries()) {
    expect(number).toBe(index + 1);
    expect(compatibleWith).toBeGreaterThanOrEqual(1);
    expect(compatibleWith).toBeLessThanOrEqual(number);
  }
});

test('every statement is idempotent', () => {
  const statements = MIGRATIONS.flatMap((step) => step.statements);
  expect(statements.filter((cql) => !/^(CREATE|ALTER|DROP) \w+ .*\bIF (NOT )?EXISTS\b/.test(cql))).toEqual([]);
});

describe('the schema check', () => {
  const cluster = (tables: readonly string[], rows: readonly Readonly<Record<string, unknown>>[]): SchemaReader => ({
    read: async (cql) => (cql.includes('system_schema') ? tables.map((table_name) => ({ table_name })) : rows),
  });

  test('suggests cluster init if the migrations table is missing', async () => {
    await expect(checkSchema(cluster([], []))).rejects.toThrow('the cluster has no schema: run picl-idp cluster init');
  });

  test('lists all migrations if the table is empty', async () => {
    await expect(checkSchema(cluster(['schema_migrations'], []))).rejects.toThrow(
      `the Cassandra schema is behind this release: it lacks ${Object.keys(DIGESTS).join(', ')}: run picl-idp cluster migrate`,
    );
  });
});

test('a runner keeps its lock during the longest wait for schema agreement', async () => {
  /** 30 s for a statement, plus 180 s for schema agreement. */
  const doneAtMs = 210_000;
  let ms = 0;
  const takenOver = () => Promise.reject(new Error('taken over'));
  const session: SchemaSession = {
    read: async (cql) => (cql.includes('system_schema') ? [{ table_name: 'schema_migrations' }] : []),
    change: takenOver,
    executeSerial: async (cql) =>
      cql.startsWith('SELECT')
        ? [{ state: ms < doneAtMs ? 'running' : 'done', owner: 'another', runner: 'another', at: 1 }]
        : takenOver(),
  };
  const ran = await migrateCassandra(session, {
    nodes: [],
    ownerName: 'the next',
    migrations: MIGRATIONS.slice(0, 1),
    now: () => ms,
    sleep: async (passing) => {
      ms += passing;
    },
    onProgress: () => undefined,
  });
  expect(ran).toEqual([]);
});
