/** Error classes of the client library: API errors and network failures. */
import { type ServiceErrorCode } from '../domain/accounts/service-errors.ts';
/**
 * The service rejected a request. `errno` identifies the reason, and `extras` holds additional response fields such as
 * `email` or `retryAfter`.
 */
export declare class AccountsError extends Error {
    readonly name = "AccountsError";
    readonly errno: number;
    readonly statusCode: number;
    readonly extras: Readonly<Record<string, unknown>>;
    constructor(message: string, { errno, statusCode, extras }: {
        errno: number;
        statusCode: number;
        extras: Readonly<Record<string, unknown>>;
    });
    /** Whether this error matches the given error code. */
    is(code: ServiceErrorCode): boolean;
}
/** The service was unreachable, timed out or returned an invalid response. */
export declare class NetworkError extends Error {
    readonly name = "NetworkError";
}
