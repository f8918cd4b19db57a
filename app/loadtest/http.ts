/** A generator's HTTP client. Like a browser it avoids a load balancer address that has failed, but it never repeats a request. */

import { NetworkError } from '../client/errors.ts';
import { createFailoverPool } from '../platform/failover/pool.ts';
import { tryParseJson } from '../platform/json-depth.ts';
import { getOrAdd } from './recorder.ts';

/** Longer than a password hash may wait in a webhead's queue, so that the service's own error is seen. */
export const REQUEST_MS_MAX = 20_000;
/** Per origin. A lower limit would queue requests in the generator while the service is slow. */
const CONNECTIONS_MAX = 4096;
const HOP = /\bhop;dur=([\d.]+)/;

interface Request {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
}

export type Http = ReturnType<typeof createHttp>;

/** @param onHop gets the webhead's measurement of its hop to a keysigner, in ms. */
export function createHttp(onHop: (ms: number) => void) {
  const pools = new Map<string, ReturnType<typeof createFailoverPool>>();

  /** @returns the parsed body, or undefined if it is not JSON. @throws NetworkError */
  const send = async (url: string, { method = 'GET', headers, body }: Request = {}) => {
    const { origin, pathname, search } = new URL(url);
    const pool = getOrAdd(pools, origin, () =>
      createFailoverPool({ url: origin, connections: CONNECTIONS_MAX, timeoutMs: REQUEST_MS_MAX }),
    );
    const timing: Request['headers'] = pathname.endsWith('/certificate/sign') ? { 'x-timing': 'hop' } : {};
    const response = await pool
      .request({ method, path: pathname + search, headers: { ...headers, ...timing }, body, idempotent: false })
      .catch((cause: unknown) => {
        throw new NetworkError('no response', { cause });
      });
    const [, hopMs] = HOP.exec(String(response.headers['server-timing'])) ?? [];
    if (hopMs !== undefined) onHop(Number(hopMs));
    return { status: response.statusCode, body: tryParseJson(response.body.toString()) };
  };

  /** The subset of `fetch` that the client library uses, at half the CPU cost. */
  const fetch = async (url: string, request: Request) => {
    const { status, body } = await send(url, { ...request, body: request.body ?? undefined });
    if (body === undefined) throw new NetworkError(`status ${status} without JSON`);
    return { status, json: async () => body };
  };

  return {
    send,
    fetch: fetch as unknown as typeof globalThis.fetch,
    close: () => Promise.all([...pools.values()].map((pool) => pool.close())),
  };
}
