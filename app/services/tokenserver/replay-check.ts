/** A health check that repeats the last failed token request, so that it also finds causes that nobody has listed. */

import { StoreUnavailable } from '../../storage/errors.ts';
import { TOKEN_ERRORS, TokenRefused } from './token-errors.ts';

export interface ReplayCheck {
  /** Runs the part of a request that follows its authentication. It must be idempotent. */
  watch<Value>(operation: () => Promise<Value>): Promise<Value>;
  /** @throws if the last request failed and still does, unless the user before it can still be served */
  check(): Promise<void>;
}

export function createReplayCheck(): ReplayCheck {
  let lastFailed: (() => Promise<unknown>) | undefined;
  let lastServed: (() => Promise<unknown>) | undefined;
  return {
    watch: async (operation) => {
      try {
        const value = await operation();
        lastFailed = undefined;
        lastServed = operation;
        return value;
      } catch (error) {
        if (isServerFailure(error)) lastFailed = operation;
        throw error;
      }
    },
    check: async () => {
      const operation = lastFailed;
      const failure = await failureOf(operation);
      if (failure === undefined && lastFailed === operation) lastFailed = undefined;
      if (failure === undefined) return;
      // One user's trouble must not take a region out of DNS.
      const servesOthers = await lastServed?.().then(
        () => true,
        () => false,
      );
      if (servesOthers !== true) throw failure;
    },
  };
}

async function failureOf(operation: (() => Promise<unknown>) | undefined): Promise<unknown> {
  try {
    await operation?.();
    return undefined;
  } catch (error) {
    return isServerFailure(error) ? error : undefined;
  }
}

/**
 * A full server turns away new users, but still serves the others. The store has its own health check, and one user can
 * make it unavailable to themselves, by conflicts or by exceeding a limit.
 */
function isServerFailure(error: unknown): boolean {
  if (!(error instanceof TokenRefused)) return !(error instanceof StoreUnavailable);
  return TOKEN_ERRORS[error.code].statusCode >= 500 && error.code !== 'NO_CAPACITY';
}
