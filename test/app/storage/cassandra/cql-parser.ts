/** A minimal parser for the store's CQL schema and statements, used by the simulator and the static checks. */

import type { NamedValues, Row, Value, Values } from '../../../../app/storage/cassandra/client.ts';
import { MIGRATIONS } from '../../../../app/storage/cassandra/migrations/list.ts';

export interface Table {
  readonly partitionKey: readonly string[];
  /** In clustering order. */
  readonly clusteringKey: readonly string[];
  /** Types by column name, including key columns. */
  readonly columns: ReadonlyMap<string, string>;
}

/** A literal, or a parameter with its position and name. */
export type Operand = { readonly literal: Value } | { readonly place: number; readonly name: string };
export interface Term {
  readonly column: string;
  /** `+`: added to a set. */
  readonly operator: '=' | '>' | '>=' | '+';
  readonly operand: Operand;
}
export interface Statement {
  readonly verb: 'SELECT' | 'INSERT' | 'UPDATE' | 'DELETE';
  readonly table: string;
  readonly selected: readonly string[];
  readonly assigned: readonly Term[];
  readonly where: readonly Term[];
  readonly conditions: readonly Term[];
  /** True for `IF EXISTS`, false for `IF NOT EXISTS`. */
  readonly mustExist: boolean | undefined;
  readonly isNewestFirst: boolean;
  readonly limit: Operand | undefined;
  readonly timestamp: Operand | undefined;
  readonly seconds: Operand | undefined;
}

export const TABLES: ReadonlyMap<string, Table> = tablesOf(MIGRATIONS.flatMap(({ statements }) => statements));

function tablesOf(schema: readonly string[]): ReadonlyMap<string, Table> {
  const columnsIn = (text: string) =>
    [...text.matchAll(/(\w+) (\w+(?:<\w+>)?)/g)].map(([, name = '', type = '']) => [name, type] as const);
  const tables = new Map<string, Table>();
  for (const cql of schema) {
    const [, created, body = ''] = /^CREATE TABLE IF NOT EXISTS (\S+) \((.*?)\n?\)(?: WITH|$)/s.exec(cql) ?? [];
    const [, changed = '', added = ''] = /^ALTER TABLE (\S+) ADD IF NOT EXISTS \((.*)\)$/.exec(cql) ?? [];
    const [name, text] = created === undefined ? [changed, added] : [created, body];
    const [, keys = ''] = /PRIMARY KEY \((.*)\)/.exec(text) ?? /(\w+) \w+ PRIMARY KEY/.exec(text) ?? [];
    const [, partition = '', clustering = ''] =
      /^\((.*)\)(?:, )?(.*)$/.exec(keys) ?? /^(\w+)(?:, )?(.*)$/.exec(keys) ?? [];
    const known = tables.get(name);
    tables.set(name, {
      partitionKey: known?.partitionKey ?? partition.split(', '),
      clusteringKey: known?.clusteringKey ?? clustering.split(', ').filter(Boolean),
      columns: new Map([...(known?.columns ?? []), ...columnsIn(text.replace(/ PRIMARY KEY( \(.*\))?/, ''))]),
    });
  }
  return tables;
}

const parsed = new Map<string, Statement>();

/** @throws RangeError for CQL outside the subset that the store and its tests use. */
export function statementOf(cql: string): Statement {
  const statement = parsed.get(cql) ?? parse(cql);
  parsed.set(cql, statement);
  return statement;
}

function parse(text: string): Statement {
  let places = 0;
  const cql = text.replace(/\s+/g, ' ').replace(/\?|:(\w+)/g, (_place, name = '') => `$${places++}:${name}`);
  const part = (pattern: RegExp) => pattern.exec(cql)?.[1] ?? '';
  const [verb] = cql.split(' ');
  if (verb !== 'SELECT' && verb !== 'INSERT' && verb !== 'UPDATE' && verb !== 'DELETE')
    throw new RangeError(`unknown: ${cql}`);
  const operand = (value: string): Operand =>
    value.startsWith('$')
      ? { place: Number.parseInt(value.slice(1), 10), name: value.slice(value.indexOf(':') + 1) }
      : { literal: JSON.parse(value.replaceAll("'", '"')) };
  const termOf = (term: string): Term => {
    const [, column = '', operator = '', added, value = ''] =
      /^(?:token\()?(\w+)\)? (=|>=|>) (?:token\()?(\w+ \+ )?([^)]+)\)?$/.exec(term) ?? [];
    if (column === '') throw new RangeError(`unknown: ${term} of ${cql}`);
    return { column, operator: added === undefined ? (operator as '=') : '+', operand: operand(value) };
  };
  const terms = (list: string, between: string) => list.split(between).filter(Boolean).map(termOf);
  const number = (pattern: RegExp) => (part(pattern) === '' ? undefined : operand(part(pattern)));
  const condition = part(/ IF (.*?)(?: USING .*)?$/);
  const values = part(/ VALUES \((.*?)\)/).split(', ');
  const inserted = part(/INTO \S+ \((.*?)\)/).split(', ');
  return {
    verb,
    table: part(/(?:FROM|UPDATE|INTO) (\S+)/),
    selected: part(/^SELECT (.*) FROM/).split(', '),
    assigned:
      verb === 'INSERT'
        ? inserted.map((column, index) => ({ column, operator: '=', operand: operand(values[index] ?? '') }))
        : terms(part(/ SET (.*) WHERE /), ', '),
    where: terms(part(/ WHERE (.*?)(?: IF .*| ORDER BY .*| LIMIT .*)?$/), ' AND '),
    conditions: condition.endsWith('EXISTS') ? [] : terms(condition, ' AND '),
    mustExist: condition.endsWith('EXISTS') ? condition === 'EXISTS' : undefined,
    isNewestFirst: cql.includes(' DESC'),
    limit: number(/ LIMIT (\S+)/),
    timestamp: number(/ TIMESTAMP (\S+)/),
    seconds: number(/ TTL (\S+)/),
  };
}

/** @returns undefined for an unset parameter, which leaves its column unchanged. */
export function valueIn(operand: Operand, values: Values): Value | undefined {
  if ('literal' in operand) return operand.literal;
  const { place, name } = operand;
  const key = Array.isArray(values) ? place : name;
  // The driver also requires every name, which catches typos.
  if (!Array.isArray(values) && !Object.hasOwn(values, key)) throw new RangeError(`no value for :${name}`);
  return (values as NamedValues)[key] as Value | undefined;
}

/** Returns the values that a statement binds to the given columns. */
export function namedIn({ assigned, where }: Statement, columns: readonly string[], values: Values): Row {
  const named = [...where, ...assigned].filter(({ column, operator }) => operator === '=' && columns.includes(column));
  // The simulator identifies rows by this object's JSON, which must not depend on the order in the statement.
  named.sort((one, other) => columns.indexOf(one.column) - columns.indexOf(other.column));
  return Object.fromEntries(named.map(({ column, operand }) => [column, valueIn(operand, values) ?? null]));
}
