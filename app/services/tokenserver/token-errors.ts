/** The table of token server errors. Clients match these strings, so never change them. */

import type { Refusal } from '../../domain/assignments/decide-user.ts';

interface TokenErrorDefinition {
  readonly statusCode: number;
  readonly status: string;
  readonly location: 'body' | 'header' | 'url' | 'internal';
  readonly name: string;
  readonly description: string;
}

const unauthorized = { statusCode: 401, location: 'body', name: '', description: 'Unauthorized' } as const;
const badClientState = {
  statusCode: 401,
  status: 'invalid-client-state',
  location: 'header',
  name: 'X-Client-State',
} as const;
const serverError = { status: 'internal-error', location: 'internal', name: '', description: 'Server error' } as const;

export const TOKEN_ERRORS = {
  UNAUTHORIZED: { ...unauthorized, status: 'error' },
  UNSUPPORTED_SCHEME: { ...unauthorized, status: 'error', description: 'Unsupported' },
  MALFORMED_CLIENT_STATE: {
    statusCode: 400,
    status: 'error',
    location: 'header',
    name: 'X-Client-State',
    description: 'Invalid client state value',
  },
  UNKNOWN_APPLICATION: {
    statusCode: 404,
    status: 'error',
    location: 'url',
    name: 'application',
    description: 'Unsupported application',
  },
  UNKNOWN_VERSION: {
    statusCode: 404,
    status: 'error',
    location: 'url',
    name: 'version',
    description: 'Unsupported application version',
  },
  NO_ENDPOINT: {
    statusCode: 503,
    status: 'error',
    location: 'body',
    name: '',
    description: 'The api_endpoint pattern is not known',
  },
  INVALID_CREDENTIALS: { ...unauthorized, status: 'invalid-credentials' },
  INVALID_TIMESTAMP: { ...unauthorized, status: 'invalid-timestamp' },
  ISSUER_UNAVAILABLE: {
    statusCode: 503,
    status: 'error',
    location: 'body',
    name: '',
    description: 'Resource is not available',
  },
  INVALID_GENERATION: { ...unauthorized, status: 'invalid-generation' },
  MALFORMED_KEYS_CHANGED_AT: {
    ...unauthorized,
    status: 'invalid-credentials',
    description: 'invalid keysChangedAt',
  },
  INVALID_KEYS_CHANGED_AT: { ...unauthorized, status: 'invalid-keysChangedAt' },
  EMPTY_CLIENT_STATE: { ...badClientState, description: 'Unacceptable client-state value empty string' },
  STALE_CLIENT_STATE: { ...badClientState, description: 'Unacceptable client-state value stale value' },
  CLIENT_STATE_WITHOUT_GENERATION: {
    ...badClientState,
    description: 'Unacceptable client-state value new value with no generation change',
  },
  CLIENT_STATE_WITHOUT_KEYS: {
    ...badClientState,
    description: 'Unacceptable client-state value new value with no keys_changed_at change',
  },
  OTHER_CLIENT_STATE: { ...unauthorized, status: 'invalid-client-state' },
  MISSING_KEY_ID: {
    ...unauthorized,
    status: 'invalid-key-id',
    location: 'header',
    description: 'Missing X-KeyID header',
  },
  NEW_USERS_DISABLED: { ...unauthorized, status: 'new-users-disabled' },
  /** Only for a token from a password history session. */
  NO_SYNC_DATA: {
    statusCode: 409,
    status: 'no-sync-data',
    location: 'header',
    name: 'X-KeyID',
    description: 'No device has synced with this key, so there is no password history',
  },
  CONDITIONS_NOT_ACCEPTED: {
    statusCode: 403,
    status: 'error',
    location: 'header',
    name: 'X-Conditions-Accepted',
    description: 'Need to accept conditions',
  },
  MALFORMED_REQUEST: {
    statusCode: 400,
    status: 'error',
    location: 'url',
    name: '',
    description: 'Malformed request',
  },
  NOT_FOUND: { statusCode: 404, status: 'error', location: 'url', name: '', description: 'Not Found' },
  METHOD_NOT_ALLOWED: {
    statusCode: 405,
    status: 'error',
    location: 'url',
    name: '',
    description: 'Method Not Allowed',
  },
  /** No node has capacity for a new user. */
  NO_CAPACITY: { ...serverError, statusCode: 503 },
  UNAVAILABLE: { ...serverError, statusCode: 503 },
  INTERNAL: { ...serverError, statusCode: 500 },
} as const satisfies Readonly<Record<string, TokenErrorDefinition>>;

export type TokenErrorCode = keyof typeof TOKEN_ERRORS;

export class TokenRefused extends Error {
  override readonly name = 'TokenRefused';
  readonly code: TokenErrorCode;
  /** Overrides for the table's fields, for responses that echo part of the request. */
  readonly changes: Partial<Pick<TokenErrorDefinition, 'name' | 'description'>>;
  /** Additional response fields. */
  readonly extras: Readonly<Record<string, unknown>>;
  /** A more detailed reason for the log. Never contains client input. */
  readonly reason: string | undefined;
  constructor(code: TokenErrorCode, { changes = {}, extras = {}, reason, ...options }: TokenRefusedOptions = {}) {
    super(TOKEN_ERRORS[code].description, options);
    this.code = code;
    this.changes = changes;
    this.extras = extras;
    this.reason = reason;
  }
}

type TokenRefusedOptions = ErrorOptions & Partial<Pick<TokenRefused, 'changes' | 'extras' | 'reason'>>;

/** Maps each reason for rejecting an authenticated user to an error code. */
const REFUSAL_ERRORS: Readonly<Record<Refusal, TokenErrorCode>> = {
  'new-users-disabled': 'NEW_USERS_DISABLED',
  'keys-newer-than-generation': 'INVALID_KEYS_CHANGED_AT',
  'empty-client-state': 'EMPTY_CLIENT_STATE',
  'stale-client-state': 'STALE_CLIENT_STATE',
  'client-state-without-generation': 'CLIENT_STATE_WITHOUT_GENERATION',
  'client-state-without-keys': 'CLIENT_STATE_WITHOUT_KEYS',
  'old-generation': 'INVALID_GENERATION',
  'old-keys': 'INVALID_KEYS_CHANGED_AT',
};

export function userRejectionError(refusal: Refusal): TokenRefused {
  return new TokenRefused(REFUSAL_ERRORS[refusal], { reason: refusal });
}

/** Builds the body of an error response. */
export function tokenErrorBody({ code, changes, extras }: TokenRefused): Readonly<Record<string, unknown>> {
  const { status, location, name, description } = { ...TOKEN_ERRORS[code], ...changes };
  return { status, errors: [{ location, name, description }], ...extras };
}
