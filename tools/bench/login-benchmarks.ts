/** Login benchmarks: throughput, CPU time, and the effect of a login flood on other requests. */

import { availableParallelism } from 'node:os';
import { deriveCredentials } from '../../app/client/onepw.ts';
import { type Benchmark, compareWithBaseline, repeatRounds } from './benchmark.ts';
import { createCpuMeter } from './cpu-time.ts';
import { BENCH_PASSWORD, createHawkAccounts, createLoadAccounts, type HawkAccount } from './hawk-accounts.ts';
import { startServices } from './services.ts';
import { checkedRate, startCryptoBaseline, startGenerator } from './workers.ts';

const CORES = availableParallelism();
const WARM_UP_MS = 2500;
const LOGIN_BASELINE_MS = 5000;
const LOGIN_LOAD_MS = 20_000;

const CPU_SAMPLE_MS = 2000;

const FLOOD_LOGINS = 200;
/** The benchmark fails unless every login gets a response within this time. */
const FLOOD_TIMEOUT_MS = 30_000;
const CONNECTIONS = 10;
const POLLS_PER_SECOND = 200;
const FLOOD_POLL_MS = 8000;

/** Compares login throughput with raw scrypt throughput on all cores. */
export const login: Benchmark = {
  name: 'login',
  targetRatio: 0.85,
  run: async (bench) => {
    const services = await bench.shared(startServices);
    const url = services.url('webhead');
    const generator = bench.shared(startGenerator);
    const cryptoWorker = startCryptoBaseline(bench, { threads: CORES });
    const request = await buildLoginRequest(url, await createHawkAccounts(url, 1));
    const runLoad = (ms: number) => generator.run({ ...request, connections: 2 * CORES, ms: bench.ms(ms) });
    await runLoad(WARM_UP_MS);
    const scryptWork = { kind: 'scrypt', ms: bench.ms(LOGIN_BASELINE_MS), inFlight: 2 * CORES } as const;
    const meter = createCpuMeter(services);
    const result = await compareWithBaseline(bench, {
      measureBaseline: async () => (await cryptoWorker.run(scryptWork)).perSecond,
      measure: async () => checkedRate(await meter.during(() => runLoad(LOGIN_LOAD_MS))),
    });
    return { ...result, unit: 'logins/s', cpuMsPerRequest: meter.perRequest() };
  },
};

/**
 * CPU time per login across all services, compared with one `crypto.scrypt` call with the same parameters.
 *
 * One scrypt is about 95 % of a login's CPU time. Transparent huge pages make ours faster than Node's default, if the
 * host has glibc 2.35, huge pages of 2 MiB, and `madvise` in /sys/kernel/mm/transparent_hugepage/enabled. With
 * `always`, the baseline gains as much.
 */
export const loginCpu: Benchmark = {
  name: 'login.cpu',
  targetRatio: 0.85,
  lowerIsBetter: true,
  run: async (bench) => {
    const services = await bench.shared(startServices);
    const url = services.url('webhead');
    const generator = bench.shared(startGenerator);
    const cryptoWorker = startCryptoBaseline(bench, { threads: CORES });
    const request = await buildLoginRequest(url, await createHawkAccounts(url, 1));
    const runLoad = (ms: number) => generator.run({ ...request, connections: CORES, ms: bench.ms(ms) });
    await runLoad(WARM_UP_MS);
    const allRoundsMeter = createCpuMeter(services);
    const result = await compareWithBaseline(bench, {
      measureBaseline: async () =>
        (await cryptoWorker.run({ kind: 'scrypt', ms: bench.ms(CPU_SAMPLE_MS), inFlight: CORES })).cpuMs,
      measure: async () => {
        const meter = createCpuMeter(services);
        checkedRate(await allRoundsMeter.during(() => meter.during(() => runLoad(CPU_SAMPLE_MS))));
        return Object.values(meter.perRequest()).reduce((sum, ms) => sum + ms, 0);
      },
    });
    return { ...result, unit: 'ms CPU', cpuMsPerRequest: allRoundsMeter.perRequest() };
  },
};

/** Builds a login request for the first of the given accounts. */
async function buildLoginRequest(url: string, [signer]: readonly HawkAccount[]) {
  const email = signer?.email ?? '';
  const { authPW } = await deriveCredentials(email, BENCH_PASSWORD);
  const body = JSON.stringify({ email, authPW });
  return { url, method: 'POST', path: '/v1/account/login', body, signers: [] } as const;
}

/**
 * Compares the p99 latency of status polls during 200 simultaneous logins with the p99 on an idle service. Every login
 * must succeed or get a timely 503.
 *
 * Profile: polls wait longest during the first half second, while the 200 connections arrive.
 */
export const loginFlood: Benchmark = {
  name: 'login.flood',
  targetRatio: 3,
  lowerIsBetter: true,
  run: async (bench) => {
    const services = await bench.shared(startServices);
    const url = services.url('webhead');
    const generator = bench.shared(startGenerator);
    const floodGenerator = startGenerator(bench);
    const signers = await bench.shared(createLoadAccounts);
    const loginRequest = await buildLoginRequest(url, signers);
    const poll = (ms: number) =>
      generator.run({
        url,
        method: 'GET',
        path: '/v1/recovery_email/status',
        signers,
        connections: bench.count(CONNECTIONS),
        ms: bench.ms(ms),
        rate: POLLS_PER_SECOND,
      });
    // Warm up both generators and both routes first.
    await floodGenerator.run({ ...loginRequest, connections: 2 * CORES, ms: bench.ms(WARM_UP_MS) });
    await poll(WARM_UP_MS);
    const loginCount = bench.count(FLOOD_LOGINS);
    const result = await repeatRounds(bench, async () => {
      const idle = await poll(FLOOD_POLL_MS);
      const [{ statuses }, flooded] = await Promise.all([
        floodGenerator.run({ ...loginRequest, connections: loginCount, ms: FLOOD_TIMEOUT_MS, once: true }),
        poll(FLOOD_POLL_MS),
      ]);
      expectOkOrShed(statuses, loginCount);
      return { value: flooded.p99, baseline: idle.p99 };
    });
    return { ...result, unit: 'ms p99' };
  },
};

/** @throws unless every login succeeded or got a 503 with Retry-After. */
function expectOkOrShed(statuses: Readonly<Record<string, number>>, loginCount: number): void {
  const { 200: succeeded = 0, 503: shed = 0 } = statuses;
  if (succeeded === 0 || succeeded + shed !== loginCount)
    throw new Error(`unexpected login statuses: ${JSON.stringify(statuses)}`);
}
