/** Tests which unchanged stacks a deploy updates after a region was rebuilt. */

import { expect, test } from '@jest/globals';
import { readsStaleOutputs } from '../../../cli/deploy/deployed-stacks.ts';
import { stacksOf } from '../../../cli/topology/assembly.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';

const PROD = stacksOf(sharedStacks(), 'prod').map((stack) => ({
  ...stack,
  id: stack.name,
  status: 'CREATE_COMPLETE',
  createdAt: 1,
  updatedAt: 1,
}));
const staleIn = (deployed: typeof PROD, isResumed: boolean) =>
  PROD.filter(({ name }) => readsStaleOutputs(name, deployed, isResumed)).map(({ name }) => name);

test.each([
  ['us-west-2', ['prod-us-east-1-peering', 'prod-us-east-2-peering']],
  ['us-east-1', ['prod-us-west-2-peering', 'prod-us-east-2-peering', 'prod-us-west-2-logs']],
])('the stacks that read outputs of %s are updated until its deploy has finished', (lost, readers) => {
  expect(
    staleIn(
      PROD.filter(({ region }) => region !== lost),
      false,
    ).sort(),
  ).toEqual(readers.toSorted());
  const rebuilt = PROD.map((stack) => (stack.region === lost ? { ...stack, createdAt: 2, updatedAt: 2 } : stack));
  expect(staleIn(rebuilt, true).sort()).toEqual(readers.toSorted());
  expect(staleIn(rebuilt, false)).toEqual([]);
});
