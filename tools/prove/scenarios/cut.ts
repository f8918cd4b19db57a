/**
 * Fault-injection scenario `cut`: partitions the two regions for minutes under load, and then heals the partition. Each
 * operation must behave as its cell in the failure matrix (`cases.ts`) specifies.
 *
 * The partition is tested without and with a witness (a tie-breaking Cassandra node in a third region). Each time, it
 * is tested before and after the second region is fenced (declared lost by an operator).
 */

import { waitUntilSeenDown } from '../../rigs/cassandra/management.ts';
import { type Finding, type Scenario, type ScenarioContext, scaled } from '../scenario.ts';
import { observeRequest, regionClient } from '../services/client.ts';
import { type Load, startLoad, summarizeLoad } from '../services/load.ts';
import { realClock } from '../workload/testbed.ts';
import { CONVERGENCE_TIMEOUT_MS, waitForConvergence } from './convergence.ts';
import { checkLoad } from './load-findings.ts';
import { cellFindings, type MatrixCell, prepareCases, testCaseInRegions } from './matrix-cells.ts';

/** Minimum duration of the partition at full scale. */
const PARTITION_SECONDS = 180;
const WARMUP_MS = 5000;
const RESPONSE_LIMIT_MS = 5000;
/** Time for the fence to replicate to the fenced region and be read by its services. */
const FENCE_PROPAGATION_MS = 5000;
/** The name of the matrix case with neither a witness nor a fence. */
const WITHOUT_WITNESS = 'cut';

export const cut: Scenario = {
  name: 'cut',
  maxRatio: 1,
  thresholdKind: 'performance',
  run: async (context) => {
    const { environment, runName } = context;
    const { regions, witness } = environment;
    const [, secondRegion] = regions;
    const load = await startLoad(await environment.services(), { regions, name: runName });
    await realClock.sleep(scaled(WARMUP_MS, context.scale, { atLeast: 1000 }));
    const warmUpSummary = summarizeLoad(load, { from: 0, to: realClock.now() });

    const withoutWitness = await runPartition(context, load, { unfenced: WITHOUT_WITNESS, fenced: 'cut, fenced' });
    await environment.runRegionCommand('unfence');
    await witness.join();
    const prepared = await prepareCases(context, [{ name: 'itself fenced', region: secondRegion }]);
    const withWitness = await runPartition(context, load, { unfenced: 'cut, witness', fenced: 'cut, witness, fenced' });
    await realClock.sleep(FENCE_PROPAGATION_MS);
    const fencedRegionCells = await testCaseInRegions(context, prepared, 'itself fenced');
    await environment.runRegionCommand('unfence');
    await load.stop();
    const cells = [...withoutWitness.cells, ...withWitness.cells, ...fencedRegionCells];
    return {
      tried: `regions partitioned under load for ${withoutWitness.seconds} s without a witness and ${withWitness.seconds} s with one, each before and after a fence: ${cells.length} matrix cells`,
      findings: [...cellFindings(cells), ...withoutWitness.findings, ...withWitness.findings],
      value: Math.max(withoutWitness.convergedSeconds, withWitness.convergedSeconds),
      unit: 's to converge after the heal',
      limit: CONVERGENCE_TIMEOUT_MS / 1000,
      details: { cells, before: warmUpSummary, alone: withoutWitness.seconds, witnessed: withWitness.seconds },
    };
  },
};

interface PartitionResult {
  readonly cells: readonly MatrixCell[];
  readonly findings: readonly Finding[];
  /** Duration of the partition. */
  readonly seconds: number;
  readonly convergedSeconds: number;
}

/**
 * Partitions the regions and tests the case named `unfenced` in both. Then fences the second region, tests the case
 * named `fenced` in the first, and heals the partition.
 */
async function runPartition(
  context: ScenarioContext,
  load: Load,
  { unfenced, fenced }: { readonly unfenced: string; readonly fenced: string },
): Promise<PartitionResult> {
  const { environment, scale } = context;
  const { cluster, regions } = environment;
  const [firstRegion, secondRegion] = regions;
  const prepared = await prepareCases(context, [
    ...regions.map((region) => ({ name: unfenced, region })),
    { name: fenced, region: firstRegion },
  ]);
  const from = realClock.now();
  await cluster.cut(firstRegion, secondRegion);
  const earlyFindings = await checkEarlyLatency(context, unfenced);
  if (unfenced === WITHOUT_WITNESS) await waitForDetection(context);
  const cells = [...(await testCaseInRegions(context, prepared, unfenced))];
  await environment.runRegionCommand('fence');
  cells.push(...(await testCaseInRegions(context, prepared, fenced)));
  const healAt = from + 1000 * scaled(PARTITION_SECONDS, scale, { atLeast: 1 });
  await realClock.sleep(Math.max(0, healAt - realClock.now()));
  const faultInterval = { from, to: realClock.now() };
  await cluster.heal(firstRegion, secondRegion);
  const convergence = await waitForConvergence(context, { load, cells, prepared, faultInterval });
  await cluster.waitUntilAllUp();
  return {
    cells,
    findings: [
      ...earlyFindings,
      ...regions.flatMap((region) => checkLoad(load, faultInterval, { region, when: unfenced })),
      ...convergence.findings,
    ],
    seconds: Math.round((faultInterval.to - faultInterval.from) / 1000),
    convergedSeconds: convergence.seconds,
  };
}

/**
 * Until the failure detector notices the partition, cross-region requests must wait for a timeout. Checks that both
 * regions still respond promptly.
 */
async function checkEarlyLatency(
  { environment, runName }: ScenarioContext,
  caseName: string,
): Promise<readonly Finding[]> {
  const services = await environment.services();
  const results = await Promise.all(
    environment.regions.map((region) =>
      observeRequest(() =>
        regionClient(services, region).login({ email: `${runName}-hesitant-${region}@example.org`, password: 'none' }),
      ),
    ),
  );
  return results.map(({ outcome, ms }, index) => ({
    kind: 'performance',
    what: `${environment.regions[index]} responds promptly to a cross-region request in the first seconds of "${caseName}"`,
    found: `${outcome} in ${Math.round(ms)} ms`,
    holds: ms <= RESPONSE_LIMIT_MS && outcome !== 'unreachable',
  }));
}

/**
 * Waits until each node sees the other region as down. With a witness this would time out, because the witness relays
 * gossip between the regions.
 */
async function waitForDetection({ environment: { cluster, regions }, progress }: ScenarioContext): Promise<void> {
  progress('waiting for Cassandra to detect the partition');
  const nodesOf = (region: string) => cluster.nodes.filter(({ dataCentre }) => dataCentre === region);
  const [firstNodes, secondNodes] = regions.map(nodesOf);
  await Promise.all([
    waitUntilSeenDown(firstNodes ?? [], { by: secondNodes ?? [] }),
    waitUntilSeenDown(secondNodes ?? [], { by: firstNodes ?? [] }),
  ]);
}
