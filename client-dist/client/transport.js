/** The client's HTTP transport: Hawk signing, timeouts and safe retries. */
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, concatBytes, utf8ToBytes } from '@noble/hashes/utils.js';
import { hawkNormalizedString, hawkPayloadPrefix } from '../platform/hawk/normalized.js';
import { AccountsError, NetworkError } from './errors.js';
import { deriveTokenKeys } from './onepw.js';
const CONTENT_TYPE = 'application/json';
const ERRNO_TIMESTAMP = 111;
const ERRNO_TOO_MANY = 114;
const ERRNO_UNAVAILABLE = 201;
/** The default retry delay if the response specifies none. */
const RETRY_AFTER_SECONDS = 1;
const NONCE_BYTES = 6;
export function createTransport(options) {
    const { url, now, random, timeoutMs, retriesMax, retryAfterMsMax, pause, language } = options;
    const { hostname, port: portText, protocol, pathname } = new URL(url);
    const port = portText === '' ? (protocol === 'https:' ? '443' : '80') : portText;
    const prefix = pathname === '/' ? '' : pathname.replace(/\/$/, '');
    let clockOffsetMs = 0;
    const buildAuthorization = ({ method, path, token }, body) => {
        if (token === undefined)
            return undefined;
        const ts = Math.floor((now() + clockOffsetMs) / 1000);
        const nonce = bytesToHex(random(NONCE_BYTES));
        const hash = body === undefined ? undefined : payloadHash(body);
        const resource = prefix + path;
        const text = hawkNormalizedString({ ts, nonce, method, resource, host: hostname, port, hash });
        const mac = base64(hmac(sha256, token.hawkKey, utf8ToBytes(text)));
        const hashAttribute = hash === undefined ? '' : `hash="${hash}", `;
        return `Hawk id="${token.id}", ts="${ts}", nonce="${nonce}", ${hashAttribute}mac="${mac}"`;
    };
    const attempt = async (request) => {
        const { method, path, body: value } = request;
        const body = value === undefined ? undefined : JSON.stringify(value);
        const authorizationHeader = buildAuthorization(request, body);
        const headers = {};
        if (authorizationHeader !== undefined)
            headers['authorization'] = authorizationHeader;
        if (body !== undefined)
            headers['content-type'] = CONTENT_TYPE;
        if (language !== undefined)
            headers['accept-language'] = language;
        const { status, answer: responseBody } = await fetchJson(options, new URL(url).origin + prefix + path, {
            method,
            headers,
            body: body ?? null,
            signal: AbortSignal.timeout(timeoutMs),
        });
        if (status === 200)
            return responseBody;
        const { errno, message, code: _code, error: _error, info: _info, ...extras } = responseBody;
        if (typeof errno !== 'number')
            throw new NetworkError(`the response had status ${status} but no errno`);
        throw new AccountsError(String(message), { errno, statusCode: status, extras });
    };
    /**
     * Corrects for clock skew using the server time in a timestamp error.
     * @returns whether the error included that time
     */
    const syncClock = ({ errno, extras: { serverTime } }) => {
        if (errno !== ERRNO_TIMESTAMP || typeof serverTime !== 'number')
            return false;
        clockOffsetMs = 1000 * serverTime - now();
        return true;
    };
    const attemptWithClockSync = async (request) => {
        try {
            return await attempt(request);
        }
        catch (error) {
            if (!(error instanceof AccountsError && syncClock(error)))
                throw error;
        }
        return attempt(request);
    };
    /** The delay before a retry; undefined when a retry is useless or unsafe. */
    const retryDelayMs = (request, error) => {
        if (!(error instanceof AccountsError && isRetryable(request, error)))
            return undefined;
        const waitMs = 1000 * Number(error.extras['retryAfter'] ?? RETRY_AFTER_SECONDS);
        return waitMs <= retryAfterMsMax ? waitMs : undefined;
    };
    return {
        send: async (request) => {
            for (let retries = 0;; retries += 1) {
                try {
                    return await attemptWithClockSync(request);
                }
                catch (error) {
                    const waitMs = retries < retriesMax ? retryDelayMs(request, error) : undefined;
                    if (waitMs === undefined)
                        throw error;
                    await pause(waitMs);
                }
            }
        },
    };
}
/**
 * Whether a request can be retried. A rate-limited request is always safe, because it was rejected before any work. A
 * 503 can follow a completed write, so only reads and idempotent requests are retried. Requests that consume a one-time
 * token, set a password or send email are left to the caller.
 */
function isRetryable({ method, path }, { errno }) {
    if (errno === ERRNO_TOO_MANY)
        return true;
    if (errno !== ERRNO_UNAVAILABLE)
        return false;
    return ((method === 'GET' && !path.startsWith('/v1/account/keys')) ||
        RETRYABLE_PATHS.some((pathPrefix) => path.startsWith(pathPrefix)));
}
const RETRYABLE_PATHS = [
    '/v1/account/login',
    '/v1/account/status',
    '/v1/certificate/sign',
    '/v1/session/destroy',
    '/v1/account/attached_client/destroy',
    '/v1/get_random_bytes',
];
async function fetchJson({ fetch }, url, init) {
    try {
        const response = await fetch(url, {
            ...init,
            credentials: 'omit',
            redirect: 'error',
            referrerPolicy: 'no-referrer',
        });
        const responseBody = await response.json();
        if (typeof responseBody !== 'object' || responseBody === null)
            throw new NetworkError('the response was not a JSON object');
        return {
            status: response.status,
            answer: Array.isArray(responseBody) ? { list: responseBody } : responseBody,
        };
    }
    catch (cause) {
        if (cause instanceof NetworkError)
            throw cause;
        throw new NetworkError('the service did not respond', { cause });
    }
}
function payloadHash(body) {
    return base64(sha256(concatBytes(utf8ToBytes(hawkPayloadPrefix(CONTENT_TYPE)), utf8ToBytes(body), utf8ToBytes('\n'))));
}
function base64(bytes) {
    return btoa(String.fromCharCode(...bytes));
}
/** Returns the keys that sign the requests of a session. */
export function sessionKeys(sessionToken) {
    return deriveTokenKeys('sessionToken', sessionToken);
}
