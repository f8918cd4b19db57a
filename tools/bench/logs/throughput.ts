/** The `logs.throughput` benchmark: lines per second from agents through the router's disk queue to OpenSearch. */

import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { makeIdentities } from '../../../test/app/services/log-router/line-sender.ts';
import { type BenchRow, compareWithBaseline } from '../bench-row.ts';
import { startBareLines, startLogLoad } from '../workers.ts';
import { startRouter } from './router.ts';

const CORE = 0;
const LOAD_CORE = availableParallelism() - 1;
const LINES = 20_000;
const ROUNDS = 7;

/**
 * Runs one router on one core. The baseline appends the same lines to a file and bulk-indexes them on that core. A
 * region logs at most 2,000 lines per second, a tenth of the target.
 */
export const logsThroughput: BenchRow = {
  name: 'logs.throughput',
  bar: 0.05,
  run: async (bench) => {
    const identities = await makeIdentities(bench.folder);
    const load = startLogLoad(bench, LOAD_CORE);
    const bare = startBareLines(bench, CORE);
    const { searchUrl } = await load.run({ port: 0, identities, lines: 0 });
    const port = await startRouter(bench, { searchUrl, certificate: identities.reference, core: CORE });
    const lines = bench.count(LINES);
    const measureBaseline = async () =>
      (await bare.run({ file: join(bench.folder, 'bare'), searchUrl, lines })).perSecond;
    const measureRouter = async () => (await load.run({ port, identities, lines })).perSecond;
    await measureBaseline();
    await measureRouter();
    return {
      ...(await compareWithBaseline(bench, { rounds: ROUNDS, bare: measureBaseline, load: measureRouter })),
      unit: 'lines/s',
    };
  },
};
