/** Smoke-tests every benchmark that does not need Cassandra, so that rarely run benchmarks keep working. */

import { beforeAll, expect, test } from '@jest/globals';
import type { MeasuredRow } from '../../bench/measured-row.ts';
import { RING_ROWS, ROWS } from '../../bench/rows.ts';
import { BRIEF_TEST_MS_MAX, FIGURE, runBriefly } from './brief-run.ts';

// In CI, a missing prerequisite fails the test instead of skipping it.
const lacksOf = ({ missing }: (typeof ROWS)[number]) => (process.env['CI'] === 'true' ? [] : (missing?.() ?? []));
const rows = ROWS.filter((row) => !RING_ROWS.includes(row));
const names = rows.filter((row) => lacksOf(row).length === 0).map(({ name }) => name);

let measured: readonly MeasuredRow[] = [];
beforeAll(async () => {
  measured = await runBriefly(names);
}, BRIEF_TEST_MS_MAX);

test.each(names)('%s produces a measurement', (name) => {
  const row = measured.find((one) => one.name === name);
  expect(row?.error).toBeUndefined();
  expect(row).toMatchObject({ value: FIGURE, limit: FIGURE, ratio: FIGURE });
});

for (const row of rows) {
  const lacks = lacksOf(row);
  if (lacks.length > 0) test.skip(`${row.name}: this host lacks ${lacks.join('; ')}`, () => undefined);
}
