/**
 * Fault-injection scenario `region.lost`: kills all Cassandra nodes and services of the second region under load. Its
 * clients must fail over to the surviving region.
 *
 * The scenario tests four cases of the failure matrix in `cases.ts`, where a cell is the result of one operation in one
 * case. The cases combine two options:
 * - A witness, a Cassandra node in a third region, preserves the global quorum. Without it, sign-ups get a 503.
 * - A fence is an operator's declaration that the region is lost. Without it, unknown tokens get a 503.
 */

import { untilUnreachable } from '../cluster/management.ts';
import { type Scenario, scaled } from '../scenario.ts';
import { type Load, type LoadSummary, startLoad, summarizeLoad } from '../services/load.ts';
import { realClock } from '../workload/testbed.ts';
import { type Cell, cellFindings, prepareCases, tryCases } from './cells.ts';
import { converged } from './convergence.ts';
import { loadSafety } from './load-findings.ts';

const WARMUP_MS = 5000;
/** The maximum share of requests that may fail. It is above zero because a client fails over only after an error. */
const FAILED_SHARE_MAX = 0.05;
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
    const cases = ['lost, witness', 'lost', 'lost, fenced', 'lost, witness, fenced'];
    const prepared = await prepareCases(
      context,
      cases.map((name) => ({ name, region: survivor })),
    );
    const load = await startLoad(services, { regions, name: runName, failoverRegion: () => survivor });
    await realClock.pause(scaled(WARMUP_MS, context.scale, { atLeast: 1000 }));

    const nodes = cluster.nodes.filter(({ dataCentre }) => dataCentre === lostRegion);
    const lostAt = realClock.now();
    await Promise.all([...nodes.map((node) => cluster.kill(node)), services.kill(lostRegion)]);
    progress('waiting for Cassandra to detect the loss');
    await untilUnreachable(nodes, { by: cluster.nodes.filter(({ dataCentre }) => dataCentre === survivor) });
    const cells: Cell[] = [];
    const tryAll = async (name: string) => cells.push(...(await tryCases(context, prepared, name)));
    await tryAll('lost, witness');
    await witness.leave();
    await tryAll('lost');
    const fencedAt = realClock.now();
    await environment.runRegionCommand('fence');
    await tryAll('lost, fenced');
    await witness.join();
    await tryAll('lost, witness, fenced');
    const faultInterval = { from: lostAt, to: realClock.now() };

    progress(`restarting ${lostRegion}`);
    await Promise.all(nodes.map((node) => cluster.start(node)));
    await cluster.waitUntilAllUp();
    const after = await converged(context, { load, cells, prepared, faultInterval });
    await environment.runRegionCommand('unfence');
    await load.stop();
    const all = summarizeLoad(load, faultInterval);
    const firstGood = firstGoodAfter(load, { lostRegion, lostAt });
    return {
      tried: `all Cassandra nodes and services of ${lostRegion} killed under load; its clients fail over to ${survivor} after their first error: ${cells.length} matrix cells`,
      findings: [
        ...cellFindings(cells),
        ...regions.map((region) => loadSafety(load, faultInterval, { region, when: 'region lost' })),
        {
          kind: 'performance',
          what: `first successful response to a client of ${lostRegion}`,
          found: `${Math.round(firstGood)} ms after the kill`,
          holds: firstGood <= FAILOVER_LIMIT_MS,
        },
        {
          kind: 'performance',
          what: `clients of ${survivor}, before the fence and after`,
          ...served(load, { home: survivor, fencedAt, ...faultInterval }),
        },
        {
          kind: 'performance',
          what: `clients of ${lostRegion}, before the fence and after`,
          ...served(load, { home: lostRegion, fencedAt, ...faultInterval }),
        },
        ...after.findings,
      ],
      value: (100 * all.failed) / all.asked,
      unit: '% of requests failed',
      limit: 100 * FAILED_SHARE_MAX,
      details: { cells, all, firstGoodMs: firstGood, convergedSeconds: after.seconds },
    };
  },
};

/** Returns the ms from the loss of a region until one of its clients first got a successful response. */
function firstGoodAfter({ results }: Load, { lostRegion, lostAt }: { lostRegion: string; lostAt: number }): number {
  const good = results.filter(
    ({ home, outcome, sentAt }) => home === lostRegion && outcome === 'served' && sentAt > lostAt,
  );
  return Math.min(...good.map(({ sentAt, ms }) => sentAt + ms - lostAt));
}

/**
 * Checks the failure rate of the clients from one home region, before and after the fence. Returns the observed
 * counts (`found`) and whether the check passed (`holds`).
 */
function served(
  load: Load,
  { home, from, to, fencedAt }: { home: string; from: number; to: number; fencedAt: number },
) {
  const [before, after] = [
    summarizeLoad(load, { from, to: fencedAt }, home),
    summarizeLoad(load, { from: fencedAt, to }, home),
  ];
  const text = ({ asked, failed, endings }: LoadSummary) =>
    [`${failed} of ${asked} failed`, ...Object.entries(endings).map(([outcome, count]) => `${count} ${outcome}`)].join(
      ', ',
    );
  const holds = [before, after].every(({ asked, failed }) => asked > 0 && failed <= asked * FAILED_SHARE_MAX);
  return { found: `${text(before)}; ${text(after)}`, holds };
}
