/** The `logs.throughput` benchmark: lines per second from agents through the router's disk queue to OpenSearch. */

import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { makeIdentities } from '../../rigs/line-sender.ts';
import { type Benchmark, compareWithBaseline } from '../benchmark.ts';
import { startLogBaseline, startLogLoad } from '../workers.ts';
import { startRouter } from './router.ts';

const ROUTER_CORE = 0;
const LOAD_CORE = availableParallelism() - 1;
const LINES = 20_000;

/**
 * Runs one router on one core. The baseline appends the same lines to a file and bulk-indexes them on that core. The
 * target ratio corresponds to about 20,000 lines per second, which is ten times a region's peak.
 */
export const logsThroughput: Benchmark = {
  name: 'logs.throughput',
  targetRatio: 0.05,
  run: async (bench) => {
    const identities = await makeIdentities(bench.folder);
    const loadWorker = startLogLoad(bench, LOAD_CORE);
    const baselineWorker = startLogBaseline(bench, ROUTER_CORE);
    // A run without lines only returns the URL of the worker's fake OpenSearch.
    const { searchUrl } = await loadWorker.run({ port: 0, identities, lines: 0 });
    const port = await startRouter(bench, { searchUrl, certificate: identities.reference, core: ROUTER_CORE });
    const lines = bench.count(LINES);
    const measureBaseline = async () =>
      (await baselineWorker.run({ file: join(bench.folder, 'bare'), searchUrl, lines })).perSecond;
    const measureRouter = async () => (await loadWorker.run({ port, identities, lines })).perSecond;
    // Warm up both.
    await measureBaseline();
    await measureRouter();
    return {
      ...(await compareWithBaseline(bench, { measureBaseline, measure: measureRouter })),
      unit: 'lines/s',
    };
  },
};
