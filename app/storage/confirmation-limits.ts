/** Limits confirmation reads, which cross regions and which any client can cause by sending an unknown token. */

import { createRateLimit } from '../platform/concurrency/rate-limit.ts';
import type { Requester } from './ports.ts';
import { OPERATOR } from './ports.ts';

export interface ConfirmationLimits {
  /** Confirmations per minute, for each client IP address. */
  readonly perAddressMax: number;
  readonly inFlightMax: number;
  readonly now: () => number;
}

/** Client IP addresses tracked, with LRU eviction. `inFlightMax` still bounds the total load. */
const ADDRESSES_MAX = 10_000;

/** Returns a function that runs a confirmation, or throws `limitError` if a limit is reached. */
export function limitConfirmations(
  { perAddressMax, inFlightMax, now }: ConfirmationLimits,
  limitError: (message: string) => Error,
): <Result>(requester: Requester, confirm: () => Promise<Result>) => Promise<Result> {
  const rateLimit = createRateLimit({ burst: perAddressMax, perMinute: perAddressMax, keysMax: ADDRESSES_MAX, now });
  let inFlight = 0;
  return async (requester, confirm) => {
    // Operators are authenticated, and may have to lock many accounts at once.
    if (requester !== OPERATOR && rateLimit.take(requester.clientAddress) > 0)
      throw limitError(`the limit of ${perAddressMax} confirmations per minute for one client address is reached`);
    if (inFlight >= inFlightMax) throw limitError(`${inFlightMax} confirmations are in flight`);
    inFlight += 1;
    try {
      return await confirm();
    } finally {
      inFlight -= 1;
    }
  };
}
