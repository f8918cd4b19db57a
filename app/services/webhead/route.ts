/**
 * Declarative route definitions for the accounts API. Validation, handler types and the OpenAPI document all derive
 * from a route's schemas.
 */

import { hash as digest } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import * as z from 'zod';
import type { HawkProof, RequestContext } from '../../dbwriter-protocol/values.ts';
import { isServiceError, type ServiceErrorCode, serviceError } from '../../domain/accounts/service-errors.ts';
import { mayUseRoute } from '../../domain/accounts/short-lived-session.ts';
import type { TokenKind } from '../../domain/accounts/tokens.ts';
import { parseHawkHeader } from '../../platform/hawk/header.ts';
import { verifyHawkPayload } from '../../platform/hawk/mac.ts';
import type { Log } from '../../platform/log/log.ts';
import { accountLog, limitedLog } from '../../platform/log/log-limit.ts';
import type { LiveToken, SignInRecord } from '../../storage/live-tokens.ts';
import type { SessionRecord } from '../../storage/records.ts';
import { type OneTimeToken, shortLivedReason } from '../../storage/token-codec.ts';
import { type AccessTokens, type GrantedAccess, hasAccessToken } from './access-tokens.ts';
import { requestContext } from './request-context.ts';
import type { Authenticated, TokenAuthentication } from './token-authentication.ts';

/**
 * `sessionOrRefreshToken`: a session, or the refresh token of a browser that has no session.
 * `sessionOrPending` and `pendingOrSession`: a session, or a pending session, which waits for the second factor. Both
 * accept the same tokens. The first word names the kind that is looked up first, which saves reads in the usual case.
 */
export type RouteAuthentication =
  | 'none'
  | 'optionalSessionToken'
  | 'sessionOrRefreshToken'
  | 'sessionOrAccessToken'
  | 'sessionOrPending'
  | 'pendingOrSession'
  | 'accessToken'
  | TokenKind;

interface AuthResults {
  readonly none: undefined;
  readonly sessionToken: LiveToken<SessionRecord>;
  readonly optionalSessionToken: LiveToken<SessionRecord> | undefined;
  readonly sessionOrRefreshToken: LiveToken<SessionRecord>;
  readonly sessionOrAccessToken: LiveToken<SessionRecord> | GrantedAccess;
  readonly sessionOrPending: LiveToken<SignInRecord>;
  readonly pendingOrSession: LiveToken<SignInRecord>;
  readonly accessToken: GrantedAccess;
  readonly keyFetchToken: LiveToken<OneTimeToken<'keyFetchToken'>>;
  readonly passwordChangeToken: LiveToken<OneTimeToken<'passwordChangeToken'>>;
  readonly passwordForgotToken: LiveToken<OneTimeToken<'passwordForgotToken'>>;
  readonly accountResetToken: LiveToken<OneTimeToken<'accountResetToken'>>;
}

interface RouteRequest<Body, Query, Authentication extends RouteAuthentication> {
  readonly body: Body;
  readonly query: Query;
  /** The request's authenticated token and its account. */
  readonly auth: AuthResults[Authentication];
  /**
   * The client's credential. It is forwarded with each write, so that the dbwriter service can verify it independently.
   */
  readonly proof: HawkProof;
  readonly context: RequestContext;
  readonly headers: IncomingHttpHeaders;
  /** Sets a header of the response. */
  setHeader(name: string, value: string): void;
  /**
   * Verifies the Hawk payload hash, for routes that need it only in some cases. @throws ServiceError if a signed
   * request's hash is missing or wrong
   */
  checkPayload(): void;
  /** Returns a signal that aborts if the client disconnects early, so that expensive work can be skipped. */
  disconnectSignal(): AbortSignal;
}

interface RouteDefinition<
  Body extends z.ZodType,
  Query extends z.ZodType,
  Authentication extends RouteAuthentication,
  ResponseSchema extends z.ZodType,
