/**
 * Adds columns that link a session or refresh token to the credential that issued it. Also deletes the queued messages
 * of devices that no longer exist.
 */

import { type Kysely, sql } from 'kysely';

export async function up(database: Kysely<unknown>): Promise<void> {
  await database.schema.alterTable('sessions').addColumn('lineage', 'varchar(1024)').execute();
  await database.schema.alterTable('sessions').addColumn('origin', 'varchar(64)').execute();
  await sql`delete from deviceCommands where not exists
    (select 1 from devices where devices.uid = deviceCommands.uid and devices.id = deviceCommands.deviceId)`.execute(
    database,
  );
}
