/**
 * Scenario `sign-out.never` of `npm run prove`: a client switches regions right after a sign-up, login or password
 * change. Replication lag must never cause its valid credentials to be rejected, and revoked credentials must stop
 * working promptly.
 */

import type { AccountsClient } from '../../../app/client/client.ts';
import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import type { StoreEnvironment } from '../environment/environment.ts';
import { expectZero, type Scenario, type ScenarioContext, scaled } from '../scenario.ts';
import { observeRequest, type RequestResult, regionClient } from '../services/client.ts';
import type { Services } from '../services/services.ts';
import { createRandom } from '../workload/random.ts';
import { realClock } from '../workload/testbed.ts';
import { measureSessionLag } from './lag.ts';
import { computePercentiles, formatPercentiles } from './percentiles.ts';

const CLIENTS = 300;
const CONCURRENCY = 4;
const PASSWORD = 'the first password';
const NEXT_PASSWORD = 'the next password';
/** A revoked token that is still accepted after this time counts as never revoked. */
const REVOCATION_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 5;
/**
 * A revoked credential may be accepted for this multiple of the highest measured replication lag. The margin is needed
 * because the lag is sampled on other writes.
 */
const LAG_FACTOR = 2;
/** Allowance for request queuing. */
const SLACK_MS = 100;
/**
 * The tolerated number of 503s per thousand requests. Both regions share one host here, so an LWT can time out while
 * queued.
 */
const UNAVAILABLE_PER_THOUSAND_MAX = 2;
const MIN_TOLERATED_UNAVAILABLE = 3;
/** Interval between lag samples. */
const LAG_SAMPLE_INTERVAL_MS = 100;

/** Observations from all clients. */
interface Observations {
  /** Descriptions of wrong responses. */
  readonly wrong: string[];
  /** The number of requests sent to the other region, by check name (such as "status after login"). */
  readonly hops: Map<string, number>;
  /** For each revoked credential, the ms from revocation until it was last accepted; 0 if never. */
  readonly revoked: number[];
  unavailable: number;
}

export const signOutNever: Scenario<StoreEnvironment> = {
  name: 'sign-out.never',
  maxRatio: 0,
  // `maxRatio` counts as a performance threshold, because the result's `value` includes revocations that were only
  // slow. Separate entries in `findings` check safety.
  thresholdKind: 'performance',
  run: async (context) => {
    const { environment, scale, runName, progress } = context;
    const services = await environment.services();
    const clients = scaled(CLIENTS, scale, { atLeast: 8 });
    const observations: Observations = { wrong: [], hops: new Map(), revoked: [], unavailable: 0 };
    const runClient = (index: number, collector: Observations) => {
      const [from = '', to = ''] = index % 2 === 0 ? environment.regions : environment.regions.toReversed();
      return switchRegions({ services, from, to, email: `${runName}-${index}@example.org`, observations: collector });
    };
    // Warm up the JIT compilers with two extra clients. Their timings are discarded, but any wrong response still fails
    // the scenario.
    for (const number of [clients, clients + 1])
      await runClient(number, { ...observations, hops: new Map(), revoked: [] });
    const sampling = sampleLag(context);
    let completed = 0;
    await forEachConcurrent(
      Array(clients).keys(),
      { atOnce: scaled(CONCURRENCY, scale, { atLeast: 1 }) },
      async (index) => {
        await runClient(index, observations);
        completed += 1;
        progress(`${completed} of ${clients} clients switched regions`);
      },
    );
    const lag = computePercentiles(await sampling.stop());
    const revocationDelays = computePercentiles(observations.revoked);
    const acceptedLimitMs = LAG_FACTOR * lag.max + SLACK_MS;
    const lateRevocations = observations.revoked.filter((ms) => ms > acceptedLimitMs).length;
    const checkCount = [...observations.hops.values()].reduce((sum, count) => sum + count, 0);
    const unavailableMax = Math.max(
      MIN_TOLERATED_UNAVAILABLE,
      Math.floor((checkCount * UNAVAILABLE_PER_THOUSAND_MAX) / 1000),
    );
    return {
      tried: `${clients} clients, each with ${checkCount / clients} requests to the other region right after sign-up, login, password change or sign-out`,
      findings: [
        expectZero('valid tokens and passwords that were rejected', observations.wrong.length),
        expectZero(
          'revoked tokens and passwords that were never rejected',
          observations.revoked.filter((ms) => ms >= REVOCATION_TIMEOUT_MS).length,
        ),
        {
          kind: 'safety',
          what: 'revocations that were checked',
          found: String(observations.revoked.length),
          holds: observations.revoked.length > 0,
        },
        {
          kind: 'performance',
          what: `requests with a 503 or no response (at most ${unavailableMax})`,
          found: String(observations.unavailable),
          holds: observations.unavailable <= unavailableMax,
        },
        {
          kind: 'performance',
          what: `revoked tokens and passwords accepted after more than ${Math.ceil(acceptedLimitMs)} ms, with a lag of ${formatPercentiles(lag)}`,
          found: `${lateRevocations}; last accepted ${formatPercentiles(revocationDelays)}`,
          holds: lateRevocations === 0,
        },
      ],
      value: observations.wrong.length + lateRevocations,
      unit: 'wrong responses',
      limit: checkCount,
      details: {
        hops: Object.fromEntries(observations.hops),
        wrong: observations.wrong.slice(0, 50),
        lag,
        revoked: revocationDelays,
        unavailable: observations.unavailable,
      },
    };
  },
};

