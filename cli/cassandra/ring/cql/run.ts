/** Runs CQL statements and prints their results one page at a time. */

import type cassandra from 'cassandra-driver';
import { sanitizeForTerminal } from '../../../../app/cli/log-search/line.ts';
import type { Output } from '../../../../app/platform/terminal/output.ts';
import { tableLines } from '../../../../app/platform/terminal/table-lines.ts';
import { STATEMENT_TIMEOUT_MS } from '../../../../app/storage/cassandra/migrate.ts';

export interface CqlRunner {
  /** @throws Cassandra and driver errors. */
  run(statement: string): Promise<void>;
}

interface RunnerDeps {
  readonly driver: typeof cassandra;
  readonly client: cassandra.Client;
  readonly json: boolean;
  readonly output: Output;
}

/** Each page is printed as one table. */
const PAGE_ROWS = 500;
const CREATE_STATEMENT = 'create_statement';
/** The cqlsh commands CONSISTENCY and SERIAL CONSISTENCY, which are not part of CQL. */
const CONSISTENCY = /^(SERIAL\s+)?CONSISTENCY(?:\s+(\w+))?$/i;

/** Consistency levels, by their names in the driver. */
interface Levels {
  consistency: keyof DriverLevels;
  serialConsistency: keyof DriverLevels;
}
type DriverLevels = typeof cassandra.types.consistencies;

export function createRunner(deps: RunnerDeps): CqlRunner {
  const levels: Levels = { consistency: 'localQuorum', serialConsistency: 'serial' };
  return {
    run: async (statement) => {
      const [match, serial, levelName] = CONSISTENCY.exec(statement) ?? [];
      if (match === undefined) return runStatement(statement, levels, deps);
      const setting = serial === undefined ? 'consistency' : 'serialConsistency';
      if (levelName !== undefined) levels[setting] = parseLevel(setting, levelName, deps.driver.types.consistencies);
      if (!deps.json) deps.output.log(`${serial ?? ''}CONSISTENCY ${toCqlName(levels[setting])}`);
    },
  };
}

function parseLevel(setting: keyof Levels, levelName: string, driverLevels: DriverLevels): keyof DriverLevels {
  const names = Object.keys(driverLevels) as (keyof DriverLevels)[];
  const validNames = setting === 'consistency' ? names : names.filter((name) => /serial$/i.test(name));
  const level = validNames.find((name) => toCqlName(name) === levelName.toUpperCase());
  if (level !== undefined) return level;
  throw new Error(`consistency: got ${levelName}, allowed: ${validNames.map(toCqlName).join(', ')}`);
}

async function runStatement(statement: string, levels: Levels, deps: RunnerDeps): Promise<void> {
  const { driver, client, json, output } = deps;
  const { consistencies: driverLevels } = driver.types;
  let pageState: string | undefined;
  let count = 0;
  do {
    const result: cassandra.types.ResultSet = await client.execute(statement, [], {
      consistency: driverLevels[levels.consistency],
      serialConsistency: driverLevels[levels.serialConsistency],
      fetchSize: PAGE_ROWS,
      readTimeout: STATEMENT_TIMEOUT_MS,
      ...(pageState === undefined ? {} : { pageState }),
    });
    // Writes and schema changes return no columns.
    if (!Array.isArray(result.columns)) return;
    printRows(
      result.columns.map(({ name }) => name),
      result.rows,
      deps,
    );
    count += result.rows.length;
    pageState = result.pageState ?? undefined;
  } while (pageState !== undefined);
  if (!json) output.log(`(${count} ${count === 1 ? 'row' : 'rows'})`);
}

function printRows(
  columns: readonly string[],
  rows: readonly cassandra.types.Row[],
  { json, output }: Pick<RunnerDeps, 'json' | 'output'>,
): void {
  if (json) {
    for (const row of rows) {
      output.log(JSON.stringify(Object.fromEntries(columns.map((name) => [name, plainValue(row[name])]))));
    }
    return;
  }
  // DESCRIBE returns multi-line statements, which do not fit in a table.
  if (columns.includes(CREATE_STATEMENT)) {
    for (const row of rows) output.log(`${row[CREATE_STATEMENT]}\n`);
    return;
  }
  const cells = rows.map((row) => valuesOf(row, columns).map(cellText));
  for (const line of tableLines(columns, cells)) output.log(line);
}

/** Converts `localQuorum` to `LOCAL_QUORUM`. */
function toCqlName(level: string): string {
  return level.replace(/[A-Z]/g, '_$&').toUpperCase();
}

/** Converts a value for JSON. Integers above 2^53 and types that JSON lacks become strings. */
function plainValue(value: unknown): unknown {
  if (value === null || value === undefined) return null;
  if (Buffer.isBuffer(value)) return `0x${value.toString('hex')}`;
  if (Array.isArray(value)) return value.map(plainValue);
  if (value instanceof Date) return value.toISOString();
  if (typeof value !== 'object') return value;
  if (Object.getPrototypeOf(value) === Object.prototype) {
    return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, plainValue(field)]));
  }
  const number = Number(value);
  return 'toNumber' in value && Number.isSafeInteger(number) ? number : String(value);
}

/** Strips control characters, because user data could contain terminal escape sequences. */
function cellText(value: unknown): string {
  const plain = plainValue(value);
  return sanitizeForTerminal(typeof plain === 'string' ? plain : JSON.stringify(plain));
}

/** Returns a row's values in column order. */
function valuesOf(row: cassandra.types.Row, columns: readonly string[]): readonly unknown[] {
  return columns.map((name) => row[name] as unknown);
}
