/**
 * Runs one load test. It sets up the target (the system under test), starts the load generators and the replication lag
 * probes, injects any faults, and builds the result.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import {
  type GeneratorLine,
  type HeldConnections,
  needsDevices,
  type Plan,
  type ReadyLine,
  type SliceLine,
  totalSeconds,
} from '../../app/loadtest/plan.ts';
import { explain } from '../../app/platform/text/explain.ts';
import { tryGit } from '../../cli/project/git.ts';
import { criteriaOf } from '../../regions/criteria.ts';
import type { MixName } from '../../regions/traffic.ts';
import { type CapacityRun, estimateCapacity, USERS_AT_FULL_LOAD, withPrice } from './capacity.ts';
import { injectFaults, type PlannedFault } from './faults.ts';
import { watchHost } from './host.ts';
import { buildTimeline, createMeasurements, percentilesOf, splitIntoPeriods, summarizePeriod } from './measurements.ts';
import { formatDuration } from './options.ts';
import { type LoadOptions, planSteps, totalRate } from './profiles.ts';
import type { LoadTestResult } from './result.ts';
import { cpuByRole, priceProduction } from './sizing.ts';
import type { RunContext, RunningTarget, Target } from './targets/target.ts';
import { type Evidence, type LagSample, slicesOf } from './verdict/evidence.ts';
import { judgeRun } from './verdict/judge.ts';
import { lagByDirection } from './verdict/load.ts';
import { describeShortRun } from './verdict/samples.ts';

/** The planned scenarios per second for each generator process. At this rate a process uses less than half a core. */
const RATE_PER_PROCESS = 600;
/** The default minimum of seeded accounts. It spreads the load so that no account reaches its rate limits. */
const ACCOUNTS_MIN = 1000;
const SMOKE_SCALE_MAX = 0.05;
/** Without `--for`, a smoke test is extended to at most this duration to collect enough samples. */
const SMOKE_SECONDS_MAX = 240;
/** Today's users send about twenty times the requests of 2013, but hash almost no passwords. */
const TODAY_SCALE_DIVISOR = 10;

export interface RunOptions extends Omit<LoadOptions, 'scale' | 'minRates'> {
  readonly scale?: number | undefined;
  /** Undefined for a mix from a file. */
  readonly mixName?: MixName | undefined;
  readonly accounts?: number | undefined;
  readonly faults: readonly PlannedFault[];
}

type Schedule = ReturnType<typeof planSteps> & {
  readonly seconds: number;
  readonly faults: readonly PlannedFault[];
  readonly connections: HeldConnections | undefined;
  readonly isLocal: boolean;
};

