/** Smoke-tests the Cassandra benchmarks on the test run's cluster. */

import { dirname } from 'node:path';
import { beforeAll, expect, test } from '@jest/globals';
import type { MeasuredRow } from '../../bench/measured-row.ts';
import { RING_ROWS } from '../../bench/rows.ts';
import { RING_WAIT_MS_MAX, useRing } from '../../tools/prove/ring/use-ring.ts';
import { describeRing } from '../support/ring/describe-ring.ts';
import { BRIEF_TEST_MS_MAX, FIGURE, runBriefly } from './brief-run.ts';

/** Skips `ring.ready`, because the test run already starts a cluster the same way. */
const names = RING_ROWS.map(({ name }) => name).filter((name) => name !== 'ring.ready');

describeRing('on a real Cassandra cluster', () => {
  let measured: readonly MeasuredRow[] = [];
  beforeAll(async () => {
    const ring = await useRing();
    // Release the cluster lock, because the benchmark acquires it itself.
    await ring.close();
    measured = await runBriefly(names, { PICL_IDP_RING: dirname(ring.file) });
  }, RING_WAIT_MS_MAX + BRIEF_TEST_MS_MAX);

  test.each(names)('%s produces a measurement', (name) => {
    const row = measured.find((one) => one.name === name);
    expect(row?.error).toBeUndefined();
    expect(row).toMatchObject({ value: FIGURE, limit: FIGURE, ratio: FIGURE });
  });
});
