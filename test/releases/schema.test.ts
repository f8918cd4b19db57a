/** Tests that released migrations never change, because existing databases will not run them again. */

import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, test } from '@jest/globals';
import { MIGRATIONS, migrationChecksum, migrationTitle } from '../../app/storage/cassandra/migrations/list.ts';
import type { SchemaReader } from '../../app/storage/cassandra/schema-version.ts';
import { enableSecurity, isSecurityEnabled } from '../../app/storage/cassandra/security-gate.ts';
import { openSqlite } from '../../app/storage/sql/dialect/sqlite.ts';
import { migrateToLatest } from '../../app/storage/sql/migrate.ts';
import { tempDir } from '../support/temp-dir.ts';
import { releasedSchemaCheck } from './refusal.ts';
import { fileOf, hasSecurity, RELEASES, schemaOf, unpack } from './released.ts';

const folder = tempDir();

/** Migrates a file to the current schema. @returns the migrations that ran, the resulting DDL and the seeded rows */
async function migrateAndDump(file: string) {
  const { database, close } = openSqlite({ file, readOnly: false });
  const steps = await migrateToLatest(database);
  await close();
  const sqlite = new DatabaseSync(file);
  const schema = sqlite.prepare('SELECT name, sql FROM sqlite_master ORDER BY name').all();
  const services = sqlite.prepare('SELECT * FROM services').all();
  sqlite.close();
  return { steps, made: { schema, services } };
}

describe.each(RELEASES)('the schema of %s', (release) => {
  const released = schemaOf(release);

  test('Cassandra: released migrations are unchanged (add a new migration instead)', () => {
    const own = MIGRATIONS.slice(0, released.ring.length);
    const today = own.map((step) => [migrationTitle(step), migrationChecksum(step), step.compatibleWith]);
    expect(today).toEqual(released.ring.map((step) => [migrationTitle(step), step.digest, step.compatibleWith]));
  });

  test('Cassandra: the released services accept later migrations, and account security only if they enforce it', async () => {
    const rows = MIGRATIONS.map((step) => ({
      ...step,
      digest: migrationChecksum(step),
      compatible_with: step.compatibleWith,
      state: 'done',
    }));
    const ring: SchemaReader = {
      read: async (cql) => (cql.includes('system_schema') ? [{ table_name: 'schema_migrations' }] : rows),
    };
    expect(releasedSchemaCheck(release, rows)).toBe('accepted');
    expect(await isSecurityEnabled(ring)).toBe(false);
    await enableSecurity({
      executeSerial: async (_cql, [value, number]) => {
        for (const row of rows) if (row.number === number) row.compatible_with = Number(value);
        return [{ '[applied]': true }];
      },
    });
    expect(await isSecurityEnabled(ring)).toBe(true);
    const verdict = hasSecurity(release) ? /^accepted$/ : /ahead of this release: it ran 0008-security/;
    expect(releasedSchemaCheck(release, rows)).toMatch(verdict);
  });

  test('SQLite: an upgraded database has the same schema as a new one', async () => {
    await mkdir(join(folder, release));
    unpack(fileOf(release, 'data.tar.gz'), join(folder, release));
    const old = await migrateAndDump(join(folder, release, 'data/accounts.sqlite'));
    const fresh = await migrateAndDump(join(folder, `new-since-${release}.sqlite`));
    expect(fresh.steps).toEqual([...released.embedded, ...old.steps]);
    expect(old.made).toEqual(fresh.made);
  });
});
