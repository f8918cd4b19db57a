/**
 * Checks a database of Sync records as thoroughly as SQLite's `integrity_check`, but reads each page only a few times.
 * That pragma looks up each row in every index, which is a random read once the indexes outgrow the cache.
 *
 * 1. `quick_check` checks the pages, the types and `NOT NULL`.
 * 2. `integrity_check` checks each of the small tables.
 * 3. One scan of `records` computes a checksum of the entries that each index must have.
 * 4. One scan of each index checks that checksum, the order of the entries and their uniqueness.
 */

import { closeSync, openSync, readSync } from 'node:fs';
import { DatabaseSync, type SQLOutputValue } from 'node:sqlite';
import { isCorruptionError } from '../../../storage/sqlite/errors.ts';
import type { Task } from '../tasks/run-task.ts';

type Row = readonly SQLOutputValue[];

interface Index {
  readonly name: string;
  /** A subset of `COLUMNS`. */
  readonly columns: readonly string[];
  readonly isUnique?: true;
  /** The index has only the rows in which this column is not NULL. */
  readonly partialOn?: string;
}

const RANK = 'ifnull(sortindex, -1000000000)';
const COLUMNS = ['collection', 'id', 'modified', 'expires', RANK, 'rowid'];
const INDEXES: readonly Index[] = [
  { name: 'recordsById', columns: ['collection', 'id'], isUnique: true },
  { name: 'recordsByTime', columns: ['collection', 'modified', 'id', 'expires'] },
  { name: 'recordsByRank', columns: ['collection', RANK, 'id', 'expires', 'modified'] },
  { name: 'recordsByEnd', columns: ['expires'], partialOn: 'expires' },
];
const ROWS_PER_REPORT = 65_536;
/** The header's "file format write version". @see https://www.sqlite.org/fileformat2.html */
const WRITE_VERSION = { offset: 18, max: 2 };

/** An index, and what the table says that it must hold. */
interface Expectation extends Index {
  /** The places in `COLUMNS` of an entry's values, which end with the rowid. */
  readonly places: readonly number[];
  count: number;
  checksum: number;
}

export const CHECK_TASK: Task<string, string | undefined> = { name: 'check', run: findRecordsProblem };

/**
 * @param onProgress called with the fraction of steps 3 and 4 that is done
 * @returns the first problem, which may contain text from the file, or undefined if the database is intact
 */
export function findRecordsProblem(file: string, onProgress: (fraction: number) => void): string | undefined {
  try {
    using database = new DatabaseSync(file, { readOnly: true });
    return (
      runCheckPragma(database, 'quick_check(1)') ??
      checkSmallTables(database) ??
      checkRecords(database, onProgress) ??
      findHeaderProblem(file)
    );
  } catch (error) {
    // The service writes no integer that JavaScript cannot represent.
    if (isCorruptionError(error) || Object(error).code === 'ERR_OUT_OF_RANGE') return (error as Error).message;
    throw new Error(`${file} cannot be read`, { cause: error });
  }
}

/**
 * Finds the damage that makes a database read-only, which SQLite's own checks accept. This releases the process's
 * locks on the file, so do not use it in a server.
 * @param file a path or a `file:` URI
 */
export function findHeaderProblem(file: string): string | undefined {
  const version = Buffer.alloc(1);
  const descriptor = openSync(file.startsWith('file:') ? new URL(file) : file, 'r');
  try {
    readSync(descriptor, version, { position: WRITE_VERSION.offset });
  } finally {
    closeSync(descriptor);
  }
  return version.readUInt8() > WRITE_VERSION.max ? 'an invalid write version in the header' : undefined;
}

/** Whether every index of `records` is one that the checksums cover. */
export function hasKnownIndexes(database: DatabaseSync): boolean {
  return listIndexes(database).every(({ sql }) => INDEXES.some((index) => definitionOf(index) === sql));
}

/** @returns the first problem, or undefined */
export function runCheckPragma(database: DatabaseSync, pragma: string): string | undefined {
  const [result] = Object.values(database.prepare(`PRAGMA ${pragma}`).get() ?? {});
  return result === 'ok' ? undefined : String(result).replace(/^\*\*\*.*\n/, '');
}

