/** Finds out where clients are sent: each region's heartbeats, and the state of the health checks that probe them. */

import { type Clock, systemClock } from '../../app/platform/concurrency/waiting.ts';
import type { Output } from '../../app/platform/terminal/output.ts';
import { tableLines } from '../../app/platform/terminal/table-lines.ts';
import { explain } from '../../app/platform/text/explain.ts';
import { regionalName } from '../../lib/model/names.ts';
import { servingRegions } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { type RoutingCheck, readRoutingChecks, STATE_TEXTS } from '../aws/health-checks.ts';

/** One request could hit the only healthy instance, or a good moment of a heartbeat that flaps. */
const HEARTBEAT_REQUESTS = 3;
/** A service reuses a heartbeat's result for this long. */
const HEARTBEAT_PAUSE_MS = 1000;
/** Route 53 allows four seconds to connect, and two more for the response. */
const HEARTBEAT_TIMEOUT_MS = 6000;

export interface StatusDeps {
  readonly output: Output;
  /** @default the global one */
  readonly fetch?: typeof fetch;
  /** @default the system's */
  readonly clock?: Clock;
}

/** One public service in one region. */
export interface Endpoint {
  readonly region: string;
  /** The regional domain name. */
  readonly host: string;
  /** Why the heartbeat fails. Undefined if it passes. */
  readonly failure: string | undefined;
  /** Undefined if the region has no DNS record for the service. */
  readonly check: RoutingCheck | undefined;
}

/** Requests the heartbeats from this host, because Route 53 does not probe a check that is disabled. */
export async function readEndpoints(environment: Environment, deps: StatusDeps): Promise<readonly Endpoint[]> {
  const { name, kind, accountsName, tokensName } = environment;
  if (kind === 'box') throw new Error(`${name} is a box, which has no health checks and no other region`);
  const requests = servingRegions(environment).flatMap((region) =>
    [accountsName, tokensName].map(async (publicName) => {
      const host = regionalName(publicName, region);
      return { region: region.name, publicName, host, failure: await findHeartbeatFailure(host, deps) };
    }),
  );
  const checks = await readRoutingChecks(environment).catch(async (error: unknown) => {
    // While Route 53's API is down, the heartbeats are all that shows where it sends clients.
    for (const { host, failure = 'passes' } of await Promise.all(requests))
      deps.output.error(`heartbeat of ${host}: ${failure}`);
    throw error;
  });
  return (await Promise.all(requests)).map(({ publicName, ...endpoint }) => ({
    ...endpoint,
    check: checks.find((check) => check.region === endpoint.region && check.name === publicName),
  }));
}

export async function printStatus(
  environment: Environment,
  { json }: { readonly json: boolean },
  deps: StatusDeps,
): Promise<void> {
  const endpoints = await readEndpoints(environment, deps);
  const lines = json ? [JSON.stringify({ environment: environment.name, endpoints })] : statusLines(endpoints);
  for (const line of lines) deps.output.log(line);
}

export function statusLines(endpoints: readonly Endpoint[]): readonly string[] {
  const rows = endpoints.map(({ host, failure, check }) => [
    host,
    failure === undefined ? 'passes' : 'FAILS',
    check === undefined ? 'not deployed' : STATE_TEXTS[check.state],
  ]);
  const failures = endpoints.flatMap(({ host, failure }) => (failure === undefined ? [] : `${host}: ${failure}`));
  return [...tableLines(['name', 'heartbeat', 'health check'], rows), ...failures];
}

async function findHeartbeatFailure(host: string, deps: StatusDeps): Promise<string | undefined> {
  const { fetch = globalThis.fetch, clock = systemClock } = deps;
  for (let sent = 0; sent < HEARTBEAT_REQUESTS; sent += 1) {
    if (sent > 0) await clock.sleep(HEARTBEAT_PAUSE_MS);
    try {
      const signal = AbortSignal.timeout(HEARTBEAT_TIMEOUT_MS);
      const response = await fetch(`https://${host}/__heartbeat__`, { signal });
      await response.body?.cancel();
      if (!response.ok) return `HTTP ${response.status}`;
    } catch (error) {
      return `no response: ${explain(error)}`;
    }
  }
  return undefined;
}
