/** Tracks the current request's id, which is added to every log line and propagated to downstream services. */

import { AsyncLocalStorage } from 'node:async_hooks';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { createIdSource } from '../log/unique-ids.ts';

/** The header for internal calls. A batched call carries several comma-separated ids. */
export const REQUEST_ID_HEADER = 'x-request-id';

/** The accepted id format. Generated ids are shorter than this limit. */
const REQUEST_ID = /^[\w-]{1,64}$/;

interface RequestScope {
  requestId: string;
}

declare module 'fastify' {
  interface FastifyRequest {
    // The request's AsyncLocalStorage context, which holds its id.
    cause?: RequestScope;
  }
}

const scopes = new AsyncLocalStorage<RequestScope>();
const nextId = createIdSource();

/** @returns undefined outside of a request. */
export function currentRequestId(): string | undefined {
  return scopes.getStore()?.requestId;
}

/** Runs work, possibly deferred, in the context of a request id. Without an id, the current context is kept. */
export function withRequestId<Result>(requestId: string | undefined, work: () => Result): Result {
  return requestId === undefined ? work() : scopes.run({ requestId }, work);
}

/**
 * Starts long-lived work outside the current request's context, so that its log lines do not carry that request's id.
 */
export function outsideRequests<Result>(begin: () => Result): Result {
  return scopes.exit(begin);
}

/**
 * Assigns each request a new id. Client-supplied ids are ignored, because they could make several requests look like
 * one.
 */
export function assignRequestIds(app: FastifyInstance): void {
  const enterScope = (request: FastifyRequest, done: () => void) => {
    request.cause ??= { requestId: nextId() };
    // `scopes.run` copies the async context, so avoid that cost if the request's context is already current.
    if (scopes.getStore() === request.cause) done();
    else scopes.run(request.cause, done);
  };
  app.decorateRequest('cause', undefined);
  app.addHook('onRequest', (request, _reply, done) => enterScope(request, done));
  // Fastify keeps the context across body parsing, but Node may emit `finish` in the connection's context.
  app.addHook('onResponse', (request, _reply, done) => enterScope(request, done));
}

/** Adopts the id sent by another service. Call this only after verifying the signature. */
export function adoptRequestId({ cause, headers }: FastifyRequest): void {
  const header = headers[REQUEST_ID_HEADER];
  if (cause !== undefined && typeof header === 'string' && REQUEST_ID.test(header)) cause.requestId = header;
}

/** Returns the request ids of a batched call in order. An entry is undefined if its id is missing or invalid. */
export function batchedRequestIds({ headers }: FastifyRequest): readonly (string | undefined)[] {
  const header = headers[REQUEST_ID_HEADER];
  if (typeof header !== 'string') return [];
  return header.split(',').map((id) => (REQUEST_ID.test(id) ? id : undefined));
}