function checkSmallTables(database: DatabaseSync): string | undefined {
  const tables = database
    .prepare("SELECT name FROM pragma_table_list WHERE type = 'table' AND name <> 'records'")
    .all();
  for (const { name } of tables) {
    const problem = runCheckPragma(database, `integrity_check('${String(name).replaceAll("'", "''")}')`);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function checkRecords(database: DatabaseSync, onProgress: (fraction: number) => void): string | undefined {
  const names = listIndexes(database).map(({ name }) => name);
  if (names.length === 0) return undefined;
  // A newer release may have other indexes, and damage may have changed a definition.
  if (!hasKnownIndexes(database)) return runCheckPragma(database, 'integrity_check(records)');
  const expectations = INDEXES.filter(({ name }) => names.includes(name)).map((index) => ({
    ...index,
    places: [...index.columns, 'rowid'].map((column) => COLUMNS.indexOf(column)),
    count: 0,
    checksum: 0,
  }));
  const reporterOf = (scan: number) => (fraction: number) => onProgress((scan + fraction) / (expectations.length + 1));
  sumTable(database, expectations, reporterOf(0));
  for (const [position, expectation] of expectations.entries()) {
    const problem = checkIndex(database, expectation, reporterOf(position + 1));
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function listIndexes(database: DatabaseSync) {
  const select = "SELECT name, sql FROM pragma_index_list('records') LEFT JOIN sqlite_schema USING (name)";
  return database.prepare(select).all();
}

function definitionOf({ name, columns, isUnique, partialOn }: Index): string {
  return `CREATE ${isUnique ? 'UNIQUE ' : ''}INDEX ${name} ON records (${columns.join(', ')})${whereOf(partialOn)}`;
}

function whereOf(partialOn: string | undefined): string {
  return partialOn === undefined ? '' : ` WHERE ${partialOn} IS NOT NULL`;
}

/** Iterates, because a user-defined SQL function would keep its arguments until the statement ends. */
function scan(database: DatabaseSync, sql: string): Iterable<Row> {
  return database.prepare(sql, { returnArrays: true }).iterate() as unknown as Iterable<Row>;
}

function sumTable(
  database: DatabaseSync,
  expectations: readonly Expectation[],
  onProgress: (fraction: number) => void,
): void {
  const lastRowid = Number(database.prepare('SELECT max(rowid) AS last FROM records').get()?.['last']);
  let rows = 0;
  for (const row of scan(database, `SELECT ${COLUMNS.join(', ')} FROM records NOT INDEXED`)) {
    const hashes = row.map(hashValue);
    for (const expectation of expectations) {
      if (expectation.partialOn !== undefined && row[COLUMNS.indexOf(expectation.partialOn)] === null) continue;
      let hash = 0;
      for (const place of expectation.places) hash = mix(hash, hashes[place] ?? 0);
      expectation.checksum = (expectation.checksum + hash) | 0;
      expectation.count += 1;
    }
    if (++rows % ROWS_PER_REPORT === 0) onProgress(Number(row.at(-1)) / lastRowid);
  }
}

function checkIndex(
  database: DatabaseSync,
  expected: Expectation,
  onProgress: (fraction: number) => void,
): string | undefined {
  const { name, columns, isUnique, partialOn } = expected;
  // Each index covers this query, so the table is not read.
  const sql = `SELECT ${columns.join(', ')}, rowid FROM records INDEXED BY ${name}${whereOf(partialOn)}`;
  // Only the rowid distinguishes equal entries of an index that is not unique.
  const keyLength = isUnique ? columns.length : columns.length + 1;
  const conditions = [...columns, 'rowid'].map((column) => `${column} IS ?`);
  const lookup = database.prepare(`${sql} ${partialOn === undefined ? 'WHERE' : 'AND'} ${conditions.join(' AND ')}`);
  let previous: Row | undefined;
  let count = 0;
  let checksum = 0;
  for (const entry of scan(database, sql)) {
    if (previous !== undefined && !precedes(previous, entry, keyLength))
      return `an entry of index ${name} is out of order or not unique`;
    if (mayHideRowidSize(entry) && lookup.get(...entry) === undefined) return `an entry of index ${name} is malformed`;
    previous = entry;
    let hash = 0;
    for (const value of entry) hash = mix(hash, hashValue(value));
    checksum = (checksum + hash) | 0;
    if (++count % ROWS_PER_REPORT === 0) onProgress(count / expected.count);
  }
  return count === expected.count && checksum === expected.checksum
    ? undefined
    : `index ${name} differs from its table`;
}

/**
 * A scan reads the rowid from the end of the entry. If damage has enlarged its size in the header, it then includes the
 * preceding byte, which can leave its value unchanged. Only a lookup notices that. The rowid 1 is stored in no bytes.
 */
function mayHideRowidSize(entry: Row): boolean {
  const preceding = entry.at(-2);
  return entry.at(-1) === 1 || (typeof preceding === 'number' && preceding % 256 === 0);
}

/** Compares as SQLite does. The checksum rejects an entry whose value has another type than its column. */
function precedes(left: Row, right: Row, length: number): boolean {
  for (let column = 0; column < length; column += 1) {
    const one = left[column] ?? null;
    const other = right[column] ?? null;
    if (one === other) continue;
    if (one === null || other === null) return one === null;
    // Record ids are ASCII, which JavaScript orders like bytes.
    return one < other;
  }
  return false;
}

function hashValue(value: SQLOutputValue): number {
  if (typeof value === 'number' && Number.isInteger(value)) return mix(mix(1, value | 0), Math.floor(value / 2 ** 32));
  if (typeof value !== 'string') return value === null ? 2 : 3;
  let hash = 4;
  for (let index = 0; index < value.length; index += 1) hash = mix(hash, value.charCodeAt(index));
  return hash;
}

/** Each step is reversible, so a single changed input always changes the result. */
function mix(hash: number, input: number): number {
  const product = Math.imul(hash ^ input, 0x9e3779b1) + 1;
  return product ^ (product >>> 15);
}
