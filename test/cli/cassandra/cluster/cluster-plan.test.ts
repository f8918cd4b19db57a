/** Tests the cluster plan's start order and replication. */

import { describe, expect, test } from '@jest/globals';
import {
  type ClusterPlan,
  groupByStartOrder,
  type PlannedNode,
  replicationOf,
  serialMajority,
  systemReplication,
} from '../../../../app/cassandra/admin/cluster-plan.ts';
import { createClusterTarget } from '../../../../cli/cassandra/cluster/environment-target.ts';
import { resourcesOf, stacksOf, tagOf } from '../../../../cli/topology/assembly.ts';
import { smallEnvironment } from '../../../support/cli/environment.ts';
import { DEV, LOADTEST, PROD } from '../../../support/construct-stack.ts';
import { sharedStacks } from '../../../support/topology/assembly.ts';

const DATA_CENTRES = [
  { name: 'east', holds: 'everything', replicationFactor: 3 },
  { name: 'west', holds: 'everything', replicationFactor: 3 },
  { name: 'witness', holds: 'claims', replicationFactor: 1 },
] as const;

function node(name: string, dataCentre: string, rack: string, seed = true): PlannedNode {
  return { name, dataCentre, rack, address: `10.0.0.${name.slice(5)}`, cqlPort: 9042, seed };
}

const PLAN: ClusterPlan = {
  name: 'test',
  dataCentres: DATA_CENTRES,
  nodes: [
    node('ring-1', 'east', 'a', false),
    node('ring-2', 'east', 'a'),
    node('ring-3', 'east', 'b'),
    node('ring-4', 'west', 'c'),
    node('ring-5', 'witness', 'd', false),
  ],
};

const namesOf = (groups: readonly (readonly PlannedNode[])[]) => groups.map((group) => group.map(({ name }) => name));

test('orders nodes by region, with a seed from each rack first', () => {
  expect(namesOf(groupByStartOrder(PLAN, 1))).toEqual([['ring-2'], ['ring-3'], ['ring-1'], ['ring-4'], ['ring-5']]);
});

test('starts the first node and each non-seed alone', () => {
  const seeds = ['ring-1', 'ring-2', 'ring-3'].map((name, index) => node(name, 'east', `rack-${index}`));
  const later = ['ring-4', 'ring-5'].map((name, index) => node(name, 'east', `rack-${index}`, false));
  const plan = { name: 'test', dataCentres: DATA_CENTRES.slice(0, 1), nodes: [...seeds, ...later] };
  expect(namesOf(groupByStartOrder(plan, 5))).toEqual([['ring-1'], ['ring-2', 'ring-3'], ['ring-4'], ['ring-5']]);
});

describe('replication', () => {
  test('replicates only claims and system keyspaces to a witness', () => {
    expect(replicationOf(PLAN, 'picl')).toEqual({ east: 3, west: 3 });
    expect(replicationOf(PLAN, 'picl_claims')).toEqual({ east: 3, west: 3, witness: 1 });
    expect(systemReplication(PLAN)).toEqual({ east: 3, west: 3, witness: 1 });
  });

  test('a global quorum survives the loss of a region only with a witness', () => {
    expect(serialMajority({ east: 3, west: 3, witness: 1 }, 'east')).toEqual({ left: 4, needed: 4 });
    expect(serialMajority({ east: 3, west: 3 }, 'east')).toEqual({ left: 3, needed: 4 });
  });
});

test('an environment without Cassandra nodes has no cluster', () => {
  expect(createClusterTarget(DEV, { contact: undefined })).toBeUndefined();
});

describe("an environment's cluster plan", () => {
  test('matches the configuration, with the witness last and not a seed', () =>
    expect(createClusterTarget(smallEnvironment('test'), { contact: undefined })?.plan).toEqual({
      name: 'test',
      dataCentres: [
        { name: 'us-east-1', holds: 'everything', replicationFactor: 1 },
        { name: 'us-west-2', holds: 'everything', replicationFactor: 1 },
        { name: 'us-east-2', holds: 'claims', replicationFactor: 1 },
      ],
      nodes: [
        {
          name: 'ring-1',
          dataCentre: 'us-east-1',
          rack: 'use1-az1',
          address: '10.20.40.20',
          cqlPort: 9042,
          seed: true,
        },
        {
          name: 'ring-7',
          dataCentre: 'us-east-2',
          rack: 'use2-az1',
          address: '10.22.40.20',
          cqlPort: 9042,
          seed: false,
        },
      ],
    }));

  test.each([LOADTEST, PROD])('$name: each node has a tagged Auto Scaling group in its region', (environment) => {
    const { nodes } = createClusterTarget(environment, { contact: undefined })?.plan ?? { nodes: [] };
    const groups = resourcesOf(stacksOf(sharedStacks(), environment.name), 'AWS::AutoScaling::AutoScalingGroup');
    const tagged = groups.map(({ stack, resource }) => `${stack.name} ${tagOf(resource, 'Name')}`);
    expect(nodes.length).toBeGreaterThan(0);
    for (const { name, dataCentre } of nodes)
      expect(tagged).toContain(`${environment.name}-${dataCentre}-data ${environment.name} ${name}`);
  });
});
