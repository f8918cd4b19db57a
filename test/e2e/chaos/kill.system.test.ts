/** `kill -9` under load, for a box with separate processes. */

import { test } from '@jest/globals';
import { killUnderLoad, TEST_TIMEOUT_MS } from './kill-under-load.ts';

test(
  'no acknowledged write is lost after 20 random process kills',
  () =>
    killUnderLoad({
      form: ['--separate-processes'],
      kills: 20,
      boxKilledEvery: 10,
      programs: ['box', 'dbwriter', 'keysigner', 'mail-sink', 'stretcher', 'syncstorage', 'tokenserver', 'webhead'],
    }),
  TEST_TIMEOUT_MS,
);
