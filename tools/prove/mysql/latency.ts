/** MySQL scenarios `replication.lag` and `far.latency`: what the distance between the regions costs. */

import { expectZero, type Finding, type Scenario, scaled } from '../scenario.ts';
import { computePercentiles, formatPercentiles } from '../scenarios/percentiles.ts';
import { measureSessionLags } from '../scenarios/replication-lag.ts';
import { observeRequest, type RequestResult, regionClient } from '../services/client.ts';
import { PASSWORD } from '../services/fixtures.ts';
import { type MysqlEnvironment, ROUND_TRIP_MS } from './environment.ts';

const SESSIONS = 10_000;
const USERS = 500;
const LAG_LIMIT_MS = 500;
const EXTRA_LATENCY_LIMIT_MS = 300;

export const replicationLag: Scenario<MysqlEnvironment> = {
  name: 'replication.lag',
  maxRatio: 1,
  thresholdKind: 'performance',
  run: async (context) => {
    const { writer, replica } = context.environment.pair.roles();
    const count = scaled(SESSIONS, context.scale, { atLeast: 100 });
    const lag = computePercentiles(await measureSessionLags(context, { from: writer, to: replica }, count));
    return {
      tried: `${count} sessions written, and read at a replica with a round trip of ${ROUND_TRIP_MS} ms`,
      findings: [
        { kind: 'safety', what: 'lag of sessions', found: formatPercentiles(lag), holds: lag.count === count },
      ],
      value: lag.p999,
      unit: 'ms, p99.9 of sessions',
      limit: LAG_LIMIT_MS,
      details: { sessions: lag },
    };
  },
};

export const farLatency: Scenario<MysqlEnvironment> = {
  name: 'far.latency',
  maxRatio: 1,
  thresholdKind: 'performance',
  run: async ({ environment, scale, runName, progress }) => {
    const services = await environment.services();
    const { writer, replica } = environment.pair.roles();
    const users = scaled(USERS, scale, { atLeast: 30 });
    const methods = ['createAccount', 'login'] as const;
    const results: (RequestResult<unknown> & { method: string; region: string })[] = [];
    for (let index = 0; index < users; index += 1) {
      progress(`${index} of ${users} users`);
      for (const region of [writer, replica]) {
        const client = regionClient(services, region);
        const account = { email: `${runName}-${region}-${index}@example.org`, password: PASSWORD, keys: true };
        for (const method of methods)
          results.push({ method, region, ...(await observeRequest<unknown>(() => client[method](account))) });
      }
    }
    const served = results.filter(({ outcome }) => outcome === 'served');
    const median = (method: string, region: string) =>
      Math.round(
        computePercentiles(served.filter((one) => one.method === method && one.region === region).map(({ ms }) => ms))
          .p50,
      );
    const medians = methods.map((method) => ({ method, near: median(method, writer), far: median(method, replica) }));
    return {
      tried: `${users} sign-ups and logins with keys in each region, with a round trip of ${ROUND_TRIP_MS} ms`,
      findings: [
        ...medians.map(
          ({ method, near, far }): Finding => ({
            kind: 'safety',
            what: `${method} succeeds in both regions`,
            found: `median ${near} ms beside the writer, ${far} ms in the far region`,
            holds: Number.isFinite(far - near),
          }),
        ),
        { ...expectZero('requests that failed', results.length - served.length), kind: 'performance' },
      ],
      value: Math.max(...medians.map(({ near, far }) => far - near)),
      unit: 'ms slower at the median',
      limit: EXTRA_LATENCY_LIMIT_MS,
      details: { medians },
    };
  },
};
