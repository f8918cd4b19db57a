/** Tests connectivity between the running instances and load balancers. */

import { expect, test } from '@jest/globals';
import type { FlowCheckResult } from '../../../../tools/rehearse/console/flows.ts';
import type { TestRehearsal } from './rehearsal.ts';

const FLOWS_TIMEOUT_MS = 300_000;

export function flowCases(rehearsal: () => TestRehearsal): void {
  test(
    'every flow in the matrix connects, and every other sampled connection is blocked',
    async () => {
      const { stdout } = await rehearsal().console('flows');
      const { tried, wrong, unanswered } = JSON.parse(stdout) as FlowCheckResult;
      expect(tried).toBeGreaterThan(1000);
      expect(wrong).toEqual([]);
      // The emulated internet has no push service listening.
      expect(unanswered.filter((flow) => !flow.includes(' to internet,'))).toEqual([]);
    },
    FLOWS_TIMEOUT_MS,
  );
}
