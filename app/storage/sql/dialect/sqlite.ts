/** The SQLite dialect: kysely on node:sqlite, with one crash-safe database file in WAL mode. */

import { existsSync, readFileSync, truncateSync } from 'node:fs';
import { dirname } from 'node:path';
import { DatabaseSync, type SQLInputValue, type StatementSync } from 'node:sqlite';
import {
  CompiledQuery,
  type DatabaseConnection,
  Kysely,
  SqliteAdapter,
  type SqliteDatabase,
  SqliteDialect,
  SqliteDriver,
  sql,
} from 'kysely';
import { LRUCache } from 'lru-cache';
import { chownFromRoot, ownerOfFolder } from '../../../platform/files/file-owner.ts';
import type { Log } from '../../../platform/log/log.ts';
import { explainWriteError, isBusyError, isCorruptionError } from '../../sqlite/errors.ts';
import { type OpenFiles, watchOpenFiles } from '../../sqlite/open-files.ts';
import { watchWriteLock } from '../../sqlite/write-lock.ts';
import type { Tables } from '../schema.ts';
import type { SqlConnection } from './dialect.ts';

/**
 * How long a connection blocks the event loop for a locked database. A writer does so only while it opens. A reader
 * waits only for a recovery or an exclusive lock, which no program can take once the database is open here.
 */
const WRITER_BUSY_TIMEOUT_MS = 2000;
const READER_BUSY_TIMEOUT_MS = 500;
const STATEMENTS_MAX = 256;
const CACHE_KIB = 16_384;
/** The write-ahead log is truncated to this size after a burst. */
const WAL_SIZE_LIMIT_BYTES = 67_108_864;

/** `SQLITE_CONSTRAINT_PRIMARYKEY` and `SQLITE_CONSTRAINT_UNIQUE`. */
const UNIQUE_VIOLATIONS = new Set([1555, 2067]);

/** Another process holds the write lock of a file. */
export class LockHeld extends Error {
  override readonly name = 'LockHeld';
}

interface SqliteOptions {
  readonly file: string;
  /** Readers never create the file and cannot write to it. */
  readonly readOnly: boolean;
  /** Where a writer reports that its files were deleted or replaced. */
  readonly log?: Log;
}

/** Runs one of kysely's statements. */
type RunStatement = <Result>(query: CompiledQuery, execute: () => Promise<Result>) => Promise<Result>;

/** Opens a SQLite database. @throws SQLite's errors, which the caller converts to StoreUnavailable. */
export function openSqlite({ file, readOnly, log }: SqliteOptions): SqlConnection {
  const sqlite = readOnly ? openForReading(file) : openForWriting(file);
  const openFiles = watchOpenFiles(sqlite, { file, readOnly, log });
  const runStatement = readOnly ? guardReads(openFiles) : guardWrites(sqlite, file, openFiles);
  const database = new Kysely<Tables>({ dialect: new EmbeddedDialect(sqlite, runStatement) });
  // Reads use a separate connection, because the writer's connection would expose an open transaction's uncommitted
  // data.
  let readConnection = readOnly ? sqlite : undefined;
  let closed = false;
  const prepare = (query: { sql: string }) => {
    readConnection ??= openForReading(file);
    return readConnection.prepare(query.sql);
  };
  return {
    dialect: 'sqlite',
    database,
    // SQLite runs one write transaction at a time.
    lock: async () => undefined,
    isDeadlock: () => false,
    nextUid: async (transaction, minimum) => {
      const { rows } = await sql<{ seq: number }>`select seq from sqlite_sequence where name = 'users'`.execute(
        transaction,
      );
      return Math.max(minimum, (rows[0]?.seq ?? 0) + 1);
    },
    prepareFirst: <Row>(query: { sql: string }) => {
      const statement = prepare(query);
      const toRow = useArrayResults<Row>(statement);
      return async (parameters: readonly string[]) => {
        assertNotLost(openFiles);
        const values = statement.get(...parameters);
        return values === undefined ? undefined : toRow(values);
      };
    },
    prepareAll: <Row>(query: { sql: string }) => {
      const statement = prepare(query);
      const toRow = useArrayResults<Row>(statement);
      return async (parameters: readonly string[]) => {
        assertNotLost(openFiles);
        return statement.all(...parameters).map(toRow);
      };
    },
    isUniqueViolation: (error) =>
      typeof error === 'object' && error !== null && 'errcode' in error && UNIQUE_VIOLATIONS.has(Number(error.errcode)),
    close: async () => {
      if (closed) return;
      closed = true;
      if (readConnection?.isOpen === true && readConnection !== sqlite) readConnection.close();
      await database.destroy();
      openFiles.close();
    },
  };
}

