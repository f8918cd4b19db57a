/** Parses and validates the records in upload bodies. */

import { endOfJsonString } from '../../../platform/text/json-depth.ts';
import { badRequest, StorageRefused } from '../errors.ts';
import { INTERNAL_LIMITS, LIMITS } from '../limits.ts';
import type { RecordChange } from '../ports.ts';
import { isRecordId } from './selection.ts';

const SORTINDEX_MAX = 999_999_999;
const TTL_MAX = 999_999_999;
/** Clients send back the `modified` and `collection` that they read; both are ignored. */
const FIELDS = new Set(['id', 'payload', 'sortindex', 'ttl', 'modified', 'collection']);
const CONTENT_TYPES = ['application/json', 'text/plain', 'application/newlines'];
const NEWLINES_TYPE = 'application/newlines';
/** Matches an all-zero IV, which means that the client did not encrypt its keys properly. */
const ZERO_IV = /"IV":\s*"AAAAAAAAAAAAAAAAAAAAAA=="/;

/** The records of an upload. */
interface ParsedUpload {
  readonly accepted: readonly RecordChange[];
  /** The reason for each rejected record, by id. */
  readonly failed: ReadonlyMap<string, string>;
}

/** Returns the media type without parameters. @throws StorageRefused 415 */
export function readContentType(header: string | undefined, { isList }: { isList: boolean }): string {
  const type = (header ?? CONTENT_TYPES[0] ?? '').split(';', 1)[0]?.trim().toLowerCase() ?? '';
  if (!CONTENT_TYPES.includes(type) || (type === NEWLINES_TYPE && !isList))
    throw new StorageRefused(`Content-Type: got "${type}", allowed: ${CONTENT_TYPES.join(', ')}`, { statusCode: 415 });
  return type;
}

/**
 * Parses a list of records. A record with an invalid field fails without affecting the others.
 * @throws StorageRefused if the list is malformed, or an id is missing or duplicated
 */
export function readUpload(body: string, { type, collection }: { type: string; collection: string }): ParsedUpload {
  checkJsonShape(body);
  const items = type === NEWLINES_TYPE ? readLines(body) : readJson(body);
  if (!Array.isArray(items)) throw badRequest('the body is not a list of records', 'invalidRecord');
  if (items.length > INTERNAL_LIMITS.uploadRecords)
    throw badRequest(
      `the body has over ${INTERNAL_LIMITS.uploadRecords} records, allowed: ${LIMITS.max_post_records}`,
      'tooLarge',
    );
  const ids = items.map(requireId);
  if (new Set(ids).size !== ids.length) throw badRequest('duplicate record id', 'invalidRecord');
  const accepted: RecordChange[] = [];
  const failed = new Map<string, string>();
  let bytes = 0;
  let isFull = false;
  for (const [index, item] of items.entries()) {
    const id = ids[index] ?? '';
    const change = readRecord(item as object, { id, collection });
    if (typeof change === 'string') {
      failed.set(id, change);
      continue;
    }
    const size = payloadBytes(change);
    isFull ||= bytes + size > LIMITS.max_post_bytes;
    // These failure reasons come from the Sync protocol, which calls a record a BSO (basic storage object).
    if (isFull) failed.set(id, 'retry bytes');
    else if (accepted.length === LIMITS.max_post_records) failed.set(id, 'retry bso');
    else {
      accepted.push(change);
      bytes += size;
    }
  }
  return { accepted, failed };
}

/** Parses a single record whose id comes from the path. @throws StorageRefused */
export function readOneRecord(body: string, { id, collection }: { id: string; collection: string }): RecordChange {
  checkJsonShape(body);
  const item = readJson(body);
  if (typeof item !== 'object' || item === null || Array.isArray(item))
    throw badRequest('the body is not a record', 'invalidRecord');
  const change = readRecord(item, { id, collection });
  if (typeof change === 'string') throw badRequest(change, 'invalidRecord');
  if (payloadBytes(change) > LIMITS.max_record_payload_bytes)
    throw new StorageRefused('the payload is too large', { statusCode: 413, reason: 'tooLarge' });
  return change;
}

function payloadBytes({ payload }: RecordChange): number {
  return payload === undefined ? 0 : Buffer.byteLength(payload);
}

function readLines(body: string): unknown {
  return body === ''
    ? []
    : body
        .replace(/\n$/, '')
        .split('\n', INTERNAL_LIMITS.uploadRecords + 1)
        .map(readJson);
}

function readJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw badRequest('the body is not JSON', 'invalidRecord');
  }
}

/** Accepts any string, so that a record with an invalid id can be reported as failed under that id. */
function requireId(item: unknown): string {
  const id = typeof item === 'object' && item !== null ? (item as { id?: unknown }).id : undefined;
  if (typeof id !== 'string') throw badRequest('a record has no id', 'invalidRecord');
  return id;
}

/** @returns the parsed record, or an error message */
function readRecord(item: object, { id, collection }: { id: string; collection: string }): RecordChange | string {
  const { id: bodyId, payload, sortindex, ttl } = item as Readonly<Record<string, unknown>>;
  const unknownField = Object.keys(item).find((name) => !FIELDS.has(name));
  if (unknownField !== undefined) return `unknown field ${unknownField.slice(0, 32)}`;
  // Treat null as absent. Older mobile clients send it to mean no expiry, and other clients send it as the id in a PUT.
  if (!isRecordId(id) || (bodyId ?? id) !== id) return 'invalid id';
  if (!(payload === undefined || payload === null || typeof payload === 'string')) return 'invalid payload';
  if (!isAbsentOrWithin(sortindex, -SORTINDEX_MAX, SORTINDEX_MAX)) return 'invalid sortindex';
  if (!isAbsentOrWithin(ttl, 0, TTL_MAX)) return 'invalid ttl';
  if (collection === 'crypto' && ZERO_IV.test(payload ?? ''))
    throw badRequest('the keys are not properly encrypted', 'invalidRecord');
  return { id, payload: payload ?? undefined, sortindex: sortindex ?? undefined, ttl: ttl ?? undefined };
}

function isAbsentOrWithin(value: unknown, min: number, max: number): value is number | null | undefined {
  return (
    value === undefined || value === null || (Number.isInteger(value) && Number(value) >= min && Number(value) <= max)
  );
}

/**
 * Checks the nesting depth and the number of values before parsing, because parsing 2.5 MB of tiny values takes 0.5 s
 * and 300 MB. Invalid JSON may pass this check, and is rejected by the parser later.
 * @throws StorageRefused 400
 */
function checkJsonShape(text: string): void {
  const tokens = /["[\]{},]/g;
  let depth = 0;
  let values = 0;
  let strings = 0;
  for (let token = tokens.exec(text); token !== null; token = tokens.exec(text)) {
    if (token[0] === '"') {
      strings += 1;
      tokens.lastIndex = endOfJsonString(text, token.index) + 1;
    } else if (token[0] === ']' || token[0] === '}') depth -= 1;
    else {
      values += 1;
      if (token[0] !== ',') depth += 1;
    }
    if (depth < 0) throw badRequest('the body is not JSON', 'invalidRecord');
    if (depth > INTERNAL_LIMITS.jsonDepth)
      throw badRequest(`the body is nested more than ${INTERNAL_LIMITS.jsonDepth} levels deep`, 'invalidRecord');
    // An object field counts as one value but can have two strings: its key and its value.
    if (Math.max(values, strings / 2) > INTERNAL_LIMITS.jsonValues)
      throw badRequest(`the body has more than ${INTERNAL_LIMITS.jsonValues} JSON values`, 'tooLarge');
  }
}
