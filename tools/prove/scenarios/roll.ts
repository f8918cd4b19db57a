/** Fault-injection scenario `roll`: a rolling restart of all Cassandra nodes under load, using `picl-idp ring roll`. */

import { rollAndPrint } from '../../../cli/cassandra/ring/roll/command.ts';
import { expectZero, type Scenario, scaled } from '../scenario.ts';
import { MAX_FAILED_SHARE, startLoad, summarizeLoad } from '../services/load.ts';
import { realClock } from '../workload/testbed.ts';
import { checkLoad } from './load-findings.ts';

const WARMUP_MS = 5000;

export const roll: Scenario = {
  name: 'roll',
  maxRatio: 1,
  thresholdKind: 'performance',
  run: async ({ environment, runName, scale, progress }) => {
    const { cluster, regions } = environment;
    const load = await startLoad(await environment.services(), { regions, name: runName });
    await realClock.sleep(scaled(WARMUP_MS, scale, { atLeast: 1000 }));
    const from = realClock.now();
    // A scaled-down run restarts fewer nodes, but at least one per region.
    const nodes = regions.flatMap((region) => {
      const regionNodes = cluster.nodes.filter(({ dataCentre }) => dataCentre === region);
      return regionNodes.slice(0, scaled(regionNodes.length, scale, { atLeast: 1 }));
    });
    const pidsBefore = await readNodePids(cluster);
    const output = { log: progress, error: progress };
    const options = { ring: cluster.file, yes: true, dryRun: false, json: false };
    const selections =
      nodes.length === cluster.nodes.length ? [{ all: true }] : nodes.map(({ name: node }) => ({ node, all: false }));
    for (const selection of selections) {
      await rollAndPrint(undefined, { ...options, ...selection }, { output, prompt: async () => undefined });
    }
    const faultInterval = { from, to: realClock.now() };
    await load.stop();
    const pidsAfter = await readNodePids(cluster);
    const loadSummary = summarizeLoad(load, faultInterval);
    const seconds = Math.round((faultInterval.to - faultInterval.from) / 1000);
    return {
      tried: `rolling restart of ${nodes.length} Cassandra nodes in ${seconds} s, with load in both regions`,
      findings: [
        expectZero(
          'nodes that were not restarted',
          nodes.filter(({ name }) => pidsBefore.get(name) === pidsAfter.get(name)).length,
        ),
        ...regions.flatMap((region) => checkLoad(load, faultInterval, { region, when: 'roll' })),
      ],
      value: (100 * loadSummary.failed) / loadSummary.asked,
      unit: '% of requests failed',
      limit: 100 * MAX_FAILED_SHARE,
      details: { all: loadSummary, seconds, nodes: nodes.length },
    };
  },
};

async function readNodePids({
  status,
}: {
  status(): Promise<{ nodes: readonly { name: string; pid: number | undefined }[] }>;
}) {
  const { nodes } = await status();
  return new Map(nodes.map(({ name, pid }) => [name, pid]));
}
