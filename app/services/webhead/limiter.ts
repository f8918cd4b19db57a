/**
 * The rate limit client for the accounts API. The counters are managed by the dbwriter service. This client caches only
 * blocks, and fails open if the dbwriter is unavailable.
 */

import { LRUCache } from 'lru-cache';
import type { LimitedAction } from '../../dbwriter-protocol/limit-commands.ts';
import type { AccountWriter } from '../../dbwriter-protocol/table.ts';
import { normalizeEmail } from '../../domain/accounts/email-address.ts';
import { serviceError } from '../../domain/accounts/service-errors.ts';
import { createSiteResolver, type SiteResolver } from '../../platform/http/client-sites.ts';
import type { Log } from '../../platform/log/log.ts';
import { limitedLog } from '../../platform/log/log-limit.ts';
import { StoreUnavailable } from '../../storage/errors.ts';

const BLOCKS_MAX = 10_000;

interface LimitedRequest {
  readonly action: LimitedAction;
  readonly clientAddress: string;
  readonly email?: string;
}

export interface Limiter {
  /** Resolves if the request is allowed. @throws ServiceError with errno 114 and retryAfter */
  check(request: LimitedRequest): Promise<void>;
  /**
   * Maps a client's IP address to its site (the IPv4 address or IPv6 /48). Returns undefined if the IP address is
   * exempt or limits are disabled.
   */
  readonly siteOf: SiteResolver;
}

export function createLimiter({
  writer,
  enabled,
  exempt = [],
  now,
  log,
}: {
  writer: Pick<AccountWriter, 'checkLimit'>;
  enabled: boolean;
  /**
   * IP addresses and CIDR ranges for which `siteOf` returns undefined. `check` does not use this list, because the
   * dbwriter applies its own.
   */
  exempt?: readonly string[];
  now: () => number;
  log: Log;
}): Limiter {
  const blockedUntil = new LRUCache<string, number>({ max: BLOCKS_MAX });

  const checkRemote = async (request: LimitedRequest) => {
    try {
      return await writer.checkLimit({ ...request });
    } catch (error) {
      if (!(error instanceof StoreUnavailable)) throw error;
      limitedLog(log).error({ err: error, action: request.action }, 'rate limits cannot be checked: allowing requests');
      return { outcome: 'allowed' } as const;
    }
  };

  return {
    siteOf: enabled ? createSiteResolver(exempt) : () => undefined,
    check: async (request) => {
      if (!enabled) return;
      const keys = cacheKeys(request);
      const until = Math.max(...Object.values(keys).map((key) => blockedUntil.get(key) ?? 0));
      if (until > now()) throw tooManyRequestsError(Math.ceil((until - now()) / 1000));
      const result = await checkRemote(request);
      if (result.outcome === 'allowed') return;
      // Do not cache `address-and-email` blocks. A password reset lifts them early, possibly through another process.
      if (result.scope !== 'address-and-email')
        blockedUntil.set(keys[result.scope], now() + 1000 * result.retryAfterSeconds);
      throw tooManyRequestsError(result.retryAfterSeconds);
    },
  };
}

/** Returns the request's cache key for each scope of a block. The scope `address` is the client's IP address. */
function cacheKeys({
  action,
  clientAddress,
  email = '',
}: LimitedRequest): Readonly<Record<'address' | 'email', string>> {
  return { address: `${action} address ${clientAddress}`, email: `${action} email ${normalizeEmail(email)}` };
}

function tooManyRequestsError(retryAfter: number) {
  return serviceError('TOO_MANY_REQUESTS', { extras: { retryAfter } });
}
