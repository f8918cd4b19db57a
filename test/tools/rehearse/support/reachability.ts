/**
 * Static reachability analysis on the rehearsal's network model. It checks DNS, listeners, routes and security groups.
 */

import { MYSQL_PORT } from '../../../../lib/model/ports.ts';
import { covers, prefixLength } from '../../../../regions/cidr.ts';
import { readAuroraClusters } from '../../../../tools/rehearse/aurora/declared.ts';
import { type DnsConfig, readDnsConfig } from '../../../../tools/rehearse/dns/declared.ts';
import { type RoutingState, resolveQuery } from '../../../../tools/rehearse/dns/resolver.ts';
import { type LoadBalancer, readLoadBalancers } from '../../../../tools/rehearse/load-balancers/declared.ts';
import { awsAddresses, getAssignedAddress } from '../../../../tools/rehearse/network/aws-addresses.ts';
import { type Peer, type RegionNetwork, readRegionNetworks } from '../../../../tools/rehearse/network/declared.ts';
import { openSearchInterface } from '../../../../tools/rehearse/opensearch/declared.ts';
import { INTERNET, publicAddressOf } from '../../../../tools/rehearse/types.ts';
import type { ResourceRegistry } from '../../../../tools/trial/resource-registry.ts';
import { type CalledEndpoint, type Caller, endpointsCalled, readCallers, type SourceInterface } from './callers.ts';

/** An address and port that accept connections. */
interface Listener {
  readonly address: string;
  readonly port: number;
  readonly groupIds: readonly string[];
}

export interface Environment {
  readonly networks: readonly RegionNetwork[];
  readonly names: DnsConfig;
  readonly balancers: readonly LoadBalancer[];
  readonly callers: readonly Caller[];
  readonly listeners: readonly Listener[];
}

const HTTPS_PORT = 443;
const ALL_HEALTHY: RoutingState = {
  nearestRegion: '',
  isHealthy: () => true,
  hasHealthyTargets: () => true,
  lostPlaces: new Set(),
};

/** Parses a deployed environment with the rehearsal's own readers, and propagates their errors. */
export function readEnvironment(registry: ResourceRegistry): Environment {
  const networks = readRegionNetworks(registry);
  const balancers = readLoadBalancers(registry);
  const callers = readCallers(registry);
  const addresses = awsAddresses(registry);
  return {
    networks,
    names: readDnsConfig(registry),
    balancers,
    callers,
    listeners: [
      ...balancers.flatMap(({ links, listeners }) =>
        links.flatMap(({ address, isPublic, securityGroupIds: groupIds }) =>
          listeners.map(({ port }) => ({ address: isPublic ? publicAddressOf(address) : address, port, groupIds })),
        ),
      ),
      ...networks.flatMap(({ endpoints }) =>
        endpoints.flatMap(({ id, subnetIds, groupIds }) =>
          subnetIds.map((subnetId) => ({
            address: getAssignedAddress(addresses, id, subnetId),
            port: HTTPS_PORT,
            groupIds,
          })),
        ),
      ),
      ...registry.ofType('AWS::OpenSearchService::Domain').map((domain) => {
        const { address, securityGroupIds: groupIds } = openSearchInterface(registry, domain);
        return { address, port: HTTPS_PORT, groupIds };
      }),
      ...readAuroraClusters(registry).flatMap(({ links }) =>
        links.map(({ address, securityGroupIds }) => ({ address, port: MYSQL_PORT, groupIds: securityGroupIds })),
      ),
      ...callers.flatMap(({ own, settings }) =>
        own === undefined
          ? []
          : ['RING_NODE_CQL_PORT', 'RING_NODE_STORAGE_PORT'].map((name) => ({ ...own, port: Number(settings[name]) })),
      ),
    ],
  };
}

/** Returns a message for each configured endpoint that its caller cannot reach. */
export function findUnreachableEndpoints(environment: Environment): readonly string[] {
  const lost = environment.callers.flatMap((caller) =>
    endpointsCalled(caller).flatMap((called) => {
      const places = [...caller.places, ...(caller.own === undefined ? [] : [caller.own])];
      const faults = places.map((place) => checkEndpoint(environment, place, called));
      // An instance with a persistent interface may use either interface. Any other instance must succeed from every
      // subnet.
      const isLost = caller.own === undefined ? faults.some(Boolean) : faults.every(Boolean);
      const fault = faults.find((one) => one !== undefined);
      return isLost ? [`${caller.name}: ${called.setting}: ${called.host}:${called.port}: ${fault}`] : [];
    }),
  );
  return [...new Set(lost)];
}

