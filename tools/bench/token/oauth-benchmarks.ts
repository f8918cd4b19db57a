/** Benchmarks of Sync tokens for OAuth access tokens, which is how today's Firefox gets them. */

import { createPrivateKey } from 'node:crypto';
import { readSecret } from '../../../app/platform/settings/secrets.ts';
import type { Benchmark, BenchResult } from '../benchmark.ts';
import type { PresignedRequest } from '../generator.ts';
import { missingPeer, readPeerSettings } from '../storage/peer-setup.ts';
import { compareWorkload, measureRate } from '../storage/workloads.ts';
import type { Workbench } from '../workbench.ts';
import { checkedRate, startGenerator, startMinimalTokenServer } from '../workers.ts';
import { openTokenEnvironment, type TokenServer } from './environment.ts';

/** On two shared cores, V8 is still compiling the servers after ten seconds of load. */
const WARM_UP_MS = 20_000;

/**
 * Profile on the EPYC host: the query takes 18 % of the thread's time, the signature check 15 % and the socket write
 * 15 %, and the baseline has them too. No function of ours takes more than about 2 %.
 */
export const tokenOAuth: Benchmark = {
  name: 'token.oauth',
  targetRatio: 0.8,
  run: async (bench) => {
    const { issuer, startServer, oauthRequests } = await bench.shared(openTokenEnvironment);
    const ours = await startServer();
    const options = { sqliteFile: ours.sqliteFile, issuerHost: issuer.host, publicKeyPem: issuer.publicKeyPem };
    const { url } = await startMinimalTokenServer(bench).run(options);
    return compareServers(bench, { ours, otherUrl: url, requests: oauthRequests() });
  },
};

/** Compares with the token server of a running syncstorage-rs. Both read their users from the same MySQL server. */
export const peerToken: Benchmark = {
  name: 'peer.token',
  targetRatio: 1.2,
  missing: () => missingPeer('BENCH_PEER_TOKEN_URL'),
  run: async (bench) => {
    const { settings, mysqlAdmin } = await readPeerSettings();
    const { BENCH_PEER_TOKEN_URL: otherUrl = '', BENCH_PEER_TOKEN_KEY: keyReference } = settings;
    if (keyReference === undefined) throw new Error('BENCH_PEER_TOKEN_KEY: required with BENCH_PEER_TOKEN_URL');
    const privateKey = createPrivateKey(await readSecret(keyReference));
    const { startServer, oauthRequests } = await openTokenEnvironment(bench, privateKey);
    const ours = await startServer({ mysql: mysqlAdmin });
    const requests = oauthRequests();
    // The peer creates each user at the first request, which must not be measured.
    for (const request of requests) {
      const load = { url: otherUrl, method: 'GET', path: '', signers: [], ready: [request], connections: 1 } as const;
      checkedRate(await bench.shared(startGenerator).run({ ...load, ms: 0 }));
    }
    return compareServers(bench, { ours, otherUrl, requests });
  },
};

interface Comparison {
  readonly ours: TokenServer;
  readonly otherUrl: string;
  readonly requests: readonly PresignedRequest[];
}

async function compareServers(bench: Workbench, { ours, otherUrl, requests }: Comparison): Promise<BenchResult> {
  const workload = { method: 'GET', ready: requests } as const;
  for (const url of [ours.url, otherUrl]) await measureRate(bench, { ...workload, url, sampleMs: WARM_UP_MS });
  const measureOther = () => measureRate(bench, { ...workload, url: otherUrl });
  const result = await compareWorkload(bench, measureOther, { ...workload, url: ours.url, services: ours.services });
  return { ...result, unit: 'tokens/s' };
}
