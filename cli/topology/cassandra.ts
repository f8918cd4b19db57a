/**
 * Reads the Cassandra cluster's layout from the EC2 user data in the CloudFormation templates. In setting and role
 * names, `ring` means Cassandra.
 */

import { asArray, keyOf, resourcesOf, type StackResource, tagOf } from './assembly.ts';
import type { ResolvedInstanceGroup } from './instances.ts';
import type { Topology } from './model.ts';
import type { SecurityGroup } from './security-groups.ts';

export interface CassandraNodeLayout {
  readonly name: string;
  readonly address: string;
  /** The Cassandra data center, which is the region. */
  readonly dataCentre: string;
  readonly rack: string;
  /** The instance's Availability Zone, for example `us-east-1a`. */
  readonly zone: string;
  /** The seed nodes' IP addresses. */
  readonly seeds: readonly string[];
  readonly replicationFactor: number;
  /**
   * Whether the node is the witness: a tie-breaking node in a third region that stores only claims (globally unique
   * rows).
   */
  readonly holdsClaimsOnly: boolean;
  /** The node's Auto Scaling group. */
  readonly machines: ResolvedInstanceGroup;
  /** The Availability Zones of the node's network interface and volume. */
  readonly interfaceZone: string;
  readonly volumeZone: string;
  readonly group: SecurityGroup;
}

/** @throws RangeError unless each node has exactly one network interface and one volume. */
export function readCassandraNodes({
  stacks,
  machines,
  networks,
  groups,
  values,
}: Topology): readonly CassandraNodeLayout[] {
  return machines
    .filter(({ role }) => role === 'ring-node')
    .map((instanceGroup) => {
      const { 'ring-node': settings = {}, attach: attachSettings = {} } = instanceGroup.userData.files;
      const findTagged = (type: string, tag: string | undefined) =>
        taggedResource(resourcesOf(stacks, type), tag, settings['RING_NODE_NAME']);
      const networkInterface = findTagged('AWS::EC2::NetworkInterface', settings['RING_NODE_INTERFACE_TAG']);
      const volume = findTagged('AWS::EC2::Volume', attachSettings['ATTACH_VOLUME_TAG']);
      const {
        SubnetId: subnetId,
        GroupSet: groupSet,
        PrivateIpAddress: address,
      } = networkInterface.resource.Properties ?? {};
      const groupTarget = values.target(asArray(groupSet)[0], networkInterface.stack);
      const group = groups.find(({ key }) => groupTarget !== undefined && key === keyOf(groupTarget));
      if (group === undefined)
        throw new RangeError(`${keyOf(networkInterface)} has no security group from these stacks`);
      return {
        name: settings['RING_NODE_NAME'] ?? '',
        address: String(address),
        dataCentre: settings['RING_NODE_DATA_CENTRE'] ?? '',
        rack: settings['RING_NODE_RACK'] ?? '',
        zone: [...new Set(instanceGroup.subnets.map(({ zone }) => zone))].join(','),
        seeds: (settings['RING_NODE_SEEDS'] ?? '').split(','),
        replicationFactor: Number(settings['RING_NODE_REPLICATION_FACTOR']),
        holdsClaimsOnly: settings['RING_NODE_HOLDS'] === 'claims',
        machines: instanceGroup,
        interfaceZone: networks.subnet(subnetId, networkInterface.stack).zone,
        volumeZone: String(volume.resource.Properties?.['AvailabilityZone']),
        group,
      };
    });
}

/** @param tag the `key=value` tag by which the instance finds the resource. */
function taggedResource(resources: readonly StackResource[], tag = '', node = ''): StackResource {
  const separatorIndex = tag.indexOf('=');
  const matches = resources.filter(
    ({ resource }) => tagOf(resource, tag.slice(0, separatorIndex)) === tag.slice(separatorIndex + 1),
  );
  const [first, second] = matches;
  if (first === undefined || second !== undefined) {
    throw new RangeError(`${node}: expected one resource tagged ${tag}, found ${matches.length}`);
  }
  return first;
}
