/** Fetches and caches an OAuth server's JWKS. */

import { readFileSync } from 'node:fs';
import { createLocalJWKSet, errors, type JSONWebKeySet, type JWTVerifyGetKey } from 'jose';
import { parseBoundedJson } from '../../../platform/json-depth.ts';
import type { Log } from '../../../platform/log.ts';
import { createRateLimit } from '../../../platform/rate-limit.ts';
import { writeSecretFile } from '../../../platform/secret-file.ts';

const FETCH_TIMEOUT_MS = 5000;
/** Bounds how long a withdrawn key is accepted, unless the server is unreachable. */
const RELOAD_EVERY_MS = 600_000;
/** Anyone can send tokens with unknown keys. The burst lets a new key work at once, even just after another fetch. */
const FETCH_LIMIT = { burst: 3, perMinute: 4 };
/** Enough for about a hundred RSA keys. */
const KEYS_BYTES_MAX = 65_536;

/** Where the keys are kept across restarts, and the log for failures to write there. */
export interface KeysFile {
  readonly file: string;
  readonly log: Log;
}

/**
 * Creates a key resolver for jose. Cached keys stay valid while the server is down, so users with a token can still
 * sync. For an unknown key, it throws the error of the last fetch, or JWKSNoMatchingKey if that fetch succeeded.
 * @param oauthUrl the server's URL, without `/v1`
 */
export function createPublishedKeys(oauthUrl: string, keysFile?: KeysFile): JWTVerifyGetKey {
  const url = `${oauthUrl}/v1/jwks`;
  let keys = readKeysFile(url, keysFile) ?? createLocalJWKSet({ keys: [] });
  let lastFetch: Promise<void> = Promise.resolve();
  let isFetching = false;
  let attemptedAt = Number.NEGATIVE_INFINITY;
  const limit = createRateLimit({ ...FETCH_LIMIT, keysMax: 1, now: () => Date.now() });

  const load = async () => {
    const keySet = await fetchKeySet(url);
    keys = createLocalJWKSet(keySet);
    if (keysFile !== undefined)
      await writeSecretFile(keysFile.file, JSON.stringify({ url, keySet }), { replace: true }).catch((err: unknown) =>
        keysFile.log.warn({ err }, "cannot store the OAuth server's keys"),
      );
  };
  /** Starts a fetch if the limit allows one, and returns the result of the latest. */
  const reload = () => {
    if (isFetching || limit.take(url) > 0) return lastFetch;
    attemptedAt = Date.now();
    isFetching = true;
    lastFetch = load().finally(() => {
      isFetching = false;
    });
    return lastFetch;
  };
  return async (header, token) => {
    // Only the request that triggers a periodic reload waits for it. Others use the cached keys.
    const isDue = Date.now() - attemptedAt > RELOAD_EVERY_MS;
    if (isDue) await reload().catch(() => undefined);
    try {
      return await keys(header, token);
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
      await (isDue ? lastFetch : reload());
      return keys(header, token);
    }
  };
}

/** @returns undefined if the file is missing or damaged, or has the keys of another server */
function readKeysFile(url: string, keysFile: KeysFile | undefined): JWTVerifyGetKey | undefined {
  if (keysFile === undefined) return undefined;
  try {
    const stored = JSON.parse(readFileSync(keysFile.file, 'utf8')) as { url: string; keySet: JSONWebKeySet };
    return stored.url === url ? createLocalJWKSet(stored.keySet) : undefined;
  } catch {
    return undefined;
  }
}

/** Limits the response's size and JSON depth. The caller validates the rest. */
async function fetchKeySet(url: string): Promise<JSONWebKeySet> {
  const headers = { accept: 'application/json' };
  const signal = AbortSignal.timeout(FETCH_TIMEOUT_MS);
  const response = await fetch(url, { headers, redirect: 'manual', signal }).catch((cause: unknown) => {
    throw new Error(`${url} cannot be fetched`, { cause });
  });
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response.body ?? []) {
    bytes += chunk.length;
    if (bytes > KEYS_BYTES_MAX) throw new Error(`${url} returned more than ${KEYS_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  if (response.status !== 200) throw new Error(`${url} returned status ${response.status}, not 200`);
  const keySet = parseBoundedJson(Buffer.concat(chunks).toString()) as JSONWebKeySet | null;
  if (!keySet?.keys?.length) throw new Error(`${url} returned no keys`);
  return keySet;
}
