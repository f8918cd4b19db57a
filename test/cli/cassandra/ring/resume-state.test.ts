/** Tests that resume state is recognized in both the current and the previous format. */

import { expect, test } from '@jest/globals';
import { wasInterruptedAt } from '../../../../cli/cassandra/ring/resume-state.ts';

test.each([
  ['ring add: ring-7', 'add:joining:ring-7'],
  ['ring add: replicas, and rows that others have now', 'add:replicating'],
  ['ring remove: ring-7', 'remove:leaving:ring-7'],
  ['ring replace ring-2: others compare their rows', 'replace:pre-repair:ring-2'],
  ['ring replace ring-2: takes its rows', 'replace:streaming:ring-2'],
  ['ring replace ring-2: misses what was written meanwhile', 'replace:post-repair:ring-2'],
  ['ring restore ring-2', 'restore:restoring:ring-2'],
  ['ring restore ring-2 of snap-0abc: is repaired', 'restore:repaired:ring-2:snap-0abc'],
  ['ring roll: restarts ring-1', 'roll:restarting:ring-1'],
  ['ring upgrade: files are rewritten', 'upgrade:sstables'],
] as const)('reads "%s", stored by release 0.2.0, as %s', (stored, state) => {
  expect(wasInterruptedAt({ previousState: stored }, state)).toBe(true);
  expect(wasInterruptedAt({ previousState: state }, state)).toBe(true);
});

test.each([undefined, 'replace:streaming:ring-21', 'replace:pre-repair:ring-2', 'ring replace ring-3: takes its rows'])(
  'does not resume streaming to ring-2 from %s',
  (previousState) => {
    expect(wasInterruptedAt({ previousState }, 'replace:streaming:ring-2')).toBe(false);
  },
);
