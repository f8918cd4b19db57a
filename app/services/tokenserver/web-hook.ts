/** The webhook that receives signed account events from an OAuth server. */

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { jwtVerify } from 'jose';
import type { Dispatcher } from 'undici';
import * as z from 'zod';
import type { AssignmentWriter } from '../../dbwriter-protocol/table.ts';
import { rootAndPrefix } from '../../platform/http/path-prefix.ts';
import { rejectDeepJwt, toJwtError } from './proofs/oauth.ts';
import { createPublishedKeys } from './proofs/published-keys.ts';

const DELETED = 'https://schemas.accounts.firefox.com/event/delete-user';
const PASSWORD_CHANGED = 'https://schemas.accounts.firefox.com/event/password-change';

const eventToken = z.object({
  sub: z.string().regex(/^[\w-]{1,64}$/),
  events: z.object({
    [DELETED]: z.object({}).optional(),
    /** ms since the epoch */
    [PASSWORD_CHANGED]: z.object({ changeTime: z.int().positive() }).optional(),
  }),
});

interface WebHookOptions {
  readonly oauthUrl: string;
  /** Fetches the keys. */
  readonly agent?: Dispatcher;
  /** This service's public URL. */
  readonly publicUrl: string;
  /** The URL of the accounts service, which is the issuer of its signed events. */
  readonly issuer: string;
  /** The client id of this service. */
  readonly audience: string;
  readonly usersHost: string;
  readonly writer: Pick<AssignmentWriter, 'applyAccountEvent'>;
}

/**
 * Registers POST /1.0/webhooks/fxa/events. Returns 200 for any authentic Security Event Token, even with an unknown
 * event. @see RFC 8417
 */
export function registerWebHook(app: FastifyInstance, options: WebHookOptions): void {
  const { oauthUrl, publicUrl, issuer, audience, usersHost, writer } = options;
  const keys = createPublishedKeys(oauthUrl, undefined, options.agent).getKey;
  const verifyOptions = { algorithms: ['RS256'], audience, issuer: [issuer, `${issuer}/`] };
  const verifyEventToken = async (authorization: string) => {
    const [, token = ''] = /^bearer\s+(\S+)$/i.exec(authorization) ?? [];
    rejectDeepJwt(token);
    try {
      return eventToken.safeParse((await jwtVerify(token, keys, verifyOptions)).payload);
    } catch (cause) {
      throw toJwtError(cause);
    }
  };
  const apply = async (request: FastifyRequest) => {
    const received = await verifyEventToken(request.headers.authorization ?? '');
    if (!received.success) return {};
    const { sub, events } = received.data;
    const email = `${sub}@${usersHost}`;
    const { changeTime: generation } = events[PASSWORD_CHANGED] ?? {};
    if (events[DELETED] !== undefined) await writer.applyAccountEvent({ kind: 'delete', email });
    else if (generation !== undefined) await writer.applyAccountEvent({ kind: 'password-set', email, generation });
    return {};
  };
  app.register(async (scope) => {
    // The event is in the token. The body is read only to enforce the size limit.
    scope.removeAllContentTypeParsers();
    scope.addContentTypeParser('*', { parseAs: 'buffer' }, (_request, _body, done) => done(null, undefined));
    for (const root of rootAndPrefix(publicUrl)) scope.post(`${root}/1.0/webhooks/fxa/events`, apply);
  });
}
