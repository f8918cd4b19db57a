/** Tests prod's templates with `witness: { none }`. */

import { expect, test } from '@jest/globals';
import { readTopology, type Topology } from '../../../cli/topology/model.ts';
import { sharedTopology } from '../../support/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

const withWitness = sharedTopology('prod');
const without = readTopology(
  stacksAfter(
    {
      'prod.regions[2]': undefined,
      'prod.shape.twoRegions.witness': { none: 'This environment of a test has only two regions.' },
    },
    'prod',
  ),
);

const dataRegions = ({ stacks }: Topology) =>
  stacks
    .filter(({ layer }) => layer === 'data')
    .map(({ region }) => region)
    .sort();
const nodeSettings = ({ machines }: Topology) =>
  machines.filter(({ role }) => role === 'ring-node').map(({ userData }) => userData.files['ring-node']);

test('no data stack is created in a third region', () => {
  expect(dataRegions(withWitness)).toEqual(['us-east-1', 'us-east-2', 'us-west-2']);
  expect(dataRegions(without)).toEqual(['us-east-1', 'us-west-2']);
});

test('Cassandra nodes have the same settings with and without a witness', () => {
  expect(nodeSettings(without)).toHaveLength(6);
  expect(nodeSettings(without)).toEqual(
    nodeSettings(withWitness).filter((one) => one?.['RING_NODE_NAME'] !== 'ring-7'),
  );
});

test('no security group rule refers to the witness region', () => {
  const stacksWithWitnessRules = ({ groups }: Topology) =>
    groups
      .flatMap(({ rules }) => rules)
      .filter(({ peer }) => 'cidr' in peer && peer.cidr.startsWith('10.22.'))
      .map(({ stack }) => stack.name);
  expect(stacksWithWitnessRules(withWitness)).toContain('prod-us-east-1-data');
  expect(stacksWithWitnessRules(without)).toEqual([]);
});
