/**
 * Scenario `replication.lag` of `npm run prove`: measures the replication lag between the two regions, in both
 * directions. It uses new sessions as plain writes, and password changes as LWTs (`claims` in the report).
 */

import { forEachConcurrent } from '../../../app/platform/for-each-concurrent.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';
import { scaled } from '../scenario.ts';
import { createAccount, setPassword } from '../workload/operations.ts';
import { createRandom } from '../workload/random.ts';
import { createRecorder } from '../workload/recorder.ts';
import { realClock } from '../workload/testbed.ts';
import { msUntil, sessionLag } from './lag.ts';
import { percentilesOf, percentilesText } from './percentiles.ts';

const SESSIONS_EACH_WAY = 5000;
const CLAIMS_EACH_WAY = 250;
const CONCURRENCY = 4;
/**
 * The limit for the p99.9 lag. Netflix used the same bound for a million records across two regions, but this test has
 * no WAN latency.
 */
const LIMIT_MS = 500;

export const replicationLag: Scenario = {
  name: 'replication.lag',
  maxRatio: 1,
  thresholdKind: 'performance',
  run: async (context) => {
    const { environment, scale } = context;
    const [one, other] = environment.regions;
    const sessions = scaled(SESSIONS_EACH_WAY, scale, { atLeast: 100 });
    const claims = scaled(CLAIMS_EACH_WAY, scale, { atLeast: 20 });
    const directions = [
      { from: one, to: other },
      { from: other, to: one },
    ];
    const plain: number[] = [];
    const conditional: number[] = [];
    const details: Record<string, unknown> = {};
    for (const direction of directions) {
      const lags = await sessionLags(context, direction, sessions);
      plain.push(...lags);
      const claimed = await claimLags(context, direction, claims);
      conditional.push(...claimed);
      details[`${direction.from} to ${direction.to}`] = {
        sessions: percentilesOf(lags),
        claims: percentilesOf(claimed),
      };
    }
    const [ofPlain, ofConditional] = [percentilesOf(plain), percentilesOf(conditional)];
    return {
      tried: `${plain.length} sessions written at LOCAL_QUORUM and ${conditional.length} passwords set at SERIAL, half each way, read at LOCAL_QUORUM in the other region`,
      findings: [
        {
          kind: 'safety',
          what: 'lag of sessions',
          found: percentilesText(ofPlain),
          holds: plain.length === 2 * sessions,
        },
        {
          kind: 'performance',
          what: 'lag of password changes',
          found: percentilesText(ofConditional),
          holds: conditional.length > claims,
        },
      ],
      value: ofPlain.p999,
      unit: 'ms, p99.9 of sessions',
      limit: LIMIT_MS,
      details: { ...details, sessions: ofPlain, claims: ofConditional },
    };
  },
};

interface Direction {
  readonly from: string;
  readonly to: string;
}

async function sessionLags(
  { environment, seed, progress }: ScenarioContext,
  { from, to }: Direction,
  count: number,
): Promise<readonly number[]> {
  const [store, reader, random] = [await environment.store(from), environment.operatorSession(to), createRandom(seed)];
  const lags: number[] = [];
  await forEachConcurrent(Array(count).keys(), { atOnce: CONCURRENCY }, async () => {
    lags.push(await sessionLag({ store, reader, random }));
    progress(`${lags.length} of ${count} sessions from ${from} to ${to}`);
  });
  return lags;
}

const READ_GENERATION = 'SELECT generation FROM picl_claims.accounts WHERE normalized_email = ?';

async function claimLags(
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
  await forEachConcurrent(Array(count).keys(), { atOnce: CONCURRENCY }, async (number) => {
    const email = `${runName}-${from}-${number}@example.org`;
    const user = { region, recorder, testbed, requester: { clientAddress: email } };
    const { account, outcome } = await createAccount(user, { email, replacesUid: undefined });
    if (outcome !== 'ok' || (await setPassword(user, account)) !== 'ok') return;
    const isRead = async () => {
      const [row] = await reader.execute(READ_GENERATION, [email]);
      return Number(row?.['generation']) > account.generation;
    };
    lags.push(await msUntil(isRead, realClock));
    progress(`${lags.length} of ${count} passwords from ${from} to ${to}`);
  });
  return lags;
}
