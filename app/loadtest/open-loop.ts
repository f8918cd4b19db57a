/** Starts scenarios on a fixed schedule, whether or not earlier ones have finished, and times their requests from when they were due. */

import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { type Plan, SCENARIOS, type ScenarioName, type Step } from './plan.ts';
import type { Recorder } from './recorder.ts';
import { classifyError } from './responses.ts';

/** Beyond this limit, the generator drops a scenario, which makes the step invalid. */
const IN_FLIGHT_MAX = 20_000;
const LATE_MS_MAX = 5000;
/** A generator that is behind still reads responses after this many starts. */
const STARTS_PER_TURN = 32;
/** Multiples of this number, modulo 1, are evenly distributed. */
const GOLDEN_RATIO = 0.618_034;

/** Times one request, records its outcome under a name, and passes on its result or error. */
export type Timed = <Result>(name: string, request: () => Promise<Result>) => Promise<Result>;
export type Scenario = (timed: Timed) => Promise<unknown>;

export interface Clock {
  /** ms since the start of the run; negative before it. */
  now(): number;
  sleep(ms: number): Promise<unknown>;
}

export function clockFrom(startsAt: number): Clock {
  const origin = performance.now() + startsAt - Date.now();
  return { now: () => performance.now() - origin, sleep: (ms) => (ms > 0 ? sleep(ms) : nextTurn()) };
}

interface LoopDeps {
  readonly scenarios: ReadonlyMap<ScenarioName, Scenario>;
  readonly recorder: Recorder;
  readonly clock: Clock;
}

type Schedule = Pick<Plan, 'steps' | 'process' | 'processes'>;

/** Resolves when the last step is over and every scenario has ended. */
export async function runOpenLoop(schedule: Schedule, { scenarios, recorder, clock }: LoopDeps): Promise<void> {
  const running = new Set<Promise<unknown>>();
  const readyAt = clock.now();
  let starts = 0;
  for (const { at, name, step } of arrivals(schedule)) {
    const scenario = scenarios.get(name);
    // Preparation may reach into the warm-up.
    if (scenario === undefined || (at < readyAt && step.kind === 'warm-up')) continue;
    starts += 1;
    if (at > clock.now() || starts % STARTS_PER_TURN === 0) await clock.sleep(at - clock.now());
    const lateMs = clock.now() - at;
    if (lateMs > LATE_MS_MAX || running.size >= IN_FLIGHT_MAX) {
      recorder.dropped(at);
      continue;
    }
    recorder.started(at, lateMs);
    // A timer may fire up to 1 ms early.
    const run: Promise<unknown> = runScenario(scenario, { name, at, dueAt: at + Math.min(0, lateMs), recorder, clock })
      .then((isComplete) => isComplete && recorder.completed(at))
      .finally(() => running.delete(run));
    running.add(run);
  }
  await Promise.all(running);
  const endsAt = 1000 * schedule.steps.reduce((sum, { seconds }) => sum + seconds, 0);
  // If the timer fired early, what the caller sends next would count as part of the last step.
  while (clock.now() < endsAt) await clock.sleep(endsAt - clock.now());
}

/** The first request is due with its scenario, and each later one when the one before has ended. @returns whether all succeeded */
export async function runScenario(
  scenario: Scenario,
  options: Omit<LoopDeps, 'scenarios'> & { readonly name: string; readonly at: number; readonly dueAt: number },
): Promise<boolean> {
  const { name, recorder, clock } = options;
  let { at, dueAt } = options;
  let current = name;
  try {
    await scenario(async (request, send) => {
      current = request;
      const result = await send();
      const now = clock.now();
      recorder.succeeded(at, request, now - dueAt);
      [at, dueAt, current] = [now, now, name];
      return result;
    });
    return true;
  } catch (error) {
    recorder.failed(at, current, classifyError(error));
    return false;
  }
}

/** This process's share of all arrivals, in order of time. */
function* arrivals({ steps, process, processes }: Schedule): Generator<{ at: number; name: ScenarioName; step: Step }> {
  let stepAt = 0;
  for (const step of steps) {
    const streams = SCENARIOS.map((name, index) => {
      const count = arrivalCount(step, name);
      // Different phases keep scenarios of equal rates from starting together.
      const phase = ((index + 1) * GOLDEN_RATIO) % 1;
      const timeOf = (n: number) => (n < count ? stepAt + ((n + phase) * 1000 * step.seconds) / count : Infinity);
      const next = (process + index) % processes;
      return { name, timeOf, next, at: timeOf(next) };
    });
    for (;;) {
      const stream = streams.reduce((first, other) => (other.at < first.at ? other : first));
      if (stream.at === Infinity) break;
      yield { at: stream.at, name: stream.name, step };
      stream.next += processes;
      stream.at = stream.timeOf(stream.next);
    }
    stepAt += 1000 * step.seconds;
  }
}

/** Every scenario of the mix runs at least once per step, however small the scale. */
function arrivalCount({ rates, seconds }: Step, name: ScenarioName): number {
  return Math.ceil((rates[name] ?? 0) * seconds - 1e-9);
}
