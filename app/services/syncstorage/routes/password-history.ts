/** The routes of the password history, and the rule that keeps its tokens and those of devices apart. */

import type { FastifyReply, FastifyRequest } from 'fastify';
import * as z from 'zod';
import { PASSWORD_HISTORY_PATH, type PasswordHistoryPage } from '../../../domain/password-history/api.ts';
import { badRequest, StorageRefused } from '../errors.ts';
import type { Caller, HistoryCaller, HistoryCursor, PasswordHistoryOperations } from '../ports.ts';
import { consumeBodyText } from '../requests/body.ts';
import { parseQuery, type RouteOptions, type UserRoutes } from './routes.ts';

const OFFSET = /^(\d{1,15})-(\d{1,15})$/;
/** Parsing a full-size body of nested arrays would block the event loop, and take about 100 MB. */
const SWITCH_CHARACTERS_MAX = 1000;
const switchSchema = z.strictObject({ isEnabled: z.boolean() });
/** What the page needs in order to decrypt versions, compare them with the saved passwords, and upload them again. */
const ROUTES_FOR_RESTORING = new Set([
  'GET /info/collections',
  'GET /info/configuration',
  'GET /storage/meta/global',
  'GET /storage/meta/syncids',
  'GET /storage/crypto/keys',
  'GET /storage/passwords',
  'GET /storage/passwords/:id',
  'POST /storage/passwords',
]);

interface RouteName {
  readonly method: string;
  /** Relative to the user's endpoint, with its parameters unresolved. */
  readonly path: string;
}

/**
 * A stolen device could decrypt every version, so only the token of a fresh sign-in reaches them.
 * @throws StorageRefused 403
 */
export function checkRouteAllowed(request: FastifyRequest, caller: Caller, { method, path }: RouteName): void {
  if (path === PASSWORD_HISTORY_PATH) {
    if (caller.isPasswordHistorySignIn) return;
    throw forbidden('the password history needs a sign-in of its own');
  }
  if (!caller.isPasswordHistorySignIn) return;
  const { collection = '', id = '' } = request.params as { collection?: string; id?: string };
  // A collection name with an encoded slash matches no route later.
  const route = `${method} ${path.replace(':collection', () => collection)}`;
  if (!ROUTES_FOR_RESTORING.has(route) && !ROUTES_FOR_RESTORING.has(route.replace(':id', () => id)))
    throw forbidden('a token for the password history cannot use this route');
}

export function passwordHistoryRoutes({ store }: RouteOptions): UserRoutes {
  const history = (): PasswordHistoryOperations => {
    if (store.passwordHistory !== undefined) return store.passwordHistory;
    throw new StorageRefused('the password history is off', { statusCode: 404 });
  };
  return {
    *[`GET ${PASSWORD_HISTORY_PATH}`](request, reply, user) {
      const { next, ...page } = yield* history().page(withOwner(user), readOffset(request));
      send(reply, next === undefined ? page : { ...page, nextOffset: next.join('-') });
    },
    *[`DELETE ${PASSWORD_HISTORY_PATH}`](_request, reply, user) {
      yield* history().erase(withOwner(user));
      send(reply, {});
    },
    *[`PUT ${PASSWORD_HISTORY_PATH}`](request, reply, user) {
      yield* history().setEnabled(withOwner(user), readSwitch(request));
      send(reply, {});
    },
  };
}

function send(reply: FastifyReply, body: PasswordHistoryPage | Record<string, never>): void {
  reply.header('cache-control', 'no-store').type('application/json').send(JSON.stringify(body));
}

function withOwner({ uid, validAt, owner, keyId }: Caller): HistoryCaller {
  if (owner === undefined) throw forbidden('the token names no account');
  return { uid, validAt, owner, keyId };
}

function readOffset(request: FastifyRequest): HistoryCursor | undefined {
  const offset = parseQuery(request).get('offset');
  if (offset === null || offset === '') return undefined;
  const [, replacedAt, row] = OFFSET.exec(offset) ?? [];
  if (row === undefined) throw badRequest(`offset: got "${offset.slice(0, 100)}", allowed: a page's nextOffset`);
  return [Number(replacedAt), Number(row)];
}

function readSwitch({ body }: FastifyRequest): boolean {
  const text = consumeBodyText(body);
  try {
    if (text.length <= SWITCH_CHARACTERS_MAX) return switchSchema.parse(JSON.parse(text)).isEnabled;
  } catch {
    // Reported below.
  }
  throw badRequest('the body must be {"isEnabled":true} or {"isEnabled":false}');
}

function forbidden(message: string): StorageRefused {
  return new StorageRefused(message, { statusCode: 403 });
}
