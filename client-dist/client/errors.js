/** Error classes of the client library: API errors and network failures. */
import { SERVICE_ERRORS } from '../domain/accounts/service-errors.js';
/**
 * The service rejected a request. `errno` identifies the reason, and `extras` holds additional response fields such as
 * `email` or `retryAfter`.
 */
export class AccountsError extends Error {
    name = 'AccountsError';
    errno;
    statusCode;
    extras;
    constructor(message, { errno, statusCode, extras }) {
        super(message);
        this.errno = errno;
        this.statusCode = statusCode;
        this.extras = extras;
    }
    /** Whether this error matches the given error code. */
    is(code) {
        return SERVICE_ERRORS[code].errno === this.errno && SERVICE_ERRORS[code].statusCode === this.statusCode;
    }
}
/** The service was unreachable, timed out or returned an invalid response. */
export class NetworkError extends Error {
    name = 'NetworkError';
}
