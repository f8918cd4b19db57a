/**
 * Inserts load test accounts into Cassandra. It uses plain writes, which are much cheaper than the conditional writes
 * (LWTs) of a real sign-up.
 */

import { readRow } from '../../storage/cassandra/claims.ts';
import type { CassandraClient, NamedValues } from '../../storage/cassandra/client.ts';
import * as columns from '../../storage/cassandra/columns.ts';
import { NO_EXPIRY_SECONDS, REVOCATION_SECONDS, SESSION_SECONDS } from '../../storage/cassandra/lifetimes.ts';
import { insertClause, namesOf } from '../../storage/cassandra/mapping.ts';
import { DEVICE_OF_SESSION, STATEMENTS } from '../../storage/cassandra/statements.ts';
import type { SeededRecords, SeedTarget } from './seed.ts';

/**
 * The write timestamp of every seeded cell, in microseconds. It predates all writes by the service, so those writes
 * always win, regardless of arrival order. The seed writes are therefore safe to repeat and to mix with LWTs.
 */
const SEED_TIMESTAMP_MICROS = Date.UTC(2020, 0, 1) * 1000;

const insertInto = (table: string, columnNames: readonly string[]): string =>
  `INSERT INTO ${table} ${insertClause(columnNames)} USING TIMESTAMP :written_at AND TTL :seconds`;
const ACCOUNT_COLUMNS = [
  ...namesOf({ ...columns.ACCOUNT, ...columns.SEALED }),
  'state',
  'verified_by',
  'previous_generation',
];
const INSERT_ACCOUNT = insertInto('picl_claims.accounts', ACCOUNT_COLUMNS);
const INSERT_SESSION = insertInto('picl.sessions', [...namesOf(columns.SESSION), 'device_id']);
const INSERT_SESSION_DEVICE = insertInto('picl.session_devices', ['session_stored_id', 'uid', ...DEVICE_OF_SESSION]);

/** Creates the `SeedTarget` for Cassandra. Closing it also closes `client`. */
export function createCassandraTarget(client: CassandraClient): SeedTarget {
  // EACH_QUORUM ensures that an account is in every region before it counts as seeded. It also limits seeding to the
  // speed of the slowest region.
  const write = (cql: string, values: NamedValues, ttlSeconds: number): Promise<void> =>
    client.write(
      cql,
      { written_at: SEED_TIMESTAMP_MICROS, ...values, seconds: ttlSeconds },
      { confirmed: 'each-quorum' },
    );
  const writeAccountRows = ({ account, session, device }: SeededRecords): Promise<void>[] => {
    const accountRow = { ...columns.newAccountValues(account), state: 'live', verified_by: columns.NO_UID };
    const sessionRow = {
      ...columns.sessionValues({ ...session, normalizedEmail: account.normalizedEmail }),
      device_id: device.id,
    };
    const sessionDeviceRow = {
      session_stored_id: session.storedId,
      claimed_at: device.createdAt,
      claimed_by: columns.NO_UID,
    };
    return [
      write(INSERT_ACCOUNT, { ...accountRow, previous_generation: 0 }, NO_EXPIRY_SECONDS),
      write(STATEMENTS.writeEmailEntry, accountRow, NO_EXPIRY_SECONDS),
      write(INSERT_SESSION, sessionRow, SESSION_SECONDS),
      write(STATEMENTS.writeAccountSession, { ...sessionRow, written: true }, SESSION_SECONDS),
      write(STATEMENTS.writeDevice, columns.deviceValues(device), SESSION_SECONDS),
      write(INSERT_SESSION_DEVICE, { ...sessionRow, ...sessionDeviceRow }, REVOCATION_SECONDS),
    ];
  };
  return {
    maxBatchSize: 256,
    // The number of seeded accounts is stored in the `created_at` column of a picl.newest_tokens row, under a key that
    // cannot be a real uid.
    readCount: async (uid) =>
      columns.numberOf(await readRow(client, STATEMENTS.readNewestToken, { uid, kind: 'count' }), 'created_at'),
    insert: async (batch, { key, count }) => {
      // Wait for all writes before reporting a failure, so that a retry does not overlap writes that are still in
      // flight.
      for (const result of await Promise.allSettled(batch.flatMap(writeAccountRows)))
        if (result.status === 'rejected') throw result.reason;
      // Cassandra keeps the write with the highest timestamp. Adding the count to the timestamp therefore prevents a
      // delayed write from lowering the stored count.
      const countRow = {
        uid: key,
        kind: 'count',
        stored_id: '',
        created_at: count,
        written_at: SEED_TIMESTAMP_MICROS + count,
      };
      await write(STATEMENTS.writeNewestToken, countRow, NO_EXPIRY_SECONDS);
    },
    close: () => client.close(),
  };
}
