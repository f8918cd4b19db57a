/** An in-memory Cassandra simulator. It executes the store's CQL, with a timestamp and TTL per cell. */

import type { CassandraClient, LwtResult, Row, Value, Values } from '../../../../app/storage/cassandra/client.ts';
import { createMicrosecondClock } from '../../../../app/storage/cassandra/clock.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import {
  namedIn,
  type Operand,
  type Statement,
  statementOf,
  TABLES,
  type Table,
  type Term,
  valueIn,
} from './cql-parser.ts';

interface Cell {
  readonly value: Value;
  readonly timestamp: number;
  /** Expiry in epoch seconds; Infinity without a TTL. */
  readonly endsAt: number;
}
interface StoredRow {
  readonly key: Row;
  readonly cells: Map<string, Cell>;
  /** The timestamp of the row tombstone. It hides all cells that are not newer. */
  removedAt: number;
}
interface Partition {
  readonly key: Row;
  readonly rows: Map<string, StoredRow>;
  removedAt: number;
}

/** The row marker, which makes an inserted row exist even if it has only key columns. */
const MARKER = ' inserted';

/** Creates a client for an empty simulated cluster, without latency or replication lag. */
export function simulatedCassandra({ now = Date.now }: { readonly now?: () => number } = {}): CassandraClient {
  const tables = new Map([...TABLES.keys()].map((name) => [name, new Map<string, Partition>()]));
  const timestamp = createMicrosecondClock({ now });
  const second = () => Math.floor(now() / 1000);

  const cellOf = ({ cells, removedAt }: StoredRow, column: string) => {
    const cell = cells.get(column);
    return cell !== undefined && cell.timestamp > removedAt && cell.endsAt > second() ? cell : undefined;
  };
  const found = (row: StoredRow, column: string): Value => row.key[column] ?? cellOf(row, column)?.value ?? null;
  const exists = (row: StoredRow) => [...row.cells.keys()].some((column) => cellOf(row, column) !== undefined);

  /** Returns a partition, creating it if necessary. */
  const partitionOf = (name: string, key: Row): Partition => {
    const partitions = tables.get(name);
    const id = JSON.stringify(key);
    const partition = partitions?.get(id) ?? { key, rows: new Map(), removedAt: 0 };
    partitions?.set(id, partition);
    return partition;
  };
  const rowOf = ({ key, rows, removedAt }: Partition, clustering: Row): StoredRow => {
    const id = JSON.stringify(clustering);
    const row = rows.get(id) ?? { key: { ...key, ...clustering }, cells: new Map(), removedAt };
    rows.set(id, row);
    return row;
  };

  /** Evaluates one selector: a column, or an aliased WRITETIME or TTL. */
  const select = (row: StoredRow, selected: string): readonly [string, Value] => {
    const [, of, column = '', name = ''] = /^(\w+)\((\w+)\) AS (\w+)$/.exec(selected) ?? [];
    if (of === undefined) return [selected, found(row, selected)];
    const cell = cellOf(row, column);
    if (of === 'WRITETIME') return [name, cell?.timestamp ?? null];
    return [name, cell === undefined || cell.endsAt === Number.POSITIVE_INFINITY ? null : cell.endsAt - second()];
  };
  const read: CassandraClient['read'] = async (cql, values) => {
    if (cql === STATEMENTS.readTime) return [{ ms: now() }];
    const statement = statementOf(cql);
    const { where, limit, selected, isNewestFirst } = statement;
    const { partitionKey, clusteringKey } = tableOf(statement);
    const key = namedIn(statement, partitionKey, values);
    const isOne = where.filter(({ operator }) => operator === '=').length >= partitionKey.length;
    const partitions = isOne ? [partitionOf(statement.table, key)] : sorted(tables.get(statement.table), partitionKey);
    const rows = partitions.flatMap((partition) => sorted(partition.rows, clusteringKey));
    return (isNewestFirst ? rows.reverse() : rows)
      .filter((row) => exists(row) && where.every((term) => holds(term, found(row, term.column), values)))
      .slice(0, numberIn(limit, values))
      .map((row) => Object.fromEntries(selected.map((one) => select(row, one))));
  };

  const assign = (row: StoredRow, { column, operator, value }: Assigned, times: Omit<Cell, 'value'>) => {
    const members = () => [...new Set([found(row, column) ?? [], value].flat().map(String))].sort();
    const cell = { value: operator === '+' ? members() : value, ...times };
    const old = row.cells.get(column);
    row.cells.set(column, old === undefined ? cell : reconcile(old, cell));
  };
  /** Returns the not-applied result if the statement's condition fails. */
  const checkCondition = (statement: Statement, row: StoredRow, values: Values): LwtResult | undefined => {
    const { conditions, mustExist } = statement;
    const isMet = conditions.every((term) => holds(term, found(row, term.column), values));
    if (isMet && (mustExist === undefined || mustExist === exists(row))) return undefined;
    const columns =
      mustExist === undefined ? conditions.map(({ column }) => column) : tableOf(statement).columns.keys();
    const current = exists(row)
      ? Object.fromEntries([...columns].map((column) => [column, found(row, column)]))
      : undefined;
    return { applied: false, row: current };
  };
  const executeSerial: CassandraClient['executeSerial'] = async (cql, values) => {
    const statement = statementOf(cql);
    const { partitionKey, clusteringKey } = tableOf(statement);
    const partition = partitionOf(statement.table, namedIn(statement, partitionKey, values));
    const at = numberIn(statement.timestamp, values) ?? timestamp();
    const clustering = namedIn(statement, clusteringKey, values);
    if (Object.keys(clustering).length < clusteringKey.length) {
      // Only a DELETE names a whole partition.
      for (const removed of [partition, ...partition.rows.values()])
        removed.removedAt = Math.max(removed.removedAt, at);
      return { applied: true };
    }
    const row = rowOf(partition, clustering);
    const refusal = checkCondition(statement, row, values);
    if (refusal !== undefined) return refusal;
    if (statement.verb === 'DELETE') row.removedAt = Math.max(row.removedAt, at);
    const seconds = numberIn(statement.seconds, values) || Number.POSITIVE_INFINITY;
    for (const one of assignedBy(statement, values)) assign(row, one, { timestamp: at, endsAt: second() + seconds });
    return { applied: true };
  };

  return {
    read,
    write: async (cql, values) => void (await executeSerial(cql, values, 'region')),
    executeSerial,
    timestamp,
    dataCentres: () => ['simulated'],
    close: async () => undefined,
  };
}

