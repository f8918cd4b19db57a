/** Verifies access tokens with the OAuth server's `/v1/verify`, and bounds those calls. */

import { createHash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { type Dispatcher, request } from 'undici';
import * as z from 'zod';
import { createRateLimit } from '../../../platform/concurrency/rate-limit.ts';
import { parseBoundedJson } from '../../../platform/text/json-depth.ts';
import type { ValidityPeriod } from '../../../platform/time/validity-period.ts';
import { TokenRefused } from '../token-errors.ts';

const VERIFY_TIMEOUT_MS = 5000;
/** Limits concurrent calls, because an attacker can send any number of made-up tokens. */
const MAX_CONCURRENT_VERIFICATIONS = 64;
const CACHE_SIZE = 10_000;
const CACHE_TTL_MS = 300_000;
/** A device asks for a storage token about once an hour, so this serves a few thousand after a restart. */
const UNKNOWN_KEYS_LIMIT = { burst: 30, perMinute: 60, keysMax: 1 };
const USER_LIMIT = { burst: 10, perMinute: 2, keysMax: CACHE_SIZE };
/** The statuses with which an OAuth server rejects a token. Any other, such as a firewall's 403, says nothing about it. */
const REJECTION_STATUSES = [400, 401];

export interface TokenGrant {
  readonly user: string;
  readonly scopes: readonly string[];
  readonly generation: unknown;
  /** When the user's encryption key was created, if the token includes that claim. */
  readonly keysChangedAt?: unknown;
  /** When the token was issued or verified, by the OAuth server's clock. In ms since the epoch, or 0 if unknown. */
  readonly serverTime: number;
  /** The session or refresh token that the token comes from, if it names one. */
  readonly sessionId?: string | undefined;
  /** Set only for our own issuer's token of a password history session: how long it is valid. */
  readonly passwordHistory?: ValidityPeriod | undefined;
}

const verifiedToken = z.object({
  user: z.string(),
  client_id: z.string(),
  scope: z.array(z.string()),
  generation: z.unknown().optional(),
});

/**
 * Limits the rate of calls, because a flood could make the OAuth server's firewall block this host. A request with the
 * key of an admitted user counts against that user, so strangers cannot use up the calls of known devices.
 */
export interface VerificationLimit {
  /** @param clientState the hash of the request's encryption key, which only the user's devices know */
  mayCall(clientState: string): boolean;
  noteAdmitted(user: { readonly email: string; readonly clientState: string }): void;
}

/** @param now a monotonic clock in ms */
export function createVerificationLimit(now: () => number): VerificationLimit {
  const usersByClientState = new Map<string, string>();
  // Each user has one entry, so that nobody can evict the others by changing keys.
  const clientStatesByUser = new LRUCache<string, string>({
    max: CACHE_SIZE,
    dispose: (clientState) => usersByClientState.delete(clientState),
  });
  const perUser = createRateLimit({ ...USER_LIMIT, now });
  const shared = createRateLimit({ ...UNKNOWN_KEYS_LIMIT, now });
  return {
    mayCall: (clientState) => {
      const user = usersByClientState.get(clientState);
      return (user !== undefined && perUser.take(user) === 0) || shared.take('') === 0;
    },
    noteAdmitted: ({ email, clientState }) => {
      clientStatesByUser.set(email, clientState);
      usersByClientState.set(clientState, email);
    },
  };
}

export interface RemoteOptions {
  readonly url: string;
  readonly agent: Dispatcher;
  /** @default - only the number of concurrent calls is limited */
  readonly limit?: VerificationLimit | undefined;
}

/** Creates a function that resolves to a token's grant. It throws TokenRefused. */
export function createRemoteVerifier(
  options: RemoteOptions,
): (token: string, clientState: string) => Promise<TokenGrant> {
  // Keyed by token hash, so that the cache does not keep usable tokens in memory. Rejections are cached too.
  const results = new LRUCache<string, Promise<TokenGrant | undefined>>({ max: CACHE_SIZE, ttl: CACHE_TTL_MS });
  let inFlight = 0;
  const call = async (token: string) => {
    inFlight += 1;
    try {
      return await callVerifyEndpoint(options, token);
    } finally {
      inFlight -= 1;
    }
  };
  return async (token, clientState) => {
    const id = createHash('sha256').update(token).digest('base64');
    let result = results.get(id);
    if (result === undefined) {
      if (inFlight >= MAX_CONCURRENT_VERIFICATIONS || options.limit?.mayCall(clientState) === false)
        throw new TokenRefused('ISSUER_UNAVAILABLE', { reason: 'too many tokens are being verified' });
      result = call(token);
      results.set(id, result);
      result.catch(() => results.delete(id));
    }
    const grant = await result;
    if (grant !== undefined) return grant;
    throw new TokenRefused('INVALID_CREDENTIALS', { reason: 'the OAuth server does not know the token' });
  };
}

/** @returns undefined if the server has rejected the token. @throws TokenRefused for any other response */
async function callVerifyEndpoint({ url, agent }: RemoteOptions, token: string): Promise<TokenGrant | undefined> {
  const { statusCode, headers, text } = await request(`${url}/v1/verify`, {
    method: 'POST',
    dispatcher: agent,
    signal: AbortSignal.timeout(VERIFY_TIMEOUT_MS),
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ token }),
  })
    .then(async (response) => ({ ...response, text: await response.body.text() }))
    .catch((cause: unknown) => {
      throw new TokenRefused('ISSUER_UNAVAILABLE', { cause });
    });
  const body = parseJson(text);
  // A proxy's error page is not JSON.
  if (REJECTION_STATUSES.includes(statusCode) && body !== undefined) return undefined;
  const verified = statusCode === 200 ? verifiedToken.safeParse(body).data : undefined;
  if (verified === undefined)
    throw new TokenRefused('ISSUER_UNAVAILABLE', {
      reason: `the OAuth server returned status ${statusCode}, and no verification result`,
    });
  const { user, scope: scopes, generation } = verified;
  return { user, scopes, generation, serverTime: Date.parse(String(headers['date'])) || 0 };
}

function parseJson(text: string): unknown {
  try {
    return parseBoundedJson(text);
  } catch {
    return undefined;
  }
}