function checkEndpoint(
  environment: Environment,
  from: SourceInterface,
  { host, port }: CalledEndpoint,
): string | undefined {
  const isAddress = /^[\d.]+$/.test(host);
  const found = isAddress
    ? [host]
    : resolveQuery(environment.names, { name: host, type: 'A' }, from.region, ALL_HEALTHY)?.flatMap(
        ({ type, value }) => (type === 'A' ? value : []),
      );
  if (found === undefined || found.length === 0) return 'no such name';
  const faults = found.map((address) => checkAddress(environment, from, { address, port }));
  return faults.find((fault) => fault !== undefined);
}

function checkAddress(
  { networks, listeners }: Environment,
  from: SourceInterface,
  { address, port }: Pick<Listener, 'address' | 'port'>,
): string | undefined {
  if (address === from.address) return undefined;
  const network = networks.find(({ region }) => region === from.region);
  if (network === undefined) return 'no network';
  const listener = listeners.find((one) => one.address === address && one.port === port);
  if (listener === undefined && address !== INTERNET.aws) return `no listener at ${address}`;
  const isPrivate = networks.some(({ range }) => covers(range, address));
  const target = { address, groupIds: isPrivate ? (listener?.groupIds ?? []) : [] };
  if (!rulesAllow(network, { way: 'out', own: from, other: target, port })) return 'no egress rule';
  const fault = checkRoute(network, from, address);
  if (fault !== undefined || listener === undefined || listener.groupIds.length === 0) return fault;
  const targetNetwork = networks.find(({ groupIds }) => listener.groupIds.some((id) => groupIds.includes(id)));
  // Over the internet, the caller appears with a public address and no security group.
  const seen = isPrivate ? from : { address: publicAddressOf(from.address), groupIds: [] };
  const isLetIn =
    targetNetwork !== undefined && rulesAllow(targetNetwork, { way: 'in', own: listener, other: seen, port });
  return isLetIn ? undefined : 'no ingress rule';
}

type End = Pick<SourceInterface, 'address' | 'groupIds'>;

function rulesAllow(
  { rules }: RegionNetwork,
  { way, own, other, port }: { way: 'in' | 'out'; own: End; other: End; port: number },
): boolean {
  return rules.some(
    (rule) =>
      rule.direction === way &&
      own.groupIds.includes(rule.groupId) &&
      isPeer(rule.peer, other) &&
      (rule.protocol === '-1' || (rule.protocol === 'tcp' && rule.fromPort <= port && port <= rule.toPort)),
  );
}

function isPeer(peer: Peer, { address, groupIds }: End): boolean {
  if ('groupId' in peer) return groupIds.includes(peer.groupId);
  return 'range' in peer ? covers(peer.range, address) : address === INTERNET.aws;
}

function checkRoute(
  { range, subnets }: RegionNetwork,
  { subnetId }: SourceInterface,
  address: string,
): string | undefined {
  if (covers(range, address)) return undefined;
  const routes = subnets.find(({ id }) => id === subnetId)?.routes ?? [];
  const [route] = routes
    .filter(({ destination }) => covers(destination, address))
    .toSorted((one, other) => prefixLength(other.destination) - prefixLength(one.destination));
  return route === undefined ? 'no route' : undefined;
}

/** Returns a message for each load balancer target that is not listening or is blocked by security groups. */
export function findUnreachableTargets(
  { networks, balancers, callers }: Environment,
  registry: ResourceRegistry,
): readonly string[] {
  return callers.flatMap(({ name, region, places, role, settings, targetGroupArns }) =>
    targetGroupArns.flatMap((arn) => {
      const group = registry.byPhysicalId(arn, region)?.declared;
      const port = Number(group?.['Port']);
      const balancer = balancers.find(({ groups }) => groups.some((one) => one.arn === arn));
      const network = networks.find((one) => one.region === region);
      if (balancer === undefined || network === undefined) return [`${name}: ${arn} belongs to no load balancer`];
      // An instance may be idle if its release predates its role.
      const listens =
        role === undefined ||
        Object.entries(settings).some(([key, value]) => /_PORT$/.test(key) && Number(value) === port);
      const checked = group?.['HealthCheckPort'];
      const ports = [port, ...(checked === undefined || checked === 'traffic-port' ? [] : [Number(checked)])];
      const isOpen = ports.every((one) =>
        places.every((place) =>
          balancer.links.every(({ address, securityGroupIds: groupIds }) => {
            const from = { address, groupIds };
            return (
              rulesAllow(network, { way: 'out', own: from, other: place, port: one }) &&
              rulesAllow(network, { way: 'in', own: place, other: from, port: one })
            );
          }),
        ),
      );
      return [
        ...(listens ? [] : [`${name}: nothing listens at ${port}, where ${balancer.name} sends requests`]),
        ...(isOpen ? [] : [`${name}: ${balancer.name} may not reach it at ${ports.join(' and ')}`]),
      ];
    }),
  );
}