> {
  readonly method: 'GET' | 'POST';
  /** Relative to the public URL. */
  readonly path: string;
  readonly summary: string;
  readonly authentication: Authentication;
  /** Requires a valid payload hash on Hawk-signed requests. */
  readonly signedPayload?: boolean;
  /** With `optionalSessionToken`, treats an invalid token as absent. */
  readonly ignoresInvalidToken?: boolean;
  /** Also accepts form-encoded bodies, as OAuth requires. */
  readonly takesForms?: boolean;
  /** Overrides the default body size limit. */
  readonly bodyBytesMax?: number;
  /** Sets an ETag and returns 304 if it matches If-None-Match. */
  readonly hasEntityTag?: boolean;
  readonly body?: Body;
  readonly query?: Query;
  readonly response: ResponseSchema;
  /** Route-specific errors, in addition to the generic ones. */
  readonly errors: readonly ServiceErrorCode[];
  handle(request: RouteRequest<z.infer<Body>, z.infer<Query>, Authentication>): Promise<z.input<ResponseSchema>>;
}

/** A route with its type parameters erased. */
export interface Route {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly summary: string;
  readonly authentication: RouteAuthentication;
  readonly signedPayload: boolean;
  readonly takesForms: boolean;
  readonly body: z.ZodType | undefined;
  readonly query: z.ZodType | undefined;
  readonly response: z.ZodType;
  readonly errors: readonly ServiceErrorCode[];
  register(app: FastifyInstance, deps: RouteDeps): void;
}

interface RouteDeps {
  readonly tokens: TokenAuthentication;
  readonly accessTokens: AccessTokens;
  /** The path of the public URL, without a trailing slash. */
  readonly pathPrefix: string;
  readonly clientAddressDepth: number;
  readonly log: Log;
}

/** The `proof` of a request that has no credential to forward. Dbwriters reject any command that carries it. */
const NO_PROOF: HawkProof = { authorization: '', method: 'GET', path: '' };

/**
 * Routes whose successful requests are always logged, even without a Hawk or bearer token, because success proves a
 * credential or creates an account. Operators detect a compromised webhead by comparing the number of logged signing
 * requests with the number of signatures that the keysigners made, so no such log line may be dropped.
 */
const ALWAYS_LOGGED_PATHS = [
  '/v1/account/create',
  '/v1/account/login',
  '/v1/certificate/sign',
  '/v1/oauth/token',
  '/v1/token',
];

declare module 'fastify' {
  interface FastifyRequest {
    /** The authenticated token and its account. The type depends on the route: see `AuthResults`. */
    auth?: unknown;
    /** The credential to forward to dbwriters. */
    proof?: HawkProof;
    /** The client's IP address, User-Agent and Accept-Language, cached during authentication. */
    requestContext?: RequestContext;
  }
}

/** Defines a route whose handler receives validated input. */
export function defineRoute<
  ResponseSchema extends z.ZodType,
  Authentication extends RouteAuthentication,
  Body extends z.ZodType = z.ZodUndefined,
  Query extends z.ZodType = z.ZodUndefined,
