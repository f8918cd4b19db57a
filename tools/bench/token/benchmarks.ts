/**
 * Benchmarks of the Sync token server. All requests come from users who already have a storage node. Most baselines
 * only verify the same BrowserID assertions.
 */

import { availableParallelism } from 'node:os';
import { median } from '../../loadtest/median.ts';
import { type Benchmark, type BenchResult, compareWithBaseline, repeatRounds } from '../benchmark.ts';
import { createCpuMeter } from '../cpu-time.ts';
import type { Workbench } from '../workbench.ts';
import { checkedRate, measureTotalRate, startGenerator, startVerificationBaseline } from '../workers.ts';
import type { Verification } from './bare-verification.ts';
import { openTokenEnvironment, type TokenServer } from './environment.ts';

const CORES = availableParallelism();
const MANY_USERS = 1_000_000;
const BASELINE_SAMPLE_MS = 700;
const SAMPLE_MS = 1000;
const WARM_UP_MS = 3000;
const LIBRARY_MS = 3000;
const LAG_MS = 5000;
/** The load during `token.loop-lag`, as a fraction of the server's maximum throughput. */
const LAG_UTILIZATION = 0.9;
const HEARTBEATS_PER_SECOND = 100;

/**
 * Beyond the verification, a request has a thread handoff, HTTP, a database read and five HMACs. That also limits
 * `token.one-core` and `token.vs-library`.
 */
export const tokenBrowserId: Benchmark = {
  name: 'token.browserid',
  targetRatio: 0.5,
  run: (bench) => compareWithVerification(bench, {}),
};

export const tokenOneCore: Benchmark = {
  name: 'token.one-core',
  targetRatio: 0.5,
  run: (bench) => compareWithVerification(bench, { core: 0 }),
};

/** Compares whole requests with verification by `browserid-local-verify`, both on all cores. */
export const tokenVsLibrary: Benchmark = {
  name: 'token.vs-library',
  targetRatio: 8,
  run: (bench) => compareWithVerification(bench, { by: 'library', baselineMs: LIBRARY_MS }),
};

interface Comparison {
  /** The verifier to use as the baseline. */
  readonly by?: Verification['by'];
  /** Pins the server and the verifier to this core. @default all cores */
  readonly core?: number;
  readonly baselineMs?: number;
}

const startSmallServer = async (bench: Workbench) => (await bench.shared(openTokenEnvironment)).startServer();
const startVerifiers = (bench: Workbench) => Array.from({ length: CORES }, () => startVerificationBaseline(bench));
/**
 * Starts a second load generator, for health checks. `bench.shared` caches one instance per function, so passing it
 * `startGenerator` again would return the first generator.
 */
const startProber = (bench: Workbench) => startGenerator(bench);

/** Compares one server's throughput with raw verification on the same cores. */
async function compareWithVerification(
  bench: Workbench,
  { by = 'us', core, baselineMs = BASELINE_SAMPLE_MS }: Comparison,
): Promise<BenchResult> {
  const environment = await bench.shared(openTokenEnvironment);
  const server = await (core === undefined ? bench.shared(startSmallServer) : environment.startServer({ core }));
  const generator = core === undefined ? bench.shared(startGenerator) : startGenerator(bench, CORES - 1);
  const verifiers = core === undefined ? bench.shared(startVerifiers) : [startVerificationBaseline(bench, core)];
  const measureBaseline = () => measureTotalRate(verifiers, environment.verification(by, baselineMs));
  await generator.run(server.load({ ms: WARM_UP_MS }));
  await measureBaseline();
  const meter = createCpuMeter(server.services);
  const measure = async () => checkedRate(await meter.during(() => generator.run(server.load({ ms: SAMPLE_MS }))));
  const result = await compareWithBaseline(bench, { measureBaseline, measure });
  return { ...result, unit: 'tokens/s', cpuMsPerRequest: meter.perRequest() };
}

