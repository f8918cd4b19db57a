/** Generates the accounts API's OpenAPI document from the routes' validation schemas. */

import * as z from 'zod';
import { SERVICE_ERRORS, type ServiceErrorCode } from '../../domain/accounts/service-errors.ts';
import type { Route, RouteAuthentication } from './route.ts';

type Json = Readonly<Record<string, unknown>>;

const COMMON_ERRORS: readonly ServiceErrorCode[] = ['MALFORMED_REQUEST', 'SERVICE_UNAVAILABLE', 'UNSPECIFIED'];
const INPUT_ERRORS: readonly ServiceErrorCode[] = ['INVALID_PARAMETER', 'MISSING_PARAMETER'];
const BODY_ERRORS: readonly ServiceErrorCode[] = ['INVALID_JSON', 'REQUEST_TOO_LARGE', 'UNSUPPORTED_MEDIA_TYPE'];
const HAWK_ERRORS: readonly ServiceErrorCode[] = [
  'INVALID_SIGNATURE',
  'INVALID_TOKEN',
  'MISSING_AUTHENTICATION',
  'INVALID_TIMESTAMP',
  'INVALID_NONCE',
  'BAD_HAWK_HEADER',
];
const ACCESS_TOKEN_ERRORS: readonly ServiceErrorCode[] = ['INVALID_TOKEN'];
const PAYLOAD_HASH_ERRORS: readonly ServiceErrorCode[] = ['MISSING_PAYLOAD_AUTHENTICATION', 'INVALID_PAYLOAD_HASH'];

/**
 * Lists every error that a route can return: its declared errors plus the generic ones for its input and
 * authentication.
 */
export function listRouteErrors({
  errors,
  authentication,
  signedPayload,
  body,
  query,
  method,
}: Route): readonly ServiceErrorCode[] {
  return [
    ...errors,
    ...(body === undefined && query === undefined ? [] : INPUT_ERRORS),
    ...(method === 'POST' ? BODY_ERRORS : []),
    ...authenticationErrors(authentication),
    ...(signedPayload ? PAYLOAD_HASH_ERRORS : []),
    ...COMMON_ERRORS,
  ];
}

function authenticationErrors(authentication: RouteAuthentication): readonly ServiceErrorCode[] {
  if (authentication === 'none') return [];
  if (/session.*Token/i.test(authentication))
    return [...HAWK_ERRORS, 'SECOND_FACTOR_REQUIRED', 'NOT_ALLOWED_FOR_SESSION'];
  if (/pending/i.test(authentication)) return [...HAWK_ERRORS, 'NOT_ALLOWED_FOR_SESSION'];
  return authentication === 'accessToken' ? ACCESS_TOKEN_ERRORS : HAWK_ERRORS;
}

/** The OpenAPI document of a set of routes. @see OpenAPI 3.1 */
export function openApiDocument(routes: readonly Route[]): Json {
  const paths: Record<string, Record<string, Json>> = {};
  for (const route of routes)
    paths[route.path] = { ...paths[route.path], [route.method.toLowerCase()]: operation(route) };
  return {
    openapi: '3.1.0',
    info: {
      title: 'Accounts API',
      version: 'v1',
      description:
        'Sign-up, login, keys, devices and BrowserID certificates. Times in responses are in seconds unless a field states otherwise.',
      license: { name: 'MPL-2.0', identifier: 'MPL-2.0' },
    },
    paths: Object.fromEntries(Object.entries(paths).sort(([left], [right]) => (left < right ? -1 : 1))),
    components: {
      securitySchemes: SECURITY_SCHEMES,
      schemas: { Error: errorSchema() },
    },
  };
}

function operation(route: Route): Json {
  const { summary, authentication, signedPayload, body, query, response } = route;
  return {
    summary,
    ...(authentication === 'none' ? {} : { security: securityRequirements(authentication), 'x-token': authentication }),
    ...(signedPayload ? { 'x-signed-payload': true } : {}),
    ...(query === undefined ? {} : { parameters: queryParameters(query) }),
    ...(body === undefined ? {} : { requestBody: { required: true, content: jsonContent(jsonSchema(body, 'input')) } }),
    responses: {
      200: { description: 'Success.', content: jsonContent(jsonSchema(response, 'output')) },
      ...errorResponses(route),
    },
  };
}

