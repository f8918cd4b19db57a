/**
 * A small row mapper. Each column is declared once with its conversions, and CQL fragments are generated from the
 * declarations.
 */

import type { NamedValues, Row, Value } from './client.ts';

export interface Column<Field> {
  readonly name: string;
  read(value: Value | undefined): Field;
  write(field: Field): unknown;
  /** The CQL literal for an empty value. Null is never written. */
  readonly empty: string;
}

type Columns<Stored> = { readonly [Key in keyof Stored]: Column<Stored[Key]> };

const identity = (field: unknown) => field;

export function text<Text extends string = string>(name: string): Column<Text> {
  return { name, read: (value) => (typeof value === 'string' ? value : '') as Text, write: identity, empty: "''" };
}

export function number<Numbered extends number = number>(name: string): Column<Numbered> {
  return { name, read: (value) => (typeof value === 'number' ? value : 0) as Numbered, write: identity, empty: '0' };
}

export function flag(name: string): Column<boolean> {
  return { name, read: (value) => value === true, write: identity, empty: 'false' };
}

/** Null is stored as an empty string. */
export function textOrNull(name: string): Column<string | null> {
  const read = (value: unknown) => (typeof value === 'string' && value !== '' ? value : null);
  return { name, read, write: (field) => (field === null ? '' : field), empty: "''" };
}

/** Undefined leaves the column unwritten. */
export function optionalText(name: string): Column<string | undefined> {
  const read = (value: unknown) => (typeof value === 'string' && value !== '' ? value : undefined);
  return { name, read, write: identity, empty: "''" };
}

/** Undefined leaves the column unwritten. */
export function optionalNumber(name: string): Column<number | undefined> {
  return { name, read: (value) => (typeof value === 'number' ? value : undefined), write: identity, empty: '0' };
}

/** Null is stored as 0. */
export function numberOrNull(name: string): Column<number | null> {
  const read = (value: unknown) => (typeof value === 'number' && value !== 0 ? value : null);
  return { name, read, write: (field) => (field === null ? 0 : field), empty: '0' };
}

/** An integer of any size, stored as text. */
export function bigNumber(name: string): Column<bigint> {
  return { name, read: (value) => BigInt(typeof value === 'string' ? value : 0), write: String, empty: "''" };
}

/** Any value, stored as JSON. */
export function json<Parsed>(name: string): Column<Parsed> {
  return { name, read: (value) => JSON.parse(String(value)), write: (field) => JSON.stringify(field), empty: "''" };
}

/** Creates a function that converts a row to a record. */
export function createRowReader<Stored>(columns: Columns<Stored>): (row: Row) => Stored {
  const entries = Object.entries<Column<unknown>>(columns).map(([field, { name, read }]) => ({
    member: field,
    name,
    read,
  }));
  // Copying a template gives the record its final V8 shape at once, instead of one transition per field.
  const template = Object.fromEntries<unknown>(entries.map(({ member: field }) => [field, undefined]));
  return (row) => {
    const record = { ...template };
    for (const { member: field, name, read } of entries) record[field] = read(row[name]);
    return record as Stored;
  };
}

/** Creates a function that converts a record to statement parameters, keyed by column. */
export function createRowWriter<Stored>(columns: Columns<Stored>): (record: Stored) => NamedValues {
  const entries = Object.entries<Column<unknown>>(columns);
  return (record) => {
    const values: Record<string, unknown> = {};
    for (const [field, { name, write }] of entries) {
      const value = (record as Readonly<Record<string, unknown>>)[field];
      values[name] = value === undefined ? undefined : write(value);
    }
    return values;
  };
}

/**
 * Creates a function that converts a partial record to statement parameters. A missing field leaves its column
 * unchanged.
 */
export function createPartialRowWriter<Stored>(
  columns: Columns<Stored>,
): (partialRecord: Partial<Stored>) => NamedValues {
  return createRowWriter(columns as Columns<Partial<Stored>>);
}

/** Creates a function that extracts from a row the expected values (`seen_` parameters) for an LWT condition. */
export function createExpectedValuesReader(columns: ColumnList): (row: Row) => NamedValues {
  const entries = namesOf(columns).map((name) => [name, `seen_${name}`] as const);
  return (row) => Object.fromEntries(entries.map(([name, parameter]) => [parameter, row[name]]));
}

/** A column mapping, or a list of column names. */
type ColumnList = Readonly<Record<string, Pick<Column<unknown>, 'name' | 'empty'>>> | readonly string[];

export function namesOf(columns: ColumnList): readonly string[] {
  return Array.isArray(columns) ? columns : Object.values(columns).map(({ name }) => name);
}

const joinColumns = (columns: ColumnList, separator: string, format: (name: string) => string) =>
  namesOf(columns).map(format).join(separator);

/** For SELECT: `a, b`. */
export const selectList = (columns: ColumnList) => joinColumns(columns, ', ', (name) => name);

/** For INSERT: `(a, b) VALUES (:a, :b)`. */
export const insertClause = (columns: ColumnList) =>
  `(${selectList(columns)}) VALUES (${joinColumns(columns, ', ', (name) => `:${name}`)})`;

/** For SET: `a = :a, b = :b`. */
export const setClause = (columns: ColumnList) => joinColumns(columns, ', ', (name) => `${name} = :${name}`);

/** For SET, to empty the columns: `a = '', b = 0`. */
export const clearClause = (columns: Exclude<ColumnList, readonly string[]>) =>
  Object.values(columns)
    .map(({ name, empty }) => `${name} = ${empty}`)
    .join(', ');

/** For IF, when the columns were never written: `a = null AND b = null`. */
export const allNullCondition = (columns: ColumnList) => joinColumns(columns, ' AND ', (name) => `${name} = null`);

/** For IF, when the columns have not changed since they were read: `a = :seen_a AND b = :seen_b`. */
export const unchangedCondition = (columns: ColumnList) =>
  joinColumns(columns, ' AND ', (name) => `${name} = :seen_${name}`);
