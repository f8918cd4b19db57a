/** Builds the graph for the topology diagram: regions, their components, and the connections between them. */

import { keyOf, resourcesOf } from '../../cli/topology/assembly.ts';
import { readCassandraNodes } from '../../cli/topology/cassandra.ts';
import { endpointName, INTERNET } from '../../cli/topology/flows.ts';
import type { ResolvedInstanceGroup } from '../../cli/topology/instances.ts';
import type { Topology } from '../../cli/topology/model.ts';
import { internetAccessOf, type Subnet } from '../../cli/topology/network.ts';
import { type Party, partyOf } from '../../cli/topology/parties.ts';
import { accountsClusters } from '../../cli/topology/stores.ts';

/**
 * The services that the diagram shows, in addition to the store and OpenSearch. Other resources, such as VPC endpoints,
 * are omitted.
 */
const SERVICES = [
  'webhead',
  'keysigner',
  'dbwriter',
  'tokenserver',
  'syncstorage',
  'log routers',
] as const satisfies readonly Party[];
const COMPONENTS = [
  ...SERVICES,
  'Cassandra',
  'MySQL',
  'Sync database',
  'OpenSearch',
] as const satisfies readonly Party[];

type ComponentName = (typeof COMPONENTS)[number];

/** A component in one region: a service, the Cassandra nodes or the OpenSearch domain. */
export interface Component {
  readonly name: ComponentName;
  /** Caption lines, such as the load balancer type and instance count. */
  readonly lines: readonly string[];
  /** The component's Availability Zones, with labels for each. */
  readonly zones: readonly { readonly zone: string; readonly things: readonly string[] }[];
  /** True if none of the component's subnets has a route to the internet. */
  readonly isClosed: boolean;
}

export interface DiagramRegion {
  readonly name: string;
  readonly cidr: string;
  readonly parts: readonly Component[];
}

export interface Arrow {
  readonly fromRegion: string;
  readonly from: ComponentName | typeof INTERNET;
  readonly toRegion: string;
  readonly to: ComponentName;
  readonly ports: readonly number[];
}

export interface DiagramGraph {
  readonly title: string;
  readonly regions: readonly DiagramRegion[];
  readonly arrows: readonly Arrow[];
}

export function diagramGraph(topology: Topology): DiagramGraph {
  const { networks, stacks } = topology;
  return {
    title: stacks[0]?.environment ?? '',
    regions: networks.networks.map(({ stack, cidr }) => ({
      name: stack.region,
      cidr,
      parts: findComponents(topology, stack.region),
    })),
    arrows: [...arrowsOf(topology), ...auroraReplication(topology)],
  };
}

function findComponents(topology: Topology, region: string): readonly Component[] {
  const clusters = SERVICES.flatMap((name) => {
    const scalingGroups = topology.machines.filter(
      ({ role, stack }) => partyOf(role) === name && stack.region === region,
    );
    return scalingGroups.length === 0 ? [] : [serviceComponent(name, scalingGroups, topology)];
  });
  const cassandraNodes = readCassandraNodes(topology).filter(({ dataCentre }) => dataCentre === region);
  const searchDomains = resourcesOf(topology.stacks, 'AWS::OpenSearchService::Domain').filter(
    ({ stack }) => stack.region === region,
  );
  const searchGroup = topology.groups.find(
    (group) => partyOf(group.name) === 'OpenSearch' && group.stack.region === region,
  );
  return [
    ...clusters,
    ...(cassandraNodes.length === 0
      ? []
      : [
          {
            name: 'Cassandra' as const,
            lines: [
              cassandraNodes.every(({ holdsClaimsOnly }) => holdsClaimsOnly)
                ? 'witness: claims only'
                : 'each node has a permanent volume and IP address',
            ],
            zones: cassandraNodes.map(({ zone, name, address }) => ({ zone, things: [name, address] })),
            isClosed: isClosed(cassandraNodes.flatMap(({ group }) => group.subnets)),
          },
        ]),
    ...mysqlComponents(topology, region),
    ...searchDomains.map(() => ({
      name: 'OpenSearch' as const,
      lines: ['with Dashboards, in this region only'],
      zones: zonesOf(searchGroup?.subnets ?? []),
      isClosed: isClosed(searchGroup?.subnets ?? []),
    })),
  ];
}

