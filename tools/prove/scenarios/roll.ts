/** Fault-injection scenario `roll`: a rolling restart of all Cassandra nodes under load, using `picl-idp ring roll`. */

import { rollAndPrint } from '../../../cli/cassandra/ring/roll/command.ts';
import { expectZero, type Scenario, scaled } from '../scenario.ts';
import { FAILED_SHARE_MAX, startLoad, summarizeLoad } from '../services/load.ts';
import { realClock } from '../workload/testbed.ts';
import { loadFindings } from './load-findings.ts';

const WARMUP_MS = 5000;

export const roll: Scenario = {
  name: 'roll',
  maxRatio: 1,
  thresholdKind: 'performance',
  run: async ({ environment, runName, scale, progress }) => {
    const { cluster, regions } = environment;
    const load = await startLoad(await environment.services(), { regions, name: runName });
    await realClock.pause(scaled(WARMUP_MS, scale, { atLeast: 1000 }));
    const from = realClock.now();
    // A scaled-down run restarts fewer nodes, but at least one per region.
    const nodes = regions.flatMap((region) => {
      const own = cluster.nodes.filter(({ dataCentre }) => dataCentre === region);
      return own.slice(0, scaled(own.length, scale, { atLeast: 1 }));
    });
    const before = await processes(cluster);
    const output = { log: progress, error: progress };
    const options = { ring: cluster.file, yes: true, dryRun: false, json: false };
    const selections =
      nodes.length === cluster.nodes.length ? [{ all: true }] : nodes.map(({ name: node }) => ({ node, all: false }));
    for (const selection of selections) {
      await rollAndPrint(undefined, { ...options, ...selection }, { output, ask: async () => undefined });
    }
    const faultInterval = { from, to: realClock.now() };
    await load.stop();
    const after = await processes(cluster);
    const all = summarizeLoad(load, faultInterval);
    const seconds = Math.round((faultInterval.to - faultInterval.from) / 1000);
    return {
      tried: `rolling restart of ${nodes.length} Cassandra nodes in ${seconds} s, with load in both regions`,
      findings: [
        expectZero(
          'nodes that were not restarted',
          nodes.filter(({ name }) => before.get(name) === after.get(name)).length,
        ),
        ...regions.flatMap((region) => loadFindings(load, faultInterval, { region, when: 'roll' })),
      ],
      value: (100 * all.failed) / all.asked,
      unit: '% of requests failed',
      limit: 100 * FAILED_SHARE_MAX,
      details: { all, seconds, nodes: nodes.length },
    };
  },
};

async function processes({
  status,
}: {
  status(): Promise<{ nodes: readonly { name: string; pid: number | undefined }[] }>;
}) {
  const { nodes } = await status();
  return new Map(nodes.map(({ name, pid }) => [name, pid]));
}
