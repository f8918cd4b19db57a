/** The types of a benchmark (one row of the report), and the loop that compares it with its baseline. */

import type { Workbench } from './workbench.ts';

export interface BenchResult {
  readonly value: number;
  readonly unit: string;
  /** The baseline: the same measurement without our code, in the same unit and the same run. */
  readonly limit: number;
  readonly ratio: number;
  /** Additional measurements, one per output line. */
  readonly details?: readonly string[];
  /** CPU time per request in ms, by process. */
  readonly processorMs?: Readonly<Record<string, number>>;
}

export interface BenchRow {
  readonly name: string;
  /** The target for the ratio: a minimum, or a maximum if `atMost` is set. */
  readonly bar: number;
  readonly atMost?: boolean;
  /** Lists the prerequisites that this host lacks. */
  missing?(): readonly string[];
  run(bench: Workbench): Promise<BenchResult>;
}

interface Slices {
  /** Takes one baseline measurement. */
  readonly bare: () => Promise<number>;
  /** Takes one measurement of our code. */
  readonly load: () => Promise<number>;
  /** A brief run uses one round. */
  readonly rounds: number;
}

/**
 * Interleaves baseline and real measurements, so that drift in the host's speed affects both. Each measurement is
 * compared with the mean of the baselines before and after it. Returns the medians over all rounds.
 */
export async function compareWithBaseline(
  bench: Workbench,
  { bare, load, rounds: wholeRounds }: Slices,
): Promise<{ value: number; limit: number; ratio: number }> {
  const rounds = bench.rounds(wholeRounds);
  const samples: { value: number; limit: number; ratio: number }[] = [];
  let before = await bare();
  for (let round = 1; round <= rounds; round += 1) {
    const value = await load();
    const after = bench.isBrief ? before : await bare();
    const limit = (before + after) / 2;
    samples.push({ value, limit, ratio: value / limit });
    bench.progress(`round ${round} of ${rounds}: ${(value / limit).toFixed(2)}`);
    before = after;
  }
  return {
    value: median(samples.map(({ value }) => value)),
    limit: median(samples.map(({ limit }) => limit)),
    ratio: median(samples.map(({ ratio }) => ratio)),
  };
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((left, right) => left - right);
  const middle = sorted.length >> 1;
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? Number.NaN) + upper) / 2;
}
