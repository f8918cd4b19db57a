/**
 * Adds the exact form (spelling) of the email address with which an account's password was verified. Clients derive
 * keys from that form.
 */

import type { Kysely } from 'kysely';

export async function up({ schema }: Kysely<unknown>): Promise<void> {
  await schema.alterTable('accounts').addColumn('spelling', 'varchar(255)').execute();
  await schema.alterTable('accounts').addColumn('spellingGeneration', 'bigint').execute();
}
