/** Builds the graph for the topology diagram: regions, their components, and the connections between them. */

import { keyOf, resourcesOf } from '../../cli/assembly.ts';
import { readCassandraNodes } from '../../cli/topology/cassandra.ts';
import { endName, INTERNET } from '../../cli/topology/flows.ts';
import type { Instances } from '../../cli/topology/instances.ts';
import type { Topology } from '../../cli/topology/model.ts';
import { internetAccessOf, type Subnet } from '../../cli/topology/network.ts';
import { type Party, partyOf } from '../../cli/topology/parties.ts';

/**
 * The services that the diagram shows, in addition to Cassandra and OpenSearch. Other resources, such as VPC endpoints,
 * are omitted.
 */
const CLUSTERS = ['webhead', 'keysigner', 'dbwriter', 'tokenserver', 'log routers'] as const satisfies readonly Party[];
const PARTS = [...CLUSTERS, 'Cassandra', 'OpenSearch'] as const satisfies readonly Party[];

type PartName = (typeof PARTS)[number];

/** A component in one region: a service, the Cassandra nodes or the OpenSearch domain. */
export interface Part {
  readonly name: PartName;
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
  readonly parts: readonly Part[];
}

export interface Arrow {
  readonly fromRegion: string;
  readonly from: PartName | typeof INTERNET;
  readonly toRegion: string;
  readonly to: PartName;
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
      parts: partsOf(topology, stack.region),
    })),
    arrows: arrowsOf(topology),
  };
}

function partsOf(topology: Topology, region: string): readonly Part[] {
  const clusters = CLUSTERS.flatMap((name) => {
    const own = topology.machines.filter(({ role, stack }) => partyOf(role) === name && stack.region === region);
    return own.length === 0 ? [] : [clusterPart(name, own, topology)];
  });
  const ring = readCassandraNodes(topology).filter(({ dataCentre }) => dataCentre === region);
  const search = resourcesOf(topology.stacks, 'AWS::OpenSearchService::Domain').filter(
    ({ stack }) => stack.region === region,
  );
  const searchGroup = topology.groups.find(
    (group) => partyOf(group.name) === 'OpenSearch' && group.stack.region === region,
  );
  return [
    ...clusters,
    ...(ring.length === 0
      ? []
      : [
          {
            name: 'Cassandra' as const,
            lines: [
              ring.every(({ holdsClaimsOnly }) => holdsClaimsOnly)
                ? 'witness: claims only'
                : 'each node has a permanent volume and IP address',
            ],
            zones: ring.map(({ zone, name, address }) => ({ zone, things: [name, address] })),
            isClosed: isClosed(ring.flatMap(({ group }) => group.subnets)),
          },
        ]),
    ...search.map(() => ({
      name: 'OpenSearch' as const,
      lines: ['with Dashboards, in this region only'],
      zones: zonesOf(searchGroup?.subnets ?? []),
      isClosed: isClosed(searchGroup?.subnets ?? []),
    })),
  ];
}

function clusterPart(name: PartName, machines: readonly Instances[], { balancers }: Topology): Part {
  const targets = machines.flatMap(({ targetGroups }) => targetGroups.map(keyOf));
  const balancer = balancers.find(({ listeners }) => listeners.some((one) => targets.includes(one.targets?.key ?? '')));
  const count = (bound: 'machinesMin' | 'machinesMax') => machines.reduce((sum, machine) => sum + machine[bound], 0);
  const [least, most] = [count('machinesMin'), count('machinesMax')];
  const kind = balancer?.isPublic === true ? 'public load balancer' : 'internal load balancer';
  const subnets = machines.flatMap((machine) => machine.subnets);
  return {
    name,
    lines: [`${kind}, ${least === most ? least : `${least} to ${most}`} instances`],
    zones: zonesOf(subnets),
    isClosed: isClosed(subnets),
  };
}

function zonesOf(subnets: readonly Subnet[]): Part['zones'] {
  return [...new Set(subnets.map(({ zone }) => zone))].sort().map((zone) => ({ zone, things: [] }));
}

function isClosed(subnets: readonly Subnet[]): boolean {
  return subnets.length > 0 && subnets.every((subnet) => internetAccessOf(subnet) === 'none');
}

/** Lists the flows between components. Flows within one, such as from a load balancer to its targets, are omitted. */
function arrowsOf({ flows }: Topology): readonly Arrow[] {
  const between = flows.flatMap((flow) => {
    const { from, to, fromPort } = flow;
    const [source, destination] = [partOf(endName(from)), partOf(endName(to))];
    if (typeof to === 'string' || destination === undefined || (from !== INTERNET && source === undefined)) return [];
    const toRegion = to.stack.region;
    const fromRegion = typeof from === 'string' ? toRegion : from.stack.region;
    if (source === destination && fromRegion === toRegion) return [];
    return [{ fromRegion, from: source ?? (INTERNET as typeof INTERNET), toRegion, to: destination, port: fromPort }];
  });
  const alike = Map.groupBy(between, ({ fromRegion, from, toRegion, to }) => [fromRegion, from, toRegion, to].join());
  return [...alike.values()].flatMap((own) => {
    const [first] = own;
    if (first === undefined) return [];
    const { fromRegion, from, toRegion, to } = first;
    const ports = [...new Set(own.map(({ port }) => port))].sort((left, right) => left - right);
    return [{ fromRegion, from, toRegion, to, ports }];
  });
}

function partOf(name: string): PartName | undefined {
  const party = partyOf(name);
  return PARTS.find((part) => part === party);
}
