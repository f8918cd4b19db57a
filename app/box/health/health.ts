/**
 * Runs the health checks of a box (the single-host deployment) on demand. The webhead fetches the results over loopback
 * and includes them in `/__heartbeat__`.
 */

import { cachedCall, singleFlight } from '../../platform/concurrency/bounded-calls.ts';
import type { Log } from '../../platform/log/log.ts';
import { serveOnLoopback } from '../network/loopback-server.ts';

/** How long the results are cached. */
const CACHE_MS = 2000;
/** The timeout of one check. It is shorter than the webhead's timeout for fetching the results. */
const CHECK_TIMEOUT_MS = 3000;
/** A check that keeps failing for the same reason is logged again after this time. */
const LOG_EVERY_MS = 60_000;

/**
 * The checks, by name. A check fails by throwing. Its name is shown publicly, but its error message goes only to the
 * log and the admin page.
 */
export type HealthChecks = ReadonlyMap<string, () => Promise<void>>;

export interface CheckResult {
  readonly name: string;
  /** Why the check fails. Undefined if it passes. */
  readonly reason: string | undefined;
}

export type CheckHealth = () => Promise<readonly CheckResult[]>;

export function failingNames(results: readonly CheckResult[]): readonly string[] {
  return results.filter(({ reason }) => reason !== undefined).map(({ name }) => name);
}

export function createHealthChecker(
  checks: HealthChecks,
  { log, now }: { readonly log: Log; readonly now: () => number },
): CheckHealth {
  const loggedFailures = new Map<string, { readonly reason: string; readonly at: number }>();
  const checkRunners = [...checks].map(([name, check]) => {
    // A check that hangs, for example on a dead disk, is not started a second time.
    const run = singleFlight(CHECK_TIMEOUT_MS, check);
    return async (): Promise<CheckResult> => {
      try {
        await run();
        if (loggedFailures.delete(name)) log.info(`the health check ${name} passes again`);
        return { name, reason: undefined };
      } catch (error) {
        const { message: reason } = error as Error;
        const lastLogged = loggedFailures.get(name);
        if (lastLogged?.reason !== reason || now() - lastLogged.at >= LOG_EVERY_MS) {
          loggedFailures.set(name, { reason, at: now() });
          log.error({ unwell: name, reason }, 'a health check fails');
        }
        return { name, reason };
      }
    };
  });
  const runAll = () => Promise.all(checkRunners.map((run) => run()));
  return cachedCall({ intervalMs: CACHE_MS, timeoutMs: 2 * CHECK_TIMEOUT_MS, now }, runAll);
}

/** Serves the names of the failing checks as a JSON array, on loopback. @returns the URL */
export function serveHealth(checkHealth: CheckHealth): Promise<string> {
  return serveOnLoopback((_request, response) => {
    checkHealth().then(
      (results) => response.end(JSON.stringify(failingNames(results))),
      () => response.destroy(),
    );
  });
}
