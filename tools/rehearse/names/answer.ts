/** Resolves DNS queries as Route 53 would, for a client in a VPC or on the internet. */

import { covers } from '../../topology/cidr.ts';
import type { Balancer } from '../balancers/declared.ts';
import { PUBLIC_AUTHORITY_NAMES } from '../public-authority.ts';
import { INTERNET, publicAddressOf } from '../world.ts';
import { type DeclaredNames, type NameRecord, plainName } from './declared.ts';

export interface Question {
  readonly name: string;
  readonly type: string;
}

export interface Answer {
  readonly name: string;
  readonly type: string;
  readonly seconds: number;
  /** The record data in Route 53 syntax. */
  readonly value: string;
}

/** Routing state that changes between deployments. */
export interface Circumstances {
  /** The region with the lowest latency for internet clients. */
  readonly nearestRegion: string;
  isWell(checkId: string): boolean;
  hasHealthyTargets(balancer: Balancer): boolean;
  /** Regions and zones that are down, such as `us-east-1a`. */
  readonly lostPlaces: ReadonlySet<string>;
}

/** A longer CNAME chain is treated as a configuration error. */
const ALIASES_MAX = 8;
const AWS_SECONDS = 60;

/**
 * @param region the region of the client's VPC, or undefined for an internet client.
 * @returns undefined if the name does not exist (NXDOMAIN), or an empty array if it has no record of this type.
 */
export function answer(
  names: DeclaredNames,
  question: Question,
  region: string | undefined,
  now: Circumstances,
  depth = 0,
): readonly Answer[] | undefined {
  if (depth > ALIASES_MAX) return undefined;
  const { name, type } = question;
  const own = othersNames(names, name, region, now);
  if (own !== undefined) {
    return type === 'A' ? own.map((value) => ({ name, type, seconds: AWS_SECONDS, value })) : [];
  }
  const records = recordsSeen(names, name, region);
  const named = records.filter((record) => record.name === name);
  if (named.length === 0) return records.some((record) => record.name.endsWith(`.${name}`)) ? [] : undefined;
  const other = named.find((record) => record.type === 'CNAME');
  if (other !== undefined && type !== 'CNAME') {
    const [value = ''] = other.values;
    const target = { name: plainName(value), type };
    const link = { name, type: 'CNAME', seconds: other.seconds, value };
    return [link, ...(answer(names, target, region, now, depth + 1) ?? [])];
  }
  const chosen = choose(
    names,
    named.filter((record) => record.type === type),
    region ?? now.nearestRegion,
    now,
  );
  return chosen.flatMap(({ alias, seconds, values }) => {
    const found = alias === undefined ? values : (othersNames(names, alias.name, region, now) ?? []);
    return found.map((value) => ({ name, type, seconds, value }));
  });
}

/**
 * Returns the records of the most specific private zone that covers the name in this VPC, or else the public records.
 */
function recordsSeen(names: DeclaredNames, name: string, region: string | undefined): readonly NameRecord[] {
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
function choose(
  names: DeclaredNames,
  records: readonly NameRecord[],
  nearest: string,
  now: Circumstances,
): readonly NameRecord[] {
  if (records.every(({ region }) => region === undefined)) return records;
  const isWell = ({ checkId, alias }: NameRecord) => {
    const balancer = names.balancers.find(({ dnsName }) => dnsName.toLowerCase() === alias?.name);
    const hasTargets = !alias?.needsTargets || balancer === undefined || now.hasHealthyTargets(balancer);
    return hasTargets && (checkId === undefined || now.isWell(checkId));
  };
  const well = records.filter(isWell);
  const candidates = well.length > 0 ? well : records;
  const first = candidates.find(({ region }) => region === nearest) ?? candidates[0];
  return first === undefined ? [] : [first];
}

/** Resolves names outside our zones: the public CA, AWS APIs, load balancers, OpenSearch domains and instances. */
function othersNames(
  names: DeclaredNames,
  name: string,
  region: string | undefined,
  now: Circumstances,
): readonly string[] | undefined {
  if (PUBLIC_AUTHORITY_NAMES.includes(name)) return [INTERNET.authority];
  const balancer = names.balancers.find(({ dnsName }) => dnsName.toLowerCase() === name);
  if (balancer !== undefined) return balancerAddresses(names, balancer, now);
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
function balancerAddresses(names: DeclaredNames, { links, region }: Balancer, now: Circumstances): readonly string[] {
  const zones = names.networks.find((one) => one.region === region)?.zones ?? [];
  const isThere = (address: string) =>
    !zones.some(({ range, zone }) => now.lostPlaces.has(zone) && covers(range, address));
  const there = links.filter(({ address }) => isThere(address));
  return (there.length > 0 ? there : links).map(({ address, isPublic }) =>
    isPublic ? publicAddressOf(address) : address,
  );
}
