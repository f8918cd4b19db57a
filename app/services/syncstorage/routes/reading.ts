/**
 * Sync storage routes that read a single record or list a collection. The generators yield between database pages, so
 * that other users' requests can run.
 */

import { Readable } from 'node:stream';
import type { FastifyRequest } from 'fastify';
import { NoSuchRecord, StorageRefused } from '../errors.ts';
import { checkConditions } from '../requests/conditions.ts';
import { encodeCursor, readListRequest } from '../requests/selection.ts';
import { LAST_MODIFIED, sendJson, serializeRecord } from '../responses.ts';
import type { Page, PageOptions, Position } from '../store/lists.ts';
import type { Steps } from '../store/steps.ts';
import { formatSyncTime } from '../times.ts';
import {
  collectionParam,
  parseQuery,
  type RouteOptions,
  recordIdParam,
  type UserRequest,
  type UserRoutes,
} from './routes.ts';

/** Delimiters of the two list formats: a JSON array and newline-delimited JSON. */
const FORMATS = {
  'application/json': { open: '[', between: ',', afterEach: '', close: ']' },
  'application/newlines': { open: '', between: '', afterEach: '\n', close: '' },
} as const;
const NO_RECORDS: Page = { records: [], next: undefined };

/** Reads the next page of matching records, starting after the given position. */
type ReadPage = (after: Position | undefined, options: PageOptions) => Page;

export function readingRoutes({ reader, report }: RouteOptions): UserRoutes {
  return {
    'GET /storage/:collection/:id': (request, reply, { uid }) => {
      const record = reader.record({ uid, collection: collectionParam(request) }, recordIdParam(request));
      checkConditions(request, record?.modified ?? 0);
      if (record === undefined) throw new NoSuchRecord();
      return sendJson(reply, record.modified, serializeRecord(record));
    },
    *'GET /storage/:collection'(request, reply, user) {
      const type = acceptedType(request);
      const { selection, limit, skip, isFull } = readListRequest(parseQuery(request));
      const target = { uid: user.uid, collection: collectionParam(request) };
      const lastModified = reader.collectionModified(target);
      checkConditions(request, lastModified);
      // Exclude records that change during streaming, because they are newer than the response's `X-Last-Modified`.
      const older = Math.min(selection.older ?? Number.MAX_SAFE_INTEGER, lastModified + 1);
      const readUntil =
        (until?: Position): ReadPage =>
        (after, options) =>
          reader.page(target, { ...selection, older, after, until }, options);
      const read = readUntil();
      const after = skip === 0 ? selection.after : yield* seek(read, undefined, skip);
      const isEmpty = limit === 0 || (skip > 0 && after === undefined);
      const lastPosition = isEmpty ? undefined : yield* findNextOffset(read, after, limit);
      if (lastPosition !== undefined) reply.header('x-weave-next-offset', encodeCursor(lastPosition));
      // Stop at the offset sent in the header, even if records expire or change during streaming. Otherwise the
      // client's next request would return some records again.
      const list = createListSerializer(isEmpty ? () => NO_RECORDS : readUntil(lastPosition), {
        after,
        limit,
        isFull,
        type,
      });
      const first = list.next();
      reply.header(LAST_MODIFIED, formatSyncTime(lastModified)).type(type);
      // Send the count only for a single page. No client reads it, so counting a longer list is not worth the delay.
      if (list.isDone) return reply.header('x-weave-records', list.count).send(first);
      const stream = streamList(list, { first, user }).on('error', (error) => {
        // If the headers have not been sent yet, Fastify sends the error response.
        if (!reply.raw.headersSent || user.slot.isReleased()) return;
        report({ request, reason: error.message, error: error instanceof StorageRefused ? undefined : error });
      });
      return reply.send(stream);
    },
  };
}

/**
 * Advances `count` records from `start`.
 * @returns the position of the last of those records, or undefined if there are fewer than `count`
 */
function* seek(read: ReadPage, start: Position | undefined, count: number): Steps<Position | undefined> {
  let [after, remaining] = [start, count];
  for (;;) {
    const { records, next } = read(after, { limit: remaining, withPayloads: false });
    [after, remaining] = [next, remaining - records.length];
    if (after === undefined || remaining === 0) return after;
    yield;
  }
}

/**
 * Finds the cursor for the client's next request.
 * @returns the position of the last record within the limit, or undefined if no records follow it
 */
function* findNextOffset(
  read: ReadPage,
  after: Position | undefined,
  limit: number | undefined,
): Steps<Position | undefined> {
  const lastPosition = limit === undefined ? undefined : yield* seek(read, after, limit);
  return lastPosition === undefined || (yield* seek(read, lastPosition, 1)) === undefined ? undefined : lastPosition;
}

interface ListOptions {
  readonly after: Position | undefined;
  readonly limit: number | undefined;
  readonly isFull: boolean;
  readonly type: keyof typeof FORMATS;
}

/** Serializes a list incrementally. Each call to `next` returns one page. */
function createListSerializer(
  read: ReadPage,
  { after: start, limit = Number.MAX_SAFE_INTEGER, isFull, type }: ListOptions,
) {
  const { open, between, afterEach, close } = FORMATS[type];
  let after = start;
  let opening: string = open;
  const list = {
    count: 0,
    isDone: false,
    next: (): string => {
      const { records, next } = read(after, { limit: limit - list.count, withPayloads: isFull });
      const serialized = records.map(
        (record) => (isFull ? serializeRecord(record) : JSON.stringify(record.id)) + afterEach,
      );
      const prefix = list.count > 0 && records.length > 0 ? between : opening;
      [after, opening] = [next, ''];
      list.count += records.length;
      list.isDone = next === undefined || list.count === limit;
      return prefix + serialized.join(between) + (list.isDone ? close : '');
    },
  };
  return list;
}

/** Streams the list with backpressure, so that a response buffers only one page however slow the client is. */
function streamList(
  list: ReturnType<typeof createListSerializer>,
  start: { first: string; readonly user: UserRequest },
): Readable {
  const { slot, enqueue } = start.user;
  function* nextChunk(): Steps<string> {
    for (;;) {
      const text = list.next();
      if (text !== '' || list.isDone) return text;
      yield;
    }
  }
  const push = (text: string) => {
    slot.waitForClient(Buffer.byteLength(text));
    if (text !== '') stream.push(text);
    if (list.isDone) stream.push(null);
  };
  const stream = new Readable({
    highWaterMark: 0,
    read: () => {
      slot.waitForClient(0);
      slot.markProcessing();
      const { first } = start;
      start.first = '';
      (first === '' ? enqueue(nextChunk) : Promise.resolve(first)).then(push).catch((error) => stream.destroy(error));
    },
  });
  return stream;
}

function acceptedType({ headers }: FastifyRequest): keyof typeof FORMATS {
  const accept = headers.accept || '*/*';
  const types = accept.split(',').map((entry) => entry.split(';', 1)[0]?.trim().toLowerCase() ?? '');
  if (types.some((type) => ['*/*', 'application/*', 'application/json'].includes(type))) return 'application/json';
  if (types.includes('application/newlines')) return 'application/newlines';
  throw new StorageRefused(`Accept: got "${accept.slice(0, 100)}", allowed: ${Object.keys(FORMATS).join(', ')}`, {
    statusCode: 406,
  });
}