>(definition: RouteDefinition<Body, Query, Authentication, ResponseSchema>): Route {
  const { method, path, signedPayload = false, takesForms = false, body, query } = definition;
  return {
    ...definition,
    signedPayload,
    takesForms,
    body,
    query,
    register: (app, deps) => {
      const authenticate = authenticator(definition, deps);
      const url = deps.pathPrefix + path;
      app.route({
        method,
        url,
        config: { ignoresBody: body === undefined, takesForms },
        ...(definition.bodyBytesMax === undefined ? {} : { bodyLimit: definition.bodyBytesMax }),
        ...(authenticate === undefined ? {} : { onRequest: authenticate }),
        ...(method === 'POST' ? { onResponse: postRequestLogger(path, deps) } : {}),
        handler: (request, reply) => {
          if (signedPayload) checkPayload(request, deps.tokens);
          else checkOptionalPayloadHash(request);
          const response = definition.handle({
            body: parseInput(body, request.body ?? {}, 'payload'),
            query: parseInput(query, request.query, 'query'),
            auth: request.auth as AuthResults[Authentication],
            proof: request.proof ?? NO_PROOF,
            context: request.requestContext ?? requestContext(request, deps.clientAddressDepth),
            headers: request.headers,
            setHeader: (name, value) => void reply.header(name, value),
            checkPayload: () => checkPayload(request, deps.tokens),
            disconnectSignal: () => disconnectSignal(reply),
          });
          return definition.hasEntityTag === true
            ? response.then((responseBody) => withEtag(responseBody, { request, reply }))
            : response;
        },
      });
    },
  };
}

