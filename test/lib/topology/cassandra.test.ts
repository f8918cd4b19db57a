/** Tests the placement of Cassandra nodes, and which quorums survive each kind of outage. */

import { describe, expect, test } from '@jest/globals';
import { asArray, asObject, stacksOf } from '../../../cli/topology/assembly.ts';
import { readCassandraNodes } from '../../../cli/topology/cassandra.ts';
import type { ResolvedInstanceGroup } from '../../../cli/topology/instances.ts';
import type { Topology } from '../../../cli/topology/model.ts';
import { sharedStacks, sharedTopology } from '../../support/topology/assembly.ts';
import { editUserData, resourceIn, withChangedStack } from '../../support/topology/changed.ts';
import { type Outage, quorumsAfter } from '../../support/topology/quorums.ts';

const prodStacks = stacksOf(sharedStacks(), 'prod');
const prod = sharedTopology('prod');
const loadtest = sharedTopology('loadtest');

const ALL = { localQuorum: true, serial: true };
const LOCAL = { localQuorum: true, serial: false };
const CLAIMS = { localQuorum: false, serial: true };
const NOTHING = { localQuorum: false, serial: false };

const quorums = (topology: Topology, loss: Outage) => quorumsAfter(readCassandraNodes(topology), topology.flows, loss);

describe.each([
  ['prod', prod],
  ['loadtest', loadtest],
] as const)('in %s', (_, topology) => {
  const nodes = readCassandraNodes(topology);

  test('all nodes have the same seeds, spread over three zones of each serving region', () => {
    const [first] = nodes;
    expect(nodes.filter(({ seeds }) => seeds.join() !== first?.seeds.join())).toEqual([]);
    const seeds = nodes.filter(({ address }) => first?.seeds.includes(address));
    expect(seeds).toHaveLength(first?.seeds.length ?? 0);
    const zones = Map.groupBy(seeds, ({ dataCentre }) => dataCentre);
    expect([...zones].map(([centre, own]) => [centre, own.map(({ zone }) => zone).sort()])).toEqual([
      ['us-east-1', ['us-east-1a', 'us-east-1b', 'us-east-1c']],
      ['us-west-2', ['us-west-2a', 'us-west-2b', 'us-west-2c']],
    ]);
  });

  test("a node's instance, volume and network interface share one zone, which is its rack", () => {
    expect(
      nodes.filter(({ zone, volumeZone, interfaceZone }) => zone !== volumeZone || zone !== interfaceZone),
    ).toEqual([]);
    const racks = Map.groupBy(nodes, ({ zone }) => zone);
    expect([...racks.values()].filter((own) => new Set(own.map(({ rack }) => rack)).size > 1)).toEqual([]);
    expect(new Set(nodes.map(({ rack }) => rack)).size).toBe(racks.size);
  });

  test("each node's configured address is unique and matches its network interface", () => {
    const configured = nodes.map(({ machines }) => machines.userData.files['ring-node']?.['RING_NODE_ADDRESS']);
    expect(nodes.map(({ address }) => address)).toEqual(configured);
    expect(new Set(configured).size).toBe(nodes.length);
  });

  test("each instance is tagged with its node's name", () => {
    const environment = topology.stacks[0]?.environment;
    for (const { name, machines } of nodes)
      expect(instanceTag(machines, 'picl-idp:machine')).toBe(`${environment}/${name}`);
  });
});

describe.each<[string, Outage, Record<string, unknown>]>([
  ['nothing', {}, { 'us-east-1': ALL, 'us-west-2': ALL }],
  ['a zone', { zones: ['us-east-1a'] }, { 'us-east-1': ALL, 'us-west-2': ALL }],
  ['a zone of each region', { zones: ['us-east-1a', 'us-west-2c'] }, { 'us-east-1': ALL, 'us-west-2': ALL }],
  ['two zones of a region', { zones: ['us-east-1a', 'us-east-1b'] }, { 'us-east-1': CLAIMS, 'us-west-2': ALL }],
  ['a region', { regions: ['us-east-1'] }, { 'us-west-2': ALL }],
  ['the other region', { regions: ['us-west-2'] }, { 'us-east-1': ALL }],
  ['a region and a zone of the other', { regions: ['us-east-1'], zones: ['us-west-2a'] }, { 'us-west-2': LOCAL }],
  [
    'the link between the serving regions',
    { links: [['us-east-1', 'us-west-2']] },
    { 'us-east-1': ALL, 'us-west-2': ALL },
  ],
  ['the witness', { regions: ['us-east-2'] }, { 'us-east-1': ALL, 'us-west-2': ALL }],
  ['the witness and a region', { regions: ['us-east-2', 'us-west-2'] }, { 'us-east-1': LOCAL }],
  [
    'the link between the serving regions and one link to the witness',
    {
      links: [
        ['us-east-1', 'us-west-2'],
        ['us-west-2', 'us-east-2'],
      ],
    },
    { 'us-east-1': ALL, 'us-west-2': LOCAL },
  ],
])('in prod (with a witness), after losing %s', (_, loss, expected) => {
  test('the expected quorums remain', () => expect(quorums(prod, loss)).toEqual(expected));
});

