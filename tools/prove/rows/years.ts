/**
 * Scenario `years`: simulates ten years in half an hour, with expiring rows, missed writes, lost nodes and key
 * rotation, and then checks the data.
 */

import { eachOf } from '../../../app/platform/each-of.ts';
import { catchUnavailable } from '../../../app/storage/cassandra/decision.ts';
import { createJanitor } from '../../../app/storage/cassandra/janitor.ts';
import { DEAD_SECONDS, ENDED_ACCOUNT_SECONDS, SESSION_SECONDS } from '../../../app/storage/cassandra/lifetimes.ts';
import type { Store } from '../../../app/storage/open.ts';
import { operate } from '../environment/commands.ts';
import { SESSION_IDLE_MS } from '../environment/environment.ts';
import { openWithShortClocks, shortenGrace } from '../environment/short-clocks.ts';
import { brokenOf, type Finding, none, type ProofContext, type ProofRow, scaled } from '../proof-row.ts';
import { comeBack, compact, forgetHints, keepHints, scheduleRepairs, standAside } from '../ring/management.ts';
import { renewCertificates } from '../ring/secrets.ts';
import { belongingsOf, giveBelongings } from '../workload/belongings.ts';
import { type Member, makeCohort, meetFates } from '../workload/cohort.ts';
import { readFinalState } from '../workload/final-state.ts';
import { createRandom } from '../workload/random.ts';
import { createRecorder, type Recorder } from '../workload/recorder.ts';
import { isSessionUsable, isTokenUsable, openToken, takeToken } from '../workload/steps.ts';
import { machineClock, type Testbed } from '../workload/testbed.ts';
import { withRetries } from '../workload/with-retries.ts';
import { answered, findingsOf } from './history-row.ts';

const YEARS = 10;
const YEAR_MS = 170_000;
const DAY_SECONDS = 86_400;
const OF_EACH_FATE = 10;
const AT_ONCE = 8;
const LAG_MS_MAX = 30_000;
/** Interval between rounds of user activity and janitor batches. */
const ROUND_MS = 5000;
const STEP_ROWS = 100;

/** Converts production seconds to simulated ms. */
const shortened = (seconds: number) => (seconds * YEAR_MS) / (365 * DAY_SECONDS);
const GRACE_SECONDS = Math.ceil(shortened(10 * DAY_SECONDS) / 1000);

interface World {
  readonly testbed: Testbed;
  readonly recorder: Recorder;
  readonly cohorts: { readonly madeAt: number; readonly members: readonly Member[] }[];
  readonly ended: Member[];
  readonly stores: readonly Store[];
  /** Each user's uid on the storage node. */
  readonly numbers: Map<Member, number | undefined>;
  /** Each user's key fetch token, which is consumed while a node is down. */
  readonly tokens: Map<Member, string>;
}

export const years: ProofRow = {
  name: 'years',
  bar: 0,
  isLong: true,
  run: async (context) => {
    const { environment, seed, runName, scale } = context;
    const { ring } = environment;
    const clocks = { sessionIdleMs: SESSION_IDLE_MS, longestMs: shortened(DEAD_SECONDS) };
    const regions = await Promise.all(
      environment.regions.map(async (name) => ({
        name,
        ...(await openWithShortClocks(ring, { region: name, ...clocks })),
      })),
    );
    const testbed = { regions, clock: machineClock, random: createRandom(seed) };
    const world: World = {
      testbed,
      recorder: createRecorder(machineClock, runName),
      cohorts: [],
      ended: [],
      stores: regions.map(({ store }) => store),
      numbers: new Map(),
      tokens: new Map(),
    };
    const graces = await shortenGrace(environment.operatorIn(environment.regions[0]), GRACE_SECONDS);
    const stops = regions.map((region) => startEverydayLife(region, world));
    const count = scaled(YEARS, scale, { atLeast: 3 });
    try {
      const begunAt = Date.now();
      let returned = 0;
      for (let year = 1; year <= count; year += 1) {
        await liveYear(year, world, { ...context, progress: (text) => context.progress(`year ${year}: ${text}`) });
        await machineClock.pause(Math.max(0, begunAt + year * YEAR_MS - Date.now()));
        returned += await countUsable(world.ended, testbed);
      }
      for (const { client, store } of regions.slice(0, 1)) await walkOnce(createJanitor(client, store), context);
      const findings = [
        none('revoked sessions that were valid at the end of any year', returned),
        ...(await lookBack(world, context)),
        ...(await lookAtBelongings(world)),
      ];
      return {
        tried: `${count} years of ${YEAR_MS / 1000} s, each with one node missing all revocations and another node lost; certificates rotated every 2 years, passwords every 3`,
        ...brokenOf(findings),
        details: { operations: world.recorder.operations.length },
      };
    } finally {
      await Promise.all(stops.map((stop) => stop()));
      await Promise.allSettled(ring.nodes.map((node) => scheduleRepairs(node, undefined)));
      await graces.restore();
      for (const { store } of regions) await store.close();
    }
  },
};

