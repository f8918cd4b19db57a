/**
 * Resolves DNS queries in a rehearsal (the local emulation of AWS) as Route 53 would, for a client in a VPC or on the
 * internet.
 */

import { covers } from '../../../cli/topology/cidr.ts';
import { ACME_HOST_NAMES } from '../acme-ca.ts';
import type { LoadBalancer } from '../load-balancers/declared.ts';
import { INTERNET, publicAddressOf } from '../world.ts';
import { type DnsConfig, type DnsRecord, normalizeDnsName } from './declared.ts';

export interface DnsQuery {
  readonly name: string;
  readonly type: string;
}

export interface ResolvedRecord {
  readonly name: string;
  readonly type: string;
  /** The TTL. */
  readonly seconds: number;
  /** The record data in Route 53 syntax. */
  readonly value: string;
}

/** Routing inputs that change at run time, without a deployment. */
export interface RoutingState {
  /** The region with the lowest latency for internet clients. */
  readonly nearestRegion: string;
  isHealthy(checkId: string): boolean;
  hasHealthyTargets(balancer: LoadBalancer): boolean;
  /** Regions and zones that are down, such as `us-east-1a`. */
  readonly lostPlaces: ReadonlySet<string>;
}

/** The maximum length of a CNAME chain. A longer chain is treated as a configuration error. */
const ALIASES_MAX = 8;
const AWS_TTL_SECONDS = 60;

/**
 * @param region the region of the client's VPC, or undefined for an internet client.
 * @returns undefined if the name does not exist (NXDOMAIN), or an empty array if it has no record of this type.
 */
export function resolveQuery(
  names: DnsConfig,
  query: DnsQuery,
  region: string | undefined,
  state: RoutingState,
  depth = 0,
): readonly ResolvedRecord[] | undefined {
  if (depth > ALIASES_MAX) return undefined;
  const { name, type } = query;
  const external = resolveExternalName(names, name, region, state);
  if (external !== undefined) {
    return type === 'A' ? external.map((value) => ({ name, type, seconds: AWS_TTL_SECONDS, value })) : [];
  }
  const records = visibleRecords(names, name, region);
  const named = records.filter((record) => record.name === name);
  // A name without records still exists if one of its subdomains has records.
  if (named.length === 0) return records.some((record) => record.name.endsWith(`.${name}`)) ? [] : undefined;
  const other = named.find((record) => record.type === 'CNAME');
  if (other !== undefined && type !== 'CNAME') {
    const [value = ''] = other.values;
    const target = { name: normalizeDnsName(value), type };
    const link = { name, type: 'CNAME', seconds: other.seconds, value };
    return [link, ...(resolveQuery(names, target, region, state, depth + 1) ?? [])];
  }
  const chosen = applyLatencyRouting(
    names,
    named.filter((record) => record.type === type),
    region ?? state.nearestRegion,
    state,
  );
  return chosen.flatMap(({ alias, seconds, values }) => {
    const found = alias === undefined ? values : (resolveExternalName(names, alias.name, region, state) ?? []);
    return found.map((value) => ({ name, type, seconds, value }));
  });
}

/**
 * Returns the records of the most specific private zone that covers the name in this VPC, or else the public records.
 */
function visibleRecords(names: DnsConfig, name: string, region: string | undefined): readonly DnsRecord[] {
  const [zone] = names.privateZones
    .filter((one) => region !== undefined && one.regions.includes(region))
    .filter((one) => name === one.name || name.endsWith(`.${one.name}`))
    .sort((one, other) => other.name.length - one.name.length);
  if (zone !== undefined) return names.records.filter(({ zoneId }) => zoneId === zone.id);
  const isPrivate = new Set(names.privateZones.map(({ id }) => id));
  return names.records.filter(({ zoneId }) => !isPrivate.has(zoneId));
}

/**
 * Applies latency routing by picking the nearest healthy region. If none is healthy, Route 53 treats all as healthy.
 */
function applyLatencyRouting(
  names: DnsConfig,
  records: readonly DnsRecord[],
  nearest: string,
  state: RoutingState,
): readonly DnsRecord[] {
  if (records.every(({ region }) => region === undefined)) return records;
  const isWell = ({ checkId, alias }: DnsRecord) => {
    const balancer = names.balancers.find(({ dnsName }) => dnsName.toLowerCase() === alias?.name);
    const hasTargets = !alias?.needsTargets || balancer === undefined || state.hasHealthyTargets(balancer);
    return hasTargets && (checkId === undefined || state.isHealthy(checkId));
  };
  const healthy = records.filter(isWell);
  const candidates = healthy.length > 0 ? healthy : records;
  const first = candidates.find(({ region }) => region === nearest) ?? candidates[0];
  return first === undefined ? [] : [first];
}

/** Resolves names outside our zones: the public CA, AWS APIs, load balancers, OpenSearch domains and instances. */
function resolveExternalName(
  names: DnsConfig,
  name: string,
  region: string | undefined,
  state: RoutingState,
): readonly string[] | undefined {
  if (ACME_HOST_NAMES.includes(name)) return [INTERNET.authority];
  const balancer = names.balancers.find(({ dnsName }) => dnsName.toLowerCase() === name);
  if (balancer !== undefined) return balancerAddresses(names, balancer, state);
  const domain = names.domains.find((one) => one.name === name);
  if (domain !== undefined) return [domain.address];
  const endpoint = names.endpoints.find((one) => one.region === region && one.name === name);
  if (endpoint !== undefined) return endpoint.addresses;
  const [, ...octets] = /^ip-(\d+)-(\d+)-(\d+)-(\d+)\.(?:ec2|[a-z0-9-]+\.compute)\.internal$/.exec(name) ?? [];
  if (octets.length > 0 && region !== undefined) return [octets.join('.')];
  // The name of a deleted load balancer or domain does not resolve, but AWS API names always do.
  return name.endsWith('.amazonaws.com') && !/\.(elb|es)\.amazonaws\.com$/.test(name) ? [INTERNET.aws] : undefined;
}

/** AWS removes a failed zone's address from a load balancer's DNS name, unless no address would remain. */
function balancerAddresses(names: DnsConfig, { links, region }: LoadBalancer, state: RoutingState): readonly string[] {
  const zones = names.networks.find((one) => one.region === region)?.zones ?? [];
  const isAvailable = (address: string) =>
    !zones.some(({ range, zone }) => state.lostPlaces.has(zone) && covers(range, address));
  const available = links.filter(({ address }) => isAvailable(address));
  return (available.length > 0 ? available : links).map(({ address, isPublic }) =>
    isPublic ? publicAddressOf(address) : address,
  );
}
