/**
 * Runs one load test. It sets up the target (the system under test), starts the load generators and the replication lag
 * probes, injects any faults, and builds the result.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { explain } from '../../app/cli/explain.ts';
import type { GeneratorLine, Plan, ReadyLine, SliceLine } from '../../app/loadtest/plan.ts';
import { tryGit } from '../../cli/git.ts';
import { criteriaOf } from '../../regions/criteria.ts';
import { injectFaults, type PlannedFault } from './faults.ts';
import { createMeasurements, percentilesOf, periodsOf, summarizePeriod, timelineOf } from './measurements.ts';
import { formatDuration } from './options.ts';
import { type Load, planSteps, totalRate } from './profiles.ts';
import type { LoadTestResult } from './result.ts';
import { cpuByRole, priceProduction } from './sizing.ts';
import type { OpenTarget, RunContext, Target } from './targets/target.ts';
import { type Evidence, type LagSample, slicesOf } from './verdict/evidence.ts';
import { judgeRun } from './verdict/judge.ts';
import { lagByDirection } from './verdict/load.ts';

/** The planned scenarios per second for each generator process. At this rate a process uses less than half a core. */
const RATE_PER_PROCESS = 600;
/** The default minimum of seeded accounts. It spreads the load so that no account reaches its rate limits. */
const ACCOUNTS_MIN = 1000;
const SMOKE_SCALE_MAX = 0.05;

export interface RunOptions extends Omit<Load, 'scale'> {
  readonly scale?: number | undefined;
  readonly accounts?: number | undefined;
  readonly faults: readonly PlannedFault[];
}

type Schedule = ReturnType<typeof planSteps> & { readonly seconds: number; readonly faults: readonly PlannedFault[] };

