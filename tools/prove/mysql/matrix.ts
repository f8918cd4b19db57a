/**
 * MySQL scenarios `cut` and `region.lost`: every operation must behave as the failure matrix (`cases.ts`) says.
 * For about seven seconds after a partition starts, a request waits for one or two timeouts before its 503.
 */

import { expectedMysqlResult } from '../cases.ts';
import { type Finding, resultFromFindings, type Scenario, type ScenarioContext } from '../scenario.ts';
import { msUntil } from '../scenarios/lag.ts';
import { checkNoOutage, checkNoRejections } from '../scenarios/load-findings.ts';
import { cellFindings, prepareCases, testCaseInRegion } from '../scenarios/matrix-cells.ts';
import { startLoad } from '../services/load.ts';
import { realClock } from '../workload/testbed.ts';
import type { MysqlEnvironment } from './environment.ts';

/** Callers give up on a region after two probes have timed out. */
const DETECTION_MS = 8000;
const SLOW_POLL = { ...realClock, sleep: () => realClock.sleep(250) };

export const cut: Scenario<MysqlEnvironment> = {
  name: 'cut',
  maxRatio: 0,
  thresholdKind: 'performance',
  run: async (context) => {
    const { pair, link, regions, services } = context.environment;
    const { writer, replica } = pair.roles();
    const atWriter = await prepare(context, { name: 'cut', region: writer, hasWriter: true });
    const atReplica = await prepare(context, { name: 'cut', region: replica, hasWriter: false });
    const healed = await prepare(context, { name: 'healed', region: replica, hasWriter: true });
    const load = await startLoad(await services(), { regions, name: context.runName });
    const from = realClock.now();
    const findings: Finding[] = [];
    try {
      link.cut();
      await realClock.sleep(DETECTION_MS);
      findings.push(...(await atWriter()), ...(await atReplica()));
      link.heal();
      await pair.catchUp();
      findings.push(...(await healed()));
    } finally {
      await load.stop();
    }
    const interval = { from, to: realClock.now() };
    // A login needs the writer.
    const promised = { ...load, results: load.results.filter(({ home, kind }) => home === writer || kind !== 'login') };
    for (const region of regions) {
      const scope = { region, when: 'cut' };
      findings.push(checkNoRejections(load, interval, scope), checkNoOutage(promised, interval, scope));
    }
    return { tried: 'the regions partitioned under load, then healed', ...resultFromFindings(findings), details: {} };
  },
};

export const regionLost: Scenario<MysqlEnvironment> = {
  name: 'region.lost',
  maxRatio: 0,
  thresholdKind: 'performance',
  run: async (context) => {
    const { pair } = context.environment;
    const services = await context.environment.services();
    const { writer, replica } = pair.roles();
    const lose = (region: string) => Promise.all([pair.server(region).kill(), services.kill(region)]);
    const replicaLost = await prepare(context, { name: 'far lost', region: writer, hasWriter: true });
    const writerLost = await prepare(context, { name: 'writer lost', region: replica, hasWriter: false });
    const promoted = await prepare(context, { name: 'promoted', region: replica, hasWriter: true });
    await lose(replica);
    const findings = await replicaLost();
    await pair.restartReplica({ erase: false });
    await lose(writer);
    // The surviving region's services start while there is no writer.
    await services.start(replica);
    findings.push(...(await writerLost()));
    await pair.moveWriter('promote', replica);
    findings.push(...(await promoted()));
    await pair.restartReplica({ erase: true });
    const tried = "the replica's region killed and restarted, then the writer's region killed and the replica promoted";
    return { tried, ...resultFromFindings(findings), details: {} };
  },
};

/** Creates a case's accounts while both regions are healthy. @returns a function that tests the case. */
async function prepare(
  context: ScenarioContext<MysqlEnvironment>,
  { name, region, hasWriter }: { name: string; region: string; hasWriter: boolean },
): Promise<() => Promise<Finding[]>> {
  const { environment, runName } = context;
  const { syncUid } = await environment.services();
  const waitForToken = (user: string) => msUntil(async () => (await syncUid(region, user)) !== undefined, SLOW_POLL);
  const [prepared] = await prepareCases(context, [{ name, region }]);
  if (prepared === undefined) throw new RangeError(`no fixtures for ${name}`);
  await waitForToken(runName);
  const { changeLimit, takeFeed, eventsAfter } = await environment.localStore(region);
  // A consumer of the feed takes a lease first.
  const readFeed: typeof eventsAfter = (...page) =>
    takeFeed('prove', { holder: 'prove', now: Date.now(), heldUntil: 0, cursor: undefined }).then(() =>
      eventsAfter(...page),
    );
  return async () => {
    await waitForToken(runName);
    if (hasWriter) await waitForToken(prepared.fixtures.key);
    const uid = await syncUid(region, prepared.fixtures.key);
    const cells = await testCaseInRegion(context, prepared, {
      expected: (operation) => expectedMysqlResult(operation, { hasWriter }),
      ...(hasWriter ? {} : { store: { changeLimit, eventsAfter: readFeed } }),
    });
    // A region with a writer has no 503 whose latency could be measured.
    if (hasWriter) return cellFindings(cells).slice(0, -1);
    const what = 'Sync token of a new user, while known users get theirs';
    return [...cellFindings(cells), { kind: 'safety', what, found: String(uid ?? 503), holds: uid === undefined }];
  };
}
