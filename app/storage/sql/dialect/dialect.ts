/** The interface that each SQL dialect adds to kysely: error classification, and a fast path for frequent reads. */

import type { CompiledQuery } from 'kysely';
import type { Database } from '../schema.ts';

export interface SqlConnection {
  /** Transactions must be serializable, including across processes. Read-then-write operations rely on this. */
  readonly database: Database;
  /**
   * Prepares a single-row query for repeated use. Kysely otherwise compiles a query on every call, which costs more
   * than the read and is too slow for status polls. The query sees only committed data.
   */
  prepareFirst<Row>(query: CompiledQuery<Row>): (parameters: readonly unknown[]) => Promise<Row | undefined>;
  /** Like `prepareFirst`, but returns all rows. */
  prepareAll<Row>(query: CompiledQuery<Row>): (parameters: readonly unknown[]) => Promise<readonly Row[]>;
  /** Whether an error means that a row with that key already exists. */
  isUniqueViolation(error: unknown): boolean;
  close(): Promise<void>;
}

export interface SqlStoreContext {
  readonly connection: SqlConnection;
  /** The region under which account events are stored. */
  readonly region: string;
  /** The host in `UID@HOST`, the identifier by which token servers know our accounts. */
  readonly accountsHost: string;
  /** ms since the epoch */
  readonly now: () => number;
}
