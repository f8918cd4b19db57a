/** Tests the comparison of node locations and tokens with the plan. */

import { expect, test } from '@jest/globals';
import type { ClusterPlan } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { findLocationErrors } from '../../../../app/cassandra/admin/locations.ts';

const NODES = ['1', '2', '3'].map((number) => ({
  name: `ring-${number}`,
  dataCentre: 'east',
  rack: `rack-${number}`,
  address: `10.0.0.${number}`,
  cqlPort: 9042,
  seed: true,
}));
const PLAN: ClusterPlan = { name: 'test', dataCentres: [], nodes: NODES };

const ringWith = (tokens: readonly (readonly string[] | null)[]) => ({
  read: async (query: string) =>
    NODES.map(({ address, rack }, index) => ({ address, data_center: 'east', rack, tokens: tokens[index] })).filter(
      (_, index) => query.includes('system.local') === (index === 0),
    ),
});

test('accepts a cluster that matches the plan, even if a node has no tokens yet', async () => {
  expect(await findLocationErrors(ringWith([['1', '2'], ['3', '4'], null]), PLAN)).toEqual([]);
});

test('reports two nodes with the same tokens', async () => {
  const [fault, ...others] = await findLocationErrors(
    ringWith([
      ['1', '2'],
      ['3', '4'],
      ['3', '4'],
    ]),
    PLAN,
  );
  expect(fault?.what).toBe(
    'the Cassandra nodes at 10.0.0.2 and 10.0.0.3 have the same tokens, so one of them owns no data',
  );
  expect(others).toEqual([]);
});