export async function runLoadTest(target: Target, options: RunOptions, context: RunContext): Promise<LoadTestResult> {
  const { profile, mix, mixName, faults } = options;
  const isToday = mixName === 'today' || mixName === 'mozilla';
  const scale = options.scale ?? (await chooseScale(target, options));
  const [minRates, connections] = mix === undefined ? [target.minRates, planConnections(scale)] : [];
  const { steps, sliceSeconds } = planWithEnoughSamples({ ...options, scale, minRates });
  const seconds = totalSeconds(steps);
  checkFaults(target, faults, seconds);
  if (options.accounts !== undefined && target.accountsMax === 0) throw new Error('--accounts: a URL cannot be seeded');
  const scaledAccountCount = Math.round(USERS_AT_FULL_LOAD * Math.min(1, scale));
  const accounts = options.accounts ?? Math.min(target.accountsMax, Math.max(ACCOUNTS_MIN, scaledAccountCount));
  const processes = Math.ceil(Math.max(...steps.map(({ rates }) => totalRate(rates))) / RATE_PER_PROCESS);

  context.log(`${target.name}: profile ${profile} for ${formatDuration(seconds)} at scale ${scale}`);
  const shortRun = describeShortRun(steps);
  if (shortRun && !isToday) context.log(`this run is too short to judge all latencies: ${shortRun}`);
  const cost = isToday ? 'the budget applies to the 2013 mix' : await priceProduction(target.topology?.mysqlClass);
  const runningTarget = await target.open({ accounts, processes, seconds, needsStorage: needsDevices(steps) }, context);
  const schedule = { steps, sliceSeconds, seconds, faults, connections, isLocal: target.isLocal };
  const observed = await applyLoad(runningTarget, schedule, context);
  const { measurements } = observed;
  const periods = splitIntoPeriods(measurements, steps, observed.faults, observed.host?.busyPercents);
  const evidence: Evidence = {
    ...observed,
    scale,
    periods,
    connections,
    isSoak: profile === 'soak',
    skipped: [...observed.ready.values()].flatMap(({ skipped }) => skipped),
    seededAccounts: accounts,
    topology: target.topology,
    cost,
  };
  const faultFreeTotals = measurements.totals(
    slicesOf(periods.filter(({ isFaultFree, step }) => isFaultFree && step.kind !== 'warm-up')),
  );
  const hopLatency = percentilesOf(faultFreeTotals.hop);
  const judgment = judgeRun(evidence);
  const requestNames = [...faultFreeTotals.requests.keys()];
  const run = { scale, cpu: observed.cpu, criteria: judgment.criteria, requestNames };
  return {
    format: 1,
    scale,
    ...judgment,
    capacity: await reportCapacity(target, options, run, context),
    target: target.name,
    profile,
    startedAt: new Date(observed.startsAt).toISOString(),
    commit: tryGit(import.meta.dirname, 'describe', '--always', '--dirty') ?? null,
    seededAccounts: accounts,
    instances: runningTarget.instances,
    generators: [...observed.ready].map(([name, { type: _, skipped: __, ...cpuSpeed }]) => ({ name, ...cpuSpeed })),
    steps: periods.map((period) => summarizePeriod(measurements, period)),
    timeline: buildTimeline(measurements, periods),
    errors: measurements.errors(),
    faults: observed.faults,
    cpu: cpuByRole(observed.cpu, mix === undefined && profile !== 'soak' ? scale : undefined),
    replicationLag: lagByDirection(evidence),
    hop: hopLatency && { ...hopLatency, via: target.hopVia, samples: faultFreeTotals.hop.totalCount },
    cost: typeof cost === 'string' ? null : cost,
  };
}

/** Returns the default fraction of the full load to send. Rates from a `--mix` file are not scaled by default. */
async function chooseScale(target: Target, { profile, mix, mixName }: RunOptions): Promise<number> {
  if (mix !== undefined && mixName === undefined) return 1;
  const maxScale = profile === 'smoke' && target.topology !== undefined ? SMOKE_SCALE_MAX : 1;
  const scale = Math.min(maxScale, await target.defaultScale());
  return mixName === 'today' ? Number((scale / TODAY_SCALE_DIVISOR).toPrecision(3)) : scale;
}

/** Returns null unless the run sent a known mix's busiest hour. The soak of the 2013 mix has fewer sign-ups. */
async function reportCapacity(
  target: Target,
  { mixName, profile }: RunOptions,
  run: Omit<CapacityRun, 'mixName'>,
  { log }: RunContext,
) {
  if (mixName === undefined || (mixName === '2013' && profile === 'soak')) return null;
  return withPrice(estimateCapacity({ ...run, mixName }, target.hostCores), target, log);
}

function planWithEnoughSamples(options: LoadOptions): ReturnType<typeof planSteps> {
  if (options.profile !== 'smoke' || options.seconds !== undefined) return planSteps(options);
  for (let seconds = 60; seconds <= SMOKE_SECONDS_MAX; seconds += 5) {
    const plan = planSteps({ ...options, seconds });
    if (!describeShortRun(plan.steps)) return plan;
  }
  return planSteps(options);
}

function planConnections(scale: number): HeldConnections | undefined {
  const [criterion] = criteriaOf('concurrency');
  if (criterion === undefined) return undefined;
  const { sessions, pollSeconds, idle, idleSeconds } = criterion;
  const scaled = (count: number) => Math.max(1, Math.round(count * scale));
  return { sessions: scaled(sessions), pollSeconds, idle: scaled(idle), idleSeconds };
}

function checkFaults(target: Target, faults: readonly PlannedFault[], seconds: number): void {
  for (const { name, atSeconds } of faults) {
    const reason = target.whyCannotInject(name);
    if (reason !== undefined) throw new Error(`--during: ${target.name} cannot inject ${name}: ${reason}`);
    if (atSeconds >= seconds)
      throw new Error(
        `--during: got ${name} at ${formatDuration(atSeconds)}, but the run lasts ${formatDuration(seconds)}; set --for`,
      );
  }
}

