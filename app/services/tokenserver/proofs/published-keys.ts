/** Fetches and caches an OAuth server's JWKS. */

import { createRemoteJWKSet, customFetch, type JWTVerifyGetKey } from 'jose';
import { parseBoundedJson } from '../../../platform/json-depth.ts';

const FETCH_TIMEOUT_MS = 5000;
/** Bounds how long a withdrawn key is accepted, unless the server is unreachable. */
const RELOAD_EVERY_MS = 600_000;
/** Enough for about a hundred RSA keys. */
const KEYS_BYTES_MAX = 65_536;

/**
 * Creates a key resolver for jose. Cached keys stay valid while the server is down, so users with a token can still
 * sync.
 * @param oauthUrl the server's URL, without `/v1`
 */
export function createPublishedKeys(oauthUrl: string): JWTVerifyGetKey {
  const keys = createRemoteJWKSet(new URL(`${oauthUrl}/v1/jwks`), {
    timeoutDuration: FETCH_TIMEOUT_MS,
    cacheMaxAge: Number.POSITIVE_INFINITY,
    [customFetch]: fetchBounded,
  });
  let fetchedAt = Date.now();
  return async (header, token) => {
    // The time is checked first, because `jwks` copies the whole key set.
    if (Date.now() - fetchedAt > RELOAD_EVERY_MS && keys.jwks() !== undefined) {
      // Only the request that triggers the reload waits for it. Others use the cached keys.
      fetchedAt = Date.now();
      await keys.reload().catch(() => undefined);
    }
    return keys(header, token);
  };
}

/** Limits the response's size and JSON depth, which jose does not. */
async function fetchBounded(url: string, options: RequestInit): Promise<Response> {
  const response = await fetch(url, options);
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response.body ?? []) {
    bytes += chunk.length;
    if (bytes > KEYS_BYTES_MAX) throw new Error(`${url} returned more than ${KEYS_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  if (response.status !== 200) throw new Error(`${url} returned status ${response.status}, not 200`);
  return Response.json(parseBoundedJson(Buffer.concat(chunks).toString()));
}
