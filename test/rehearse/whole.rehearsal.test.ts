/** End-to-end tests of the full loadtest environment. Booting it takes minutes, so all tests share one rehearsal. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { flowCases } from './whole/flow-cases.ts';
import { loadTestCases } from './whole/load-test-cases.ts';
import { logCases } from './whole/log-cases.ts';
import { lossCases } from './whole/loss-cases.ts';
import { openRehearsal, START_MS_MAX, type WholeRehearsal } from './whole/rehearsal.ts';
import { rollCases } from './whole/roll-cases.ts';
import { signUpCases } from './whole/sign-up-cases.ts';

let rehearsal: WholeRehearsal;
beforeAll(async () => {
  rehearsal = await openRehearsal();
}, START_MS_MAX);
afterAll(() => rehearsal?.stop(), START_MS_MAX);

signUpCases(() => rehearsal);
flowCases(() => rehearsal);
logCases(() => rehearsal);
loadTestCases(() => rehearsal);
lossCases(() => rehearsal);
rollCases(() => rehearsal);

test('no AWS call from an instance was denied', async () => expect((await rehearsal.status()).refused).toEqual([]));
