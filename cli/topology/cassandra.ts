/**
 * Reads the Cassandra cluster's layout from the EC2 user data in the CloudFormation templates. In setting and role
 * names, `ring` means Cassandra.
 */

import { asArray, keyOf, resourcesOf, type StackResource, tagOf } from '../assembly.ts';
import type { Instances } from './instances.ts';
import type { Topology } from './model.ts';
import type { SecurityGroup } from './security-groups.ts';

export interface RingNode {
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
  readonly machines: Instances;
  /** The Availability Zones of the node's network interface and volume. */
  readonly interfaceZone: string;
  readonly volumeZone: string;
  readonly group: SecurityGroup;
}

/** @throws RangeError unless each node has exactly one network interface and one volume. */
export function readCassandraNodes({ stacks, machines, networks, groups, values }: Topology): readonly RingNode[] {
  return machines
    .filter(({ role }) => role === 'ring-node')
    .map((machine) => {
      const { 'ring-node': settings = {}, attach = {} } = machine.userData.files;
      const findTagged = (type: string, tag: string | undefined) =>
        taggedResource(resourcesOf(stacks, type), tag, settings['RING_NODE_NAME']);
      const ownInterface = findTagged('AWS::EC2::NetworkInterface', settings['RING_NODE_INTERFACE_TAG']);
      const volume = findTagged('AWS::EC2::Volume', attach['ATTACH_VOLUME_TAG']);
      const {
        SubnetId: subnetId,
        GroupSet: groupSet,
        PrivateIpAddress: address,
      } = ownInterface.resource.Properties ?? {};
      const groupTarget = values.target(asArray(groupSet)[0], ownInterface.stack);
      const group = groups.find(({ key }) => groupTarget !== undefined && key === keyOf(groupTarget));
      if (group === undefined) throw new RangeError(`${keyOf(ownInterface)} has no security group from these stacks`);
      return {
        name: settings['RING_NODE_NAME'] ?? '',
        address: String(address),
        dataCentre: settings['RING_NODE_DATA_CENTRE'] ?? '',
        rack: settings['RING_NODE_RACK'] ?? '',
        zone: [...new Set(machine.subnets.map(({ zone }) => zone))].join(','),
        seeds: (settings['RING_NODE_SEEDS'] ?? '').split(','),
        replicationFactor: Number(settings['RING_NODE_REPLICATION_FACTOR']),
        holdsClaimsOnly: settings['RING_NODE_HOLDS'] === 'claims',
        machines: machine,
        interfaceZone: networks.subnet(subnetId, ownInterface.stack).zone,
        volumeZone: String(volume.resource.Properties?.['AvailabilityZone']),
        group,
      };
    });
}

/** @param tag the `key=value` tag by which the instance finds the resource. */
function taggedResource(resources: readonly StackResource[], tag = '', node = ''): StackResource {
  const at = tag.indexOf('=');
  const found = resources.filter(({ resource }) => tagOf(resource, tag.slice(0, at)) === tag.slice(at + 1));
  const [first, second] = found;
  if (first === undefined || second !== undefined) {
    throw new RangeError(`${node}: expected one resource tagged ${tag}, found ${found.length}`);
  }
  return first;
}
