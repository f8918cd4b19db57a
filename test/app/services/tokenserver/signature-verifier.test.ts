/** Tests the assertion verifier's queue limit and self-test. */

import { expect, test } from '@jest/globals';
import {
  type AssertionVerifier,
  createAssertionVerifier,
  createCanary,
  VerifierUnavailable,
} from '../../../../app/services/tokenserver/signature-verifier.ts';

test('verifies many valid assertions concurrently', async () => {
  const canary = createCanary(createAssertionVerifier({ waitingMax: 50 }));
  await expect(Promise.all(Array.from({ length: 50 }, canary))).resolves.toHaveLength(50);
});

test('rejects calls while the queue is full', async () => {
  const canary = createCanary(createAssertionVerifier({ waitingMax: 2 }));
  const pending = [canary(), canary()];
  await expect(canary()).rejects.toThrow('2 assertions are already pending verification');
  await Promise.all(pending);
  await expect(canary()).resolves.toBeUndefined();
});

test('the self-test detects a broken verifier', async () => {
  const wrong: AssertionVerifier = { verify: async () => false };
  await expect(createCanary(wrong)()).rejects.toThrow(VerifierUnavailable);
});
