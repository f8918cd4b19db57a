/** The table of accounts API errors, with helpers to create and recognize them. Shared with the client library. */
/** Clients depend on `errno`. Never renumber an errno or reuse a retired one. */
export declare const SERVICE_ERRORS: {
    readonly ACCOUNT_EXISTS: {
        readonly errno: 101;
        readonly statusCode: 400;
        readonly message: 'Account already exists';
    };
    readonly UNKNOWN_ACCOUNT: {
        readonly errno: 102;
        readonly statusCode: 400;
        readonly message: 'Unknown account';
    };
    readonly INCORRECT_PASSWORD: {
        readonly errno: 103;
        readonly statusCode: 400;
        readonly message: 'Incorrect password';
    };
    readonly UNVERIFIED_ACCOUNT: {
        readonly errno: 104;
        readonly statusCode: 400;
        readonly message: 'Unverified account';
    };
    readonly INVALID_VERIFICATION_CODE: {
        readonly errno: 105;
        readonly statusCode: 400;
        readonly message: 'Invalid verification code';
    };
    readonly INVALID_JSON: {
        readonly errno: 106;
        readonly statusCode: 400;
        readonly message: 'Invalid JSON in request body';
    };
    readonly INVALID_PARAMETER: {
        readonly errno: 107;
        readonly statusCode: 400;
        readonly message: 'Invalid parameter in request body';
    };
    readonly MISSING_PARAMETER: {
        readonly errno: 108;
        readonly statusCode: 400;
        readonly message: 'Missing parameter in request body';
    };
    readonly INVALID_SIGNATURE: {
        readonly errno: 109;
        readonly statusCode: 401;
        readonly message: 'Bad mac';
    };
    readonly INVALID_PAYLOAD_HASH: {
        readonly errno: 109;
        readonly statusCode: 401;
        readonly message: 'Payload is invalid';
    };
    readonly INVALID_TOKEN: {
        readonly errno: 110;
        readonly statusCode: 401;
        readonly message: 'Invalid authentication token in request signature';
    };
    readonly MISSING_AUTHENTICATION: {
        readonly errno: 110;
        readonly statusCode: 401;
        readonly message: 'Missing authentication';
    };
    readonly MISSING_PAYLOAD_AUTHENTICATION: {
        readonly errno: 110;
        readonly statusCode: 401;
        readonly message: 'Missing payload authentication';
    };
    readonly INVALID_TIMESTAMP: {
        readonly errno: 111;
        readonly statusCode: 401;
        readonly message: 'Invalid timestamp in request signature';
    };
    readonly MISSING_CONTENT_LENGTH: {
        readonly errno: 112;
        readonly statusCode: 411;
        readonly message: 'Missing content-length header';
    };
    readonly REQUEST_TOO_LARGE: {
        readonly errno: 113;
        readonly statusCode: 413;
        readonly message: 'Request body too large';
    };
    readonly TOO_MANY_REQUESTS: {
        readonly errno: 114;
        readonly statusCode: 429;
        readonly message: 'Client has sent too many requests';
    };
    readonly INVALID_NONCE: {
        readonly errno: 115;
        readonly statusCode: 401;
        readonly message: 'Invalid nonce in request signature';
    };
    readonly ENDPOINT_RETIRED: {
        readonly errno: 116;
        readonly statusCode: 410;
        readonly message: 'This endpoint is no longer supported';
    };
    readonly INCORRECT_EMAIL_CASE: {
        readonly errno: 120;
        readonly statusCode: 400;
        readonly message: 'Incorrect email case';
    };
    readonly ACCOUNT_LOCKED: {
        readonly errno: 121;
        readonly statusCode: 400;
        readonly message: 'Account is locked';
    };
    readonly ACCOUNT_SUSPENDED: {
        readonly errno: 121;
        readonly statusCode: 403;
        readonly message: "Account is locked by the server's operator";
    };
    readonly ACCOUNT_NOT_LOCKED: {
        readonly errno: 122;
        readonly statusCode: 400;
        readonly message: 'Account is not locked';
    };
    readonly UNKNOWN_DEVICE: {
        readonly errno: 123;
        readonly statusCode: 400;
        readonly message: 'Unknown device';
    };
    readonly SESSION_HAS_DEVICE: {
        readonly errno: 124;
        readonly statusCode: 400;
        readonly message: 'Session already registered by another device';
    };
    readonly REQUEST_BLOCKED: {
        readonly errno: 125;
        readonly statusCode: 400;
        readonly message: 'The request was blocked for security reasons';
    };
    readonly ACCOUNT_MUST_BE_RESET: {
        readonly errno: 126;
        readonly statusCode: 400;
        readonly message: 'Account must be reset';
    };
    readonly SECOND_FACTOR_REQUIRED: {
        readonly errno: 138;
        readonly statusCode: 400;
        readonly message: 'Two-step authentication is required';
    };
    readonly LOGIN_WITH_OTHER_EMAIL: {
        readonly errno: 142;
        readonly statusCode: 400;
        readonly message: 'Sign in with this email type is not currently supported';
    };
    readonly TOTP_EXISTS: {
        readonly errno: 154;
        readonly statusCode: 400;
        readonly message: 'Two-step authentication is already on';
    };
    readonly TOTP_NOT_FOUND: {
        readonly errno: 155;
        readonly statusCode: 400;
        readonly message: 'Two-step authentication is off, or its setup has expired';
    };
    readonly INCORRECT_BACKUP_CODE: {
        readonly errno: 156;
        readonly statusCode: 400;
        readonly message: 'Incorrect or used backup code';
    };
    readonly DEVICE_COMMAND_UNAVAILABLE: {
        readonly errno: 157;
        readonly statusCode: 400;
        readonly message: 'Requested device command unavailable';
    };
    readonly RECOVERY_KEY_NOT_FOUND: {
        readonly errno: 158;
        readonly statusCode: 400;
        readonly message: 'The account has no recovery key';
    };
    readonly INCORRECT_RECOVERY_KEY: {
        readonly errno: 159;
        readonly statusCode: 400;
        readonly message: 'Incorrect recovery key';
    };
    readonly UNKNOWN_CLIENT: {
        readonly errno: 162;
        readonly statusCode: 400;
        readonly message: 'Unknown OAuth client';
    };
    readonly INVALID_SCOPES: {
        readonly errno: 163;
        readonly statusCode: 400;
        readonly message: 'Requested scopes are not allowed';
    };
    readonly STALE_SIGN_IN: {
        readonly errno: 164;
        readonly statusCode: 400;
        readonly message: 'The sign-in is more than 10 minutes old: sign in again';
    };
    readonly INCORRECT_REDIRECT_URI: {
        readonly errno: 167;
        readonly statusCode: 400;
        readonly message: 'Incorrect redirect URI';
    };
    readonly INVALID_RESPONSE_TYPE: {
        readonly errno: 168;
        readonly statusCode: 400;
        readonly message: 'Invalid response type';
    };
    readonly MISSING_PKCE_PARAMETERS: {
        readonly errno: 169;
        readonly statusCode: 400;
        readonly message: 'Public clients require PKCE with S256';
    };
    readonly UNSUPPORTED_ACR_VALUES: {
        readonly errno: 170;
        readonly statusCode: 400;
        readonly message: 'acr_values must include AAL1, the only supported level';
    };
    readonly UNKNOWN_AUTHORIZATION_CODE: {
        readonly errno: 172;
        readonly statusCode: 400;
        readonly message: 'Unknown authorization code';
    };
    readonly MISMATCHED_AUTHORIZATION_CODE: {
        readonly errno: 173;
        readonly statusCode: 400;
        readonly message: 'Authorization code of another client';
    };
    readonly INVALID_PKCE_VERIFIER: {
        readonly errno: 175;
        readonly statusCode: 400;
        readonly message: 'Incorrect code verifier';
    };
    readonly UNKNOWN_REFRESH_TOKEN: {
        readonly errno: 182;
        readonly statusCode: 400;
        readonly message: 'Unknown refresh token';
    };
    readonly SERVICE_UNAVAILABLE: {
        readonly errno: 201;
        readonly statusCode: 503;
        readonly message: 'Service unavailable';
    };
    readonly FEATURE_NOT_ENABLED: {
        readonly errno: 202;
        readonly statusCode: 503;
        readonly message: 'Feature not enabled';
    };
    readonly BAD_HAWK_HEADER: {
        readonly errno: 999;
        readonly statusCode: 400;
        readonly message: 'Bad header format';
    };
    readonly NOT_FOUND: {
        readonly errno: 999;
        readonly statusCode: 404;
        readonly message: 'Not Found';
    };
    readonly MALFORMED_REQUEST: {
        readonly errno: 999;
        readonly statusCode: 400;
        readonly message: 'Bad Request';
    };
    readonly UNSUPPORTED_MEDIA_TYPE: {
        readonly errno: 999;
        readonly statusCode: 415;
        readonly message: 'Unsupported Media Type';
    };
    readonly UNSPECIFIED: {
        readonly errno: 999;
        readonly statusCode: 500;
        readonly message: 'Unspecified error';
    };
    readonly SIGN_UP_CLOSED: {
        readonly errno: 1100;
        readonly statusCode: 403;
        readonly message: 'Sign-up is closed: ask the operator for an invitation';
    };
    readonly NOT_PAIRING_SESSION: {
        readonly errno: 1101;
        readonly statusCode: 400;
        readonly message: 'Pairing needs a session of its own: sign in with the reason phone_pairing';
    };
    readonly UNKNOWN_PAIRING: {
        readonly errno: 1102;
        readonly statusCode: 400;
        readonly message: 'Unknown pairing: it may have expired or been canceled';
    };
    readonly PAIRING_USED: {
        readonly errno: 1103;
        readonly statusCode: 400;
        readonly message: 'Another device has already used this pairing';
    };
    readonly LAST_BACKUP_CODE: {
        readonly errno: 1104;
        readonly statusCode: 400;
        readonly message: 'A short-lived session cannot use the last backup code: create new ones';
    };
    readonly NOT_ALLOWED_FOR_SESSION: {
        readonly errno: 1105;
        readonly statusCode: 403;
        readonly message: 'A session for pairing or the password history cannot do this: sign in without that reason';
    };
    readonly EMAIL_CHANGE_UNSUPPORTED: {
        readonly errno: 1106;
        readonly statusCode: 400;
        readonly message: 'Changing the email address is not supported on this server, which uses Cassandra';
    };
};
export type ServiceErrorCode = keyof typeof SERVICE_ERRORS;
/** Additional fields of an error response, such as `email`, `retryAfter` or `tries`. */
type ServiceErrorExtras = Readonly<Record<string, unknown>>;
export interface ServiceError extends Error {
    readonly code: ServiceErrorCode;
    readonly errno: number;
    readonly statusCode: number;
    readonly extras: ServiceErrorExtras;
}
/** Creates an error that is sent to the client as defined in `SERVICE_ERRORS`, with `extras` added to the body. */
export declare function serviceError(code: ServiceErrorCode, { extras, message, ...options }?: ErrorOptions & {
    extras?: ServiceErrorExtras;
    message?: string;
}): ServiceError;
/** Type guard for errors created by {@link serviceError}. */
export declare function isServiceError(error: unknown): error is ServiceError;
export {};
