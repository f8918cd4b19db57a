/** Steady background load in both regions during a fault: status polls, logins and certificate signing. */

import type { AccountsClient, BrowserIdPublicKey } from '../../../app/client/client.ts';
import { deriveTokenKeys } from '../../../app/client/onepw.ts';
import { storedTokenId } from '../../../app/domain/accounts/sealing.ts';
import { HOUR_MS } from '../../../app/platform/durations.ts';
import { clientOf, observeRequest, type RequestResult, retryAccountRequest } from './client.ts';
import { PASSWORD } from './fixtures.ts';
import type { Services } from './services.ts';

const CLIENTS_PER_REGION = 5;
const REQUESTS_PER_SECOND = 10;
/** New requests are skipped while this many are in flight. */
const IN_FLIGHT_MAX = 50;
/** Tolerated failure rate with all dependencies up. Seven Cassandra nodes overload a two-core host. */
export const FAILED_SHARE_MAX = 0.005;
const PUBLIC_KEY: BrowserIdPublicKey = { algorithm: 'RS', n: '1'.repeat(617), e: '65537' };
/** The request mix, per ten requests. */
const KINDS = [...Array<'poll'>(7).fill('poll'), ...Array<'login'>(2).fill('login'), 'sign'] as const;

interface LoadResult extends Omit<RequestResult<unknown>, 'value'> {
  readonly kind: (typeof KINDS)[number];
  /** The client's home region, and the region that received the request. */
  readonly home: string;
  readonly asked: string;
}

export interface Load {
  readonly answers: readonly LoadResult[];
  /** The sessions that logins created. */
  readonly opened: readonly { readonly storedId: string; readonly region: string; readonly at: number }[];
  stop(): Promise<void>;
}

interface LoadUser {
  readonly home: string;
  asked: string;
  readonly email: string;
  readonly sessionToken: string;
  readonly client: AccountsClient;
}

/**
 * @param options `elsewhere` returns the failover region after an outage error. Without it, clients do not fail over.
 */
export async function startLoad(
  services: Services,
  { regions, name, elsewhere }: { regions: readonly string[]; name: string; elsewhere?: (region: string) => string },
): Promise<Load> {
  const answers: LoadResult[] = [];
  const opened: { storedId: string; region: string; at: number }[] = [];
  const users = await Promise.all(
    regions.flatMap((home) =>
      Array.from({ length: CLIENTS_PER_REGION }, (_, number) =>
        createUser(services, home, `${name}-${home}-${number}`),
      ),
    ),
  );
  let inFlight = 0;
  const send = async (user: LoadUser, kind: LoadResult['kind']) => {
    inFlight += 1;
    const { asked, home } = user;
    const { value, ...result } = await observeRequest(() => request(user, kind));
    inFlight -= 1;
    answers.push({ ...result, kind, home, asked });
    if (typeof value === 'object')
      opened.push({ storedId: storedIdOf('sessionToken', value.sessionToken), region: asked, at: result.askedAt });
    const isDown = result.ending === 'unavailable' || result.ending === 'unreachable';
    // Fail over only once, even if several pending requests fail.
    if (isDown && elsewhere !== undefined && user.asked === asked) user.asked = elsewhere(asked);
  };
  const pending = new Set<Promise<void>>();
  let tick = 0;
  const timer = setInterval(
    () => {
      const user = users[tick % users.length];
      const kind = KINDS[Math.floor(tick / users.length) % KINDS.length];
      tick += 1;
      if (user === undefined || kind === undefined || inFlight >= IN_FLIGHT_MAX) return;
      const sending = send(user, kind).finally(() => pending.delete(sending));
      pending.add(sending);
    },
    1000 / (REQUESTS_PER_SECOND * regions.length),
  );
  return {
    answers,
    opened,
    stop: async () => {
      clearInterval(timer);
      await Promise.all(pending);
    },
  };
}

async function createUser(services: Services, home: string, name: string): Promise<LoadUser> {
  const email = `${name}@example.org`;
  const user = { home, asked: home };
  const client = clientOf(() => services.urlOf(user.asked));
  const { sessionToken } = await retryAccountRequest(client, { email, password: PASSWORD, preVerified: true });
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

export interface LoadSummary {
  readonly asked: number;
  readonly failed: number;
  /** Counts of failed requests by outcome. */
  readonly endings: Readonly<Record<string, number>>;
  readonly msMax: number;
}

/** Summarizes the requests that started within an interval. */
export function summarizeLoad(
  { answers }: Load,
  { from, to }: { from: number; to: number },
  home?: string,
): LoadSummary {
  const within = answers.filter(
    (one) => one.askedAt >= from && one.askedAt < to && (home === undefined || one.home === home),
  );
  const failed = within.filter(({ ending }) => ending !== 'served');
  const endings = Map.groupBy(failed, ({ kind, ending, errno }) => `${kind} ${ending} ${errno ?? ''}`.trim());
  return {
    asked: within.length,
    failed: failed.length,
    endings: Object.fromEntries([...endings].map(([ending, all]) => [ending, all.length])),
    msMax: Math.round(Math.max(0, ...within.map(({ ms }) => ms))),
  };
}
