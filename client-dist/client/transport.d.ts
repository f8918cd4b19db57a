/** The client's HTTP transport: Hawk signing, timeouts and safe retries. */
import { type ClientTokenKeys } from './onepw.ts';
export interface TransportOptions {
    /** The service's public URL. Each request's MAC covers the host and port. */
    readonly url: string;
    readonly fetch: typeof globalThis.fetch;
    readonly now: () => number;
    readonly random: (bytes: number) => Uint8Array;
    /** The timeout for one request, including the response body. */
    readonly timeoutMs: number;
    /** The maximum number of retries after a rate limit or service-unavailable error. */
    readonly retriesMax: number;
    /** The maximum retry delay. If the service requests a longer one, the error is thrown immediately. */
    readonly retryAfterMsMax: number;
    readonly pause: (ms: number) => Promise<void>;
    /** The Accept-Language header. Defaults to the platform's value. */
    readonly language: string | undefined;
}
export interface ClientRequest {
    readonly method: 'GET' | 'POST';
    /** The path relative to the public URL, including the query string. */
    readonly path: string;
    readonly body?: Readonly<Record<string, unknown>>;
    /** Signs the request. */
    readonly token?: ClientTokenKeys;
}
export interface Transport {
    /** @throws AccountsError or NetworkError */
    send(request: ClientRequest): Promise<Readonly<Record<string, unknown>>>;
}
/** What the client gives each group of its methods. With a token, the request is signed. */
export interface Requests {
    get<Result>(path: string, token?: ClientTokenKeys): Promise<Result>;
    post<Result>(path: string, body: Readonly<Record<string, unknown>>, token?: ClientTokenKeys): Promise<Result>;
}
export declare function createTransport(options: TransportOptions): Transport;
/** Returns the keys that sign the requests of a session. */
export declare function sessionKeys(sessionToken: string): ClientTokenKeys;
