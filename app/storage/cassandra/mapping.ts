/**
 * A small row mapper. Each column is declared once with its conversions, and CQL fragments are generated from the
 * declarations.
 */

import type { NamedValues, Row, Value } from './client.ts';

export interface Column<Field> {
  readonly name: string;
  read(value: Value | undefined): Field;
  write(member: Field): unknown;
  /** The CQL literal for an empty value. Null is never written. */
  readonly empty: string;
}

type Columns<Stored> = { readonly [Member in keyof Stored]: Column<Stored[Member]> };

const identity = (member: unknown) => member;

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
  return { name, read, write: (member) => (member === null ? '' : member), empty: "''" };
}

/** Undefined leaves the column unwritten. */
export function optionalText(name: string): Column<string | undefined> {
  const read = (value: unknown) => (typeof value === 'string' && value !== '' ? value : undefined);
  return { name, read, write: identity, empty: "''" };
}

/** Null is stored as 0. */
export function numberOrNull(name: string): Column<number | null> {
  const read = (value: unknown) => (typeof value === 'number' && value !== 0 ? value : null);
  return { name, read, write: (member) => (member === null ? 0 : member), empty: '0' };
}

/** An integer of any size, stored as text. */
export function bigNumber(name: string): Column<bigint> {
  return { name, read: (value) => BigInt(typeof value === 'string' ? value : 0), write: String, empty: "''" };
}

/** Any value, stored as JSON. */
export function json<Parsed>(name: string): Column<Parsed> {
  return { name, read: (value) => JSON.parse(String(value)), write: (member) => JSON.stringify(member), empty: "''" };
}

/** Creates a function that converts a row to a record. */
export function reads<Stored>(columns: Columns<Stored>): (row: Row) => Stored {
  const all = Object.entries<Column<unknown>>(columns).map(([member, { name, read }]) => ({ member, name, read }));
  // Copying a template gives the record its final V8 shape at once, instead of one transition per field.
  const blank = Object.fromEntries<unknown>(all.map(({ member }) => [member, undefined]));
  return (row) => {
    const record = { ...blank };
    for (const { member, name, read } of all) record[member] = read(row[name]);
    return record as Stored;
  };
}

/** Creates a function that converts a record to statement parameters, keyed by column. */
export function writes<Stored>(columns: Columns<Stored>): (record: Stored) => NamedValues {
  const all = Object.entries<Column<unknown>>(columns);
  return (record) => {
    const values: Record<string, unknown> = {};
    for (const [member, { name, write }] of all) {
      const value = (record as Readonly<Record<string, unknown>>)[member];
      values[name] = value === undefined ? undefined : write(value);
    }
    return values;
  };
}

/**
 * Creates a function that converts a partial record to statement parameters. A missing field leaves its column
 * unchanged.
 */
export function writesPartial<Stored>(columns: Columns<Stored>): (part: Partial<Stored>) => NamedValues {
  return writes(columns as Columns<Partial<Stored>>);
}

/** Creates a function that extracts from a row the expected values (`seen_` parameters) for an LWT condition. */
export function readsSeen(columns: ColumnList): (row: Row) => NamedValues {
  const all = namesOf(columns).map((name) => [name, `seen_${name}`] as const);
  return (row) => Object.fromEntries(all.map(([name, seen]) => [seen, row[name]]));
}

/** A column mapping, or a list of column names. */
type ColumnList = Readonly<Record<string, Pick<Column<unknown>, 'name' | 'empty'>>> | readonly string[];

export function namesOf(columns: ColumnList): readonly string[] {
  return Array.isArray(columns) ? columns : Object.values(columns).map(({ name }) => name);
}

const joined = (columns: ColumnList, between: string, one: (name: string) => string) =>
  namesOf(columns).map(one).join(between);

/** For SELECT: `a, b`. */
export const listed = (columns: ColumnList) => joined(columns, ', ', (name) => name);

/** For INSERT: `(a, b) VALUES (:a, :b)`. */
export const inserted = (columns: ColumnList) =>
  `(${listed(columns)}) VALUES (${joined(columns, ', ', (name) => `:${name}`)})`;

/** For SET: `a = :a, b = :b`. */
export const set = (columns: ColumnList) => joined(columns, ', ', (name) => `${name} = :${name}`);

/** For SET, to empty the columns: `a = '', b = 0`. */
export const emptied = (columns: Exclude<ColumnList, readonly string[]>) =>
  Object.values(columns)
    .map(({ name, empty }) => `${name} = ${empty}`)
    .join(', ');

/** For IF, when the columns were never written: `a = null AND b = null`. */
export const unwritten = (columns: ColumnList) => joined(columns, ' AND ', (name) => `${name} = null`);

/** For IF, when the columns have not changed since they were read: `a = :seen_a AND b = :seen_b`. */
export const unchanged = (columns: ColumnList) => joined(columns, ' AND ', (name) => `${name} = :seen_${name}`);
