/** Tests network reachability, as determined by security groups and routes. */

import { describe, expect, test } from '@jest/globals';
import { stacksOf } from '../../../cli/topology/assembly.ts';
import { allowsPort, endpointName, type Flow, INTERNET, unusedRules } from '../../../cli/topology/flows.ts';
import type { Topology } from '../../../cli/topology/model.ts';
import { internetAccessOf } from '../../../cli/topology/network.ts';
import { sharedStacks, sharedTopology } from '../../support/topology/assembly.ts';
import { idOf, resourceIn, withChangedStack } from '../../support/topology/changed.ts';

const TWO_REGIONS = ['loadtest', 'prod'];
const CQL_PORT = 9042;
const STORAGE_PORT = 7000;
const JMX_PORT = 7199;
const SSH_PORT = 22;

const prod = sharedTopology('prod');
const prodStacks = stacksOf(sharedStacks(), 'prod');

const of = (environment: string) => (environment === 'prod' ? prod : sharedTopology(environment));
const fromNames = (flows: readonly Flow[]) => [...new Set(flows.map(({ from }) => endpointName(from)))].sort();
const toNames = (flows: readonly Flow[]) => [...new Set(flows.map(({ to }) => endpointName(to)))].sort();
const sourcesOf = ({ flows }: Topology, port: number, to: string) =>
  fromNames(flows.filter((flow) => allowsPort(flow, port) && endpointName(flow.to) === to));
const destinationsOf = ({ flows }: Topology, from: string) =>
  flows.filter((flow) => endpointName(flow.from) === from).map((flow) => `${endpointName(flow.to)} ${flow.fromPort}`);
const crossRegionFlows = ({ flows }: Topology) =>
  flows.filter(
    ({ from, to }) => typeof from === 'object' && typeof to === 'object' && from.stack.region !== to.stack.region,
  );
const unattachedGroups = ({ groups }: Topology) =>
  groups.filter(({ attachedTo }) => attachedTo.length === 0).map(({ name }) => name);
const unused = ({ groups, flows }: Topology) => unusedRules(groups, flows).map(({ why, id }) => `${id}: ${why}`);
const open = ({ groups }: Topology, port: number) =>
  groups.flatMap(({ name, rules }) =>
    rules
      .filter(({ direction, fromPort, toPort }) => direction === 'in' && fromPort <= port && port <= toPort)
      .map(({ id }) => `${name}: ${id}`),
  );

describe.each(TWO_REGIONS)('in %s', (environment) => {
  const topology = of(environment);

  test('only Cassandra nodes can reach the internode port', () =>
    expect(sourcesOf(topology, STORAGE_PORT, 'Cassandra nodes')).toEqual(['Cassandra nodes']));

  test("only dbwriters, token servers, webheads and the operators' load balancer can reach CQL", () =>
    expect(sourcesOf(topology, CQL_PORT, 'Cassandra nodes')).toEqual([
      'Cassandra load balancer',
      'dbwriter instances',
      'tokenserver instances',
      'webhead instances',
    ]));

  test('only dbwriters can reach the Cassandra load balancer', () =>
    expect(sourcesOf(topology, CQL_PORT, 'Cassandra load balancer')).toEqual(['dbwriter instances']));

  test('CQL never crosses regions', () => {
    expect(crossRegionFlows(topology).length).toBeGreaterThan(0);
    expect(crossRegionFlows(topology).filter((flow) => allowsPort(flow, CQL_PORT))).toEqual([]);
  });

  test('only webheads can reach keysigners, through the load balancer', () => {
    expect(sourcesOf(topology, 443, 'keysigner load balancer')).toEqual(['webhead instances']);
    expect(sourcesOf(topology, 8443, 'keysigner instances')).toEqual(['keysigner load balancer']);
  });

  test('keysigners can reach only VPC endpoints and log routers', () =>
    expect([...new Set(destinationsOf(topology, 'keysigner instances'))].sort()).toEqual([
      'VPC endpoints 443',
      'log router load balancer 2514',
    ]));

  test('only token servers and webheads can reach dbwriters, through the load balancer', () => {
    expect(sourcesOf(topology, 443, 'dbwriter load balancer')).toEqual(['tokenserver instances', 'webhead instances']);
    expect(sourcesOf(topology, 8443, 'dbwriter instances')).toEqual(['dbwriter load balancer']);
  });

  test('only log routers can reach OpenSearch', () =>
    expect(sourcesOf(topology, 443, 'OpenSearch domain')).toEqual(['log router instances']));

  test('the internet can reach only the load balancers of the public services, on ports 443 and 80', () => {
    const flows = topology.flows.filter(({ from }) => from === INTERNET);
    const storage = environment === 'prod' ? ['syncstorage load balancer'] : [];
    expect(toNames(flows)).toEqual([...storage, 'tokenserver load balancer', 'webhead load balancer']);
    expect([...new Set(flows.map(({ fromPort, toPort }) => `${fromPort}-${toPort}`))].sort()).toEqual([
      '443-443',
      '80-80',
    ]);
  });

  test('the JMX and SSH ports are closed', () => {
    expect(open(topology, JMX_PORT)).toEqual([]);
    expect(open(topology, SSH_PORT)).toEqual([]);
  });

  test('keysigners and Cassandra nodes have no route to the internet', () => {
    const closed = topology.groups.filter(({ name }) => /^(keysigner|Cassandra)/.test(name));
    expect(closed.map(({ name }) => name)).toEqual(expect.arrayContaining(['keysigner instances', 'Cassandra nodes']));
    expect(closed.flatMap(({ subnets }) => subnets).filter((subnet) => internetAccessOf(subnet) !== 'none')).toEqual(
      [],
    );
  });
});

