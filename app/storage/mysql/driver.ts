/** A kysely driver on our MySQL pool. It reports whether a failed write may have been committed. */

import { CompiledQuery, type DatabaseConnection, type Driver, type QueryResult } from 'kysely';
import type { ResultSetHeader } from 'mysql2';
import { StoreUnavailable } from '../errors.ts';
import { DEADLOCK_RETRIES } from '../sql/unavailable.ts';
import { ERRNO, type MysqlError } from './errors.ts';
import type { Pool } from './pool.ts';
import type { Session } from './session.ts';

const BEGIN = CompiledQuery.raw('begin');
const COMMIT = CompiledQuery.raw('commit');
/** None of our writes starts with a common table expression. */
const READ_STATEMENT = /^\s*(?:select|with|show)\b/i;

export interface WriteResult extends QueryResult<never> {
  /** The rows that an INSERT ... SELECT has read. `numAffectedRows` counts a row twice if it replaced another. */
  readonly numSourceRows?: number;
}

export interface PreparedQuery<Row = unknown> extends CompiledQuery<Row> {
  /** Whether the server prepares the statement. @default false */
  readonly isPrepared?: boolean;
}

export function createDriver(pool: Pool): Driver {
  return {
    init: async () => undefined,
    acquireConnection: () =>
      new Promise((resolve, reject) => {
        pool
          .use((session) => new Promise<void>((release) => resolve(new PooledConnection(session, release))))
          .catch(reject);
      }),
    releaseConnection: async (connection: PooledConnection) => connection.release(),
    beginTransaction: async (connection: PooledConnection) => {
      connection.inTransaction = true;
      await connection.executeQuery(BEGIN);
    },
    commitTransaction: async (connection: PooledConnection) => {
      await connection.executeQuery(COMMIT);
      connection.inTransaction = false;
    },
    rollbackTransaction: async (connection: PooledConnection) => {
      const { session } = connection;
      connection.inTransaction = false;
      // Closing a connection also rolls back. An error from here would replace the one that caused the rollback.
      if (session.isOpen()) await session.query('rollback').catch(() => session.close());
    },
    destroy: async () => pool.close(),
  };
}

class PooledConnection implements DatabaseConnection {
  readonly session: Session;
  readonly release: () => void;
  inTransaction = false;

  constructor(session: Session, release: () => void) {
    this.session = session;
    this.release = release;
  }

  async executeQuery<Row>(compiled: CompiledQuery): Promise<QueryResult<Row> | WriteResult> {
    // A deadlock rolls back the whole transaction, so only `runTransaction` can retry a statement within one.
    const result = await this.#send(compiled, this.inTransaction ? 0 : DEADLOCK_RETRIES);
    if (Array.isArray(result)) return { rows: result as Row[] };
    const { insertId, affectedRows, info } = result as ResultSetHeader;
    // `info` starts with "Records: N".
    const numSourceRows = Number(/\d+/.exec(info)?.[0] ?? affectedRows);
    return { rows: [], insertId: BigInt(insertId), numAffectedRows: BigInt(affectedRows), numSourceRows };
  }

  #send(compiled: PreparedQuery, retries: number): ReturnType<Session['query']> {
    const send = compiled.isPrepared === true ? this.session.execute : this.session.query;
    return send(compiled.sql, compiled.parameters).catch((cause: MysqlError) => {
      if (cause.errno === ERRNO.deadlock && retries > 0) return this.#send(compiled, retries - 1);
      const commits = this.inTransaction ? compiled === COMMIT : !READ_STATEMENT.test(compiled.sql);
      if (!commits || !cause.isInterrupted) throw cause;
      throw new StoreUnavailable('MySQL did not confirm a write', { cause, outcomeUnknown: true });
    });
  }

  streamQuery(): never {
    throw new Error('streamed queries have no deadline: read in pages instead');
  }
}