/** Reads fail too, because a repeated request would otherwise find its rejected write, and report success. */
function assertNotLost(openFiles: OpenFiles): void {
  const problem = openFiles.problem();
  if (problem !== undefined) throw problem;
}

function guardReads(openFiles: OpenFiles): RunStatement {
  return async (_query, execute) => {
    assertNotLost(openFiles);
    return execute();
  };
}

/** Waits for another program's lock, and fails a commit that the next start would not find. */
function guardWrites(sqlite: DatabaseSync, file: string, openFiles: OpenFiles): RunStatement {
  const writeLock = watchWriteLock(sqlite);
  return async ({ query }, execute) => {
    assertNotLost(openFiles);
    try {
      const result = await writeLock.run(execute);
      if (!sqlite.isTransaction && query.kind !== 'SelectQueryNode') openFiles.check();
      return result;
    } catch (error) {
      throw explainWriteError(error, file);
    }
  };
}

/**
 * Switches a statement to array results. For object results, node:sqlite recreates every column name and builds a slow
 * dictionary-mode object.
 * @returns a function that converts such an array to a row.
 */
function useArrayResults<Row>(statement: StatementSync): (values: unknown) => Row {
  statement.setReturnArrays(true);
  const names = statement.columns().map(({ name }) => name);
  const template = Object.fromEntries<unknown>(names.map((name) => [name, null]));
  return (values) => {
    const row = { ...template };
    for (let index = 0; index < names.length; index += 1) row[names[index] as string] = (values as unknown[])[index];
    return row as Row;
  };
}

function openForReading(file: string): DatabaseSync {
  const sqlite = new DatabaseSync(file, { readOnly: true, timeout: READER_BUSY_TIMEOUT_MS });
  sqlite.exec(`PRAGMA cache_size = -${CACHE_KIB}`);
  return sqlite;
}

