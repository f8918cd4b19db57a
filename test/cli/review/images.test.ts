/** Tests what the review says about changed image recipes, and about the stacks that a new content hash changes. */

import { isDeepStrictEqual } from 'node:util';
import { describe, expect, test } from '@jest/globals';
import { compareStacks } from '../../../cli/guard/compare.ts';
import { asSnapshot } from '../../../cli/guard/snapshot.ts';
import { reviewChange } from '../../../cli/review/review.ts';
import type { SourceChanges } from '../../../cli/review/sources.ts';
import type { AssembledStack } from '../../../cli/topology/assembly.ts';
import { OTHER_RELEASE, sharedStacks, stackNamed } from '../../support/topology/assembly.ts';
import { changedStacks, resourceIn } from '../../support/topology/changed.ts';
import { BASE, NO_SOURCES, ONE_FILE, reviewText, sectionsOf } from './support/review-text.ts';

const ALL = sharedStacks();
const SAME_HASH: SourceChanges = { ...NO_SOURCES, keepsContentHash: () => true };
const AGENT = {
  Components: [{ ComponentArn: 'arn:aws:imagebuilder:us-east-1:333333333333:component/agent/1.0.0/1' }],
};

const withRecipe = (stack: string, properties: object, kind = 'service') =>
  changedStacks(ALL, stack, (template) => {
    Object.assign(resourceIn(template, 'AWS::ImageBuilder::ImageRecipe', `-${kind}-`).Properties, properties);
  });
const reviewOf = (after: readonly AssembledStack[], sources: SourceChanges) =>
  reviewChange(BASE, compareStacks({ before: ALL, after }), sources);

describe('a recipe that changes without its content hash', () => {
  test.each([
    ['prod', 'release-us-east-1', AGENT],
    ['prod', 'release-us-west-2', { AdditionalInstanceConfiguration: { UserDataOverride: 'IyEvYmluL3No' } }],
    ['loadtest', 'loadtest-us-east-1-images', AGENT],
    ['dev', 'dev-us-east-1-box', AGENT],
  ])('needs a patch in %s, after an edit of %s', (environment, stack, properties) => {
    const sections = sectionsOf(reviewText(ALL, withRecipe(stack, properties), SAME_HASH));
    expect(sections['verdict']?.[0]).toContain(`**The images of ${environment} lack the change of their recipe.**`);
    expect(sections['Instances']).toEqual([
      '- The image build steps changed.',
      `  - ${environment}: the existing images lack the change, but still count as current. Run \`npx picl-idp release patch\` to give them new content hashes, and commit its file with this change.`,
    ]);
    expect(sections['Changed stacks']).toEqual([`- Changed template: \`${stack}\``]);
  });

  test('needs no patch if a bake is due, or is part of the change', () => {
    const after = withRecipe('release-us-east-1', AGENT);
    const bakes = [{ account: '333333333333', region: 'us-east-1', kinds: ['service' as const] }];
    const recorded = new Map([['prod', { bakes, nodesBehind: [] }]]);
    expect(reviewOf(after, { ...SAME_HASH, recorded }).programs?.needsPatch).toEqual([]);
    expect(reviewOf(after, { ...SAME_HASH, newlyRecorded: ['service'] }).programs?.needsPatch).toEqual([]);
  });

  test('needs a patch although other AMI ids change, or only the Cassandra image is baked', () => {
    const after = JSON.stringify(withRecipe('release-us-east-1', AGENT));
    const repinned = JSON.parse(after.replaceAll('ami-0000000000000a', 'ami-0aaaaaaaaaaaaa'));
    expect(reviewOf(repinned, { ...SAME_HASH, newlyRecorded: ['ring'] }).programs?.needsPatch).toEqual(['prod']);
  });

  test("needs a bake by the operator if it is that of Cassandra's recorded image", () => {
    const after = withRecipe('release-us-east-1', AGENT, 'ring');
    const sections = sectionsOf(reviewText(ALL, after, { ...SAME_HASH, newlyRecorded: ['service'] }));
    expect(sections['verdict']?.[0]).toContain('**The Cassandra image of prod lacks the change of its recipe.**');
    expect(sections['Instances']).toEqual([
      '- The image build steps changed.',
      expect.stringMatching(
        /^ {2}- prod: .*release patch.*release pipelines.*release bake.*--defer-restarts.*ring roll/,
      ),
    ]);
    expect(reviewOf(after, { ...SAME_HASH, newlyRecorded: ['ring'] }).programs?.needsCassandraBake).toEqual([]);
  });

  test('needs no patch if only its tags change', () =>
    expect(reviewOf(withRecipe('release-us-east-1', { AmiTags: { Team: 'a' } }), SAME_HASH).programs).toBeUndefined());
});

describe('the changed stacks', () => {
  test('for a change of code alone are those whose templates get other hashes', () => {
    const released = sharedStacks(OTHER_RELEASE);
    const different = released.filter(
      ({ name, template }) => !isDeepStrictEqual(template.Resources, stackNamed(name, ALL).template.Resources),
    );
    const comparison = compareStacks({ before: ALL.map(asSnapshot), after: released.map(asSnapshot) });
    const { stacks } = reviewChange(BASE, comparison, { ...NO_SOURCES, programs: ONE_FILE });
    expect(stacks).toEqual(different.map(({ name }) => ({ stack: name, change: 'hashes' })));
    expect(stacks.length).toBeGreaterThan(0);
  });

  test("for a new hash of Cassandra's image include only the stacks that use it", () => {
    const after = withRecipe('loadtest-us-east-1-images', { ParentImage: 'ami-0b000001' }, 'ring');
    const rehashed = reviewOf(after, NO_SOURCES).stacks.filter(({ change }) => change === 'hashes');
    expect(rehashed.map(({ stack }) => stack).sort()).toEqual([
      'loadtest-us-east-1-data',
      'loadtest-us-west-2-data',
      'loadtest-us-west-2-images',
    ]);
  });

  test('tell new and removed stacks, and changed settings, from changed templates', () => {
    const box = stackNamed('dev-us-east-1-box', ALL);
    const release = stackNamed('release-us-east-1', ALL);
    const before = [box, release];
    const after = [{ ...box, terminationProtection: true }, stackNamed('release-us-west-2', ALL)];
    expect(sectionsOf(reviewText(before, after))['Changed stacks']).toEqual([
      '- New: `release-us-west-2`',
      '- Removed: `release-us-east-1`',
      '- Same template, but other stack settings: `dev-us-east-1-box`',
    ]);
  });
});
