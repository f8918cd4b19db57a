/** Builds the values that the instance metadata service returns in a rehearsal (the local emulation of AWS). */

import type { ResourceRegistry } from '../../trial/resource-registry.ts';
import { type NetworkInterface, publicAddressOfLink, type RunningInstance } from '../types.ts';
import { createInstanceCredentials, formatTimestamp } from './credentials.ts';
import { configuredZones } from './zones.ts';

export interface MetadataContext {
  readonly account: string;
  readonly registry: ResourceRegistry;
  /** ms since the epoch */
  readonly now: number;
}

/** Maps Node architecture names to EC2 names. */
const ARCHITECTURES: Readonly<Record<string, string>> = { x64: 'x86_64', arm64: 'arm64' };

/** Returns values by path, such as `meta-data/placement/region`. Directories exist only as path prefixes. */
export function metadataValues(instance: RunningInstance, context: MetadataContext): ReadonlyMap<string, string> {
  const { instanceId, region, zone, userData, links } = instance;
  const [primaryInterface] = links;
  const localHostName = hostName(primaryInterface, region);
  const values: Readonly<Record<string, string | undefined>> = {
    'dynamic/instance-identity/document': identityDocument(instance, context),
    'meta-data/hostname': localHostName,
    'meta-data/instance-id': instanceId,
    'meta-data/local-hostname': localHostName,
    'meta-data/local-ipv4': primaryInterface?.address,
    'meta-data/mac': primaryInterface?.macAddress,
    'meta-data/placement/availability-zone': zone,
    'meta-data/placement/availability-zone-id': configuredZones(context.account, region).find(
      ({ name }) => name === zone,
    )?.id,
    'meta-data/placement/region': region,
    'meta-data/public-ipv4': primaryInterface?.isPublic === true ? publicAddressOfLink(primaryInterface) : undefined,
    'meta-data/services/domain': 'amazonaws.com',
    'meta-data/services/partition': 'aws',
    'user-data': userData === '' ? undefined : userData,
    ...roleValues(instance, context),
  };
  const entries = [...Object.entries(values), ...links.flatMap((link, index) => interfaceValues(link, index, context))];
  return new Map(entries.filter((entry): entry is [string, string] => entry[1] !== undefined));
}

function hostName(link: NetworkInterface | undefined, region: string): string | undefined {
  const domain = region === 'us-east-1' ? 'ec2.internal' : `${region}.compute.internal`;
  return link && `ip-${link.address.replaceAll('.', '-')}.${domain}`;
}

function identityDocument({ instanceId, region, zone, links }: RunningInstance, { account }: MetadataContext): string {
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

function roleValues(instance: RunningInstance, { account, now }: MetadataContext): Readonly<Record<string, string>> {
  const { roleName } = instance;
  if (roleName === '') return {};
  const commonFields = { Code: 'Success', LastUpdated: formatTimestamp(now) };
  const credentials = { ...commonFields, Type: 'AWS-HMAC', ...createInstanceCredentials(instance, now) };
  const profile = { ...commonFields, InstanceProfileArn: `arn:aws:iam::${account}:instance-profile/${roleName}` };
  return {
    'meta-data/iam/info': JSON.stringify(profile, undefined, 2),
    [`meta-data/iam/security-credentials/${roleName}`]: JSON.stringify(credentials, undefined, 2),
  };
}

function interfaceValues(
  link: NetworkInterface,
  index: number,
  { account, registry }: MetadataContext,
): readonly (readonly [string, string | undefined])[] {
  const { region, subnetId, address, macAddress, securityGroupIds, isPublic } = link;
  const subnet = registry.byPhysicalId(subnetId, region)?.declared;
  const vpcId = subnet?.['VpcId'];
  const vpc = typeof vpcId === 'string' ? registry.byPhysicalId(vpcId, region)?.declared : undefined;
  const values = {
    'device-number': String(index),
    'local-ipv4s': address,
    mac: macAddress,
    'owner-id': account,
    'public-ipv4s': isPublic ? publicAddressOfLink(link) : undefined,
    'security-group-ids': securityGroupIds.join('\n'),
    'subnet-id': subnetId,
    'subnet-ipv4-cidr-block': stringOrUndefined(subnet?.['CidrBlock']),
    'vpc-id': stringOrUndefined(vpcId),
    'vpc-ipv4-cidr-block': stringOrUndefined(vpc?.['CidrBlock']),
  };
  return Object.entries(values).map(([name, value]) => [
    `meta-data/network/interfaces/macs/${macAddress}/${name}`,
    value,
  ]);
}

function stringOrUndefined(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

/**
 * Returns a value or a directory listing (one name per line, subdirectories with a trailing slash). Returns undefined
 * for an unknown path.
 */
export function readPath(values: ReadonlyMap<string, string>, path: string): string | undefined {
  const value = values.get(path);
  if (value !== undefined) return value;
  const folder = path === '' || path.endsWith('/') ? path : `${path}/`;
  const names = [...values.keys()]
    .filter((key) => key.startsWith(folder))
    .map((key) => key.slice(folder.length).replace(/\/.*/s, '/'));
  return names.length === 0 ? undefined : [...new Set(names)].join('\n');
}
