/** Smoke-tests every benchmark that does not need Cassandra, so that rarely run benchmarks keep working. */

import { beforeAll, expect, test } from '@jest/globals';
import { BENCHMARKS, CASSANDRA_BENCHMARKS } from '../../../tools/bench/all-benchmarks.ts';
import type { BenchmarkReport } from '../../../tools/bench/run-benchmark.ts';
import { ANY_NUMBER, BRIEF_TEST_TIMEOUT_MS, runBriefly } from './brief-run.ts';

// In CI, a missing prerequisite fails the test instead of skipping it.
const missingPrerequisites = ({ missing }: (typeof BENCHMARKS)[number]) =>
  process.env['CI'] === 'true' ? [] : (missing?.() ?? []);
const rows = BENCHMARKS.filter((row) => !CASSANDRA_BENCHMARKS.includes(row));
const names = rows.filter((row) => missingPrerequisites(row).length === 0).map(({ name }) => name);

let measured: readonly BenchmarkReport[] = [];
beforeAll(async () => {
  measured = await runBriefly(names);
}, BRIEF_TEST_TIMEOUT_MS);

test.each(names)('%s produces a measurement', (name) => {
  const row = measured.find((one) => one.name === name);
  expect(row?.error).toBeUndefined();
  expect(row).toMatchObject({ value: ANY_NUMBER, limit: ANY_NUMBER, ratio: ANY_NUMBER });
});

for (const row of rows) {
  const lacks = missingPrerequisites(row);
  if (lacks.length > 0) test.skip(`${row.name}: this host lacks ${lacks.join('; ')}`, () => undefined);
}
