/** Adds the security record: an account's second factor, recovery key and operator lock. */

import type { Kysely } from 'kysely';

export async function up({ schema }: Kysely<unknown>): Promise<void> {
  await schema.alterTable('accounts').addColumn('sealedSecurity', 'text').execute();
}
