/** The interface of a benchmark in `npm run bench`, and the loop that compares a measurement with its baseline. */

import { median } from '../loadtest/median.ts';
import type { Workbench } from './workbench.ts';

export interface BenchResult {
  readonly value: number;
  readonly unit: string;
  /** The reference measurement from the same run, in the same unit. It is 1 if the target is an absolute value. */
  readonly baseline: number;
  /** `value` relative to `baseline`. */
  readonly ratio: number;
  /** Additional measurements, one per output line. */
  readonly details?: readonly string[];
  /** CPU time per request in ms, by process. */
  readonly cpuMsPerRequest?: Readonly<Record<string, number>>;
}

export interface Benchmark {
  readonly name: string;
  /** The target for the result's `ratio`. It is a minimum, unless `lowerIsBetter` is set. */
  readonly targetRatio: number;
  readonly lowerIsBetter?: boolean;
  /** Lists the prerequisites that this host lacks. */
  missing?(): readonly string[];
  run(bench: Workbench): Promise<BenchResult>;
}

interface ComparisonOptions {
  /** Takes one baseline measurement. */
  readonly measureBaseline: () => Promise<number>;
  /** Takes one measurement of our code. */
  readonly measure: () => Promise<number>;
  /** The number of measurements. A smoke test (`--brief`) takes only one. */
  readonly rounds: number;
}

/**
 * Interleaves baseline and real measurements, so that drift in the host's speed affects both. Each measurement is
 * compared with the mean of the baselines before and after it. Returns the medians over all rounds.
 */
export async function compareWithBaseline(
  bench: Workbench,
  { measureBaseline, measure, rounds: fullRounds }: ComparisonOptions,
): Promise<{ value: number; baseline: number; ratio: number }> {
  const rounds = bench.rounds(fullRounds);
  const samples: { value: number; baseline: number; ratio: number }[] = [];
  let baselineBefore = await measureBaseline();
  for (let round = 1; round <= rounds; round += 1) {
    const value = await measure();
    const baselineAfter = bench.isBrief ? baselineBefore : await measureBaseline();
    const baseline = (baselineBefore + baselineAfter) / 2;
    samples.push({ value, baseline, ratio: value / baseline });
    bench.progress(`round ${round} of ${rounds}: ${(value / baseline).toFixed(2)}`);
    baselineBefore = baselineAfter;
  }
  return {
    value: median(samples.map(({ value }) => value)),
    baseline: median(samples.map(({ baseline }) => baseline)),
    ratio: median(samples.map(({ ratio }) => ratio)),
  };
}
