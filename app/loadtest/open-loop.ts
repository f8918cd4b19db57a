/**
 * The load generator's open-loop scheduler. It starts scenarios (request sequences) on a fixed schedule, whether or not
 * earlier scenarios have finished. Latency is measured from the scheduled time, which avoids coordinated omission.
 */

import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from '../platform/concurrency/waiting.ts';
import { type Plan, SCENARIOS, type ScenarioName, type Step, totalSeconds } from './plan.ts';
import type { Recorder } from './recorder.ts';
import { classifyError } from './responses.ts';

/** The maximum number of running scenarios. Further scenarios are dropped, which invalidates the current load step. */
const IN_FLIGHT_MAX = 20_000;
/** A scenario that is further behind schedule than this is also dropped. */
const MAX_START_DELAY_MS = 5000;
/**
 * A generator that is behind schedule yields to the event loop after this many starts, so that it can read responses.
 */
const STARTS_PER_YIELD = 32;
/** Multiples of this number, modulo 1, are evenly distributed. */
const GOLDEN_RATIO = 0.618_034;

/** Times one request and records its outcome under `name`. Returns the request's result or rethrows its error. */
export type Timed = <Result>(name: string, request: () => Promise<Result>) => Promise<Result>;
export type Scenario = (timed: Timed) => Promise<unknown>;

/** Returns a clock that counts from the start of the run, so its time is negative before then. */
export function createRunClock(startsAt: number): Clock {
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
  let startCount = 0;
  for (const { at, name, step } of arrivals(schedule)) {
    const scenario = scenarios.get(name);
    // Skip unsupported scenarios, and warm-up scenarios that were scheduled while setup was still running.
    if (scenario === undefined || (at < readyAt && step.kind === 'warm-up')) continue;
    startCount += 1;
    if (at > clock.now() || startCount % STARTS_PER_YIELD === 0) await clock.sleep(at - clock.now());
    const startDelayMs = clock.now() - at;
    if (startDelayMs > MAX_START_DELAY_MS || running.size >= IN_FLIGHT_MAX) {
      recorder.dropped(at);
      continue;
    }
    recorder.started(at, startDelayMs);
    // A timer may fire up to 1 ms early. In that case, measure from the actual start.
    const run: Promise<unknown> = runScenario(scenario, {
      name,
      at,
      dueAt: at + Math.min(0, startDelayMs),
      recorder,
      clock,
    })
      .then((isComplete) => isComplete && recorder.completed(at))
      .finally(() => running.delete(run));
    running.add(run);
  }
  await Promise.all(running);
  const endsAt = 1000 * totalSeconds(schedule.steps);
  // Wait until the last step has ended, so that the caller's next request is not counted in that step. The loop is
  // needed because a timer may fire early.
  while (clock.now() < endsAt) await clock.sleep(endsAt - clock.now());
}

/**
 * Runs one scenario and records its requests. The first request's latency is measured from `dueAt`. Each later
 * request's latency is measured from the end of the previous request.
 * @param options.at the scheduled start, which selects the reporting interval in which the first request is counted.
 * @returns whether all requests succeeded.
 */
export async function runScenario(
  scenario: Scenario,
  options: Omit<LoopDeps, 'scenarios'> & { readonly name: string; readonly at: number; readonly dueAt: number },
): Promise<boolean> {
  const { name, recorder, clock } = options;
  let { at, dueAt } = options;
  let currentRequestName = name;
  try {
    await scenario(async (requestName, send) => {
      currentRequestName = requestName;
      const result = await send();
      const now = clock.now();
      recorder.succeeded(at, requestName, now - dueAt);
      at = now;
      dueAt = now;
      currentRequestName = name;
      return result;
    });
    return true;
  } catch (error) {
    recorder.failed(at, currentRequestName, classifyError(error), clock.now() - dueAt);
    return false;
  }
}

/**
 * Yields this process's share of the scheduled scenario starts, in time order. Within a step, each scenario has a
 * stream of evenly spaced starts, which the generator processes divide round-robin. This function merges the streams.
 */
function* arrivals({ steps, process, processes }: Schedule): Generator<{ at: number; name: ScenarioName; step: Step }> {
  let stepStartsAt = 0;
  for (const step of steps) {
    const streams = SCENARIOS.map((name, index) => {
      const count = arrivalCount(step, name);
      // Offset each scenario's schedule, so that scenarios with equal rates do not start together.
      const phase = ((index + 1) * GOLDEN_RATIO) % 1;
      const arrivalTime = (startIndex: number) =>
        startIndex < count ? stepStartsAt + ((startIndex + phase) * 1000 * step.seconds) / count : Infinity;
      const next = (process + index) % processes;
      return { name, timeOf: arrivalTime, next, at: arrivalTime(next) };
    });
    for (;;) {
      const stream = streams.reduce((earliest, other) => (other.at < earliest.at ? other : earliest));
      if (stream.at === Infinity) break;
      yield { at: stream.at, name: stream.name, step };
      stream.next += processes;
      stream.at = stream.timeOf(stream.next);
    }
    stepStartsAt += 1000 * step.seconds;
  }
}

/** Returns how often a scenario starts during a step. Rounds up, so that any nonzero rate gives at least one start. */
function arrivalCount({ rates, seconds }: Step, name: ScenarioName): number {
  return Math.ceil((rates[name] ?? 0) * seconds - 1e-9);
}
