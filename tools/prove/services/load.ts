/**
 * Generates steady background load in both regions during a fault-injection test: status polls, logins and certificate
 * signing.
 */

import type { AccountsClient, BrowserIdPublicKey } from '../../../app/client/client.ts';
import { deriveTokenKeys } from '../../../app/client/onepw.ts';
import { storedTokenId } from '../../../app/domain/accounts/sealing.ts';
import { HOUR_MS } from '../../../app/platform/durations.ts';
import { createSwitchingClient, observeRequest, type RequestResult, signUpWithRetries } from './client.ts';
import { PASSWORD } from './fixtures.ts';
import type { Services } from './services.ts';

const CLIENTS_PER_REGION = 5;
/** The default rate of each region's clients. */
export const REQUESTS_PER_SECOND = 10;
/** The in-flight limit is one region's rate times this duration. At the limit, new requests are skipped. */
const MAX_IN_FLIGHT_SECONDS = 5;
/**
 * The share of requests that may fail even when all their dependencies are up, because seven Cassandra nodes overload a
 * two-core host.
 */
export const MAX_FAILED_SHARE = 0.005;
const PUBLIC_KEY: BrowserIdPublicKey = { algorithm: 'RS', n: '1'.repeat(617), e: '65537' };
/** The request mix, per ten requests. */
const REQUEST_MIX = [...Array<'poll'>(7).fill('poll'), ...Array<'login'>(2).fill('login'), 'sign'] as const;

interface LoadResult extends Omit<RequestResult<unknown>, 'value'> {
  readonly kind: (typeof REQUEST_MIX)[number];
  /** The region in which the client started. `targetRegion` differs from it after a failover. */
  readonly home: string;
  readonly targetRegion: string;
}

export interface Load {
  readonly results: readonly LoadResult[];
  readonly maxInFlight: number;
  /** The sessions that logins created. */
  readonly createdSessions: readonly { readonly storedId: string; readonly region: string; readonly at: number }[];
  stop(): Promise<void>;
}

interface LoadUser {
  readonly home: string;
  targetRegion: string;
  readonly email: string;
  readonly sessionToken: string;
  readonly client: AccountsClient;
}

interface LoadOptions {
  readonly regions: readonly string[];
  readonly name: string;
  /** Per region. @default REQUESTS_PER_SECOND */
  readonly requestsPerSecond?: number;
  /** Returns the region that a client switches to after a 503 or a network error. @default - clients do not fail over */
  readonly failoverRegion?: (region: string) => string;
}

/** Creates the users and starts sending requests. */
export async function startLoad(
  services: Services,
  { regions, name, requestsPerSecond = REQUESTS_PER_SECOND, failoverRegion }: LoadOptions,
): Promise<Load> {
  const maxInFlight = requestsPerSecond * MAX_IN_FLIGHT_SECONDS;
  const results: LoadResult[] = [];
  const createdSessions: { storedId: string; region: string; at: number }[] = [];
  const users = await Promise.all(
    regions.flatMap((home) =>
      Array.from({ length: CLIENTS_PER_REGION }, (_, index) => createUser(services, home, `${name}-${home}-${index}`)),
    ),
  );
  let inFlight = 0;
  const send = async (user: LoadUser, kind: LoadResult['kind']) => {
    inFlight += 1;
    const { targetRegion, home } = user;
    const { value, ...result } = await observeRequest(() => request(user, kind));
    inFlight -= 1;
    results.push({ ...result, kind, home, targetRegion });
    // Only a login returns a value.
    if (typeof value === 'object')
      createdSessions.push({
        storedId: storedIdOf('sessionToken', value.sessionToken),
        region: targetRegion,
        at: result.sentAt,
      });
    const isDown = result.outcome === 'unavailable' || result.outcome === 'unreachable';
    // Fail over only once, even if several pending requests fail.
    if (isDown && failoverRegion !== undefined && user.targetRegion === targetRegion)
      user.targetRegion = failoverRegion(targetRegion);
  };
  const pending = new Set<Promise<void>>();
  let tick = 0;
  const timer = setInterval(
    () => {
      const user = users[tick % users.length];
      const kind = requestKindAt(tick, users.length);
      tick += 1;
      if (user === undefined || kind === undefined || inFlight >= maxInFlight) return;
      const sending = send(user, kind).finally(() => pending.delete(sending));
      pending.add(sending);
    },
    1000 / (requestsPerSecond * regions.length),
  );
  return {
    results,
    maxInFlight,
    createdSessions,
    stop: async () => {
      clearInterval(timer);
      await Promise.all(pending);
    },
  };
}

