/**
 * Creates the tables of Mozilla's token server with identical columns, plus our own for node revocation and feed
 * leases.
 */

import type { Kysely } from 'kysely';

interface Services {
  services: { service: string; pattern: string };
}

export async function up(database: Kysely<unknown>): Promise<void> {
  const { schema } = database;
  await schema
    .createTable('services')
    .addColumn('id', 'integer', (column) => column.primaryKey().autoIncrement())
    .addColumn('service', 'varchar(30)', (column) => column.notNull().unique())
    .addColumn('pattern', 'varchar(128)')
    .execute();
  await schema
    .createTable('nodes')
    .addColumn('id', 'integer', (column) => column.primaryKey().autoIncrement())
    .addColumn('service', 'integer', (column) => column.notNull())
    .addColumn('node', 'varchar(64)', (column) => column.notNull())
    .addColumn('available', 'integer', (column) => column.notNull())
    .addColumn('current_load', 'integer', (column) => column.notNull())
    .addColumn('capacity', 'integer', (column) => column.notNull())
    .addColumn('downed', 'integer', (column) => column.notNull())
    .addColumn('backoff', 'integer', (column) => column.notNull())
    .addUniqueConstraint('nodesByName', ['service', 'node'])
    .execute();
  await schema
    .createTable('users')
    // AUTOINCREMENT: the uid of a purged user is never used again.
    .addColumn('uid', 'integer', (column) => column.primaryKey().autoIncrement())
    .addColumn('service', 'integer', (column) => column.notNull())
    .addColumn('email', 'varchar(255)', (column) => column.notNull())
    .addColumn('generation', 'bigint', (column) => column.notNull())
    .addColumn('client_state', 'varchar(32)', (column) => column.notNull())
    .addColumn('created_at', 'bigint', (column) => column.notNull())
    .addColumn('replaced_at', 'bigint')
    .addColumn('nodeid', 'bigint', (column) => column.notNull())
    .addColumn('keys_changed_at', 'bigint')
    .execute();
  await schema.createIndex('usersByEmail').on('users').columns(['email', 'service', 'created_at']).execute();
  await schema.createIndex('usersByReplacement').on('users').columns(['service', 'replaced_at']).execute();
  await schema.createIndex('usersByNode').on('users').columns(['nodeid', 'replaced_at']).execute();
  await schema
    .createTable('dynamic_settings')
    .addColumn('setting', 'varchar(100)', (column) => column.primaryKey())
    .addColumn('value', 'varchar(255)', (column) => column.notNull())
    .addColumn('description', 'varchar(255)')
    .execute();

  await schema
    .createTable('feedReaders')
    .addColumn('region', 'varchar(32)', (column) => column.notNull())
    .addColumn('reader', 'varchar(32)', (column) => column.notNull())
    .addColumn('cursor', 'varchar(64)')
    .addColumn('holder', 'varchar(64)', (column) => column.notNull())
    .addColumn('heldUntil', 'bigint', (column) => column.notNull())
    .addPrimaryKeyConstraint('feedReadersKey', ['region', 'reader'])
    .execute();
  await schema
    .createTable('node_meta')
    .addColumn('node_id', 'integer', (column) => column.primaryKey())
    .addColumn('revoked_before', 'bigint', (column) => column.notNull())
    .execute();
  await (database as Kysely<Services>)
    .insertInto('services')
    .values({ service: 'sync-1.5', pattern: '{node}/1.5/{uid}' })
    .execute();
}