async function liveYear(
  year: number,
  { testbed, recorder, cohorts, ended, stores, numbers, tokens }: World,
  context: ProofContext,
): Promise<void> {
  const { ring } = context.environment;
  const members = await makeCohort(testbed, { name: `${context.runName}-${year}`, ofEachFate: OF_EACH_FATE, recorder });
  cohorts.push({ madeAt: Date.now(), members });
  await eachOf(members, { atOnce: AT_ONCE }, async (member) => {
    const own = stores.find((store) => store === member.person.region.store);
    if (own !== undefined) numbers.set(member, await giveBelongings(member, own));
  });
  // Create the tokens last, because their one-month TTL is only seconds here.
  await eachOf(members, { atOnce: AT_ONCE }, async (member) => {
    tokens.set(member, await openToken(member.person, member.account, 'keyFetchToken'));
  });
  const sleeper = testbed.random.pick(ring.nodes);
  const awake = ring.nodes.filter((node) => node !== sleeper);
  await Promise.all([standAside(sleeper), ...awake.map(forgetHints)]);
  await eachOf(members, { atOnce: AT_ONCE }, async (member) => {
    await takeToken(member.person, 'keyFetchToken', tokens.get(member) ?? '');
  });
  ended.push(...(await meetFates(members)));
  await machineClock.pause(1000 * GRACE_SECONDS);
  for (const keyspace of ['picl', 'picl_claims']) await Promise.all(awake.map((node) => compact(node, keyspace)));
  await Promise.all([comeBack(sleeper), ...awake.map(keepHints)]);
  await ring.together();
  // The worst case: this leaves only one node in the region that has the revocations.
  const lost = testbed.random.pick(awake.filter(({ dataCentre }) => dataCentre === sleeper.dataCentre));
  await ring.erase(lost);
  await operate(context, `ring replace --node ${lost.name} --yes`);
  // A repair takes longer than three simulated days, so schedule one per node and year.
  await Promise.all(ring.nodes.map((node) => scheduleRepairs(node, `${YEAR_MS / 1000}s`)));
  if (year % 2 === 0) {
    await renewCertificates(ring.description);
    for (const node of ring.nodes) await ring.correct(node);
  }
  if (year % 3 === 0) for (const command of ['keys renew --passwords', 'cluster init']) await operate(context, command);
}

function janitorsStep() {
  // Shift the janitor's clock, so that a deleted account can be purged after the scaled retention.
  const now = Date.now() + 1000 * ENDED_ACCOUNT_SECONDS - shortened(ENDED_ACCOUNT_SECONDS);
  return { now, rowsMax: STEP_ROWS, sessionIdleMs: SESSION_IDLE_MS, deadRowsRetentionMs: 0, eventsRetentionMs: 0 };
}

/**
 * Runs one full janitor scan with all nodes up. In production a scan takes days at most. The background scans here
 * often find a node down, and take simulated years on a cluster that other scenarios have filled.
 */
async function walkOnce(step: ReturnType<typeof createJanitor>, { environment }: ProofContext): Promise<void> {
  const [row] = await environment
    .operatorIn(environment.regions[0])
    .execute('SELECT count(*) FROM picl_claims.accounts');
  // Two extra batches cover the random start and the wraparound.
  for (let left = Number(row?.['count']) + 2 * STEP_ROWS; left > 0; left -= STEP_ROWS)
    await withRetries(() => step(janitorsStep()));
}

/**
 * Starts a region's background activity: touching active sessions and running the janitor. @returns a function that
 * stops it.
 */
