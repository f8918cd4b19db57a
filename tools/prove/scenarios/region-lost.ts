/**
 * Scenario `region.lost`: kills a whole region. Its users fail over to the other region, with and without a fence and a
 * witness.
 */

import { untilUnreachable } from '../cluster/management.ts';
import { type Scenario, scaled } from '../scenario.ts';
import { type Load, type LoadSummary, startLoad, summarizeLoad } from '../services/load.ts';
import { realClock } from '../workload/testbed.ts';
import { type Cell, cellFindings, prepareCases, tryCases } from './cells.ts';
import { converged } from './convergence.ts';
import { loadSafety } from './load-findings.ts';

const WARMUP_MS = 5000;
/** Each client of the lost region sees at least one failure before it fails over. */
const FAILED_SHARE_MAX = 0.05;
const FAILOVER_LIMIT_MS = 5000;

export const regionLost: Scenario = {
  name: 'region.lost',
  bar: 1,
  barKind: 'performance',
  run: async (context) => {
    const { environment, runName, progress } = context;
    const { ring, regions, witness } = environment;
    const [survivor, lost] = regions;
    const services = await environment.services();
    await witness.join();
    const cases = ['lost, witness', 'lost', 'lost, fenced', 'lost, witness, fenced'];
    const prepared = await prepareCases(
      context,
      cases.map((name) => ({ name, region: survivor })),
    );
    const load = await startLoad(services, { regions, name: runName, elsewhere: () => survivor });
    await realClock.pause(scaled(WARMUP_MS, context.scale, { atLeast: 1000 }));

    const nodes = ring.nodes.filter(({ dataCentre }) => dataCentre === lost);
    const lostAt = realClock.now();
    await Promise.all([...nodes.map((node) => ring.kill(node)), services.kill(lost)]);
    progress('waiting for Cassandra to detect the loss');
    await untilUnreachable(nodes, { by: ring.nodes.filter(({ dataCentre }) => dataCentre === survivor) });
    const cells: Cell[] = [];
    const tryAll = async (name: string) => cells.push(...(await tryCases(context, prepared, name)));
    await tryAll('lost, witness');
    await witness.leave();
    await tryAll('lost');
    const fencedAt = realClock.now();
    await environment.fence('fence');
    await tryAll('lost, fenced');
    await witness.join();
    await tryAll('lost, witness, fenced');
    const within = { from: lostAt, to: realClock.now() };

    progress(`restarting ${lost}`);
    await Promise.all(nodes.map((node) => ring.start(node)));
    await ring.waitUntilAllUp();
    const after = await converged(context, { load, cells, prepared, within });
    await environment.fence('unfence');
    await load.stop();
    const all = summarizeLoad(load, within);
    const firstGood = firstGoodAfter(load, { lost, lostAt });
    return {
      tried: `all Cassandra nodes and services of ${lost} killed under load; its clients fail over to ${survivor} after their first error: ${cells.length} matrix cells`,
      findings: [
        ...cellFindings(cells),
        ...regions.map((region) => loadSafety(load, within, { region, when: 'region lost' })),
        {
          kind: 'performance',
          what: `first successful response to a client of ${lost}`,
          found: `${Math.round(firstGood)} ms after the kill`,
          holds: firstGood <= FAILOVER_LIMIT_MS,
        },
        {
          kind: 'performance',
          what: `clients of ${survivor}, before the fence and after`,
          ...served(load, { home: survivor, fencedAt, ...within }),
        },
        {
          kind: 'performance',
          what: `clients of ${lost}, before the fence and after`,
          ...served(load, { home: lost, fencedAt, ...within }),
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

function firstGoodAfter({ answers }: Load, { lost, lostAt }: { lost: string; lostAt: number }): number {
  const good = answers.filter(({ home, ending, askedAt }) => home === lost && ending === 'served' && askedAt > lostAt);
  return Math.min(...good.map(({ askedAt, ms }) => askedAt + ms - lostAt));
}

function served(
  load: Load,
  { home, from, to, fencedAt }: { home: string; from: number; to: number; fencedAt: number },
) {
  const [before, after] = [
    summarizeLoad(load, { from, to: fencedAt }, home),
    summarizeLoad(load, { from: fencedAt, to }, home),
  ];
  const text = ({ asked, failed, endings }: LoadSummary) =>
    [`${failed} of ${asked} failed`, ...Object.entries(endings).map(([ending, count]) => `${count} ${ending}`)].join(
      ', ',
    );
  const holds = [before, after].every(({ asked, failed }) => asked > 0 && failed <= asked * FAILED_SHARE_MAX);
  return { found: `${text(before)}; ${text(after)}`, holds };
}
