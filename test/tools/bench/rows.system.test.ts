/** Smoke-tests every benchmark that does not need Cassandra, so that rarely run benchmarks keep working. */

import { beforeAll, expect, test } from '@jest/globals';
import type { MeasuredRow } from '../../../tools/bench/measured-row.ts';
import { CASSANDRA_ROWS, ROWS } from '../../../tools/bench/rows.ts';
import { ANY_NUMBER, BRIEF_TEST_TIMEOUT_MS, runBriefly } from './brief-run.ts';

// In CI, a missing prerequisite fails the test instead of skipping it.
const missingPrerequisites = ({ missing }: (typeof ROWS)[number]) =>
  process.env['CI'] === 'true' ? [] : (missing?.() ?? []);
const rows = ROWS.filter((row) => !CASSANDRA_ROWS.includes(row));
const names = rows.filter((row) => missingPrerequisites(row).length === 0).map(({ name }) => name);

let measured: readonly MeasuredRow[] = [];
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
