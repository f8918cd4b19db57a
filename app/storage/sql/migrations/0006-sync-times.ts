/** Adds the time at which a session last obtained a Firefox Sync token. */

import type { Kysely } from 'kysely';

export async function up({ schema }: Kysely<unknown>): Promise<void> {
  await schema.alterTable('sessions').addColumn('syncedAt', 'bigint').execute();
}
