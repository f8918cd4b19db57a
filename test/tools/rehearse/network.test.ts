/** Tests the routes and firewall rules that are generated from deployed resources. */

import { expect, test } from '@jest/globals';
import { awsAddresses, endpointAddresses } from '../../../tools/rehearse/network/aws-addresses.ts';
import { createHostBatcher, createSerialQueue, type NewHost } from '../../../tools/rehearse/network/change-queue.ts';
import { readPeerings, readRegionNetworks } from '../../../tools/rehearse/network/declared.ts';
import { renderScript } from '../../../tools/rehearse/network/namespaces.ts';
import { renderRuleset } from '../../../tools/rehearse/network/nftables.ts';
import { diffRoutes, routerRoutes } from '../../../tools/rehearse/network/routes.ts';
import { twoRegions } from './network/two-regions.ts';

const registry = twoRegions();
const [east] = readRegionNetworks(registry);
if (east === undefined) throw new Error('the fixture has no VPC');

const rules = (changed: Partial<Parameters<typeof renderRuleset>[0]> = {}) =>
  renderRuleset({
    network: east,
    awsAddresses: awsAddresses(registry),
    links: [],
    lost: [],
    isCut: false,
    ...changed,
  }).split('\n');

test('an endpoint gets an unreserved, unused address in each of its subnets', () =>
  expect(endpointAddresses(registry)).toEqual([
    { region: 'us-east-1', serviceName: 'com.amazonaws.us-east-1.ssm', addresses: ['10.40.40.10', '10.40.0.253'] },
  ]));

test('a peering connection joins two regions', () =>
  expect(readPeerings(registry)).toEqual([{ id: 'pcx-1', regions: ['us-east-1', 'us-west-2'] }]));

test('rejects two VPCs in one region', () => {
  const twice = twoRegions();
  const [vpc] = twice.ofType('AWS::EC2::VPC');
  if (vpc !== undefined) twice.add({ ...vpc, id: 'another', physicalId: 'vpc-3' });
  expect(() => readRegionNetworks(twice)).toThrow('a rehearsal supports at most one VPC per region');
});

test('each subnet has the routes of its table, and no others', () => {
  const lines = routerRoutes(east, new Map([['pcx-1', 'peer1a']]));
  const table = /^rule from 10.40.40.0\/28 lookup (\d+)/m.exec(lines.join('\n'))?.[1];
  expect(lines.filter((line) => line.includes(`table ${table}`))).toEqual([
    `route 10.41.40.0/21 dev peer1a table ${table}`,
    `route blackhole default table ${table} metric 1000`,
  ]);
});

test('a route to a region that does not exist yet is a blackhole', () =>
  expect(routerRoutes(east, new Map())).toContain('route blackhole 10.41.40.0/21 table 102'));

test('a security group allows the declared ingress, and all egress if it has no egress rules', () => {
  expect(rules()).toContain('ip daddr @sg-webhead ip saddr 10.40.0.0/24 tcp dport 8000-8010 accept');
  expect(rules()).toContain('ip daddr @sg-endpoints ip saddr @sg-webhead tcp dport 443 accept');
  expect(rules()).toContain('ip saddr @sg-webhead ip daddr 0.0.0.0/0 goto arrive');
  expect(rules().filter((line) => line.startsWith('ip saddr @sg-endpoints'))).toEqual([]);
});

test('subnets behind a NAT gateway are seen at its Elastic IP address', () =>
  expect(rules()).toContain('snat ip to ip saddr map { 10.40.8.0/24 : 54.214.0.7 }'));

test.each([
  ['10.40.0.0/24', '10.40.0.0/24, 52.40.0.0/24, 54.214.0.7'],
  ['10.40.8.0/24', '10.40.8.0/24, 52.40.8.0/24'],
])("a NAT gateway's address is lost with the gateway's own subnet only (%s)", (range, elements) =>
  expect(rules({ lost: [range] }).find((line) => line.startsWith('set lost'))).toContain(`{ ${elements} }`),
);

const link = {
  region: 'us-east-1',
  subnetId: 'subnet-webhead',
  address: '10.40.8.4',
  macAddress: '02:00:00:00:00:01',
  securityGroupIds: ['sg-webhead'],
  isPublic: false,
  host: 'webhead-1',
  name: 'ens5',
  port: 'link1',
  subnet: { id: 'subnet-webhead', range: '10.40.8.0/24', zone: 'us-east-1a', routes: [], reachesS3: false },
  isSetUp: true,
};

test('a deleted security group keeps its set while an interface is in it', () =>
  expect(rules({ links: [{ ...link, securityGroupIds: ['sg-deleted'] }] })).toContainEqual(
    expect.stringMatching(/^set sg-deleted /),
  ));

test('an interface joins its security groups, and gets a public address only if it is public', () => {
  const added = (isPublic: boolean) =>
    rules({ links: [{ ...link, isPublic }] }).filter((line) => line.startsWith('add element'));
  expect(added(false)).toEqual([
    'add element inet vpc links { "link1" . 10.40.8.4 }',
    'add element inet vpc sg-webhead { 10.40.8.4 }',
  ]);
  expect(added(true).slice(2)).toEqual([
    'add element inet vpc leaves_as { 10.40.8.4 : 52.40.8.4 }',
    'add element inet vpc is_at { 52.40.8.4 : 10.40.8.4 }',
  ]);
});

test('unchanged routes produce no commands', () =>
  expect(diffRoutes(['route a', 'rule b'], ['rule b', 'route c'])).toEqual(['route del a', 'route add c']));

test('rejects a namespace name with shell metacharacters', () =>
  expect(() => renderScript([{ namespace: 'x; true', ip: ['link'] }])).toThrow(RangeError));

test('hosts added during a change are batched, and a rejected host does not fail the batch', async () => {
  const batches: (readonly string[])[] = [];
  const { add, end } = createHostBatcher(createSerialQueue(), async (hosts: readonly NewHost[]) => {
    batches.push(hosts.map(({ name }) => name));
    return new Map([['bad', new RangeError('no such subnet')]]);
  });
  const added = [add('one', []), add('bad', []), add('two', [])];
  end();
  added.push(add('three', []));
  const outcomes = await Promise.allSettled(added);
  expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled', 'fulfilled']);
  expect(batches).toEqual([['one', 'bad', 'two'], ['three']]);
});
