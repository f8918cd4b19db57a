/** Tests sign-up by external users through the public DNS names. */

import { describe, expect, test } from '@jest/globals';
import type { TestRehearsal } from './rehearsal.ts';

const JOURNEY_TIMEOUT_MS = 120_000;

export function signUpCases(rehearsal: () => TestRehearsal): void {
  describe('an external user', () => {
    test.each(['us-east-1', 'us-west-2'])(
      'signs up, verifies the email and gets Sync tokens in %s',
      async (region) => {
        const { code, stdout, stderr } = await rehearsal().console('sign-up', region);
        expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
        expect(stdout).toMatch(/got a Sync token for an OAuth token/);
      },
      JOURNEY_TIMEOUT_MS,
    );
  });
}