describe.each<[string, Outage, Record<string, unknown>]>([
  ['nothing', {}, { 'us-east-1': ALL, 'us-west-2': ALL }],
  ['a zone', { zones: ['us-west-2b'] }, { 'us-east-1': ALL, 'us-west-2': ALL }],
  ['a zone of each region', { zones: ['us-east-1a', 'us-west-2c'] }, { 'us-east-1': ALL, 'us-west-2': ALL }],
  [
    'two zones of each region',
    { zones: ['us-east-1a', 'us-east-1b', 'us-west-2a', 'us-west-2b'] },
    { 'us-east-1': NOTHING, 'us-west-2': NOTHING },
  ],
  ['a region', { regions: ['us-east-1'] }, { 'us-west-2': LOCAL }],
  ['the link between the regions', { links: [['us-west-2', 'us-east-1']] }, { 'us-east-1': LOCAL, 'us-west-2': LOCAL }],
])('in loadtest (no witness), after losing %s', (_, loss, expected) => {
  test('the expected quorums remain', () => expect(quorums(loadtest, loss)).toEqual(expected));
});

describe('the checks detect', () => {
  const DATA = 'prod-us-east-1-data';

  test('the quorum loss when two nodes share a failed zone', () => {
    const crowded = withChangedStack(prodStacks, DATA, (template) => {
      editUserData(template, 'RING_NODE_NAME=ring-2"', { from: 'RACK=use1-az2', to: 'RACK=use1-az1' });
      const group = resourceIn(template, 'AWS::AutoScaling::AutoScalingGroup', '"prod ring-2"');
      const other = resourceIn(template, 'AWS::AutoScaling::AutoScalingGroup', '"prod ring-1"');
      group.Properties['VPCZoneIdentifier'] = other.Properties['VPCZoneIdentifier'];
    });
    expect(quorums(crowded, { zones: ['us-east-1a'] })['us-east-1']).toEqual(CLAIMS);
  });

  test('blocked internode traffic between regions', () => {
    const partitioned = withChangedStack(prodStacks, DATA, (template) => {
      for (const [id, { Type: type }] of Object.entries(template.Resources)) {
        if (type === 'AWS::EC2::SecurityGroupIngress' && /^RingUs(West|East)2ToNodes/.test(id))
          delete template.Resources[id];
      }
    });
    expect(quorums(partitioned, {})).toEqual({ 'us-east-1': LOCAL, 'us-west-2': ALL });
  });

  test('a volume in a different zone from its instance', () => {
    const misplaced = withChangedStack(prodStacks, DATA, (template) => {
      resourceIn(template, 'AWS::EC2::Volume', '"prod ring-3"').Properties['AvailabilityZone'] = 'us-east-1a';
    });
    expect(readCassandraNodes(misplaced).filter(({ zone, volumeZone }) => zone !== volumeZone)).toHaveLength(1);
  });

  test('two volumes with the same tag', () =>
    expect(() =>
      readCassandraNodes(
        withChangedStack(prodStacks, DATA, (template) => {
          template.Resources['Twin'] = resourceIn(template, 'AWS::EC2::Volume', '"prod ring-3"');
        }),
      ),
    ).toThrow('ring-3: expected one resource tagged picl-idp:volume=prod/ring-3, found 2'));
});

/** Returns the literal value of an instance tag in the launch template. */
function instanceTag({ launchData }: ResolvedInstanceGroup, key: string): string | undefined {
  const tags = asArray(launchData['TagSpecifications'])
    .map(asObject)
    .filter(({ ResourceType: type }) => type === 'instance')
    .flatMap(({ Tags: list }) => asArray(list).map(asObject));
  const value = tags.find((tag) => tag['Key'] === key)?.['Value'];
  return typeof value === 'string' ? value : undefined;
}
