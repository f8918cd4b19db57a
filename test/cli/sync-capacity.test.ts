/** Tests what `cost` and `doctor` say about two storage nodes. */

import { expect, test } from '@jest/globals';
import { type EnvironmentCost, priceEnvironment } from '../../cli/cost/price-environment.ts';
import { usersPerNodeByPopulation } from '../../cli/cost/sync-capacity.ts';
import { judgeNodes } from '../../cli/doctor/sync.ts';
import { selectSyncNodes } from '../../cli/mysql/sync/connect.ts';
import { stacksOf } from '../../cli/topology/assembly.ts';
import { sharedStacks } from '../support/topology/assembly.ts';
import { stacksAfter } from '../support/topology/synthesized.ts';
import { prodWithTwoNodes, TWO_NODES } from './mysql/support/two-nodes.ts';

const PROD = prodWithTwoNodes();
const ONE = stacksOf(sharedStacks(), 'prod');
const TWO = stacksAfter(TWO_NODES, 'prod');

test('a second node doubles the database instances, and shares the data and traffic', () => {
  const quantity = ({ groups }: EnvironmentCost, item: string) =>
    Number(groups.find(({ group }) => group === 'Sync storage')?.lines.find(({ what }) => what === item)?.quantity);
  const one = priceEnvironment(ONE, { users: 50_000 });
  const two = priceEnvironment(TWO, { users: 50_000 });
  expect([quantity(one, 'db.r7g.large'), quantity(two, 'db.r7g.large')]).toEqual([2, 4]);
  for (const item of ['storage', 'backups', 'to the internet', 'between zones'])
    expect(quantity(two, item)).toBeCloseTo(quantity(one, item));
  expect(two.unknown).toEqual([]);
});

test.each(['heavy', 'mozilla'] as const)(
  'the capacity for %s users ends where the first bottleneck begins',
  (population) => {
    const perNode = usersPerNodeByPopulation(PROD, selectSyncNodes(PROD)[0])[population];
    expect(priceEnvironment(TWO, { population }).syncCapacity).toEqual({
      nodes: 2,
      usersMax: 2 * perNode,
      usersMaxWithOneNode: perNode,
    });
    const fits = (stacks: typeof ONE, users: number) =>
      !priceEnvironment(stacks, { users, population }).bottlenecks.some((text) => /^sync/i.test(text));
    expect([fits(ONE, perNode), fits(ONE, perNode + 1)]).toEqual([true, false]);
    expect([fits(TWO, 2 * perNode), fits(TWO, 2 * perNode + 2)]).toEqual([true, false]);
  },
);

test.each([
  ['ok', 'has 3 users', {}],
  ['fault', 'is marked down', { down: true }],
  ['warning', 'closed to new and evacuated users', { closed: true }],
  ['warning', 'would have 6 after an evacuation, but is limited to 5', { capacity: 5 }],
  ['warning', 'would have 200003 after an evacuation, but fits an estimated', { load: 200_000 }],
])('with two nodes, doctor reports %s: %s', (verdict, text, changes) => {
  const east = { node: 'https://us-east-1.sync.idp.example.org', load: 3, capacity: 1e6, closed: false, down: false };
  const west = { ...east, node: 'https://us-west-2.sync.idp.example.org', ...changes };
  expect(judgeNodes(PROD, 'us-west-2', [east, west])).toMatchObject({ verdict, detail: expect.stringContaining(text) });
});

test('with two nodes, doctor advises a deploy for an unregistered node, and the runbook for an evacuated one', () => {
  const west = { node: 'https://us-west-2.sync.idp.example.org', load: 0, capacity: 9, closed: true, down: true };
  expect(judgeNodes(PROD, 'us-east-1', [west]).remedy).toMatch(/^npx picl-idp deploy prod/);
  expect(judgeNodes(PROD, 'us-west-2', [west]).remedy).toContain('Reopen an evacuated storage node');
});
