/** Tests what `search.engineVersion` does to a deployed OpenSearch domain, as the review and a rollback see it. */

import { expect, test } from '@jest/globals';
import { planRollback } from '../../../cli/deploy/rollback-plan.ts';
import { stacksOf } from '../../../cli/topology/assembly.ts';
import { reviewText, sectionsOf } from '../../cli/review/support/review-text.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

const withVersion = (version: string) => stacksAfter({ 'prod.shape.twoRegions.search.engineVersion': version }, 'prod');
const DEFAULT = stacksOf(sharedStacks(), 'prod');
const upgradedLogs = withVersion('OpenSearch_3.5').filter(({ layer }) => layer === 'logs');
const UPGRADED = DEFAULT.map((stack) => upgradedLogs.find(({ name }) => name === stack.name) ?? stack);

test('a later version is an upgrade in place that loses nothing', () => {
  const sections = sectionsOf(reviewText(DEFAULT, UPGRADED));
  expect(sections['verdict']).toEqual([expect.stringContaining('Nothing is permanently lost')]);
  expect(sections['May fail']).toEqual([
    expect.stringContaining('upgraded in place from OpenSearch_2.19 to OpenSearch_3.5'),
  ]);
});

test('removing the field afterwards is refused as a downgrade', () => {
  const review = reviewText(UPGRADED, DEFAULT);
  expect(review).toContain('OpenSearch Service cannot downgrade a domain');
  expect(review).not.toContain('upgraded in place');
});

test('a rollback keeps the upgraded domain', () => {
  const target = { stacks: DEFAULT, schema: { cassandra: 1 } };
  const versions = { applied: 1, required: 1 };
  const plan = planRollback(UPGRADED, target, { store: 'cassandra', ...versions }, { schemas: [], registered: [] });
  expect(plan).toEqual({ stacks: [], obstacles: [] });
});

test.each(['3.5', 'OpenSearch_2.17', 'OpenSearch_3.5.0'])('the version %s is rejected', (version) =>
  expect(() => withVersion(version)).toThrow(`search.engineVersion: got "${version}", must be OpenSearch_2.19 or`),
);
