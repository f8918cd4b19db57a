/** Tests the two formats of step progress. */

import { expect, test } from '@jest/globals';
import { STEPS } from '../../../../cli/cassandra/ring/step-names.ts';
import { stepJson, stepText } from '../../../../cli/cassandra/ring/steps.ts';

test('prints the title as text, and the released step value as JSON', () => {
  const progress = { ...STEPS.stream('ring-2'), state: 'done', seconds: 7 } as const;
  expect(stepText(progress)).toBe('stream data to ring-2: done after 7 s');
  expect(stepJson(progress)).toBe('{"step":"ring-2 takes its rows","state":"done","seconds":7}');
});
