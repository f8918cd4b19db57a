/** Tests the plans and rollbacks for adding, moving and removing Sync storage. */

import { expect, test } from '@jest/globals';
import { planRollback } from '../../../cli/deploy/rollback-plan.ts';
import { type AssembledStack, stacksOf } from '../../../cli/topology/assembly.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';
import { reviewText, sectionsOf } from '../review/support/review-text.ts';
import { expectSoundPlan } from '../review/support/sound-plan.ts';

type Stacks = readonly AssembledStack[];

const EAST = stacksOf(sharedStacks(), 'prod');
const WEST = stacksAfter({ 'prod.shape.twoRegions.sync.region': 'us-west-2' }, 'prod');
const NONE = stacksAfter({ 'prod.shape.twoRegions.sync': undefined }, 'prod');
const NODE = 'https://us-east-1.sync.idp.example.org';
const SMOKE = ['us-east-1', 'us-west-2'].map((region) => `smoke-test prod --region ${region}`);
const REMOVE = `nodes remove ${NODE} --environment prod --force`;
const DELETIONS = ['delete picl-idp-prod-sync-us-east-1', 'delete prod-us-east-1-sync', 'delete prod-us-east-1-syncdb'];

/** The `picl-idp` commands, and what happens to the Sync stacks. */
function outline(before: Stacks, after: Stacks): readonly string[] {
  expectSoundPlan(before, after);
  return (sectionsOf(reviewText(before, after))['How to deploy it'] ?? []).flatMap((line) => {
    const verb = /^(?:npx cdk|aws cloudformation) (deploy|delete)/.exec(line)?.[1];
    if (verb !== undefined) return (line.match(/\S+-sync(db)?\b/g) ?? []).map((stack) => `${verb} ${stack}`);
    return (
      /^npx picl-idp (?!synth|deploy-policy|doctor)(.*)/.exec(line)?.[1] ?? /^# now (delete \S+)/.exec(line)?.[1] ?? []
    );
  });
}

const rollback = (deployed: Stacks, stacks: Stacks) =>
  planRollback(
    deployed,
    { stacks, schema: { cassandra: 8 } },
    { store: 'cassandra', applied: 8, required: 8 },
    { schemas: [{ store: 'sync', applied: 1, required: 1 }], registered: [NODE] },
  );

test('a new node is registered only after both regions have passed without it', () =>
  expect(outline(NONE, WEST)).toEqual([
    'keys init prod',
    SMOKE[0],
    'deploy prod-us-west-2-syncdb',
    'deploy prod-us-west-2-sync',
    SMOKE[1],
    'sync init prod',
    ...SMOKE,
  ]));

test('a removed node is unregistered first', () =>
  expect(outline(EAST, NONE)).toEqual([REMOVE, ...SMOKE, ...DELETIONS]));

test('a moved node loses its users once its successor works, and deleted last', () => {
  const steps = outline(EAST, WEST);
  expect(steps.slice(steps.indexOf('sync init prod') + 1)).toEqual([
    ...SMOKE,
    `nodes reset ${NODE} --environment prod --lost`,
    REMOVE,
    ...DELETIONS,
  ]);
});

test('the load balancer loses its deletion protection before its stack is deleted', () =>
  expect(reviewText(EAST, NONE)).toMatch(/enabled,Value=false [^\n]* prod-us-east-1-sync .* delete-stack /s));

test('a rollback of the release that added Sync storage leaves its stacks alone', () => {
  const { stacks, obstacles } = rollback(EAST, NONE);
  expect(obstacles).toEqual([]);
  // The monitoring stacks first lose the alarms on Sync metrics, which the older release is not known to publish.
  expect(stacks.map(({ name }) => name)).toEqual([
    'prod-us-east-1-monitoring',
    'prod-us-west-2-monitoring',
    'prod-us-west-2-services',
    'prod-us-east-1-services',
  ]);
});

test('a rollback to a node that is gone is refused', () =>
  expect(rollback(WEST, EAST).obstacles).toContain(`the storage node ${NODE} no longer exists`));
