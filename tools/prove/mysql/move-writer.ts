/** MySQL scenarios `switchover` and `promote`: users sign up in both regions while an operator moves the writer. */

import { until } from '../../waiting.ts';
import {
  expectZero,
  type Finding,
  resultFromFindings,
  type Scenario,
  type ScenarioContext,
  scaled,
} from '../scenario.ts';
import { observeRequest, regionClient } from '../services/client.ts';
import { PASSWORD } from '../services/fixtures.ts';
import { realClock } from '../workload/testbed.ts';
import type { MysqlEnvironment } from './environment.ts';

type Context = ScenarioContext<MysqlEnvironment>;

/** Per region and phase. */
const SIGN_UPS = 200;
const PAUSE_MS = 50;
const STALL_WAIT = { timeoutMs: 120_000, intervalMs: PAUSE_MS };
const RESUME_LIMIT_MS = 10_000;
const LAG_LIMIT_MS = 500;

export const switchover: Scenario<MysqlEnvironment> = {
  name: 'switchover',
  maxRatio: 0,
  thresholdKind: 'performance',
  run: async (context) => {
    const { pair, regions } = context.environment;
    const { signUps, findings } = await whileSigningUp(context, async (served) => {
      await served(regions);
      for (const _ of regions) {
        await pair.moveWriter('switchover', pair.roles().replica);
        await served(regions);
      }
    });
    const gaps = regions.flatMap((name) =>
      signUps.filter(({ region }) => region === name).map(({ at }, index, all) => at - (all[index - 1]?.at ?? at)),
    );
    findings.push(
      expectZero('acknowledged sign-ups that were lost', signUps.filter(({ isLost }) => isLost).length),
      atMost('longest time without a sign-up', Math.max(...gaps), RESUME_LIMIT_MS),
    );
    const tried = `the writer moved to the other region and back during ${signUps.length} sign-ups`;
    return { tried, ...resultFromFindings(findings), details: {} };
  },
};

export const promote: Scenario<MysqlEnvironment> = {
  name: 'promote',
  maxRatio: 0,
  thresholdKind: 'performance',
  run: async (context) => {
    const { pair, link, regions } = context.environment;
    const { urlOf } = await context.environment.services();
    const { writer: old, replica: promoted } = pair.roles();
    const countOldAccounts = async () =>
      Number((await pair.query(old, 'select count(*) as n from accounts'))[0]?.['n']);
    let cutAt = 0;
    let promotedAt = 0;
    let reportedAt = 0;
    let lateWrites = 0;
    const { signUps, findings } = await whileSigningUp(context, async (served) => {
      await served(regions);
      link.cut();
      cutAt = Date.now();
      await served([old]);
      await pair.server(old).kill();
      reportedAt = Date.parse(String((await pair.moveWriter('promote', promoted))['replicatedUntil']));
      promotedAt = Date.now();
      await served([promoted]);
      // The old writer restarts while still cut off, so both regions write.
      await pair.server(old).start();
      await served(regions);
      link.heal();
      const isSuperseded = async () => (await (await fetch(`${urlOf(old)}/__heartbeat__`)).text()).includes('behind');
      await until(`the heartbeat of ${old} to fail`, isSuperseded, STALL_WAIT);
      const before = await countOldAccounts();
      await served([promoted]);
      lateWrites = (await countOldAccounts()) - before;
      await pair.moveWriter('promote', promoted);
      await pair.restartReplica({ erase: true });
      await served(regions);
    });
    const lost = signUps.filter(({ isLost }) => isLost);
    const inLag = lost.filter(({ at }) => at <= cutAt);
    const resumedAt = signUps.find(({ region, at }) => region === promoted && at > promotedAt)?.at ?? Number.NaN;
    findings.push(
      expectZero(
        'lost sign-ups that the promoted region acknowledged',
        lost.filter(({ region }) => region === promoted).length,
      ),
      expectZero(
        'lost sign-ups from before the time that the command reported',
        lost.filter(({ at }) => at < reportedAt).length,
      ),
      expectZero('sign-ups sent to the old writer by a webhead that knew the new epoch', lateWrites),
      atMost(
        'age at the partition of the oldest lost sign-up',
        Math.max(0, ...inLag.map(({ at }) => cutAt - at)),
        LAG_LIMIT_MS,
      ),
      atMost('time from the promotion to the first sign-up', resumedAt - promotedAt, RESUME_LIMIT_MS),
    );
    const details = {
      acknowledged: signUps.length,
      lostInLag: inLag.length,
      lostWhileCutOff: lost.length - inLag.length,
    };
    const tried = `the writer cut off, killed, replaced, restarted and rebuilt. Of ${signUps.length} sign-ups, ${inLag.length} were lost to lag, and ${details.lostWhileCutOff} because the cut-off region accepted them`;
    return { tried, ...resultFromFindings(findings), details };
  },
};

/**
 * Signs users up in both regions, with a Sync token each, while `inject` runs. Then looks for them at the writer.
 * @param inject receives a function that waits until the given regions have served more users.
 */
async function whileSigningUp(
  { environment, runName, scale, progress }: Context,
  inject: (served: (regions: readonly string[]) => Promise<void>) => Promise<void>,
) {
  const services = await environment.services();
  const signUps: { region: string; uid: string; at: number }[] = [];
  const syncUsers: { region: string; uid: number }[] = [];
  let rejections = 0;
  let isRunning = true;
  const signUp = async (region: string, name: string) => {
    const client = regionClient(services, region);
    const account = { email: `${name}@example.org`, password: PASSWORD, preVerified: true };
    const { value, outcome } = await observeRequest(() => client.createAccount(account));
    if (outcome === 'refused') rejections += 1;
    if (value === undefined) return;
    signUps.push({ region, uid: value.uid, at: Date.now() });
    progress(`${signUps.length} sign-ups`);
    const uid = await services.syncUid(region, name);
    if (uid !== undefined) syncUsers.push({ region, uid });
  };
  const loops = environment.regions.map(async (region) => {
    for (let index = 0; isRunning; index += 1) {
      await signUp(region, `${runName}-${region}-${index}`);
      await realClock.sleep(PAUSE_MS);
    }
  });
  const servedIn = async (name: string) => {
    for (let count = scaled(SIGN_UPS, scale, { atLeast: 8 }); count > 0; count -= 1) {
      const seen = syncUsers.length;
      await until(
        `a new user in ${name}`,
        () => syncUsers.slice(seen).some(({ region }) => region === name),
        STALL_WAIT,
      );
    }
  };
  const injecting = inject(async (regions) => void (await Promise.all(regions.map(servedIn)))).finally(() => {
    isRunning = false;
  });
  await Promise.all([injecting, ...loops]);
  const rows = await environment.pair.query(environment.pair.roles().writer, 'select uid from accounts');
  const stored = new Set(rows.map(({ uid }) => uid));
  const uids = syncUsers.map(({ uid }) => uid);
  return {
    signUps: signUps.map((one) => ({ ...one, isLost: !stored.has(one.uid) })),
    findings: [
      expectZero('valid sign-ups that were rejected', rejections),
      expectZero(`Sync uids given twice, out of ${uids.length}`, uids.length - new Set(uids).size),
      expectZero('Sync uids of 2^31 or more', uids.filter((uid) => uid >= 2 ** 31).length),
    ],
  };
}

function atMost(what: string, ms: number, limitMs: number): Finding {
  return { kind: 'performance', what: `${what} (at most ${limitMs} ms)`, found: `${ms} ms`, holds: ms <= limitMs };
}