function mysqlComponents({ groups }: Topology, region: string): readonly Component[] {
  return groups.flatMap((group) => {
    const name = partyOf(group.name);
    if (group.stack.region !== region || (name !== 'MySQL' && name !== 'Sync database')) return [];
    const zones = resourcesOf([group.stack], 'AWS::RDS::DBInstance').map(({ resource }) => ({
      zone: String(resource.Properties?.['AvailabilityZone']),
      things: [],
    }));
    return [{ name, lines: [`Aurora cluster, ${zones.length} instances`], zones, isClosed: isClosed(group.subnets) }];
  });
}

/** RDS replicates storage outside the VPCs, so no security group shows this connection. */
function auroraReplication({ stacks }: Topology): readonly Arrow[] {
  const regions = accountsClusters(stacks).map(({ stack }) => stack.region);
  return regions.flatMap((fromRegion) =>
    regions
      .filter((toRegion) => toRegion !== fromRegion)
      .map((toRegion): Arrow => ({ fromRegion, from: 'MySQL', toRegion, to: 'MySQL', ports: [] })),
  );
}

function serviceComponent(
  name: ComponentName,
  scalingGroups: readonly ResolvedInstanceGroup[],
  { balancers }: Topology,
): Component {
  const targets = scalingGroups.flatMap(({ targetGroups }) => targetGroups.map(keyOf));
  const balancer = balancers.find(({ listeners }) =>
    listeners.some((listener) => targets.includes(listener.targets?.key ?? '')),
  );
  const count = (bound: 'machinesMin' | 'machinesMax') =>
    scalingGroups.reduce((sum, scalingGroup) => sum + scalingGroup[bound], 0);
  const minInstances = count('machinesMin');
  const maxInstances = count('machinesMax');
  const kind = balancer?.isPublic === true ? 'public load balancer' : 'internal load balancer';
  const subnets = scalingGroups.flatMap((scalingGroup) => scalingGroup.subnets);
  return {
    name,
    lines: [
      `${kind}, ${minInstances === maxInstances ? minInstances : `${minInstances} to ${maxInstances}`} instances`,
    ],
    zones: zonesOf(subnets),
    isClosed: isClosed(subnets),
  };
}

function zonesOf(subnets: readonly Subnet[]): Component['zones'] {
  return [...new Set(subnets.map(({ zone }) => zone))].sort().map((zone) => ({ zone, things: [] }));
}

function isClosed(subnets: readonly Subnet[]): boolean {
  return subnets.length > 0 && subnets.every((subnet) => internetAccessOf(subnet) === 'none');
}

/** Lists the flows between components. Flows within one, such as from a load balancer to its targets, are omitted. */
function arrowsOf({ flows }: Topology): readonly Arrow[] {
  const connections = flows.flatMap((flow) => {
    const { from, to, fromPort } = flow;
    const source = findComponentName(endpointName(from));
    const destination = findComponentName(endpointName(to));
    if (typeof to === 'string' || destination === undefined || (from !== INTERNET && source === undefined)) return [];
    const toRegion = to.stack.region;
    const fromRegion = typeof from === 'string' ? toRegion : from.stack.region;
    if (source === destination && fromRegion === toRegion) return [];
    return [{ fromRegion, from: source ?? (INTERNET as typeof INTERNET), toRegion, to: destination, port: fromPort }];
  });
  const byEndpoints = Map.groupBy(connections, ({ fromRegion, from, toRegion, to }) =>
    [fromRegion, from, toRegion, to].join(),
  );
  return [...byEndpoints.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const { fromRegion, from, toRegion, to } = first;
    const ports = [...new Set(group.map(({ port }) => port))].sort((left, right) => left - right);
    return [{ fromRegion, from, toRegion, to, ports }];
  });
}

function findComponentName(name: string): ComponentName | undefined {
  const party = partyOf(name);
  return COMPONENTS.find((part) => part === party);
}
