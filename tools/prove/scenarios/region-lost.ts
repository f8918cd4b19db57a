/**
 * Fault-injection scenario `region.lost`: kills all Cassandra nodes and services of the second region under load. Its
 * clients must fail over to the surviving region.
 *
 * The scenario tests four cases of the failure matrix in `cases.ts`, where a cell is the result of one operation in one
 * case. The cases combine two options:
 * - A witness, a Cassandra node in a third region, preserves the global quorum. Without it, sign-ups get a 503.
 * - A fence is an operator's declaration that the region is lost. Without it, unknown tokens get a 503.
 */

import { waitUntilSeenDown } from '../../rigs/cassandra/management.ts';
import { type Scenario, scaled } from '../scenario.ts';
import { type Load, type LoadSummary, startLoad, summarizeLoad } from '../services/load.ts';
import { realClock } from '../workload/testbed.ts';
import { waitForConvergence } from './convergence.ts';
import { checkNoOutage, checkNoRejections } from './load-findings.ts';
import { cellFindings, type MatrixCell, prepareCases, testCaseInRegions } from './matrix-cells.ts';

const WARMUP_MS = 5000;
/** The maximum share of requests that may fail. It is above zero because a client fails over only after an error. */
const MAX_FAILED_SHARE = 0.05;
const FAILOVER_LIMIT_MS = 5000;

export const regionLost: Scenario = {
  name: 'region.lost',
  maxRatio: 1,
  thresholdKind: 'performance',
  run: async (context) => {
    const { environment, runName, progress } = context;
    const { cluster, regions, witness } = environment;
    const [survivor, lostRegion] = regions;
    const services = await environment.services();
    await witness.join();
    // These are names of matrix cases. For example, 'lost, witness' means that the region is lost and a witness is
    // up.
    const caseNames = ['lost, witness', 'lost', 'lost, fenced', 'lost, witness, fenced'];
    const preparedCases = await prepareCases(
      context,
      caseNames.map((name) => ({ name, region: survivor })),
    );
    const load = await startLoad(services, { regions, name: runName, failoverRegion: () => survivor });
    await realClock.sleep(scaled(WARMUP_MS, context.scale, { atLeast: 1000 }));

    const lostNodes = cluster.nodes.filter(({ dataCentre }) => dataCentre === lostRegion);
    const lostAt = realClock.now();
    await Promise.all([...lostNodes.map((node) => cluster.kill(node)), services.kill(lostRegion)]);
    progress('waiting for Cassandra to detect the loss');
    await waitUntilSeenDown(lostNodes, { by: cluster.nodes.filter(({ dataCentre }) => dataCentre === survivor) });
    const cells: MatrixCell[] = [];
    const testCase = async (name: string) => cells.push(...(await testCaseInRegions(context, preparedCases, name)));
    await testCase('lost, witness');
    await witness.leave();
    await testCase('lost');
    const fencedAt = realClock.now();
    await environment.runRegionCommand('fence');
    await testCase('lost, fenced');
    await witness.join();
    await testCase('lost, witness, fenced');
    const faultInterval = { from: lostAt, to: realClock.now() };

    progress(`restarting ${lostRegion}`);
    await Promise.all(lostNodes.map((node) => cluster.start(node)));
    await cluster.waitUntilAllUp();
    const convergence = await waitForConvergence(context, { load, cells, prepared: preparedCases, faultInterval });
    await environment.runRegionCommand('unfence');
    await load.stop();
    const loadSummary = summarizeLoad(load, faultInterval);
    const failoverMs = measureFailoverMs(load, { lostRegion, lostAt });
    return {
      tried: `all Cassandra nodes and services of ${lostRegion} killed under load; its clients fail over to ${survivor} after their first error: ${cells.length} matrix cells`,
      findings: [
        ...cellFindings(cells),
        ...regions.map((region) => checkNoRejections(load, faultInterval, { region, when: 'region lost' })),
        ...regions.map((region) => checkNoOutage(load, faultInterval, { region, when: 'region lost' })),
        {
          kind: 'performance',
          what: `first successful response to a client of ${lostRegion}`,
          found: `${Math.round(failoverMs)} ms after the kill`,
          holds: failoverMs <= FAILOVER_LIMIT_MS,
        },
        {
          kind: 'performance',
          what: `clients of ${survivor}, before the fence and after`,
          ...checkFailureRate(load, { home: survivor, fencedAt, ...faultInterval }),
        },
        {
          kind: 'performance',
          what: `clients of ${lostRegion}, before the fence and after`,
          ...checkFailureRate(load, { home: lostRegion, fencedAt, ...faultInterval }),
        },
        ...convergence.findings,
      ],
      value: (100 * loadSummary.failed) / loadSummary.asked,
      unit: '% of requests failed',
      limit: 100 * MAX_FAILED_SHARE,
      details: { cells, all: loadSummary, firstGoodMs: failoverMs, convergedSeconds: convergence.seconds },
    };
  },
};

/** Returns the ms from the loss of a region until one of its clients first got a successful response. */
function measureFailoverMs({ results }: Load, { lostRegion, lostAt }: { lostRegion: string; lostAt: number }): number {
  const successes = results.filter(
    ({ home, outcome, sentAt }) => home === lostRegion && outcome === 'served' && sentAt > lostAt,
  );
  return Math.min(...successes.map(({ sentAt, ms }) => sentAt + ms - lostAt));
}

/**
 * Checks the failure rate of the clients from one home region, before and after the fence. Returns the observed
 * counts (`found`) and whether the check passed (`holds`).
 */
function checkFailureRate(
  load: Load,
  { home, from, to, fencedAt }: { home: string; from: number; to: number; fencedAt: number },
) {
  const beforeFence = summarizeLoad(load, { from, to: fencedAt }, home);
  const afterFence = summarizeLoad(load, { from: fencedAt, to }, home);
  const formatSummary = ({ asked: requestCount, failed, endings: failuresByOutcome }: LoadSummary) =>
    [
      `${failed} of ${requestCount} failed`,
      ...Object.entries(failuresByOutcome).map(([outcome, count]) => `${count} ${outcome}`),
    ].join(', ');
  const passed = [beforeFence, afterFence].every(
    ({ asked: requestCount, failed }) => requestCount > 0 && failed <= requestCount * MAX_FAILED_SHARE,
  );
  return { found: `${formatSummary(beforeFence)}; ${formatSummary(afterFence)}`, holds: passed };
}
