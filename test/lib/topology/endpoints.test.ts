/** Tests that instances have a network path to every AWS service that their IAM policies allow. */

import { describe, expect, test } from '@jest/globals';
import { keyOf, resourcesOf, stacksOf } from '../../../cli/topology/assembly.ts';
import { allowsPort } from '../../../cli/topology/flows.ts';
import { type ResolvedInstanceGroup, roleOfProfile } from '../../../cli/topology/instances.ts';
import type { Topology } from '../../../cli/topology/model.ts';
import { type Endpoint, internetAccessOf } from '../../../cli/topology/network.ts';
import { ENDPOINTS, type EndpointRow, endpointsOf } from '../../../lib/model/endpoints.ts';
import { fixtureEnvironment } from '../../fixtures/environments.ts';
import { sharedStacks, sharedTopology } from '../../support/topology/assembly.ts';
import { roleOf, servicesCalled } from '../../support/topology/calls.ts';
import { resourceIn, withChangedStack } from '../../support/topology/changed.ts';

const ENVIRONMENTS = ['dev', 'loadtest', 'prod'];
const rowsOf = (environment: string) => endpointsOf(fixtureEnvironment(environment));
const HTTPS_PORT = 443;
const topologies = ENVIRONMENTS.map(sharedTopology);

interface Call {
  readonly machines: ResolvedInstanceGroup;
  readonly service: string;
  /** The service's endpoint in the instances' VPC, if any. */
  readonly endpoint: Endpoint | undefined;
}

const callsOf = (topology: Topology): readonly Call[] =>
  topology.machines.flatMap((machines) =>
    servicesCalled(roleOf(topology, machines)).map((service) => ({
      machines,
      service,
      endpoint: topology.networks.endpoints.find(
        (one) => one.service === service && one.network === machines.subnets[0]?.network,
      ),
    })),
  );
const describeCall = ({ machines, service }: Call) => `${machines.role} calls ${service}`;
const unique = (all: readonly string[]) => [...new Set(all)].sort();

/** Lists calls from isolated subnets that have no usable VPC endpoint. */
const unroutableCalls = (topology: Topology) =>
  unique(
    callsOf(topology)
      .filter(({ machines, endpoint }) => {
        const isClosed = machines.subnets.some((subnet) => internetAccessOf(subnet) === 'none');
        const isRouted =
          endpoint?.kind !== 'Gateway' || machines.subnets.every((one) => endpoint.subnets.includes(one));
        return isClosed && (endpoint === undefined || !isRouted);
      })
      .map(describeCall),
  );

/**
 * Lists calls that security groups block. An interface endpoint overrides the service's DNS name for the whole VPC, so
 * every caller needs access to it.
 */
const blockedCalls = (topology: Topology) =>
  unique(
    callsOf(topology)
      .filter(({ machines, endpoint }) => {
        if (endpoint?.kind !== 'Interface') return false;
        return !topology.flows.some(
          ({ from, to, ...flow }) =>
            typeof from === 'object' &&
            typeof to === 'object' &&
            allowsPort({ from, to, ...flow }, HTTPS_PORT) &&
            from.attachedTo.some((member) => keyOf(member) === machines.key) &&
            to.attachedTo.some((member) => keyOf(member) === keyOf(endpoint)),
        );
      })
      .map(describeCall),
  );

const unlistedCalls = (topology: Topology, rows: readonly EndpointRow[]) =>
  unique(
    callsOf(topology)
      .filter(({ machines, service, endpoint }) => {
        const row = rows.find((one) => one.service === service);
        return endpoint !== undefined && !row?.roles.some((role) => role === machines.role);
      })
      .map(describeCall),
  );

const unusedRows = (all: readonly Topology[], rows: readonly EndpointRow[]) => {
  const called = new Set(
    all
      .flatMap(callsOf)
      .filter(({ endpoint }) => endpoint !== undefined)
      .map(describeCall),
  );
  return rows
    .flatMap(({ service, roles }) => roles.map((role) => `${role} calls ${service}`))
    .filter((one) => !called.has(one));
};

const unusedEndpoints = (topology: Topology) => {
  const used = new Set(callsOf(topology).map(({ endpoint }) => endpoint));
  return topology.networks.endpoints.filter((one) => !used.has(one)).map(keyOf);
};

