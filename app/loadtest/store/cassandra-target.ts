/** Seeds Cassandra with plain writes, which cost a fraction of the conditional writes (LWTs) of a sign-up. */

import { readRow } from '../../storage/cassandra/claims.ts';
import type { CassandraClient, NamedValues } from '../../storage/cassandra/client.ts';
import * as columns from '../../storage/cassandra/columns.ts';
import { NO_EXPIRY_SECONDS, REVOCATION_SECONDS, SESSION_SECONDS } from '../../storage/cassandra/lifetimes.ts';
import { inserted, namesOf } from '../../storage/cassandra/mapping.ts';
import { DEVICE_OF_SESSION, STATEMENTS } from '../../storage/cassandra/statements.ts';
import type { SeededRecords, SeedTarget } from './seed.ts';

/**
 * The timestamp of every seeded cell, in microseconds. It is older than every write of a dbwriter, so the seeded value loses to each of them,
 * in whichever order they arrive. That makes it safe to mix these writes with LWTs, and to repeat them.
 */
const WRITTEN_AT = Date.UTC(2020, 0, 1) * 1000;

const insertInto = (table: string, names: readonly string[]): string =>
  `INSERT INTO ${table} ${inserted(names)} USING TIMESTAMP :written_at AND TTL :seconds`;
const CLAIM = [...namesOf({ ...columns.ACCOUNT, ...columns.SEALED }), 'state', 'verified_by', 'previous_generation'];
const INSERT_ACCOUNT = insertInto('picl_claims.accounts', CLAIM);
const INSERT_SESSION = insertInto('picl.sessions', [...namesOf(columns.SESSION), 'device_id']);
const INSERT_ATTACHMENT = insertInto('picl.session_devices', ['session_stored_id', 'uid', ...DEVICE_OF_SESSION]);

/** Closing the target closes the client. */
export function createCassandraTarget(client: CassandraClient): SeedTarget {
  // EACH_QUORUM: every region has an account before it counts as seeded, and the slowest region sets the pace.
  const write = (cql: string, values: NamedValues, seconds: number): Promise<void> =>
    client.write(cql, { written_at: WRITTEN_AT, ...values, seconds }, { confirmed: 'each-quorum' });
  const writeAll = ({ account, session, device }: SeededRecords): Promise<void>[] => {
    const claim = { ...columns.newAccountValues(account), state: 'live', verified_by: columns.NO_UID };
    const row = {
      ...columns.sessionValues({ ...session, normalizedEmail: account.normalizedEmail }),
      device_id: device.id,
    };
    const attachment = {
      session_stored_id: session.storedId,
      claimed_at: device.createdAt,
      claimed_by: columns.NO_UID,
    };
    return [
      write(INSERT_ACCOUNT, { ...claim, previous_generation: 0 }, NO_EXPIRY_SECONDS),
      write(STATEMENTS.writeEntry, claim, NO_EXPIRY_SECONDS),
      write(INSERT_SESSION, row, SESSION_SECONDS),
      write(STATEMENTS.writeAccountSession, { ...row, written: true }, SESSION_SECONDS),
      write(STATEMENTS.writeDevice, columns.deviceValues(device), SESSION_SECONDS),
      write(INSERT_ATTACHMENT, { ...row, ...attachment }, REVOCATION_SECONDS),
    ];
  };
  return {
    batchMax: 256,
    // The count is a row of picl.newest_tokens under a key that cannot be a uid.
    readCount: async (uid) =>
      columns.numberOf(await readRow(client, STATEMENTS.readNewest, { uid, kind: 'count' }), 'created_at'),
    insert: async (batch, { key, count }) => {
      // All writes settle before a failure is reported, so that a retry does not add to those in flight.
      for (const result of await Promise.allSettled(batch.flatMap(writeAll)))
        if (result.status === 'rejected') throw result.reason;
      // The timestamp rises with the count, so the highest count wins.
      const row = { uid: key, kind: 'count', stored_id: '', created_at: count, written_at: WRITTEN_AT + count };
      await write(STATEMENTS.writeNewest, row, NO_EXPIRY_SECONDS);
    },
    close: () => client.close(),
  };
}