export async function runLoadTest(target: Target, options: RunOptions, context: RunContext): Promise<LoadTestResult> {
  const { profile, mix, faults } = options;
  // The scale is the fraction of the full load to send. Rates from a `--mix` file are not scaled by default.
  const largest = profile === 'smoke' && target.topology !== undefined ? SMOKE_SCALE_MAX : 1;
  const scale = options.scale ?? (mix === undefined ? Math.min(largest, await target.defaultScale()) : 1);
  const { steps, sliceSeconds } = planSteps({ ...options, scale });
  const seconds = steps.reduce((sum, step) => sum + step.seconds, 0);
  checkFaults(target, faults, seconds);
  if (options.accounts !== undefined && target.accountsMax === 0) throw new Error('--accounts: a URL cannot be seeded');
  const atScale = Math.round((criteriaOf('accounts')[0]?.count ?? 0) * Math.min(1, scale));
  const accounts = options.accounts ?? Math.min(target.accountsMax, Math.max(ACCOUNTS_MIN, atScale));
  const processes = Math.ceil(Math.max(...steps.map(({ rates }) => totalRate(rates))) / RATE_PER_PROCESS);

  context.say(`${target.name}: profile ${profile} for ${formatDuration(seconds)} at scale ${scale}`);
  const cost = await priceProduction();
  const open = await target.open({ accounts, processes, seconds }, context);
  const run = await applyLoad(open, { steps, sliceSeconds, seconds, faults }, context);
  const { measurements } = run;
  const periods = periodsOf(measurements, steps, run.faults);
  const evidence: Evidence = {
    ...run,
    scale,
    periods,
    isSoak: profile === 'soak',
    skipped: [...run.ready.values()].flatMap(({ skipped }) => skipped),
    seededAccounts: accounts,
    topology: target.topology,
    cost,
  };
  const faultFree = measurements.totals(
    slicesOf(periods.filter(({ isFaultFree, step }) => isFaultFree && step.kind !== 'warm-up')),
  );
  const hop = percentilesOf(faultFree.hop);
  return {
    format: 1,
    scale,
    ...judgeRun(evidence),
    target: target.name,
    profile,
    startedAt: new Date(run.startsAt).toISOString(),
    commit: tryGit(import.meta.dirname, 'describe', '--always', '--dirty') ?? null,
    seededAccounts: accounts,
    instances: open.instances,
    generators: [...run.ready].map(([name, { type: _, skipped: __, ...speed }]) => ({ name, ...speed })),
    steps: periods.map((period) => summarizePeriod(measurements, period)),
    timeline: timelineOf(measurements, periods),
    errors: measurements.errors(),
    faults: run.faults,
    cpu: cpuByRole(run.cpu, mix === undefined && profile !== 'soak' ? scale : undefined),
    replicationLag: lagByDirection(evidence),
    hop: hop && { ...hop, via: target.hopVia, samples: faultFree.hop.totalCount },
    cost: typeof cost === 'string' ? null : cost,
  };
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

async function applyLoad(open: OpenTarget, schedule: Schedule, context: RunContext) {
  const { steps, sliceSeconds, seconds } = schedule;
  const { say, progress } = context;
  const startsAt = Date.now() + 1000 * open.leadSeconds;
  const measurements = createMeasurements(sliceSeconds);
  const ready = new Map<string, ReadyLine>();
  const lag: LagSample[] = [];
  const sent = { requests: 0, errors: 0 };

  /**
   * Returns an error handler that only warns. An injected fault may take down an instance that is taking a measurement,
   * and the other results remain valid.
   */
  const warnAndReturn =
    <Fallback>(what: string, fallback: Fallback) =>
    (error: unknown) => {
      if (!context.signal.aborted) say(`${what} failed: ${explain(error)}`);
      return fallback;
    };
  const onLine = (name: string, line: ReadyLine | SliceLine) => {
    if (line.type === 'ready') {
      if (!ready.has(name))
        say(
          `generator ${name}: ${line.cpu}, scrypt ${line.scryptMs} ms, ${line.rsaSignaturesPerSecond} RSA signatures/s`,
        );
      if (ready.size === 0 && line.skipped.length > 0) say(`this target does not support: ${line.skipped.join(', ')}`);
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
  const generators = open.generators.map(async ({ name, run }, process, { length: processes }) => {
    const plan: Plan = { format: 1, ...open.plan, startsAt, sliceSeconds, steps, process, processes };
    let isDone = false;
    await run([Buffer.from(JSON.stringify(plan)).toString('base64url')], (text) => {
      const line = JSON.parse(text) as GeneratorLine;
      if (line.type === 'done') isDone = true;
      else onLine(name, line);
    });
    if (!isDone) throw new Error(`generator ${name} was stopped before it had sent its share of the load; run again`);
  });
  const probes = open.probes.map((probe) =>
    probe(['--seconds', String(open.leadSeconds + seconds)], (line) => {
      const sample = JSON.parse(line) as LagSample;
      lag.push({ ...sample, at: (sample.at - startsAt) / 1000 });
    }).catch(warnAndReturn('a replication lag probe', undefined)),
  );
  const signal = AbortSignal.any([context.signal, AbortSignal.timeout(1000 * (open.leadSeconds + seconds))]);
  const inject = async (fault: PlannedFault['name']) => open.inject?.(fault, signal);
  const [faults, cpu] = await Promise.all([
    injectFaults(schedule.faults, startsAt, { inject, say, signal }),
    measureCpu(open, schedule, startsAt, context.signal).catch(warnAndReturn('measuring CPU time', [])),
    ...generators,
    ...probes,
  ]);
  return { startsAt, measurements, ready, lag, faults, cpu };
}

/** Measures CPU use from the start of the sustained step until the step ends or the first fault is injected. */
async function measureCpu(open: OpenTarget, { steps, faults }: Schedule, startsAt: number, signal: AbortSignal) {
  const index = steps.findIndex(({ kind }) => kind === 'sustained');
  const from = steps.slice(0, index).reduce((sum, { seconds }) => sum + seconds, 0);
  const to = Math.min(from + (steps[index]?.seconds ?? 0), ...faults.map(({ atSeconds }) => atSeconds));
  if (to <= from) return [];
  await sleep(Math.max(0, startsAt + 1000 * from - Date.now()), undefined, { signal });
  return open.measureCpu(to - from, signal);
}
