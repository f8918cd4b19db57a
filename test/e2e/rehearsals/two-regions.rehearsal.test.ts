/** End-to-end tests of the full loadtest environment. Booting it takes minutes, so all tests share one rehearsal. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { flowCases } from './two-regions/flow-cases.ts';
import { loadTestCases } from './two-regions/load-test-cases.ts';
import { logCases } from './two-regions/log-cases.ts';
import { outageCases } from './two-regions/outage-cases.ts';
import { openRehearsal, START_TIMEOUT_MS, type TestRehearsal } from './two-regions/rehearsal.ts';
import { goodReleaseCase } from './two-regions/release-cases.ts';
import { signUpCases } from './two-regions/sign-up-cases.ts';

let rehearsal: TestRehearsal;
beforeAll(async () => {
  rehearsal = await openRehearsal();
}, START_TIMEOUT_MS);
afterAll(() => rehearsal?.stop(), START_TIMEOUT_MS);

signUpCases(() => rehearsal);
flowCases(() => rehearsal);
logCases(() => rehearsal);
loadTestCases(() => rehearsal);
goodReleaseCase(() => rehearsal);
outageCases(() => rehearsal);

test('no AWS call from an instance was denied', async () => expect((await rehearsal.status()).refused).toEqual([]));
