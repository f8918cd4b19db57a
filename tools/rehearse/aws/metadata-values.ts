/** Builds the values that the instance metadata service returns in a rehearsal (the local emulation of AWS). */

import type { ResourceRegistry } from '../../trial/resource-registry.ts';
import { type Link, type Machine, publicAddressOfLink } from '../world.ts';
import { credentialsOf, formatTimestamp } from './credentials.ts';
import { zonesOf } from './zones.ts';

export interface MetadataContext {
  readonly account: string;
  readonly registry: ResourceRegistry;
  /** ms since the epoch */
  readonly now: number;
}

/** Maps Node architecture names to EC2 names. */
const ARCHITECTURES: Readonly<Record<string, string>> = { x64: 'x86_64', arm64: 'arm64' };

/** Returns values by path, such as `meta-data/placement/region`. Directories exist only as path prefixes. */
export function metadataValues(machine: Machine, context: MetadataContext): ReadonlyMap<string, string> {
  const { instanceId, region, zone, userData, links } = machine;
  const [first] = links;
  const local = hostName(first, region);
  const values: Readonly<Record<string, string | undefined>> = {
    'dynamic/instance-identity/document': identityDocument(machine, context),
    'meta-data/hostname': local,
    'meta-data/instance-id': instanceId,
    'meta-data/local-hostname': local,
    'meta-data/local-ipv4': first?.address,
    'meta-data/mac': first?.macAddress,
    'meta-data/placement/availability-zone': zone,
    'meta-data/placement/availability-zone-id': zonesOf(context.account, region).find(({ name }) => name === zone)?.id,
    'meta-data/placement/region': region,
    'meta-data/public-ipv4': first?.isPublic === true ? publicAddressOfLink(first) : undefined,
    'meta-data/services/domain': 'amazonaws.com',
    'meta-data/services/partition': 'aws',
    'user-data': userData === '' ? undefined : userData,
    ...roleValues(machine, context),
  };
  const all = [...Object.entries(values), ...links.flatMap((link, index) => linkValues(link, index, context))];
  return new Map(all.filter((entry): entry is [string, string] => entry[1] !== undefined));
}

function hostName(link: Link | undefined, region: string): string | undefined {
  const domain = region === 'us-east-1' ? 'ec2.internal' : `${region}.compute.internal`;
  return link && `ip-${link.address.replaceAll('.', '-')}.${domain}`;
}

function identityDocument({ instanceId, region, zone, links }: Machine, { account }: MetadataContext): string {
  const document = {
    accountId: account,
    architecture: ARCHITECTURES[process.arch],
    availabilityZone: zone,
    instanceId,
    privateIp: links[0]?.address,
    region,
    version: '2017-09-30',
  };
  return JSON.stringify(document, undefined, 2);
}

function roleValues(machine: Machine, { account, now }: MetadataContext): Readonly<Record<string, string>> {
  const { roleName } = machine;
  if (roleName === '') return {};
  const about = { Code: 'Success', LastUpdated: formatTimestamp(now) };
  const credentials = { ...about, Type: 'AWS-HMAC', ...credentialsOf(machine, now) };
  const profile = { ...about, InstanceProfileArn: `arn:aws:iam::${account}:instance-profile/${roleName}` };
  return {
    'meta-data/iam/info': JSON.stringify(profile, undefined, 2),
    [`meta-data/iam/security-credentials/${roleName}`]: JSON.stringify(credentials, undefined, 2),
  };
}

function linkValues(
  link: Link,
  index: number,
  { account, registry }: MetadataContext,
): readonly (readonly [string, string | undefined])[] {
  const { region, subnetId, address, macAddress, securityGroupIds, isPublic } = link;
  const subnet = registry.byPhysicalId(subnetId, region)?.declared;
  const vpcId = subnet?.['VpcId'];
  const network = typeof vpcId === 'string' ? registry.byPhysicalId(vpcId, region)?.declared : undefined;
  const values = {
    'device-number': String(index),
    'local-ipv4s': address,
    mac: macAddress,
    'owner-id': account,
    'public-ipv4s': isPublic ? publicAddressOfLink(link) : undefined,
    'security-group-ids': securityGroupIds.join('\n'),
    'subnet-id': subnetId,
    'subnet-ipv4-cidr-block': textOf(subnet?.['CidrBlock']),
    'vpc-id': textOf(vpcId),
    'vpc-ipv4-cidr-block': textOf(network?.['CidrBlock']),
  };
  return Object.entries(values).map(([name, value]) => [
    `meta-data/network/interfaces/macs/${macAddress}/${name}`,
    value,
  ]);
}

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

/**
 * Returns a value or a directory listing (one name per line, subdirectories with a trailing slash). Returns undefined
 * for an unknown path.
 */
export function readPath(values: ReadonlyMap<string, string>, path: string): string | undefined {
  const own = values.get(path);
  if (own !== undefined) return own;
  const folder = path === '' || path.endsWith('/') ? path : `${path}/`;
  const names = [...values.keys()]
    .filter((one) => one.startsWith(folder))
    .map((one) => one.slice(folder.length).replace(/\/.*/s, '/'));
  return names.length === 0 ? undefined : [...new Set(names)].join('\n');
}