test('in prod only webheads (push), token servers (issuer keys) and dbwriters (email, account events) can reach the internet', () =>
  expect(fromNames(prod.flows.filter(({ to }) => to === INTERNET))).toEqual([
    'dbwriter instances',
    'tokenserver instances',
    'webhead instances',
  ]));

test('in loadtest, load generators and Image Builder instances can reach the internet, and dbwriters cannot', () =>
  expect(fromNames(of('loadtest').flows.filter(({ to }) => to === INTERNET))).toEqual([
    'AMI build instances',
    'load generator instances',
    'tokenserver instances',
    'webhead instances',
  ]));

test('only Cassandra replication, logs and load test email cross regions', () => {
  const pairs = (environment: string) =>
    [
      ...new Set(
        crossRegionFlows(of(environment)).map(
          (flow) => `${endpointName(flow.from)} -> ${endpointName(flow.to)} ${flow.fromPort}`,
        ),
      ),
    ].sort();
  expect(pairs('prod')).toEqual([
    'Cassandra instances -> log router load balancer 2514',
    'Cassandra nodes -> Cassandra nodes 7000',
    'log router instances -> OpenSearch domain 443',
  ]);
  expect(pairs('loadtest')).toEqual([
    'Cassandra nodes -> Cassandra nodes 7000',
    'dbwriter instances -> mail sink load balancer 2525',
    'log router instances -> OpenSearch domain 443',
  ]);
});

test('the box accepts HTTP and HTTPS from the internet and has outbound HTTPS', () =>
  expect(
    of('dev')
      .flows.filter(({ from, to }) => [endpointName(from), endpointName(to)].includes('box'))
      .map(({ from, to, fromPort }) => `${endpointName(from)} -> ${endpointName(to)} ${fromPort}`),
  ).toEqual(['internet -> box 443', 'internet -> box 80', 'box -> internet 443']));

describe.each(['dev', 'loadtest', 'prod'])('in %s', (environment) => {
  const topology = of(environment);

  test('every security group is attached to a resource', () => expect(unattachedGroups(topology)).toEqual([]));

  test('every rule has a matching peer rule and routes in both directions', () => expect(unused(topology)).toEqual([]));

  test('every rule covers one TCP port and has a description', () => {
    const rules = topology.groups.flatMap((group) => group.rules);
    const wide = rules.filter(
      ({ protocol, fromPort, toPort, why }) => protocol !== 'tcp' || fromPort !== toPort || why.length < 10,
    );
    expect(rules.length).toBeGreaterThan(0);
    expect(wide).toEqual([]);
  });
});

describe('the checks detect', () => {
  const SERVICES = 'prod-us-east-1-services';
  const DATA = 'prod-us-east-1-data';

  test('webhead access to the internode port', () => {
    const widened = withChangedStack(prodStacks, SERVICES, (template) => {
      for (const type of ['AWS::EC2::SecurityGroupEgress', 'AWS::EC2::SecurityGroupIngress']) {
        Object.assign(resourceIn(template, type, 'WebheadMachinesToRing').Properties, { FromPort: 7000, ToPort: 9042 });
      }
    });
    expect(sourcesOf(widened, STORAGE_PORT, 'Cassandra nodes')).toEqual(['Cassandra nodes', 'webhead instances']);
  });

  test('an ingress rule without a matching egress rule', () => {
    const halved = withChangedStack(prodStacks, SERVICES, (template) => {
      delete template.Resources[idOf(template, 'AWS::EC2::SecurityGroupEgress', 'WebheadMachinesToRing')];
    });
    expect(unused(halved)).toEqual([
      ...unused(prod),
      expect.stringMatching(/^WebheadMachinesToRingIn\w+: read-only CQL queries$/),
    ]);
  });

  test('an egress rule without a matching ingress rule', () => {
    const halved = withChangedStack(prodStacks, DATA, (template) => {
      delete template.Resources[idOf(template, 'AWS::EC2::SecurityGroupIngress', 'RingBalancerAsksNodes')];
    });
    expect(unused(halved)).toContainEqual(expect.stringMatching(/^RingBalancerAsksNodesOut/));
  });

  test('rules for a region that has no route', () => {
    const cut = withChangedStack(prodStacks, 'prod-us-west-2-peering', (template) => {
      for (const [id, { Type: type }] of Object.entries(template.Resources)) {
        if (type === 'AWS::EC2::Route' && id.startsWith('RoutesToUsEast1ring')) delete template.Resources[id];
      }
    });
    expect(unused(cut)).toContainEqual(expect.stringContaining('replication with us-east-1'));
    expect(
      crossRegionFlows(cut).filter(
        (flow) => allowsPort(flow, STORAGE_PORT) && flow.rules.some(({ why }) => why.includes('us-west-2')),
      ),
    ).toEqual([expect.anything(), expect.anything()]);
  });

  test('an unattached security group', () => {
    const bare = withChangedStack(prodStacks, SERVICES, (template) => {
      const launch = resourceIn(template, 'AWS::EC2::LaunchTemplate', 'prod keysigner');
      Object.assign(launch.Properties['LaunchTemplateData'] as object, { SecurityGroupIds: [] });
    });
    expect(unattachedGroups(bare)).toEqual(['keysigner instances']);
  });

  test('the default allow-all egress of a group without rules', () => {
    const open = withChangedStack(prodStacks, SERVICES, (template) => {
      const group = resourceIn(template, 'AWS::EC2::SecurityGroup', 'keysigner machines');
      delete group.Properties['SecurityGroupEgress'];
    });
    const all = open.groups.flatMap(({ rules }) => rules).filter(({ protocol }) => protocol === '-1');
    expect(all).toHaveLength(1);
  });
});
