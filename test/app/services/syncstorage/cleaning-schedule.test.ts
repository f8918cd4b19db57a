/** The cleaner gives way to requests, but never stops. */

import { expect, test } from '@jest/globals';
import pino from 'pino';
import { startCleaning } from '../../../../app/services/syncstorage/cleaning.ts';
import { withFakeTimers } from '../../../support/fake-timers.ts';

test.each([
  ['an idle', false, 53],
  ['a busy', true, 2],
])('on %s event loop (busy: %s), the cleaner does %d steps in 52 pauses', async (_name, isBusy, expected) => {
  let steps = 0;
  const cleaner = { clean: async () => ++steps > 0 };
  await withFakeTimers(async (advance) => {
    const cleaning = startCleaning(cleaner, pino({ enabled: false }), () => isBusy);
    await advance(60_000);
    for (let pause = 0; pause < 52; pause += 1) await advance(20);
    cleaning.stop();
  });
  expect(steps).toBe(expected);
});
