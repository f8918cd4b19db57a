/** The MySQL dialect: kysely on mysql2, at READ COMMITTED with explicit locks. */

import { crc32 } from 'node:zlib';
import { type CompiledQuery, Kysely, MysqlAdapter, MysqlIntrospector, sql } from 'kysely';
import { assertTextKeys, StoreQueryCompiler } from '../../mysql/compiler.ts';
import { createDriver } from '../../mysql/driver.ts';
import { ERRNO, hasErrno } from '../../mysql/errors.ts';
import type { Pool } from '../../mysql/pool.ts';
import type { Tables } from '../schema.ts';
import type { SqlConnection } from './dialect.ts';

/**
 * Keys are hashed to this many rows for each kind of lock, which bounds the `locks` table. Never change the number or
 * the hash: two releases that run side by side must lock the same rows.
 */
const LOCK_SLOTS = 4096;

/** Creates the dialect on a pool. Closing the connection closes the pool. */
export function openMysql(pool: Pool): SqlConnection {
  const database = new Kysely<Tables>({
    dialect: {
      createDriver: () => createDriver(pool),
      createQueryCompiler: () => new StoreQueryCompiler(),
      createAdapter: () => new MysqlAdapter(),
      createIntrospector: (kysely) => new MysqlIntrospector(kysely),
    },
  });
  const read = <Row>(query: CompiledQuery<Row>, parameters: readonly string[]) => {
    assertTextKeys(parameters);
    return pool.use((session) => session.execute(query.sql, parameters)) as Promise<Row[]>;
  };
  return {
    dialect: 'mysql',
    database,
    // The upsert locks the row, whether or not it exists, and writes nothing if it does.
    lock: async (transaction, [kind, key = '']) => {
      const slot = crc32(key) % LOCK_SLOTS;
      await sql`insert into locks values (${kind}, ${slot}) on duplicate key update slot = slot`.execute(transaction);
    },
    nextUid: async (transaction, minimum) => {
      // `last_insert_id(x)` returns x, and reports it to the client.
      const { insertId } = await sql`update counters set value = last_insert_id(greatest(value + 1, ${minimum}))
        where name = 'uid'`.execute(transaction);
      if (!insertId) throw new Error("the table counters lacks the row 'uid'");
      return Number(insertId);
    },
    prepareFirst: (query) => async (parameters) => (await read(query, parameters))[0],
    prepareAll: (query) => async (parameters) => read(query, parameters),
    isUniqueViolation: (error) => hasErrno(error, ERRNO.duplicateKey),
    isDeadlock: (error) => hasErrno(error, ERRNO.deadlock),
    close: async () => pool.close(),
  };
}
