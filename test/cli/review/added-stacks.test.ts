/** Tests the snapshots and the review of a stack that an adopter adds to a clone's app. */

import { expect, test } from '@jest/globals';
import { reconstructBaseStacks } from '../../../cli/guard/before-after.ts';
import { asSnapshot, createSnapshots, parseSnapshots } from '../../../cli/guard/snapshot.ts';
import { type AssembledStack, isReleaseStack } from '../../../cli/topology/assembly.ts';
import { stackWith } from '../../support/stack-with.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';
import { reviewText, sectionsOf } from './support/review-text.ts';

const RELEASES = sharedStacks().filter(isReleaseStack).map(asSnapshot);

/** Its account is not that of the release stacks, with which it must not be grouped. */
function withAudit(...bucketIds: readonly string[]): readonly AssembledStack[] {
  const buckets = Object.fromEntries(bucketIds.map((id) => [id, { Type: 'AWS::S3::Bucket' }]));
  const options = { environment: undefined, layer: undefined, account: '444444444444' };
  return [...RELEASES, stackWith('Audit', buckets, options)];
}

function review(before: readonly AssembledStack[], after: readonly AssembledStack[]) {
  const { templates, stackSettings } = parseSnapshots(createSnapshots(before));
  return sectionsOf(reviewText(reconstructBaseStacks(templates, after, stackSettings), after));
}

test('an unchanged stack is no change', () => {
  expect(review(withAudit('Logs'), withAudit('Logs'))).toEqual({
    verdict: [expect.stringMatching(/^No template changes/)],
  });
});

test('a loss in it is reported, and the CDK CLI deploys it', () => {
  const sections = review(withAudit('Logs', 'Reports'), withAudit('Logs'));
  expect(sections['verdict']?.[0]).toContain('Stateful resources are permanently lost');
  expect(sections['Changed stacks']).toEqual(['- Changed template: `Audit`']);
  expect(sections['How to deploy it']).toContain('npx cdk deploy --exclusively Audit');
});

test('its removal is left to the operator', () => {
  const sections = review(withAudit('Logs'), RELEASES);
  expect(sections['Changed stacks']).toEqual(['- Removed: `Audit`']);
  expect(sections['How to deploy it']?.join('\n')).toContain('picl-idp does not manage Audit: delete it');
});

test('the CDK CLI gets its display name', () => {
  const after = withAudit('Logs').map((stack) =>
    isReleaseStack(stack) ? stack : { ...stack, displayName: 'Audit logs' },
  );
  expect(review(RELEASES, after)['How to deploy it']).toContain('npx cdk deploy --exclusively Audit\\ logs');
});

test("a removed stack that is named like an environment's is not taken for one", () => {
  const kept = [stackWith('prod-us-east-1-logs', {}, { tags: { 'picl-idp:environment': 'prod' } })];
  const alerts = stackWith('paging-us-east-1-alerts', {}, { environment: undefined, layer: undefined });
  expect(review([...kept, alerts], kept)['How to deploy it']?.join('\n')).toContain(
    'picl-idp does not manage paging-us-east-1-alerts',
  );
});
