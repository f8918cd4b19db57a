/** Generates the token server's OpenAPI document from its response schema and error table. */

import * as z from 'zod';
import { TOKEN_ERRORS } from './token-errors.ts';
import { tokenResponse } from './token-response.ts';

type Json = Readonly<Record<string, unknown>>;

/** Errors that any path can return. */
const GENERIC_ERRORS = ['NOT_FOUND', 'MALFORMED_REQUEST'];

/** @see OpenAPI 3.1 */
export function tokenServerDocument(): Json {
  return {
    openapi: '3.1.0',
    info: {
      title: 'Token server API',
      version: '1.0',
      description: "Returns the URL of the storage node that holds a user's data, and a signed token for that node.",
      license: { name: 'MPL-2.0', identifier: 'MPL-2.0' },
    },
    paths: {
      '/': {
        get: {
          summary: 'Lists the supported services and trusted issuers.',
          responses: { 200: { description: 'Success.' } },
        },
      },
      '/1.0/{application}/{version}': { get: tokenOperation() },
    },
    components: {
      securitySchemes: {
        browserid: {
          type: 'http',
          scheme: 'browserid',
          description:
            "A certificate from the accounts service and an assertion for this service's origin, joined by ~.",
        },
        bearer: { type: 'http', scheme: 'bearer', bearerFormat: 'JWT' },
      },
      schemas: { Error: errorSchema() },
    },
  };
}

function tokenOperation(): Json {
  const header = (name: string, description: string) => ({
    name,
    in: 'header',
    required: false,
    description,
    schema: { type: 'string' },
  });
  const pathParameter = (name: string, example: string) => ({
    name,
    in: 'path',
    required: true,
    example,
    schema: { type: 'string' },
  });
  const { $schema: _dialect, ...responseSchema } = z.toJSONSchema(tokenResponse, { io: 'output' });
  return {
    summary: "Issues a token for the user's storage node.",
    security: [{ browserid: [] }, { bearer: [] }],
    parameters: [
      pathParameter('application', 'sync'),
      pathParameter('version', '1.5'),
      header('X-Client-State', "For BrowserID: the first 16 bytes of the encryption key's hash, in hex."),
      header(
        'X-KeyID',
        "For bearer tokens: the encryption key's creation time in ms, a dash, and the first 16 bytes of its hash in base64url.",
      ),
      {
        name: 'duration',
        in: 'query',
        required: false,
        description: 'The requested token lifetime in seconds, if shorter than the default.',
        schema: { type: 'integer' },
      },
    ],
    responses: {
      200: { description: 'Success.', content: { 'application/json': { schema: responseSchema } } },
      ...errorResponses(),
    },
  };
}

function errorResponses(): Json {
  const definitions = Object.entries(TOKEN_ERRORS).filter(([code]) => !GENERIC_ERRORS.includes(code));
  const byStatus = Map.groupBy(definitions, ([, { statusCode }]) => statusCode);
  const content = { 'application/json': { schema: { $ref: '#/components/schemas/Error' } } };
  return Object.fromEntries(
    [...byStatus].map(([status, statusErrors]) => {
      const lines = statusErrors.map(([, { status: statusName, description }]) => `${statusName}: ${description}`);
      return [status, { description: [...new Set(lines)].join('; '), content }];
    }),
  );
}

function errorSchema(): Json {
  const definitions = Object.values(TOKEN_ERRORS);
  return {
    type: 'object',
    required: ['status', 'errors'],
    properties: {
      status: { type: 'string', enum: [...new Set(definitions.map(({ status }) => status))].sort() },
      errors: {
        type: 'array',
        items: {
          type: 'object',
          required: ['location', 'name', 'description'],
          properties: {
            location: { type: 'string', enum: [...new Set(definitions.map(({ location }) => location))].sort() },
            name: { type: 'string' },
            description: { type: 'string' },
          },
        },
      },
    },
  };
}
