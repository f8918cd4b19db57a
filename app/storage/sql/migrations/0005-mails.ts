/** Creates the outgoing email queue. */

import type { Kysely } from 'kysely';

export async function up({ schema }: Kysely<unknown>): Promise<void> {
  await schema
    .createTable('mails')
    .addColumn('uid', 'varchar(32)', (column) => column.notNull())
    .addColumn('kind', 'varchar(24)', (column) => column.notNull())
    .addColumn('id', 'varchar(32)', (column) => column.notNull())
    .addColumn('sealed', 'text', (column) => column.notNull())
    .addColumn('takenAt', 'bigint', (column) => column.notNull())
    .addColumn('minute', 'integer', (column) => column.notNull())
    .addColumn('failedAt', 'bigint')
    .addPrimaryKeyConstraint('mailsKey', ['uid', 'kind'])
    .execute();
  await schema.createIndex('mailsByMinute').on('mails').columns(['minute', 'id']).execute();
}