describe.each(ENVIRONMENTS)('in %s', (environment) => {
  const topology = sharedTopology(environment);

  test('every service called from an isolated subnet has a VPC endpoint', () =>
    expect(unroutableCalls(topology)).toEqual([]));

  test('security groups let every caller reach the VPC endpoint', () => expect(blockedCalls(topology)).toEqual([]));

  test('every call through an endpoint is listed in ENDPOINTS', () =>
    expect(unlistedCalls(topology, rowsOf(environment))).toEqual([]));

  test('no VPC endpoint is unused', () => expect(unusedEndpoints(topology)).toEqual([]));
});

test('ENDPOINTS lists no role that does not call the service', () =>
  expect(unusedRows(topologies, ENDPOINTS)).toEqual([]));

test('Image Builder instances can reach the VPC endpoints that they need', () => {
  const loadtest = sharedTopology('loadtest');
  const baking = resourcesOf(loadtest.stacks, 'AWS::ImageBuilder::InfrastructureConfiguration');
  const blocked = baking.flatMap((place) => {
    const profile = loadtest.values.target(place.resource.Properties?.['InstanceProfileName'], place.stack);
    const iamRole = profile === undefined ? undefined : roleOfProfile(profile, loadtest.values);
    const role = loadtest.roles.find(({ key }) => iamRole !== undefined && key === keyOf(iamRole));
    if (role === undefined) throw new RangeError(`${keyOf(place)} has no IAM role in these stacks`);
    const group = loadtest.groups.find(({ attachedTo }) => attachedTo.some((member) => keyOf(member) === keyOf(place)));
    const network = group?.subnets[0]?.network;
    return loadtest.networks.endpoints
      .filter(
        (one) => one.kind === 'Interface' && one.network === network && servicesCalled(role).includes(one.service),
      )
      .filter(
        (endpoint) =>
          !loadtest.flows.some(
            ({ from, to }) =>
              from === group &&
              typeof to === 'object' &&
              to.attachedTo.some((member) => keyOf(member) === keyOf(endpoint)),
          ),
      )
      .map(({ service }) => `${place.id} calls ${service}`);
  });
  expect(baking.length).toBeGreaterThan(0);
  expect(blocked).toEqual([]);
});

describe('the checks detect', () => {
  const prod = stacksOf(sharedStacks(), 'prod');
  const NETWORK = 'prod-us-east-1-network';
  const SERVICES = 'prod-us-east-1-services';

  test('a missing Secrets Manager endpoint', () => {
    const bare = withChangedStack(prod, NETWORK, (template) => {
      resourceIn(template, 'AWS::EC2::VPCEndpoint', '.secretsmanager').Properties['ServiceName'] =
        'com.amazonaws.us-east-1.sts';
    });
    const closed = ['keysigner', 'log-router', 'ring-node', 'syncstorage'];
    expect(unroutableCalls(bare)).toEqual(closed.map((role) => `${role} calls secretsmanager`));
    expect(unusedEndpoints(bare)).toHaveLength(1);
  });

  test('a new permission without an endpoint or an ENDPOINTS entry', () => {
    const widened = withChangedStack(prod, SERVICES, (template) => {
      const [policy] = resourceIn(template, 'AWS::IAM::Role', 'keysigner machines').Properties['Policies'] as [
        { PolicyDocument: { Statement: { Action: string[] }[] } },
      ];
      policy.PolicyDocument.Statement[0]?.Action.push('kms:Sign', 'ssm:GetParameter');
    });
    expect(unroutableCalls(widened)).toEqual(['keysigner calls kms']);
    expect(unlistedCalls(widened, rowsOf('prod'))).toEqual(['keysigner calls ssm']);
  });

  test('a missing security group rule from webheads to the endpoints, even with a NAT gateway', () => {
    const blocked = withChangedStack(prod, SERVICES, (template) => {
      for (const [id, { Type: type }] of Object.entries(template.Resources)) {
        if (type === 'AWS::EC2::SecurityGroupIngress' && id.startsWith('WebheadMachinesToEndpoints'))
          delete template.Resources[id];
      }
    });
    expect(blockedCalls(blocked)).toEqual([
      'webhead calls logs',
      'webhead calls secretsmanager',
      'webhead calls ssm',
      'webhead calls ssmmessages',
    ]);
  });

  test('an unused role in ENDPOINTS', () =>
    expect(
      unusedRows(
        topologies,
        ENDPOINTS.map((row) => ({ ...row, roles: [...row.roles, 'box' as const] })),
      ),
    ).toEqual(ENDPOINTS.map(({ service }) => `box calls ${service}`)));
});