/** Users take turns. Each starts elsewhere in the mix, so that a region's logins do not all arrive within one second. */
export function requestKindAt(tick: number, userCount: number): LoadResult['kind'] | undefined {
  const offset = Math.floor((tick * REQUEST_MIX.length) / CLIENTS_PER_REGION);
  return REQUEST_MIX[(offset + Math.floor(tick / userCount)) % REQUEST_MIX.length];
}

async function createUser(services: Services, home: string, name: string): Promise<LoadUser> {
  const email = `${name}@example.org`;
  const user = { home, targetRegion: home };
  const client = createSwitchingClient(() => services.urlOf(user.targetRegion));
  const { sessionToken } = await signUpWithRetries(client, { email, password: PASSWORD, preVerified: true });
  return Object.assign(user, { email, sessionToken, client });
}

function request({ client, email, sessionToken }: LoadUser, kind: LoadResult['kind']) {
  switch (kind) {
    case 'poll':
      return client.emailStatus(sessionToken).then(() => undefined);
    case 'login':
      return client.login({ email, password: PASSWORD });
    case 'sign':
      return client.signCertificate(sessionToken, { publicKey: PUBLIC_KEY, durationMs: HOUR_MS }).then(() => undefined);
  }
}

/** Returns the stored id of a client's token. */
export function storedIdOf(kind: 'sessionToken' | 'keyFetchToken', token: string): string {
  return storedTokenId(deriveTokenKeys(kind, token).id);
}

/**
 * Finds the longest run of consecutive failures of each kind of request. Its limit is what one stall of a busy host can
 * fail: that kind's share of the requests in flight. So at any rate, an outage shorter than `MAX_IN_FLIGHT_SECONDS` is
 * tolerated. A longer one is certain to be found once it includes the next request of that kind.
 */
export function failureRuns(results: readonly LoadResult[], maxInFlight: number): readonly FailureRun[] {
  const inOrder = results.toSorted((left, right) => left.sentAt - right.sentAt);
  return [...Map.groupBy(inOrder, ({ kind }) => kind)].map(([kind, ofKind]) => {
    let run = 0;
    let length = 0;
    for (const { outcome } of ofKind) {
      run = outcome === 'served' ? 0 : run + 1;
      length = Math.max(length, run);
    }
    const share = REQUEST_MIX.filter((one) => one === kind).length / REQUEST_MIX.length;
    return { kind, length, limit: share * maxInFlight };
  });
}

export interface FailureRun {
  readonly kind: LoadResult['kind'];
  readonly length: number;
  readonly limit: number;
}

export interface LoadSummary {
  /** The number of requests sent. */
  readonly asked: number;
  readonly failed: number;
  /** Counts of failed requests by outcome. */
  readonly endings: Readonly<Record<string, number>>;
  /** The highest latency. */
  readonly msMax: number;
}

/** Summarizes the requests that started within an interval. */
export function summarizeLoad(
  { results }: Load,
  { from, to }: { from: number; to: number },
  home?: string,
): LoadSummary {
  const inInterval = results.filter(
    (result) => result.sentAt >= from && result.sentAt < to && (home === undefined || result.home === home),
  );
  const failed = inInterval.filter(({ outcome }) => outcome !== 'served');
  const failuresByOutcome = Map.groupBy(failed, ({ kind, outcome, errno }) =>
    `${kind} ${outcome} ${errno ?? ''}`.trim(),
  );
  return {
    asked: inInterval.length,
    failed: failed.length,
    endings: Object.fromEntries([...failuresByOutcome].map(([outcome, group]) => [outcome, group.length])),
    msMax: Math.round(Math.max(0, ...inInterval.map(({ ms }) => ms))),
  };
}
