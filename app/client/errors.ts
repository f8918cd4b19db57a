/** Error classes of the client library: API errors and network failures. */

import { SERVICE_ERRORS, type ServiceErrorCode } from '../domain/accounts/service-errors.ts';

/**
 * The service rejected a request. `errno` identifies the reason, and `extras` holds additional response fields such as
 * `email` or `retryAfter`.
 */
export class AccountsError extends Error {
  override readonly name = 'AccountsError';
  readonly errno: number;
  readonly statusCode: number;
  readonly extras: Readonly<Record<string, unknown>>;
  constructor(
    message: string,
    { errno, statusCode, extras }: { errno: number; statusCode: number; extras: Readonly<Record<string, unknown>> },
  ) {
    super(message);
    this.errno = errno;
    this.statusCode = statusCode;
    this.extras = extras;
  }

  /** Whether this error matches the given error code. */
  is(code: ServiceErrorCode): boolean {
    return SERVICE_ERRORS[code].errno === this.errno && SERVICE_ERRORS[code].statusCode === this.statusCode;
  }
}

/** The service was unreachable, timed out or returned an invalid response. */
export class NetworkError extends Error {
  override readonly name = 'NetworkError';
}