function openForWriting(file: string): DatabaseSync {
  const sqlite = new DatabaseSync(file, { timeout: WRITER_BUSY_TIMEOUT_MS });
  try {
    // When running as root, give the file to the directory's owner. SQLite then gives its -wal and -shm files the same
    // owner.
    chownFromRoot(file, ownerOfFolder(dirname(file)));
    // With FULL, an acknowledged write survives a host crash as well as a process crash.
    sqlite.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA journal_size_limit = ${WAL_SIZE_LIMIT_BYTES};
      PRAGMA cache_size = -${CACHE_KIB}; PRAGMA foreign_keys = OFF`);
  } catch (error) {
    sqlite.close();
    throw explainWriteError(error, file);
  }
  return sqlite;
}

/** Kysely's SQLite dialect on node:sqlite, with BEGIN IMMEDIATE and transactional DDL. */
class EmbeddedDialect extends SqliteDialect {
  readonly #sqlite: DatabaseSync;
  readonly #runStatement: RunStatement;
  constructor(sqlite: DatabaseSync, runStatement: RunStatement) {
    super({ database: toKyselyDatabase(sqlite) });
    this.#runStatement = runStatement;
    this.#sqlite = sqlite;
  }
  override createDriver() {
    return new EmbeddedDriver(this.#sqlite, this.#runStatement);
  }
  override createAdapter() {
    return new EmbeddedAdapter();
  }
}

class EmbeddedAdapter extends SqliteAdapter {
  // Makes kysely run migrations in a transaction. Otherwise a crash would leave a half-applied migration that cannot be
  // resumed.
  override get supportsTransactionalDdl() {
    return true;
  }
}

class EmbeddedDriver extends SqliteDriver {
  readonly #sqlite: DatabaseSync;
  readonly #runStatement: RunStatement;
  constructor(sqlite: DatabaseSync, runStatement: RunStatement) {
    super({ database: toKyselyDatabase(sqlite) });
    this.#runStatement = runStatement;
    this.#sqlite = sqlite;
  }
  override async acquireConnection(): Promise<DatabaseConnection> {
    const connection = await super.acquireConnection();
    return {
      executeQuery: (query) => this.#runStatement(query, () => connection.executeQuery(query)),
      streamQuery: (query, chunkSize) => connection.streamQuery(query, chunkSize),
    };
  }
  override async beginTransaction(connection: DatabaseConnection) {
    // Clean up a transaction whose rollback failed on a disk error, so that it does not block all later ones.
    if (this.#sqlite.isTransaction) await connection.executeQuery(CompiledQuery.raw('rollback'));
    await connection.executeQuery(CompiledQuery.raw('begin immediate'));
  }
  override async rollbackTransaction(connection: DatabaseConnection) {
    // SQLite rolls back automatically on disk-full and I/O errors.
    if (this.#sqlite.isTransaction) await connection.executeQuery(CompiledQuery.raw('rollback'));
  }
}

/** Adapts node:sqlite to kysely's interface for SQLite. */
function toKyselyDatabase(sqlite: DatabaseSync): SqliteDatabase {
  const statements = statementCache(sqlite);
  return {
    // `openSqlite` closes the database, because kysely does so only if it has run a query.
    close: () => undefined,
    prepare: (text) => {
      const statement = statements(text);
      return {
        reader: statement.columns().length > 0,
        all: (parameters) => statement.all(...(parameters as SQLInputValue[])),
        run: (parameters) => statement.run(...(parameters as SQLInputValue[])),
        iterate: (parameters) => statement.iterate(...(parameters as SQLInputValue[])),
      };
    },
  };
}

/**
 * Takes the exclusive writer lock of a database. The OS releases it when the process exits.
 * @returns a function that releases the lock.
 * @throws LockHeld if another process holds the lock, or Error if the lock file is unusable.
 */
export function lockForWriting(file: string): () => void {
  const notice = readClosedNotice(file);
  if (notice !== undefined) throw new Error(notice);
  let lock: DatabaseSync;
  try {
    lock = new DatabaseSync(`${file}.writer`, { timeout: 0 });
  } catch (cause) {
    throw new Error(`${file}.writer cannot be opened`, { cause });
  }
  try {
    chownFromRoot(`${file}.writer`, ownerOfFolder(dirname(file)));
    lock.exec('PRAGMA journal_mode = DELETE; BEGIN EXCLUSIVE');
  } catch (cause) {
    lock.close();
    if (isCorruptionError(cause)) {
      // A lock file has no content, and no process can hold a damaged one.
      truncateSync(`${file}.writer`);
      return lockForWriting(file);
    }
    if (!isBusyError(cause)) throw new Error(`${file}.writer cannot be locked`, { cause });
    throw new LockHeld(`${file} is being written by another process`, { cause });
  }
  return () => {
    if (lock.isOpen) lock.close();
  };
}

/** A move between stores replaces the lock file with a directory, in which this file says why the store is closed. */
export function closedNoticeFile(file: string): string {
  return `${file}.writer/closed.txt`;
}

/** Returns why a move has closed the database, or undefined if none has. */
export function readClosedNotice(file: string): string | undefined {
  const path = closedNoticeFile(file);
  return existsSync(path) ? `${file}: ${readFileSync(path, 'utf8')}` : undefined;
}

/** An LRU cache of prepared statements, keyed by SQL text. */
function statementCache(sqlite: DatabaseSync): (sql: string) => StatementSync {
  const statements = new LRUCache<string, StatementSync>({ max: STATEMENTS_MAX });
  return (text) => {
    const cached = statements.get(text);
    if (cached !== undefined) return cached;
    const statement = sqlite.prepare(text);
    statements.set(text, statement);
    return statement;
  };
}
