/** Sends Hawk-signed requests to the user's Sync storage, and waits while it is unavailable. Uses no DOM. */

import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, randomBytes, utf8ToBytes } from '@noble/hashes/utils.js';
import { hawkNormalizedString } from '../../../../../platform/hawk/normalized.ts';
import { toBase64 } from './encryption.ts';

/** Allows a few megabytes over a slow connection. */
const REQUEST_TIMEOUT_MS = 120_000;
/** With the service's `Retry-After` of 10 s, the user waits for half a minute. */
const RETRIES_MAX = 3;
/** The user is told to come back instead of waiting longer than this for one retry. */
const RETRY_AFTER_SECONDS_MAX = 30;
const NONCE_BYTES = 6;

export class StorageError extends Error {
  override readonly name = 'StorageError';
  readonly status: number;
  /** Sync's numeric error code, such as `14` for a full quota. */
  readonly body: string;

  constructor(status: number, body: string) {
    super(`the storage service responded with status ${status}`);
    this.status = status;
    this.body = body;
  }
}

export function hasStatus(error: unknown, status: number): boolean {
  return error instanceof StorageError && error.status === status;
}

export interface StorageOptions {
  readonly syncToken: { readonly id: string; readonly key: string; readonly api_endpoint: string };
  /** The page's origin. A box serves storage there too, even if the token names another host or port. */
  readonly origin: string;
  /** Aborts all requests and waits. */
  readonly signal: AbortSignal;
  /** Called before each wait for a retry. */
  readonly onWait: () => void;
}

interface StorageRequest {
  /** @default GET */
  readonly method?: 'POST' | 'PUT' | 'DELETE';
  readonly body?: object;
  /** A Sync timestamp, in seconds. */
  readonly unmodifiedSince?: number;
}

interface StorageResponse<Body> {
  readonly body: Body;
  /** A Sync timestamp, in seconds. */
  readonly lastModified: number;
  /** The server's time, in ms since the epoch. */
  readonly now: number;
}

/** Takes a path below the user's endpoint. @throws StorageError unless the status is 2xx */
export type CallStorage = <Body>(path: string, request?: StorageRequest) => Promise<StorageResponse<Body>>;

export function connectStorage(options: StorageOptions): CallStorage {
  const { signal, onWait } = options;
  return async (path, request = {}) => {
    for (let retries = 0; ; retries += 1) {
      const { status, ok, headers, text } = await send(options, path, request);
      if (ok) {
        const now = Math.round(1000 * Number(headers.get('x-weave-timestamp')));
        return { body: JSON.parse(text || 'null'), lastModified: Number(headers.get('x-last-modified')), now };
      }
      const seconds = Number(headers.get('retry-after') ?? Number.NaN);
      const mayRetry = status === 503 && retries < RETRIES_MAX && seconds <= RETRY_AFTER_SECONDS_MAX;
      if (!mayRetry) throw new StorageError(status, text);
      onWait();
      await new Promise<void>((resolve) => {
        setTimeout(resolve, 1000 * seconds);
        signal.addEventListener('abort', () => resolve());
      });
    }
  };
}

async function send({ syncToken, origin, signal }: StorageOptions, path: string, request: StorageRequest) {
  signal.throwIfAborted();
  const { method = 'GET', body, unmodifiedSince } = request;
  const url = new URL(syncToken.api_endpoint + path);
  const headers = new Headers({ accept: 'application/json', authorization: hawkHeader(syncToken, method, url) });
  if (body !== undefined) headers.set('content-type', 'application/json');
  if (unmodifiedSince !== undefined) headers.set('x-if-unmodified-since', unmodifiedSince.toFixed(2));
  // `AbortSignal.any` is newer than the browsers that the pages support.
  const controller = new AbortController();
  const abort = () => controller.abort();
  const timer = setTimeout(abort, REQUEST_TIMEOUT_MS);
  signal.addEventListener('abort', abort);
  try {
    const response = await fetch(origin + url.pathname + url.search, {
      method,
      headers,
      body: body === undefined ? null : JSON.stringify(body),
      signal: controller.signal,
      cache: 'no-store',
      credentials: 'omit',
      redirect: 'error',
    });
    return { status: response.status, ok: response.ok, headers: response.headers, text: await response.text() };
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', abort);
  }
}

function hawkHeader({ id, key }: StorageOptions['syncToken'], method: string, url: URL): string {
  const ts = Math.floor(Date.now() / 1000);
  const nonce = bytesToHex(randomBytes(NONCE_BYTES));
  const port = url.port || (url.protocol === 'https:' ? 443 : 80);
  const resource = url.pathname + url.search;
  const text = hawkNormalizedString({ ts, nonce, method, resource, host: url.hostname, port });
  const mac = toBase64(hmac(sha256, utf8ToBytes(key), utf8ToBytes(text)));
  return `Hawk id="${id}", ts="${ts}", nonce="${nonce}", mac="${mac}"`;
}
