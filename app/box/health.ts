/**
 * Runs the health checks of a box (the single-host deployment) on demand. The webhead fetches the results over loopback
 * and includes them in `/__heartbeat__`.
 */

import { once as nextEvent } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { cachedCall, singleFlight } from '../platform/bounded-calls.ts';
import type { Log } from '../platform/log.ts';
import { LOOPBACK } from './listening.ts';

/** How long the results are cached. */
const CACHE_MS = 2000;
/** The timeout of one check. It is shorter than the webhead's timeout for fetching the results. */
const CHECK_TIMEOUT_MS = 3000;
/** A check that keeps failing for the same reason is logged again after this time. */
const LOG_EVERY_MS = 60_000;

/**
 * The checks, by name. A check fails by throwing. Its name is shown publicly, but its error message goes only to the
 * log.
 */
export type HealthChecks = ReadonlyMap<string, () => Promise<void>>;

/** @returns a function that resolves to the names of the failing checks */
export function createHealthChecker(
  checks: HealthChecks,
  { log, now }: { readonly log: Log; readonly now: () => number },
): () => Promise<readonly string[]> {
  const loggedFailures = new Map<string, { readonly reason: string; readonly at: number }>();
  const checkRunners = [...checks].map(([name, check]) => {
    // A check that hangs, for example on a dead disk, is not started a second time.
    const run = singleFlight(CHECK_TIMEOUT_MS, check);
    return async (): Promise<readonly string[]> => {
      try {
        await run();
        if (loggedFailures.delete(name)) log.info(`the health check ${name} passes again`);
        return [];
      } catch (error) {
        const { message: reason } = error as Error;
        const lastLogged = loggedFailures.get(name);
        if (lastLogged?.reason !== reason || now() - lastLogged.at >= LOG_EVERY_MS) {
          loggedFailures.set(name, { reason, at: now() });
          log.error({ unwell: name, reason }, 'a health check fails');
        }
        return [name];
      }
    };
  });
  const runAll = async () => (await Promise.all(checkRunners.map((run) => run()))).flat();
  return cachedCall({ everyMs: CACHE_MS, timeoutMs: 2 * CHECK_TIMEOUT_MS, now }, runAll);
}

/** Serves the names of the failing checks as a JSON array, on loopback. @returns the URL */
export async function serveHealth(failingChecks: () => Promise<readonly string[]>): Promise<string> {
  const server = createServer((_request, response) => {
    failingChecks().then(
      (failing) => response.end(JSON.stringify(failing)),
      () => response.destroy(),
    );
  });
  await nextEvent(server.listen(0, LOOPBACK), 'listening');
  return `http://${LOOPBACK}:${(server.address() as AddressInfo).port}`;
}