interface Assigned {
  readonly column: string;
  readonly operator: Term['operator'];
  readonly value: Value;
}

function assignedBy(statement: Statement, values: Values): readonly Assigned[] {
  const { partitionKey, clusteringKey } = tableOf(statement);
  const keys = [...partitionKey, ...clusteringKey];
  const assigned = statement.assigned.flatMap(({ column, operator, operand }) => {
    const value = valueIn(operand, values);
    return value === undefined || keys.includes(column) ? [] : { column, operator, value };
  });
  return statement.verb === 'INSERT' ? [...assigned, { column: MARKER, operator: '=', value: '' }] : assigned;
}

/**
 * Reconciles two versions of a cell. The later timestamp wins; ties go to the expiring cell, then the later expiry,
 * then the larger value.
 */
function reconcile(one: Cell, other: Cell): Cell {
  if (one.timestamp !== other.timestamp) return one.timestamp > other.timestamp ? one : other;
  if (one.endsAt !== other.endsAt) {
    if (one.endsAt === Number.POSITIVE_INFINITY) return other;
    return other.endsAt === Number.POSITIVE_INFINITY || one.endsAt > other.endsAt ? one : other;
  }
  return (one.value ?? '') > (other.value ?? '') ? one : other;
}

function tableOf({ table }: Statement): Table {
  const known = TABLES.get(table);
  if (known === undefined) throw new RangeError(`no table ${table}`);
  return known;
}

function numberIn(operand: Operand | undefined, values: Values): number | undefined {
  return operand && Number(valueIn(operand, values));
}

function sorted<Kept extends { readonly key: Row }>(
  kept: ReadonlyMap<string, Kept> | undefined,
  by: readonly string[],
): Kept[] {
  const order = (one: Kept, other: Kept) => {
    const column = by.find((name) => one.key[name] !== other.key[name]) ?? '';
    return (one.key[column] ?? '') < (other.key[column] ?? '') ? -1 : 1;
  };
  return [...(kept?.values() ?? [])].sort(order);
}

function holds({ operator, operand }: Term, found: Value, values: Values): boolean {
  const value = valueIn(operand, values) ?? null;
  if (operator === '=') return found === value;
  if (found === null || value === null) return false;
  return operator === '>' ? found > value : found >= value;
}
