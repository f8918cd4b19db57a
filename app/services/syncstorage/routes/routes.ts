/** Types and parameter parsers shared by the storage routes. */

import type { FastifyReply, FastifyRequest } from 'fastify';
import { StorageRefused } from '../errors.ts';
import type { ReportFailure } from '../failure-log.ts';
import type { Slot } from '../in-flight.ts';
import type { Caller, RecordStore, Target, Task } from '../ports.ts';
import { isRecordId } from '../requests/selection.ts';

export interface RouteOptions {
  readonly store: RecordStore;
  readonly report: ReportFailure;
}

/** A request that has passed authentication and admission control. `slot` tracks its share of the in-flight limits. */
export interface UserRequest extends Caller {
  readonly slot: Slot;
  /** Schedules more work on the user's queue, such as the next page of a streamed response. */
  enqueue<Result>(work: () => Task<Result>): Promise<Result>;
}

/**
 * Route handlers, keyed by method and path relative to the user's endpoint. A handler runs only for the authenticated
 * user, and each user's requests are serialized.
 */
export type UserRoutes = Readonly<
  Record<string, (request: FastifyRequest, reply: FastifyReply, user: UserRequest) => Task>
>;

const COLLECTION = /^[\w.-]{1,32}$/;

/** @throws StorageRefused 404 for an invalid collection name */
export function targetOf({ params }: FastifyRequest, caller: Caller): Target {
  const { uid, validAt, owner, keyId, tokenId, sessionId } = caller;
  const { collection = '' } = params as { collection?: string };
  if (!COLLECTION.test(collection)) throw new StorageRefused('no such collection', { statusCode: 404 });
  return { uid, validAt, owner, keyId, tokenId, sessionId, collection };
}

/** @throws StorageRefused 404 for an invalid record id */
export function recordIdParam({ params }: FastifyRequest): string {
  const { id = '' } = params as { id?: string };
  if (!isRecordId(id)) throw new StorageRefused('the path has an invalid record id', { statusCode: 404 });
  return id;
}

export function parseQuery({ raw: { url = '' } }: FastifyRequest): URLSearchParams {
  const start = url.indexOf('?');
  return new URLSearchParams(start < 0 ? '' : url.slice(start));
}
