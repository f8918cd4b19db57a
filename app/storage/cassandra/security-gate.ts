/**
 * Keeps security records apart from the releases that would ignore them and accept a password alone. One value serves
 * both sides: once the migration is recorded as incompatible, older releases reject the cluster, and users can enroll.
 */

import { security } from './migrations/0008-security.ts';
import { recordedMigrations, type SchemaReader, SchemaRefused, type SchemaSession } from './schema-version.ts';

export async function isSecurityEnabled(client: SchemaReader): Promise<boolean> {
  const recorded = (await recordedMigrations(client)) ?? [];
  return recorded.some(({ number, compatibleWith }) => number === security.number && compatibleWith === number);
}

/** Idempotent. Processes that are already connected are not affected. @throws SchemaRefused, StoreUnavailable */
export async function enableSecurity(session: Pick<SchemaSession, 'executeSerial'>): Promise<void> {
  const [result] = await session.executeSerial(
    "UPDATE picl_claims.schema_migrations SET compatible_with = ? WHERE number = ? IF state = 'done'",
    [security.number, security.number],
  );
  if (result?.['[applied]'] !== true)
    throw new SchemaRefused({
      what: 'the Cassandra schema lacks 0008-security',
      remedy: 'run picl-idp cluster migrate',
    });
}
