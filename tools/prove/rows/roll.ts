/** Scenario `roll`: a rolling restart of all Cassandra nodes under load, using `picl-idp ring roll`. */

import { rollAndPrint } from '../../../operator/ring/roll/command.ts';
import { none, type ProofRow, scaled } from '../proof-row.ts';
import { FAILED_SHARE_MAX, shareOf, startLoad } from '../services/load.ts';
import { machineClock } from '../workload/testbed.ts';
import { loadFindings } from './load-findings.ts';

const BEFORE_MS = 5000;

export const roll: ProofRow = {
  name: 'roll',
  bar: 1,
  barKind: 'performance',
  run: async ({ environment, runName, scale, progress }) => {
    const { ring, regions } = environment;
    const load = await startLoad(await environment.services(), { regions, name: runName });
    await machineClock.pause(scaled(BEFORE_MS, scale, { atLeast: 1000 }));
    const from = machineClock.now();
    // At least one node per region.
    const nodes = regions.flatMap((region) => {
      const own = ring.nodes.filter(({ dataCentre }) => dataCentre === region);
      return own.slice(0, scaled(own.length, scale, { atLeast: 1 }));
    });
    const before = await processes(ring);
    const output = { log: progress, error: progress };
    const options = { ring: ring.file, yes: true, dryRun: false, json: false };
    const wishes =
      nodes.length === ring.nodes.length ? [{ all: true }] : nodes.map(({ name: node }) => ({ node, all: false }));
    for (const wish of wishes) {
      await rollAndPrint(undefined, { ...options, ...wish }, { output, ask: async () => undefined });
    }
    const within = { from, to: machineClock.now() };
    await load.stop();
    const after = await processes(ring);
    const all = shareOf(load, within);
    const seconds = Math.round((within.to - within.from) / 1000);
    return {
      tried: `rolling restart of ${nodes.length} Cassandra nodes in ${seconds} s, with load in both regions`,
      findings: [
        none('nodes that were not restarted', nodes.filter(({ name }) => before.get(name) === after.get(name)).length),
        ...regions.flatMap((region) => loadFindings(load, within, { region, when: 'roll' })),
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
