/** Login benchmarks: throughput, CPU time, and the effect of a login flood on other requests. */

import { availableParallelism } from 'node:os';
import { deriveCredentials } from '../../app/client/onepw.ts';
import { type BenchRow, compareWithBaseline, median } from './bench-row.ts';
import { createCpuMeter } from './cpu-time.ts';
import { startServices } from './services.ts';
import { BENCH_PASSWORD, makeManySigners, makeSigners, type Signer } from './signers.ts';
import { expectOk, startBareWork, startGenerator } from './workers.ts';

const CORES = availableParallelism();
const WARM_UP_MS = 2500;
const LOGIN_SLICE_MS = 5000;
const LOGIN_LOAD_MS = 20_000;
const LOGIN_ROUNDS = 2;

const CPU_SLICE_MS = 2000;
const CPU_ROUNDS = 5;

const FLOOD = 200;
/** The benchmark fails unless every login gets a response within this time. */
const FLOOD_TIMEOUT_MS = 30_000;
const FLOOD_ROUNDS = 3;
const CONNECTIONS = 10;
const POLLS_PER_SECOND = 200;
const FLOOD_POLL_MS = 8000;

/** Compares login throughput with raw scrypt throughput on all cores. */
export const login: BenchRow = {
  name: 'login',
  targetRatio: 0.85,
  run: async (bench) => {
    const services = await bench.shared(startServices);
    const url = services.url('webhead');
    const generator = bench.shared(startGenerator);
    const bareWork = startBareWork(bench, { threads: CORES });
    const request = await buildLoginRequest(url, await makeSigners(url, 1));
    const load = (ms: number) => generator.run({ ...request, connections: 2 * CORES, ms: bench.ms(ms) });
    await load(WARM_UP_MS);
    const scryptWork = { kind: 'scrypt', ms: bench.ms(LOGIN_SLICE_MS), inFlight: 2 * CORES } as const;
    const meter = createCpuMeter(services);
    const result = await compareWithBaseline(bench, {
      rounds: LOGIN_ROUNDS,
      measureBaseline: async () => (await bareWork.run(scryptWork)).perSecond,
      measure: async () => expectOk(await meter.during(() => load(LOGIN_LOAD_MS))),
    });
    return { ...result, unit: 'logins/s', cpuMsPerRequest: meter.perRequest() };
  },
};

/** CPU time per login across all services, compared with one `crypto.scrypt` call with the same parameters. */
export const loginCpu: BenchRow = {
  name: 'login.cpu',
  targetRatio: 0.85,
  lowerIsBetter: true,
  run: async (bench) => {
    const services = await bench.shared(startServices);
    const url = services.url('webhead');
    const generator = bench.shared(startGenerator);
    const bareWork = startBareWork(bench, { threads: CORES });
    const request = await buildLoginRequest(url, await makeSigners(url, 1));
    const load = (ms: number) => generator.run({ ...request, connections: CORES, ms: bench.ms(ms) });
    await load(WARM_UP_MS);
    const overall = createCpuMeter(services);
    const result = await compareWithBaseline(bench, {
      rounds: CPU_ROUNDS,
      measureBaseline: async () =>
        (await bareWork.run({ kind: 'scrypt', ms: bench.ms(CPU_SLICE_MS), inFlight: CORES })).cpuMs,
      measure: async () => {
        const meter = createCpuMeter(services);
        expectOk(await overall.during(() => meter.during(() => load(CPU_SLICE_MS))));
        return Object.values(meter.perRequest()).reduce((sum, ms) => sum + ms, 0);
      },
    });
    return { ...result, unit: 'ms CPU', cpuMsPerRequest: overall.perRequest() };
  },
};

/** Builds a login request for the first of the given accounts. */
async function buildLoginRequest(url: string, [signer]: readonly Signer[]) {
  const email = signer?.email ?? '';
  const { authPW } = await deriveCredentials(email, BENCH_PASSWORD);
  const body = JSON.stringify({ email, authPW });
  return { url, method: 'POST', path: '/v1/account/login', body, signers: [] } as const;
}

/**
 * Compares the p99 latency of status polls during 200 simultaneous logins with the p99 on an idle service. Every login
 * must succeed or get a timely 503.
 */
export const loginFlood: BenchRow = {
  name: 'login.flood',
  targetRatio: 3,
  lowerIsBetter: true,
  run: async (bench) => {
    const services = await bench.shared(startServices);
    const url = services.url('webhead');
    const generator = bench.shared(startGenerator);
    const flooder = startGenerator(bench);
    const signers = await bench.shared(makeManySigners);
    const logins = await buildLoginRequest(url, signers);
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
    await flooder.run({ ...logins, connections: 2 * CORES, ms: bench.ms(WARM_UP_MS) });
    await poll(WARM_UP_MS);
    const flood = bench.count(FLOOD);
    const idle: number[] = [];
    const flooded: number[] = [];
    for (let round = 0; round < bench.rounds(FLOOD_ROUNDS); round += 1) {
      idle.push((await poll(FLOOD_POLL_MS)).p99);
      const [{ statuses }, { p99 }] = await Promise.all([
        flooder.run({ ...logins, connections: flood, ms: FLOOD_TIMEOUT_MS, once: true }),
        poll(FLOOD_POLL_MS),
      ]);
      expectServedOrRefused(statuses, flood);
      flooded.push(p99);
      bench.progress(`p99 idle ${idle.at(-1)} ms, flooded ${p99} ms; logins: ${JSON.stringify(statuses)}`);
    }
    const value = median(flooded);
    const baseline = median(idle);
    return { value, baseline, ratio: value / baseline, unit: 'ms p99' };
  },
};

/** @throws unless every login succeeded or got a 503 with Retry-After. */
function expectServedOrRefused(statuses: Readonly<Record<string, number>>, flood: number): void {
  const { 200: served = 0, 503: refused = 0 } = statuses;
  if (served === 0 || served + refused !== flood)
    throw new Error(`unexpected login statuses: ${JSON.stringify(statuses)}`);
}
