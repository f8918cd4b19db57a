/** `kill -9` under load, for a box in its default form, one process. */

import { test } from '@jest/globals';
import { killUnderLoad, TEST_TIMEOUT_MS } from './kill-under-load.ts';

test(
  'no acknowledged write is lost after 5 kills of the one process',
  () => killUnderLoad({ form: [], kills: 5, boxKilledEvery: 1, programs: ['box'] }),
  TEST_TIMEOUT_MS,
);