async function applyLoad(runningTarget: RunningTarget, schedule: Schedule, context: RunContext) {
  const { steps, sliceSeconds, seconds, connections } = schedule;
  const { log, progress } = context;
  const startsAt = Date.now() + 1000 * runningTarget.startupSeconds;
  const measurements = createMeasurements(sliceSeconds);
  const ready = new Map<string, ReadyLine>();
  const lag: LagSample[] = [];
  const sent = { requests: 0, errors: 0 };

  /**
   * Returns an error handler that only warns. An injected fault may take down an instance that is taking a measurement,
   * and the other results remain valid.
   */
  const warnAndReturn =
    <Fallback>(activity: string, fallback: Fallback) =>
    (error: unknown) => {
      if (!context.signal.aborted) log(`${activity} failed: ${explain(error)}`);
      return fallback;
    };
  const onLine = (name: string, line: ReadyLine | SliceLine) => {
    if (line.type === 'ready') {
      if (!ready.has(name))
        log(
          `generator ${name}: ${line.cpu}, scrypt ${line.scryptMs} ms, ${line.rsaSignaturesPerSecond} RSA signatures/s`,
        );
      if (ready.size === 0 && line.skipped.length > 0) log(`this target does not support: ${line.skipped.join(', ')}`);
      ready.set(name, line);
      return;
    }
    measurements.add(line);
    for (const { ok, failed, wrong } of line.requests) {
      sent.requests += ok + failed + wrong;
      sent.errors += failed + wrong;
    }
    const elapsed = Math.min(seconds, Math.max(0, (Date.now() - startsAt) / 1000));
    progress(
      `${formatDuration(elapsed)} of ${formatDuration(seconds)}: ${sent.requests} requests, ${sent.errors} errors`,
    );
  };
  const generators = runningTarget.generators.map(async ({ name, run }, process, { length: processes }) => {
    const plan: Plan = {
      format: 1,
      ...runningTarget.plan,
      startsAt,
      sliceSeconds,
      steps,
      connections,
      process,
      processes,
    };
    let isDone = false;
    await run([Buffer.from(JSON.stringify(plan)).toString('base64url')], (text) => {
      const line = JSON.parse(text) as GeneratorLine;
      if (line.type === 'done') isDone = true;
      else onLine(name, line);
    });
    if (!isDone) throw new Error(`generator ${name} was stopped before it had sent its share of the load; run again`);
  });
  const probes = runningTarget.probes.map((probe) =>
    probe(['--seconds', String(runningTarget.startupSeconds + seconds)], (line) => {
      const sample = JSON.parse(line) as LagSample;
      lag.push({ ...sample, at: (sample.at - startsAt) / 1000 });
    }).catch(warnAndReturn('a replication lag probe', undefined)),
  );
  const signal = AbortSignal.any([
    context.signal,
    AbortSignal.timeout(1000 * (runningTarget.startupSeconds + seconds)),
  ]);
  const inject = async (fault: PlannedFault['name'], onProgress: (percentComplete: number) => void) =>
    runningTarget.inject?.(fault, signal, onProgress);
  const [faults, cpu, host] = await Promise.all([
    injectFaults(schedule.faults, startsAt, { inject, log, signal }),
    measureCpu(runningTarget, schedule, startsAt, context.signal).catch(warnAndReturn('measuring CPU time', [])),
    schedule.isLocal ? watchHost({ startsAt, seconds, sliceSeconds }, context.signal) : undefined,
    ...generators,
    ...probes,
  ]);
  return { startsAt, measurements, ready, lag, faults, cpu, host };
}

/** Measures CPU use from the start of the sustained step until the step ends or the first fault is injected. */
async function measureCpu(
  runningTarget: RunningTarget,
  { steps, faults }: Schedule,
  startsAt: number,
  signal: AbortSignal,
) {
  const sustainedIndex = steps.findIndex(({ kind }) => kind === 'sustained');
  const startSeconds = totalSeconds(steps.slice(0, sustainedIndex));
  const endSeconds = Math.min(
    startSeconds + (steps[sustainedIndex]?.seconds ?? 0),
    ...faults.map(({ atSeconds }) => atSeconds),
  );
  if (endSeconds <= startSeconds) return [];
  await sleep(Math.max(0, startsAt + 1000 * startSeconds - Date.now()), undefined, { signal });
  return runningTarget.measureCpu(endSeconds - startSeconds, signal);
}
