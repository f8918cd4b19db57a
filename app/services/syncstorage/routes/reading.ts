/** Sync storage routes that read a single record or list a collection. */

import { Readable } from 'node:stream';
import type { FastifyRequest } from 'fastify';
import { NoSuchRecord, StorageRefused } from '../errors.ts';
import { withLease } from '../lease/operations.ts';
import { checkConditions } from '../requests/conditions.ts';
import { encodeCursor, readListRequest } from '../requests/selection.ts';
import { LAST_MODIFIED, sendJson, serializeRecord } from '../responses.ts';
import { formatSyncTime } from '../times.ts';
import { FORMATS, Listing } from './listing.ts';
import { parseQuery, type RouteOptions, recordIdParam, targetOf, type UserRequest, type UserRoutes } from './routes.ts';

export function readingRoutes({ store, report }: RouteOptions): UserRoutes {
  const { users } = store;
  const leased = withLease(store);
  return {
    *'GET /storage/:collection/:id'(request, reply, user) {
      // The password history page is no device, so its reads must not make the lease trust its token.
      const source = request.user?.isPasswordHistorySignIn ? users : leased;
      const record = yield* source.record(targetOf(request, user), recordIdParam(request));
      checkConditions(request, record?.modified ?? 0);
      if (record === undefined) throw new NoSuchRecord();
      sendJson(reply, record.modified, serializeRecord(record));
    },
    *'GET /storage/:collection'(request, reply, user) {
      const type = acceptedType(request);
      const query = readListRequest(parseQuery(request));
      const check = (modified: number) => checkConditions(request, modified);
      const list = new Listing({ users, target: targetOf(request, user), query, type, check });
      const first = yield* list.first();
      if (list.mayHaveNextOffset()) {
        // The first page stays in memory meanwhile, so it counts toward the limits.
        user.slot.markWaiting(first.length);
        user.slot.markProcessing();
        const offset = yield* list.findNextOffset();
        if (offset !== undefined) reply.header('x-weave-next-offset', encodeCursor(offset));
      }
      reply.header(LAST_MODIFIED, formatSyncTime(list.lastModified)).type(type);
      // Send the count only for a single page. No client reads it, so counting a longer list is not worth the delay.
      if (list.isDone) {
        // Fastify adds the character set only to strings.
        if (type === 'application/json') reply.type(`${type}; charset=utf-8`);
        return void reply.header('x-weave-records', list.count).send(first);
      }
      const stream = streamList(list, { first, user }).on('error', (error) => {
        // If the headers have not been sent yet, Fastify sends the error response.
        if (!reply.raw.headersSent || user.slot.isReleased()) return;
        report({ request, reason: error.message, error: error instanceof StorageRefused ? undefined : error });
      });
      reply.send(stream);
    },
  };
}

/** Streams the list with backpressure, so that a response buffers only one page however slow the client is. */
function streamList(list: Listing, start: { first: Buffer; readonly user: UserRequest }): Readable {
  const { slot, enqueue } = start.user;
  const push = (bytes: Buffer) => {
    slot.markWaiting(bytes.length);
    if (bytes.length > 0) stream.push(bytes);
    if (list.isDone) stream.push(null);
  };
  const stream = new Readable({
    highWaterMark: 0,
    read: () => {
      slot.markWaiting(0);
      slot.markProcessing();
      const { first } = start;
      start.first = Buffer.alloc(0);
      // The first page can be empty too, and a read that pushes nothing would stall the stream.
      (first.length === 0 ? enqueue(() => list.next()) : Promise.resolve(first))
        .then(push)
        .catch((error) => stream.destroy(error));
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
