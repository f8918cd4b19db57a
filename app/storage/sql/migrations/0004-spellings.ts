/** Adds the email spelling with which an account's password was verified. */

import type { Kysely } from 'kysely';

export async function up({ schema }: Kysely<unknown>): Promise<void> {
  await schema.alterTable('accounts').addColumn('spelling', 'varchar(255)').execute();
  await schema.alterTable('accounts').addColumn('spellingGeneration', 'bigint').execute();
}
