/** Conditional request headers, which keep concurrent devices from overwriting each other's changes. */

import type { IncomingHttpHeaders } from 'node:http';
import type { FastifyRequest } from 'fastify';
import { badRequest, StorageRefused } from '../errors.ts';
import { parseTime } from '../times.ts';

/**
 * Evaluates `X-If-Modified-Since` and `X-If-Unmodified-Since`.
 * @param lastModified the timestamp of the requested record, collection or store, or 0 if it does not exist
 * @throws StorageRefused 412 if the resource was modified, or 304 for a GET of an unmodified resource
 */
export function checkConditions(
  { headers, method }: Pick<FastifyRequest, 'headers' | 'method'>,
  lastModified: number,
): void {
  const unmodifiedSince = readTime(headers, 'x-if-unmodified-since');
  const modifiedSince = readTime(headers, 'x-if-modified-since');
  if (unmodifiedSince !== undefined && modifiedSince !== undefined)
    throw badRequest('X-If-Modified-Since and X-If-Unmodified-Since are mutually exclusive');
  if (unmodifiedSince !== undefined && lastModified > unmodifiedSince)
    throw new StorageRefused('the resource was modified', { statusCode: 412, lastModified });
  if (method === 'GET' && modifiedSince !== undefined && lastModified <= modifiedSince)
    throw new StorageRefused('the resource was not modified', { statusCode: 304, lastModified });
}

/** Whether the request is meant to update a resource that it has seen, as opposed to creating one. */
export function namesStoredVersion({ headers }: Pick<FastifyRequest, 'headers'>): boolean {
  return (parseTime(String(headers['x-if-unmodified-since'])) ?? 0) > 0;
}

function readTime(headers: IncomingHttpHeaders, name: string): number | undefined {
  const text = headers[name];
  if (text === undefined) return undefined;
  const time = parseTime(String(text));
  if (time === undefined) throw badRequest(`${name}: got "${text}", allowed: seconds since 1970`);
  return time;
}
