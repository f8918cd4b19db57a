/** Tests how many rounds a benchmark takes, and when its result is inconclusive. */

import { expect, test } from '@jest/globals';
import { measureAbsolute, medianInterval, repeatRounds } from '../../../tools/bench/benchmark.ts';
import { formatResult, runBenchmark } from '../../../tools/bench/run-benchmark.ts';
import type { Workbench } from '../../../tools/bench/workbench.ts';

async function run(values: readonly number[], roundsMax?: number) {
  let round = 0;
  const measure = async () => ({ value: values[round++ % values.length] ?? 0, baseline: 1 });
  const benchmark = {
    name: 'row',
    targetRatio: 2,
    run: async (bench: Workbench) => ({ ...(await repeatRounds(bench, measure)), unit: 'x' }),
  };
  const options = { isBrief: false, roundsMax, progress: () => undefined, signal: new AbortController().signal };
  const report = await runBenchmark(benchmark, options);
  return { rounds: report.ratios?.length, verdict: formatResult(benchmark, report, 3)[0]?.split(' ').at(-1) };
}

// The ranks are those of the sign test's tables, for a two-sided level of 0.10.
test.each([
  [4, undefined],
  [5, [1, 5]],
  [7, [1, 7]],
  [8, [2, 7]],
  [11, [3, 9]],
  [15, [4, 12]],
])("the median's interval of the numbers 1 to %d is %j", (count, expected) => {
  expect(medianInterval(Array.from({ length: count }, (_, index) => count - index))).toEqual(expected);
});

test('a clear result takes five rounds', async () => {
  expect(await run([3])).toEqual({ rounds: 5, verdict: 'pass' });
  expect(await run([1])).toEqual({ rounds: 5, verdict: 'MISSED' });
});

test('one outlier adds rounds until the interval excludes it', async () => {
  expect(await run([1, ...Array(14).fill(3)])).toEqual({ rounds: 8, verdict: 'pass' });
});

test('ratios on both sides of the target end after 15 rounds, as inconclusive', async () => {
  expect(await run([2.1, 1.9])).toEqual({ rounds: 15, verdict: 'INCONCLUSIVE' });
});

test('fewer than five rounds are inconclusive', async () => {
  expect(await run([3], 3)).toEqual({ rounds: 3, verdict: 'INCONCLUSIVE' });
});

test('a benchmark without a target reports the median of five rounds, and no verdict', async () => {
  const values = [9, 1, 4, 2, 7, 100];
  const measure = async () => values.shift() ?? 0;
  const benchmark = {
    name: 'row',
    run: async (bench: Workbench) => ({ ...(await measureAbsolute(bench, measure)), unit: 'ms' }),
  };
  const options = { isBrief: false, progress: () => undefined, signal: new AbortController().signal };
  const report = await runBenchmark(benchmark, options);
  expect(values).toEqual([100]);
  expect(report).toMatchObject({ value: 4, bar: null, pass: null });
  expect(formatResult(benchmark, report, 3)).toEqual(['row       4.0 ms              no target']);
});
