/** The interface that each SQL dialect adds to kysely: locks, counters, error classification and prepared reads. */

import type { CompiledQuery, Transaction } from 'kysely';
import type { Database, Tables } from '../schema.ts';

/**
 * What a transaction can lock. To avoid deadlocks, lock an account before the assignments.
 * - `account`: the tokens, devices and messages of the account with this uid.
 * - `assignments`: all Sync users and storage nodes. One lock is enough, because almost every change updates a node.
 */
export type Lock =
  readonly [kind: 'account' | 'limit' | 'lease', key: string] | readonly [kind: 'assignments' | 'mails' | 'feed'];

/** The highest values that were ever allocated. They are never reused. */
export interface Sequences {
  /** The id of a user on a storage node. */
  readonly uid: number;
  /** The index of a message between devices. */
  readonly messageIndex: number;
}

export interface SqlConnection {
  readonly dialect: 'sqlite' | 'mysql';
  /** Transactions may run concurrently at READ COMMITTED. One that reads before it writes must call `lock` first. */
  readonly database: Database;
  /** Takes an exclusive lock until the transaction ends, even if the rows that it protects do not exist yet. */
  lock(transaction: Transaction<Tables>, lock: Lock): Promise<void>;
  /** Returns an unused uid for the next row of `users`, which is at least `minimum`. Needs the `assignments` lock. */
  nextUid(transaction: Transaction<Tables>, minimum: number): Promise<number>;
  /**
   * Prepares a single-row query for repeated use. Kysely otherwise compiles a query on every call, which costs more
   * than the read and is too slow for status polls. The query sees only committed data.
   */
  prepareFirst<Row>(query: CompiledQuery<Row>): (parameters: readonly string[]) => Promise<Row | undefined>;
  /** Like `prepareFirst`, but returns all rows. */
  prepareAll<Row>(query: CompiledQuery<Row>): (parameters: readonly string[]) => Promise<readonly Row[]>;
  /** Whether an error means that a row with that key already exists. */
  isUniqueViolation(error: unknown): boolean;
  /** Whether an error means that the transaction was rolled back to resolve a deadlock. */
  isDeadlock(error: unknown): boolean;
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
