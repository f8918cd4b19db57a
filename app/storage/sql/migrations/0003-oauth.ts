/** Adds refresh token columns to sessions, and device message queues. */

import type { Kysely } from 'kysely';

export async function up({ schema }: Kysely<unknown>): Promise<void> {
  await schema.alterTable('sessions').addColumn('clientId', 'varchar(16)').execute();
  await schema.alterTable('sessions').addColumn('scope', 'varchar(1024)').execute();
  await schema
    .createTable('deviceCommands')
    // AUTOINCREMENT: an index that a device has seen is never used again.
    .addColumn('index', 'integer', (column) => column.primaryKey().autoIncrement())
    .addColumn('uid', 'varchar(32)', (column) => column.notNull())
    .addColumn('deviceId', 'varchar(32)', (column) => column.notNull())
    .addColumn('command', 'varchar(255)', (column) => column.notNull())
    .addColumn('payload', 'text', (column) => column.notNull())
    .addColumn('sender', 'varchar(32)')
    .addColumn('createdAt', 'bigint', (column) => column.notNull())
    .addColumn('givenAt', 'bigint')
    .execute();
  await schema.createIndex('deviceCommandsByDevice').on('deviceCommands').columns(['uid', 'deviceId']).execute();
  await schema.createIndex('deviceCommandsByAge').on('deviceCommands').column('createdAt').execute();
}