/** @see RFC 9110, 13.1.2 */
function withEtag(responseBody: unknown, { request, reply }: { request: FastifyRequest; reply: FastifyReply }) {
  const tag = `"${digest('sha256', JSON.stringify(responseBody), 'base64url')}"`;
  reply.header('etag', tag);
  const clientTags = request.headers['if-none-match']?.split(',').map((entry) => entry.trim().replace(/^W\//, ''));
  return clientTags?.includes(tag) === true ? reply.code(304).send() : responseBody;
}

/**
 * Logs each POST. GETs are not logged here, because they are mostly polling. The log has the route rather than the URL,
 * which may contain a secret code. Logging is rate-limited, because anyone could otherwise flood the log.
 */
function postRequestLogger(path: string, { pathPrefix, log }: RouteDeps) {
  const route = pathPrefix + path;
  const logsEverySuccess = ALWAYS_LOGGED_PATHS.includes(path);
  const logFor = ({ auth, errno }: FastifyRequest, statusCode: number): Log => {
    if (logsEverySuccess && statusCode === 200) return log;
    const uid = (auth as AuthResults[RouteAuthentication])?.account.uid;
    if (uid === undefined) return limitedLog(log, `${route} ${statusCode} ${errno}`);
    return accountLog(log, uid, `request: ${route} ${statusCode}`);
  };
  return (request: FastifyRequest, reply: FastifyReply, done: () => void) => {
    const { statusCode, elapsedTime } = reply;
    const { errno } = request;
    logFor(request, statusCode).info({ route, statusCode, errno, ms: Math.round(elapsedTime) }, 'request');
    done();
  };
}

function authenticator(
  {
    path,
    authentication,
    ignoresInvalidToken = false,
  }: { path: string; authentication: RouteAuthentication; ignoresInvalidToken?: boolean },
  { tokens, accessTokens, clientAddressDepth }: RouteDeps,
) {
  if (authentication === 'none') return undefined;
  return async (request: FastifyRequest) => {
    const { headers, method, url } = request;
    const { authorization } = headers;
    request.requestContext = requestContext(request, clientAddressDepth);
    const authRequest = { authorization, method, url, clientAddress: request.requestContext.clientAddress };
    const attach = ({ live, proof }: Authenticated<SessionRecord | OneTimeToken>) => {
      const reason = shortLivedReason(live.token);
      if (reason !== undefined && !mayUseRoute(reason, path)) throw serviceError('NOT_ALLOWED_FOR_SESSION');
      request.auth = live;
      request.proof = proof;
    };
    switch (authentication) {
      case 'optionalSessionToken':
        if (authorization !== undefined)
          await tokens.session(authRequest).then(attach, (error: unknown) => {
            if (!(ignoresInvalidToken && isServiceError(error))) throw error;
          });
        return;
      case 'sessionToken':
        attach(await tokens.session(authRequest));
        return;
      case 'sessionOrPending':
        attach(await tokens.signIn(authRequest, { expectsPending: false, isSignOut: path === '/v1/session/destroy' }));
        return;
      case 'pendingOrSession':
        attach(await tokens.signIn(authRequest, { expectsPending: true }));
        return;
      case 'sessionOrRefreshToken':
        attach(await tokens.sessionOrRefreshToken(authRequest));
        return;
      case 'sessionOrAccessToken':
        if (hasAccessToken(authorization)) request.auth = await accessTokens.authenticateRequest(authRequest);
        else attach(await tokens.session(authRequest));
        return;
      case 'accessToken':
        request.auth = await accessTokens.authenticateRequest(authRequest);
        return;
      default:
        attach(await tokens.oneTimeToken(authentication, authRequest));
    }
  };
}

function disconnectSignal({ raw }: FastifyReply): AbortSignal {
  const controller = new AbortController();
  raw.once('close', () => {
    if (!raw.writableFinished) controller.abort();
  });
  return controller.signal;
}

const EMPTY = Buffer.alloc(0);

function checkPayload(request: FastifyRequest, tokens: TokenAuthentication): void {
  const { authorization, 'content-type': contentType = '' } = request.headers;
  tokens.verifyPayloadHash({ authorization }, { contentType, body: request.rawBody ?? EMPTY });
}

/**
 * Verifies the Hawk payload hash of an authenticated request that has both a hash and a body.
 * A missing hash is accepted, because old clients send none. A hash without a body is also accepted, because
 * fxa-js-client sends a hash with every request.
 */
function checkOptionalPayloadHash({ proof, rawBody: body, headers }: FastifyRequest): void {
  if (proof === undefined || body === undefined || body.length === 0) return;
  const hash = parseHawkHeader(headers.authorization ?? '')?.hash;
  if (hash && !verifyHawkPayload(hash, { contentType: headers['content-type'] ?? '', body }))
    throw serviceError('INVALID_PAYLOAD_HASH');
}

/** @throws ServiceError with errno 108 for the first missing field, otherwise 107 for an invalid one. */
function parseInput<Schema extends z.ZodType>(
  schema: Schema | undefined,
  value: unknown,
  source: 'payload' | 'query',
): z.infer<Schema> {
  if (schema === undefined) return undefined as z.infer<Schema>;
  const parsed = schema.safeParse(value);
  if (parsed.success) return parsed.data;
  throw inputError(parsed.error.issues, value, source);
}

function inputError(issues: readonly z.core.$ZodIssue[], value: unknown, source: 'payload' | 'query') {
  const missing = issues.find(
    (issue) => issue.path.length > 0 && issue.code !== 'unrecognized_keys' && valueAt(value, issue.path) === undefined,
  );
  if (missing !== undefined) return missingParameter(missing.path.join('.'));
  const [unknownField] = issues.flatMap(unknownFieldNames);
  const firstInvalidField = issues[0]?.path.join('.') || 'value';
  const keys = [unknownField ?? firstInvalidField];
  return serviceError('INVALID_PARAMETER', { extras: { validation: { source, keys } } });
}

/** Names the fields that a strict object schema does not know, for example `publicKey.foo`. */
function unknownFieldNames(issue: z.core.$ZodIssue): string[] {
  if (issue.code !== 'unrecognized_keys') return [];
  return issue.keys.map((key) => [...issue.path, key].join('.'));
}

function valueAt(value: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>(
    (inner, key) =>
      typeof inner === 'object' && inner !== null && Object.hasOwn(inner, key) ? Reflect.get(inner, key) : undefined,
    value,
  );
}

/** Creates the error for a missing field. */
export function missingParameter(param: string) {
  return serviceError('MISSING_PARAMETER', {
    message: `Missing parameter in request body: ${param}`,
    extras: { param },
  });
}

/** Creates the error for an invalid field. */
export function invalidParameter(key: string) {
  return serviceError('INVALID_PARAMETER', { extras: { validation: { source: 'payload', keys: [key] } } });
}

/** The schema of an empty response. */
export const emptyResponse = z.object({});