function startEverydayLife({ name, store }: { name: string; store: Store }, { cohorts }: World): () => Promise<void> {
  let goesOn = true;
  const live = async () => {
    while (goesOn) {
      for (const { fate, person, session } of cohorts.flatMap(({ members }) => members))
        if (fate === 'comes often' && person.region.name === name)
          await catchUnavailable(store.touchSession(session, { lastAccessAt: Date.now(), userAgent: null }));
      await catchUnavailable(store.prune(janitorsStep()));
      await machineClock.pause(ROUND_MS);
    }
  };
  const living = live();
  return () => {
    goesOn = false;
    return living;
  };
}

/** Counts valid sessions, once per region. */
async function countUsable(members: readonly Member[], testbed: Testbed): Promise<number> {
  let usable = 0;
  for (const region of testbed.regions)
    await eachOf(members, { atOnce: AT_ONCE }, async ({ person, session }) => {
      if (await withRetries(() => isSessionUsable({ ...person, region }, session))) usable += 1;
    });
  return usable;
}

async function lookBack(
  { testbed, recorder, cohorts, ended }: World,
  { environment }: ProofContext,
): Promise<readonly Finding[]> {
  const operator = environment.operatorIn(environment.regions[0]);
  const rowsOf = async (cql: string, keys: readonly string[]) => {
    let rows = 0;
    for (const key of keys) rows += (await operator.execute(cql, [key])).length;
    return rows;
  };
  const olderThan = (seconds: number) =>
    cohorts.filter(({ madeAt }) => Date.now() - madeAt > shortened(seconds)).flatMap(({ members }) => members);
  const regulars = olderThan(0).filter(({ fate }) => fate === 'comes often');
  const past = olderThan(DEAD_SECONDS + SESSION_SECONDS).filter(({ fate }) => fate !== 'comes often');
  const gone = past.filter((member) => member.fate === 'leaves' && ended.includes(member));
  // The checker does not model TTLs, so pass only the account operations.
  const operations = recorder.operations.filter((one) => 'email' in one);
  const final = await readFinalState(testbed, { operations, atOnce: AT_ONCE });
  const promises = {
    'accounts that were lost, reappeared, or have the wrong password': [
      'lost-write',
      'duplicate-claim',
      'mixed-password',
    ],
  } as const;
  const rounds = await operator.execute(
    'SELECT repair_start_ts, repair_finish_ts FROM system_distributed.auto_repair_history',
  );
  const repairs = rounds.filter((row) => Number(row['repair_finish_ts']) > Number(row['repair_start_ts'])).length;
  return [
    ...answered(recorder.operations),
    ...findingsOf({ operations, final, lagMsMax: LAG_MS_MAX }, promises).findings,
    none(
      `active sessions lost in a region, out of ${regulars.length}`,
      testbed.regions.length * regulars.length - (await countUsable(regulars, testbed)),
    ),
    none(
      `expired sessions that still have a row, out of ${past.length}`,
      await rowsOf(
        'SELECT stored_id FROM picl.sessions WHERE stored_id = ?',
        past.map(({ session }) => session),
      ),
    ),
    none(
      `deleted users whose email is still stored, out of ${gone.length}`,
      await rowsOf(
        'SELECT uid FROM picl_claims.accounts WHERE normalized_email = ?',
        gone.map(({ account }) => account.normalizedEmail),
      ),
    ),
    {
      kind: 'safety',
      what: 'nodes whose last scheduled repair has finished',
      found: String(repairs),
      holds: repairs > 0,
    },
  ];
}

async function lookAtBelongings({ stores, numbers, tokens, ended }: World): Promise<readonly Finding[]> {
  const wrong = { numbers: numbers.size - new Set(numbers.values()).size, devices: 0, tokens: 0 };
  for (const store of stores)
    await eachOf(numbers, { atOnce: AT_ONCE }, async ([member, given]) => {
      const { fate, person, account } = member;
      const { number, devices } = await belongingsOf(account, store);
      if (number !== given) wrong.numbers += 1;
      if (fate === 'comes often' ? devices !== 1 : fate === 'signs out' && ended.includes(member) && devices > 0)
        wrong.devices += 1;
      const looker = { ...person, region: { ...person.region, store } };
      if (await withRetries(() => isTokenUsable(looker, 'keyFetchToken', tokens.get(member) ?? ''))) wrong.tokens += 1;
    });
  return [
    none(`storage node uids that were lost or duplicated, out of ${numbers.size}`, wrong.numbers),
    none('active devices that were lost, and signed-out devices that are still listed', wrong.devices),
    none('used tokens that can be used again', wrong.tokens),
  ];
}
