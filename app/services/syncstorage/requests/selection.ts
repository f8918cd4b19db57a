/** Parses the query parameters that filter, sort and page a collection's records. */

import { badRequest } from '../errors.ts';
import { ORDERS, type Order, type Position, type Selection } from '../ports.ts';
import { parseTime } from '../times.ts';

const IDS_MAX = 100;
const COUNT = /^\d{1,15}$/;
const ID = /^[ -~]{1,64}$/;

export interface ListRequest {
  readonly selection: Selection;
  /** Undefined means all records, because mobile clients never request a second page. */
  readonly limit: number | undefined;
  /** The number of leading records to skip. */
  readonly skip: number;
  /** Whether to return full records instead of ids. */
  readonly isFull: boolean;
}

/** Ignores unknown parameters. @throws StorageRefused for an invalid value. */
export function readListRequest(query: URLSearchParams): ListRequest {
  const timeParameter = (name: string) => {
    const text = query.get(name);
    if (text === null) return undefined;
    const value = parseTime(text);
    if (value === undefined) throw badRequest(`${name}: got "${text}", allowed: seconds since 1970`);
    return value;
  };
  const offset = query.get('offset');
  // The protocol defines `offset` as an opaque cursor, but Mozilla's server also accepts a number of records to skip.
  // The two cannot be confused, because this server's cursors never start with a digit.
  const isCount = COUNT.test(offset ?? '');
  const selection: Selection = {
    newer: timeParameter('newer'),
    older: timeParameter('older'),
    ids: readIds(query),
    after: isCount ? undefined : decodeCursor(offset),
    order: readOrder(query.get('sort')),
  };
  return {
    selection,
    limit: readLimit(query.get('limit')),
    skip: isCount ? Number(offset) : 0,
    isFull: query.has('full'),
  };
}

/** @returns undefined if the parameter is absent. @throws StorageRefused */
export function readIds(query: URLSearchParams): readonly string[] | undefined {
  const ids = query.get('ids')?.split(',');
  if (ids !== undefined && (ids.length > IDS_MAX || !ids.every(isRecordId)))
    throw badRequest(`ids: got ${ids.length}, allowed: 1 to ${IDS_MAX} comma-separated ids`);
  return ids;
}

export function isRecordId(text: string): boolean {
  return ID.test(text);
}

function readOrder(text: string | null): Order {
  const order = ORDERS.find((name) => name === (text ?? 'newest'));
  if (order === undefined) throw badRequest(`sort: got "${text}", allowed: ${ORDERS.join(', ')}`);
  return order;
}

function readLimit(text: string | null): number | undefined {
  if (text === null) return undefined;
  if (!COUNT.test(text)) throw badRequest(`limit: got "${text}", allowed: a non-negative integer`);
  return Number(text);
}

/** Encodes a position as an opaque, URL-safe cursor. */
export function encodeCursor(position: Position): string {
  return Buffer.from(JSON.stringify(position)).toString('base64url');
}

function decodeCursor(text: string | null): Position | undefined {
  if (text === null) return undefined;
  try {
    const [value, id] = JSON.parse(Buffer.from(text, 'base64url').toString()) as unknown[];
    if (Number.isSafeInteger(value) && typeof id === 'string') return [value as number, id];
  } catch {
    // Fall through to the error for invalid cursors.
  }
  throw badRequest(`offset: got "${text}", allowed: a non-negative integer, or the value of X-Weave-Next-Offset`);
}
