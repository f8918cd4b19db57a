/** Adds an index that finds unverified accounts by age, so that expired sign-ups can be pruned. */

import type { Kysely } from 'kysely';

export async function up({ schema }: Kysely<unknown>): Promise<void> {
  await schema.createIndex('accountsByVerificationAndAge').on('accounts').columns(['verified', 'createdAt']).execute();
}
