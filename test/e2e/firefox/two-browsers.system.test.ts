/** The most common case of `convergence/table.system.test.ts`, for the default parts of CI. */

import { test } from '@jest/globals';
import { hasFirefox } from '../../../tools/rigs/firefox.ts';
import { expectConvergence, startRecovery, syncWithPause, trySync } from './convergence/recovery.ts';

(hasFirefox() ? test : test.skip)(
  "after a deletion, a second Firefox that syncs during the first one's upload costs no password",
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const recovery = await startRecovery(cleanup, 'a deletion');
    await syncWithPause(recovery.first, 'DELETE history', () => trySync(recovery.second));
    await expectConvergence(recovery);
  },
  300_000,
);
