/** What the guard, the review and `npm run destroy` say about changes to Sync storage. */

import { expect, test } from '@jest/globals';
import { priceEnvironment, withoutSync } from '../../../cli/cost/price-environment.ts';
import { lostResources } from '../../../cli/destroy/plan.ts';
import { compareStacks } from '../../../cli/guard/compare.ts';
import { flaggedNames, isPassing, judge } from '../../../cli/guard/verdict.ts';
import type { AssembledStack } from '../../../cli/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';
import { editedStack, environmentStacks } from '../review/support/edited-stacks.ts';
import { reviewText } from '../review/support/review-text.ts';

const PROD = environmentStacks('prod');
const WITHOUT_SYNC = stacksAfter({ 'prod.shape.twoRegions.sync': undefined }, 'prod');

test('adding sync loses nothing, interrupts nobody, and shows its cost', () => {
  expect(flaggedNames(compareStacks({ before: WITHOUT_SYNC, after: PROD }))).toEqual([]);
  const text = reviewText(WITHOUT_SYNC, PROD);
  expect(text).not.toContain('interrupted');
  expect(text).toContain('| Sync storage: none -> 2 db.r7g.large |');
});

test('sync adds nothing to the cost that the load test judges', () =>
  expect(priceEnvironment(withoutSync(PROD)).groups).toEqual(priceEnvironment(WITHOUT_SYNC).groups));

test.each<[string, string, () => readonly AssembledStack[]]>([
  ['removing sync', 'is deleted', () => WITHOUT_SYNC],
  ['moving it', 'is replaced', () => stacksAfter({ 'prod.shape.twoRegions.sync.region': 'us-west-2' }, 'prod')],
  ['changing its URL', 'is replaced', () => editedStack('prod-us-east-1-sync', /PUBLIC_URL=[^"]+/g, '$&/v2').after],
])('%s is a loss, although the database is retained', (_, fate, change) => {
  const after = change();
  const comparison = compareStacks({ before: PROD, after });
  expect(judge(comparison, []).refused[0]).toMatchObject({ resource: 'prod-us-east-1-sync', fate });
  expect(isPassing(judge(comparison, flaggedNames(comparison)))).toBe(true);
  const text = reviewText(PROD, after);
  expect(text).not.toMatch(/Nothing is permanently lost|cannot be deployed/);
  expect(text).toContain('Lost: access to the Sync data at https://us-east-1.sync.idp.example.org;');
  expect(text).toMatch(/The storage node stops serving in us-east-1.*Accounts are not affected/);
});

test('replacing the Sync cluster is a breaking change', () => {
  const { refusals } = compareStacks(editedStack('prod-us-east-1-syncdb', '"operator"', '"admin"'));
  expect(refusals[0]).toMatchObject({ isBreaking: true, why: expect.stringContaining('Sync data') });
});

test('the Sync cluster is not a store that accounts can move to', () => {
  const stackSets = editedStack('prod-us-east-1-services', 'DBWRITER_STORE=cassandra', 'DBWRITER_STORE=mysql');
  expect(compareStacks(stackSets).refusals[0]?.what).toContain('while a store is added or removed');
});

test('destroy lists Sync data apart from the accounts', () =>
  expect(lostResources(environmentStacks('mysqltest')).filter((line) => line.includes('DBCluster'))).toEqual([
    "1 x AWS::RDS::DBCluster: all users' Sync data, and its automated backups",
    "2 x AWS::RDS::DBCluster: the region's copy of the accounts, and its automated backups",
  ]));
