/**
 * Scenario `replication.lag` of `npm run prove`: measures the replication lag between the two regions, in both
 * directions. It uses new sessions as plain writes, and password changes as LWTs (`claims` in the report).
 */

import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import type { StoreEnvironment } from '../environment/environment.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';
import { scaled } from '../scenario.ts';
import { createAccount, setPassword } from '../workload/operations.ts';
import { createRandom } from '../workload/random.ts';
import { createRecorder } from '../workload/recorder.ts';
import { realClock } from '../workload/testbed.ts';
import { measureSessionLag, msUntil } from './lag.ts';
import { computePercentiles, formatPercentiles } from './percentiles.ts';

const SESSIONS_EACH_WAY = 5000;
const LWTS_EACH_WAY = 250;
const CONCURRENCY = 4;
/**
 * The limit for the p99.9 lag. Netflix used the same limit in a two-region Cassandra test with a million records. The
 * limit is easier to meet here, because this test has no WAN latency.
 */
const LIMIT_MS = 500;

export const replicationLag: Scenario = {
  name: 'replication.lag',
  maxRatio: 1,
  thresholdKind: 'performance',
  run: async (context) => {
    const { environment, scale } = context;
    const [firstRegion, secondRegion] = environment.regions;
    const sessionCount = scaled(SESSIONS_EACH_WAY, scale, { atLeast: 100 });
    const lwtCount = scaled(LWTS_EACH_WAY, scale, { atLeast: 20 });
    const directions = [
      { from: firstRegion, to: secondRegion },
      { from: secondRegion, to: firstRegion },
    ];
    const allSessionLags: number[] = [];
    const allLwtLags: number[] = [];
    const details: Record<string, unknown> = {};
    for (const direction of directions) {
      const lags = await measureSessionLags(context, direction, sessionCount);
      allSessionLags.push(...lags);
      const lwtLags = await measureLwtLags(context, direction, lwtCount);
      allLwtLags.push(...lwtLags);
      details[`${direction.from} to ${direction.to}`] = {
        sessions: computePercentiles(lags),
        claims: computePercentiles(lwtLags),
      };
    }
    const sessionPercentiles = computePercentiles(allSessionLags);
    const lwtPercentiles = computePercentiles(allLwtLags);
    return {
      tried: `${allSessionLags.length} sessions written at LOCAL_QUORUM and ${allLwtLags.length} passwords set at SERIAL, half each way, read at LOCAL_QUORUM in the other region`,
      findings: [
        {
          kind: 'safety',
          what: 'lag of sessions',
          found: formatPercentiles(sessionPercentiles),
          holds: allSessionLags.length === 2 * sessionCount,
        },
        {
          kind: 'performance',
          what: 'lag of password changes',
          found: formatPercentiles(lwtPercentiles),
          holds: allLwtLags.length > lwtCount,
        },
      ],
      value: sessionPercentiles.p999,
      unit: 'ms, p99.9 of sessions',
      limit: LIMIT_MS,
      details: { ...details, sessions: sessionPercentiles, claims: lwtPercentiles },
    };
  },
};

interface Direction {
  readonly from: string;
  readonly to: string;
}

export async function measureSessionLags(
  { environment, seed, progress }: ScenarioContext<StoreEnvironment>,
  { from, to }: Direction,
  count: number,
): Promise<readonly number[]> {
  const random = createRandom(seed);
  const lags: number[] = [];
  await forEachConcurrent(Array(count).keys(), { atOnce: CONCURRENCY }, async () => {
    lags.push(await measureSessionLag(environment, { from, to, random }));
    progress(`${lags.length} of ${count} sessions from ${from} to ${to}`);
  });
  return lags;
}

const READ_GENERATION = 'SELECT generation FROM picl_claims.accounts WHERE normalized_email = ?';

async function measureLwtLags(
  { environment, seed, runName, progress }: ScenarioContext,
  { from, to }: Direction,
  count: number,
): Promise<readonly number[]> {
  const testbed = await environment.testbed(createRandom(seed));
  const reader = environment.operatorSession(to);
  const region = testbed.regions.find(({ name }) => name === from);
  if (region === undefined) throw new RangeError(`no region ${from}`);
  const recorder = createRecorder(realClock, 'lag');
  const lags: number[] = [];
  await forEachConcurrent(Array(count).keys(), { atOnce: CONCURRENCY }, async (index) => {
    const email = `${runName}-${from}-${index}@example.org`;
    const user = { region, recorder, testbed, requester: { clientAddress: email } };
    const { account, outcome } = await createAccount(user, { email, replacesUid: undefined });
    if (outcome !== 'ok' || (await setPassword(user, account)) !== 'ok') return;
    const isReplicated = async () => {
      const [row] = await reader.execute(READ_GENERATION, [email]);
      return Number(row?.['generation']) > account.generation;
    };
    lags.push(await msUntil(isReplicated, realClock));
    progress(`${lags.length} of ${count} passwords from ${from} to ${to}`);
  });
  return lags;
}