interface RegionSwitch {
  readonly services: Services;
  readonly from: string;
  readonly to: string;
  readonly email: string;
  readonly observations: Observations;
}

/** Changes an account in one region, and checks the effect of each change in the other region immediately. */
async function switchRegions({ services, from, to, email, observations }: RegionSwitch): Promise<void> {
  const homeClient = regionClient(services, from);
  const remoteClient = regionClient(services, to);
  const recordErrors = (what: string, region: string, { outcome, errno }: RequestResult<unknown>) => {
    if (outcome === 'unavailable' || outcome === 'unreachable') observations.unavailable += 1;
    if (outcome === 'refused') observations.wrong.push(`${what}: errno ${errno} in ${region} for ${email}`);
  };
  const recordRemoteResult = (what: string, result: RequestResult<unknown>) => {
    observations.hops.set(what, (observations.hops.get(what) ?? 0) + 1);
    recordErrors(what, to, result);
  };
  const sendAtHome = async <Value>(what: string, send: () => Promise<Value>): Promise<Value | undefined> => {
    const result = await observeRequest(send);
    recordErrors(what, from, result);
    return result.value;
  };
  const account = await sendAtHome('sign-up', () =>
    homeClient.createAccount({ email, password: PASSWORD, preVerified: true, keys: true }),
  );
  if (account === undefined) return;
  const { sessionToken, keyFetchToken = '', unwrapBkey } = account;
  recordRemoteResult('status after sign-up', await observeRequest(() => remoteClient.emailStatus(sessionToken)));
  recordRemoteResult(
    'keys after sign-up',
    await observeRequest(() => remoteClient.fetchKeys({ keyFetchToken, unwrapBkey })),
  );
  recordRemoteResult(
    'login after sign-up',
    await observeRequest(() => remoteClient.login({ email, password: PASSWORD })),
  );

  const secondSession = await sendAtHome('login', () => homeClient.login({ email, password: PASSWORD }));
  if (secondSession === undefined) return;
  recordRemoteResult(
    'status after login',
    await observeRequest(() => remoteClient.emailStatus(secondSession.sessionToken)),
  );
  const signOut = await observeRequest(() => homeClient.destroySession(secondSession.sessionToken));
  recordErrors('sign-out', from, signOut);
  if (signOut.outcome === 'served')
    observations.revoked.push(await lastAcceptedMs(() => remoteClient.sessionStatus(secondSession.sessionToken)));

  const newSessionToken = await sendAtHome('password change', () =>
    changePassword(homeClient, { email, sessionToken }),
  );
  if (newSessionToken === undefined) return;
  const [oldTokenMs, oldPasswordMs, status, login] = await Promise.all([
    lastAcceptedMs(() => remoteClient.sessionStatus(sessionToken)),
    lastAcceptedMs(() => remoteClient.login({ email, password: PASSWORD })),
    observeRequest(() => remoteClient.emailStatus(newSessionToken)),
    observeRequest(() => remoteClient.login({ email, password: NEXT_PASSWORD })),
  ]);
  observations.revoked.push(oldTokenMs, oldPasswordMs);
  recordRemoteResult('status after password change', status);
  recordRemoteResult('login after password change', login);
}

/** @returns the session that came with the new password. */
async function changePassword(
  client: AccountsClient,
  { email, sessionToken }: { email: string; sessionToken: string },
): Promise<string> {
  const changed = await client.changePassword({
    email,
    oldPassword: PASSWORD,
    newPassword: NEXT_PASSWORD,
    sessionToken,
  });
  if (changed === undefined) throw new Error('the password change did not return the requested session');
  return changed.sessionToken;
}

/**
 * Repeats a request until it is rejected. @returns the ms until the last successful request was sent; 0 if none
 * succeeded.
 */
async function lastAcceptedMs(send: () => Promise<unknown>): Promise<number> {
  const from = realClock.now();
  let last = 0;
  for (;;) {
    const { outcome, sentAt } = await observeRequest(send);
    if (outcome === 'refused') return last;
    // `Number.MIN_VALUE` keeps the result above 0, because 0 means that no request succeeded.
    if (outcome === 'served') last = Math.max(Number.MIN_VALUE, sentAt - from);
    if (sentAt - from > REVOCATION_TIMEOUT_MS) return REVOCATION_TIMEOUT_MS;
    await realClock.sleep(POLL_INTERVAL_MS);
  }
}

/** Samples the replication lag in the background, alternating directions. */
function sampleLag({ environment, seed }: ScenarioContext<StoreEnvironment>): { stop(): Promise<readonly number[]> } {
  const lags: number[] = [];
  const random = createRandom(seed);
  let stopped = false;
  const sampling = (async () => {
    for (let round = 0; !stopped; round += 1) {
      const [from, to] = round % 2 === 0 ? environment.regions : [...environment.regions].reverse();
      lags.push(await measureSessionLag(environment, { from: from ?? '', to: to ?? '', random }));
      await realClock.sleep(LAG_SAMPLE_INTERVAL_MS);
    }
  })();
  sampling.catch(() => undefined);
  return {
    stop: async () => {
      stopped = true;
      await sampling;
      return lags;
    },
  };
}
