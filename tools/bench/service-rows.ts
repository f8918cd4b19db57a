/** End-to-end benchmarks of the accounts API: certificates, access tokens and status polls. */

import { availableParallelism } from 'node:os';
import { SYNC_SCOPE } from '../../app/domain/oauth/scopes.ts';
import { type BenchResult, type BenchRow, compareWithBaseline } from './bench-row.ts';
import { createCpuMeter } from './cpu-time.ts';
import type { Load } from './generator.ts';
import { startServices } from './services.ts';
import { makeManySigners } from './signers.ts';
import type { Workbench } from './workbench.ts';
import { expectOk, rateOfAll, startBareRoute, startBareSigning, startBareWork, startGenerator } from './workers.ts';

const CORES = availableParallelism();
const SLICE_MS = 700;
const LOAD_MS = 1000;
const WARM_UP_MS = 2500;
const ROUNDS = 9;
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

export const signEndToEnd: BenchRow = {
  name: 'sign.end-to-end',
  targetRatio: 0.48,
  run: async (bench) => {
    const result = await againstSignatures(bench, { path: '/v1/certificate/sign', body: SIGN_BODY });
    return { ...result, unit: 'certificates/s' };
  },
};

export const oauthToken: BenchRow = {
  name: 'oauth.token',
  targetRatio: 0.35,
  run: async (bench) => {
    const result = await againstSignatures(bench, { path: '/v1/oauth/token', body: TOKEN_BODY });
    return { ...result, unit: 'tokens/s' };
  },
};

const startBareWorkOnAllCores = (bench: Workbench) => Array.from({ length: CORES }, () => startBareWork(bench));

/** Compares a signing route with raw RSA signing, both on all cores. */
async function againstSignatures(
  bench: Workbench,
  request: { readonly path: string; readonly body: string },
): Promise<Omit<BenchResult, 'unit'>> {
  const services = await bench.shared(startServices);
  const url = services.url('webhead');
  const generator = bench.shared(startGenerator);
  const bareWork = bench.shared(startBareWorkOnAllCores);
  const signers = await bench.shared(makeManySigners);
  const load = (ms: number) =>
    generator.run({
      ...request,
      url,
      method: 'POST',
      signers,
      connections: bench.count(CONNECTIONS),
      ms: bench.ms(ms),
    });
  await load(WARM_UP_MS);
  const meter = createCpuMeter(services);
  const result = await compareWithBaseline(bench, {
    rounds: ROUNDS,
    measureBaseline: () => rateOfAll(bareWork, { kind: 'rsa', ms: bench.ms(SLICE_MS) }),
    measure: async () => expectOk(await meter.during(() => load(LOAD_MS))),
  });
  return { ...result, cpuMsPerRequest: meter.perRequest() };
}

/** Compares certificate signing with two minimal Node services that have no accounts, authentication or rate limits. */
export const signVsServices: BenchRow = {
  name: 'sign.vs-services',
  targetRatio: 0.8,
  run: async (bench) => {
    const { url: baselineUrl } = await startBareSigning(bench).run({});
    const request = { method: 'POST', path: '/v1/certificate/sign', body: SIGN_BODY } as const;
    const result = await againstService(bench, { ...request, baselineUrl });
    return { ...result, unit: 'certificates/s' };
  },
};

export const statusPoll: BenchRow = {
  name: 'status.poll',
  targetRatio: 0.45,
  run: async (bench) => {
    const { url: baselineUrl } = await startBareRoute(bench).run({});
    const result = await againstService(bench, { method: 'GET', path: '/v1/recovery_email/status', baselineUrl });
    return { ...result, unit: 'polls/s' };
  },
};

/** Compares an authenticated route with the same requests to a baseline server. */
async function againstService(
  bench: Workbench,
  { baselineUrl, ...request }: Pick<Load, 'method' | 'path' | 'body'> & { readonly baselineUrl: string },
): Promise<Omit<BenchResult, 'unit'>> {
  const services = await bench.shared(startServices);
  const generator = bench.shared(startGenerator);
  const signers = await bench.shared(makeManySigners);
  const runLoad = (url: string, ms: number) =>
    generator.run({ ...request, url, signers, connections: bench.count(CONNECTIONS), ms: bench.ms(ms) });
  const url = services.url('webhead');
  await runLoad(baselineUrl, WARM_UP_MS);
  await runLoad(url, WARM_UP_MS);
  const meter = createCpuMeter(services);
  const result = await compareWithBaseline(bench, {
    rounds: ROUNDS,
    measureBaseline: async () => expectOk(await runLoad(baselineUrl, SLICE_MS)),
    measure: async () => expectOk(await meter.during(() => runLoad(url, LOAD_MS))),
  });
  return { ...result, cpuMsPerRequest: meter.perRequest() };
}
