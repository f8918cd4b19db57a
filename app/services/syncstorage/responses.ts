/**
 * Builds storage responses. JSON is assembled as text, because JSON.stringify would drop the trailing zeros of
 * timestamps.
 */

import type { FastifyReply } from 'fastify';
import type { StoredRecord } from './ports.ts';
import { formatSyncTime } from './times.ts';

/** The header with the last-modified time of the requested resource. */
export const LAST_MODIFIED = 'x-last-modified';
/** The header with the server's time, which clients use to resolve conflicts. */
export const TIMESTAMP = 'x-weave-timestamp';

/** Sends serialized JSON. Mobile clients fail on any response without `X-Last-Modified`. */
export function sendJson(reply: FastifyReply, lastModified: number, body: string): FastifyReply {
  return reply.header(LAST_MODIFIED, formatSyncTime(lastModified)).type('application/json').send(body);
}

/** Sends the response to a write, using the write's timestamp as the server time too. */
export function sendWriteResult(reply: FastifyReply, time: number, body: string): FastifyReply {
  return sendJson(reply.header(TIMESTAMP, formatSyncTime(time)), time, body);
}

/** Builds a JSON object from already serialized values. */
export function jsonObject(entries: Iterable<readonly [string, string | number]>): string {
  return `{${Array.from(entries, ([name, value]) => `${JSON.stringify(name)}:${value}`).join(',')}}`;
}

export function serializeRecord({ id, modified, sortindex, payload }: StoredRecord): string {
  const sortindexField = sortindex === null ? '' : `,"sortindex":${sortindex}`;
  return `{"id":${JSON.stringify(id)},"modified":${formatSyncTime(modified)},"payload":${JSON.stringify(payload)}${sortindexField}}`;
}