/** Compares our verifier with `browserid-local-verify`, in one process each. */
export const verifyVsLibrary: Benchmark = {
  name: 'verify.vs-library',
  targetRatio: 15,
  run: async (bench) => {
    const { verification } = await bench.shared(openTokenEnvironment);
    const verifier = startVerificationBaseline(bench);
    const measureRate = async (implementation: Verification['by'], ms: number) =>
      (await verifier.run(verification(implementation, ms))).perSecond;
    // Warm up both verifiers.
    await measureRate('us', BASELINE_SAMPLE_MS);
    await measureRate('library', BASELINE_SAMPLE_MS);
    const result = await compareWithBaseline(bench, {
      measureBaseline: () => measureRate('library', LIBRARY_MS),
      measure: () => measureRate('us', SAMPLE_MS),
    });
    return { ...result, unit: 'assertions/s' };
  },
};

/**
 * Health check latency while the server runs at 90 % of its capacity.
 *
 * Profile on the Xeon host: the event loop's own p99 delay is 9.3 ms, half of the value. The server and two generators
 * compete for two cores.
 */
export const tokenLoopLag: Benchmark = {
  name: 'token.loop-lag',
  targetRatio: 5,
  lowerIsBetter: true,
  run: async (bench) => {
    const { result, loopDelay, perSecond } = await measureHeartbeatLatency(bench);
    const details = [`p99 event loop delay at ${perSecond.toFixed(0)} tokens/s: ${loopDelay.toFixed(1)} ms`];
    return { ...result, unit: 'ms p99', details };
  },
};

async function measureHeartbeatLatency(bench: Workbench) {
  const server = await (await bench.shared(openTokenEnvironment)).startServer({ reportsDelay: true });
  const generator = bench.shared(startGenerator);
  const prober = bench.shared(startProber);
  const probeHeartbeat = async () => {
    const request = { url: server.url, method: 'GET', path: '/__lbheartbeat__', signers: [], connections: 2 } as const;
    return (await prober.run({ ...request, ms: bench.ms(LAG_MS), rate: HEARTBEATS_PER_SECOND })).p99;
  };
  await generator.run(server.load({ ms: WARM_UP_MS }));
  const perSecond = LAG_UTILIZATION * checkedRate(await generator.run(server.load({ ms: WARM_UP_MS })));
  const loopDelays: number[] = [];
  const result = await repeatRounds(bench, async () => {
    const idle = await probeHeartbeat();
    // Reset the event loop statistics.
    await server.loopDelay();
    const load = server.load({ ms: LAG_MS, rate: perSecond });
    const [report, loaded] = await Promise.all([generator.run(load), probeHeartbeat()]);
    checkedRate(report);
    loopDelays.push(await server.loopDelay());
    return { value: loaded, baseline: idle };
  });
  await server.services.process('tokenserver').kill();
  return { result, perSecond, loopDelay: median(loopDelays) };
}

/** Compares the throughput for a million stored users with a baseline of a thousand. */
export const tokenGrowth: Benchmark = {
  name: 'token.growth',
  targetRatio: 0.9,
  run: async (bench) => {
    const { startServer } = await bench.shared(openTokenEnvironment);
    const smallServer = await bench.shared(startSmallServer);
    const largeServer = await startServer({ users: MANY_USERS });
    const generator = bench.shared(startGenerator);
    const meter = createCpuMeter(largeServer.services);
    const runLoad = ({ load }: TokenServer, ms: number) => generator.run(load({ ms }));
    for (const server of [smallServer, largeServer]) await runLoad(server, WARM_UP_MS);
    const result = await compareWithBaseline(bench, {
      measureBaseline: async () => checkedRate(await runLoad(smallServer, SAMPLE_MS)),
      measure: async () => checkedRate(await meter.during(() => runLoad(largeServer, SAMPLE_MS))),
    });
    return { ...result, unit: 'tokens/s', cpuMsPerRequest: meter.perRequest() };
  },
};