const SECURITY_SCHEMES = {
  hawk: {
    type: 'http',
    scheme: 'hawk',
    description:
      'Hawk with SHA-256. The id is the first 32 bytes derived from the token, in hex, and the key is the next 32. Sign with the host and port of the public URL.',
  },
  tokenId: {
    type: 'http',
    scheme: 'bearer',
    bearerFormat: 'PREFIX_ID',
    description:
      'The Hawk id without a signature, prefixed by token kind: fxs (session), fxk (key fetch), fxpc (password change), fxpf (password forgot) or fxar (account reset). Rejected if the service enforces strict Hawk.',
  },
  refreshToken: {
    type: 'http',
    scheme: 'bearer',
    bearerFormat: 'hex',
    description: 'A refresh token for Firefox Sync.',
  },
  accessToken: { type: 'http', scheme: 'bearer', bearerFormat: 'JWT' },
} as const;

function securityRequirements(authentication: RouteAuthentication): readonly Json[] {
  const anyOf = (...names: readonly (keyof typeof SECURITY_SCHEMES)[]) => names.map((name) => ({ [name]: [] }));
  switch (authentication) {
    case 'accessToken':
      return anyOf('accessToken');
    case 'sessionOrAccessToken':
      return anyOf('hawk', 'tokenId', 'accessToken');
    case 'sessionOrRefreshToken':
      return anyOf('hawk', 'tokenId', 'refreshToken');
    case 'optionalSessionToken':
      return [...anyOf('hawk', 'tokenId'), {}];
    default:
      return anyOf('hawk', 'tokenId');
  }
}

function queryParameters(query: z.ZodType): readonly Json[] {
  const { properties = {}, required = [] } = jsonSchema(query, 'input') as {
    properties?: Record<string, Json>;
    required?: string[];
  };
  return Object.entries(properties).map(([name, schema]) => ({
    name,
    in: 'query',
    required: required.includes(name),
    schema,
  }));
}

function errorResponses(route: Route): Json {
  const byStatus = new Map<number, string[]>();
  for (const code of listRouteErrors(route)) {
    const { statusCode, errno, message } = SERVICE_ERRORS[code];
    byStatus.getOrInsert(statusCode, []).push(`${errno} ${message}`);
  }
  const content = jsonContent({ $ref: '#/components/schemas/Error' });
  return Object.fromEntries(
    [...byStatus].map(([status, lines]) => [status, { description: [...new Set(lines)].join('; '), content }]),
  );
}

function jsonContent(schema: Json): Json {
  return { 'application/json': { schema } };
}

function jsonSchema(schema: z.ZodType, io: 'input' | 'output'): Json {
  const {
    $schema: _dialect,
    additionalProperties: _closed,
    ...rest
  } = z.toJSONSchema(schema, { io, unrepresentable: 'any' });
  return rest;
}

function errorSchema(): Json {
  return {
    type: 'object',
    required: ['code', 'errno', 'error', 'message', 'info'],
    properties: {
      code: { type: 'integer', description: 'The HTTP status.' },
      errno: {
        type: 'integer',
        enum: [...new Set(Object.values(SERVICE_ERRORS).map(({ errno }) => errno))].sort((left, right) => left - right),
      },
      error: { type: 'string' },
      message: { type: 'string' },
      info: { type: 'string' },
      email: { type: 'string', description: 'The stored spelling of the email address, if relevant.' },
      retryAfter: { type: 'integer', description: 'Seconds to wait. Also sent as the Retry-After header.' },
      serverTime: { type: 'integer', description: 'Seconds since the epoch.' },
      tries: { type: 'integer' },
      ttl: { type: 'integer' },
      param: { type: 'string' },
      validation: { type: 'object' },
      deviceId: { type: 'string' },
    },
  };
}
