/** End-to-end benchmarks of the accounts API: certificates, access tokens and status polls. */

import { availableParallelism } from 'node:os';
import { SYNC_SCOPE } from '../../app/domain/oauth/scopes.ts';
import { type Benchmark, type BenchResult, compareWithBaseline } from './benchmark.ts';
import { createCpuMeter } from './cpu-time.ts';
import type { Load } from './generator.ts';
import { createLoadAccounts } from './hawk-accounts.ts';
import { startServices } from './services.ts';
import type { Workbench } from './workbench.ts';
import {
  checkedRate,
  measureTotalRate,
  startBaselineServer,
  startCryptoBaseline,
  startGenerator,
  startSigningBaseline,
} from './workers.ts';

const CORES = availableParallelism();
const BASELINE_SAMPLE_MS = 700;
const SAMPLE_MS = 1000;
const WARM_UP_MS = 2500;
const CONNECTIONS = 10;
export const SIGN_BODY = JSON.stringify({
  publicKey: { algorithm: 'RS', n: '1'.repeat(617), e: '65537' },
  duration: 3_600_000,
});
/** The same token request that Firefox sends. */
const TOKEN_BODY = JSON.stringify({
  grant_type: 'fxa-credentials',
  client_id: '5882386c6d801776',
  scope: SYNC_SCOPE,
  ttl: 3600,
});

/** Beyond the signature, a request has two authenticated HTTP exchanges, a database read and two log lines. */
export const signEndToEnd: Benchmark = {
  name: 'sign.end-to-end',
  targetRatio: 0.48,
  run: async (bench) => {
    const result = await compareWithRawRsa(bench, { path: '/v1/certificate/sign', body: SIGN_BODY });
    return { ...result, unit: 'certificates/s' };
  },
};

export const oauthToken: Benchmark = {
  name: 'oauth.token',
  targetRatio: 0.35,
  run: async (bench) => {
    const result = await compareWithRawRsa(bench, { path: '/v1/oauth/token', body: TOKEN_BODY });
    return { ...result, unit: 'tokens/s' };
  },
};

const startCryptoWorkers = (bench: Workbench) => Array.from({ length: CORES }, () => startCryptoBaseline(bench));

/** Compares a signing route with raw RSA signing, both on all cores. */
async function compareWithRawRsa(
  bench: Workbench,
  request: { readonly path: string; readonly body: string },
): Promise<Omit<BenchResult, 'unit'>> {
  const services = await bench.shared(startServices);
  const url = services.url('webhead');
  const generator = bench.shared(startGenerator);
  const cryptoWorkers = bench.shared(startCryptoWorkers);
  const signers = await bench.shared(createLoadAccounts);
  const runLoad = (ms: number) =>
    generator.run({
      ...request,
      url,
      method: 'POST',
      signers,
      connections: bench.count(CONNECTIONS),
      ms: bench.ms(ms),
    });
  await runLoad(WARM_UP_MS);
  const meter = createCpuMeter(services);
  const result = await compareWithBaseline(bench, {
    measureBaseline: () => measureTotalRate(cryptoWorkers, { kind: 'rsa', ms: bench.ms(BASELINE_SAMPLE_MS) }),
    measure: async () => checkedRate(await meter.during(() => runLoad(SAMPLE_MS))),
  });
  return { ...result, cpuMsPerRequest: meter.perRequest() };
}

/**
 * Compares certificate signing with two minimal Node services that have no accounts, authentication or rate limits.
 *
 * Profile on the Xeon host: the webhead takes 1.0 ms, and the keysigner 1.6 ms.
 */
export const signVsServices: Benchmark = {
  name: 'sign.vs-services',
  targetRatio: 0.8,
  run: async (bench) => {
    const { url: baselineUrl } = await startSigningBaseline(bench).run({});
    const request = { method: 'POST', path: '/v1/certificate/sign', body: SIGN_BODY } as const;
    const result = await compareWithBaselineServer(bench, { ...request, baselineUrl });
    return { ...result, unit: 'certificates/s' };
  },
};

export const statusPoll: Benchmark = {
  name: 'status.poll',
  targetRatio: 0.45,
  run: async (bench) => {
    const { url: baselineUrl } = await startBaselineServer(bench).run({});
    const result = await compareWithBaselineServer(bench, {
      method: 'GET',
      path: '/v1/recovery_email/status',
      baselineUrl,
    });
    return { ...result, unit: 'polls/s' };
  },
};

/** Compares an authenticated route with the same requests to a baseline server. */
async function compareWithBaselineServer(
  bench: Workbench,
  { baselineUrl, ...request }: Pick<Load, 'method' | 'path' | 'body'> & { readonly baselineUrl: string },
): Promise<Omit<BenchResult, 'unit'>> {
  const services = await bench.shared(startServices);
  const generator = bench.shared(startGenerator);
  const signers = await bench.shared(createLoadAccounts);
  const runLoad = (url: string, ms: number) =>
    generator.run({ ...request, url, signers, connections: bench.count(CONNECTIONS), ms: bench.ms(ms) });
  const url = services.url('webhead');
  await runLoad(baselineUrl, WARM_UP_MS);
  await runLoad(url, WARM_UP_MS);
  const meter = createCpuMeter(services);
  const result = await compareWithBaseline(bench, {
    measureBaseline: async () => checkedRate(await runLoad(baselineUrl, BASELINE_SAMPLE_MS)),
    measure: async () => checkedRate(await meter.during(() => runLoad(url, SAMPLE_MS))),
  });
  return { ...result, cpuMsPerRequest: meter.perRequest() };
}
