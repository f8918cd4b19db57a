/** Attaches the network interface (ENI) that has the Cassandra node's address. */

import {
  AttachNetworkInterfaceCommand,
  DescribeNetworkInterfacesCommand,
  type NetworkInterface,
} from '@aws-sdk/client-ec2';
import { AttachError } from '../../../host/boot/attach-error.ts';
import type { Attachable, AttachableKind } from '../../../host/boot/attachable.ts';
import { type AttachTarget, attachWhenFree, callEc2, type Ec2Deps, tagFilter } from '../../../host/boot/ec2.ts';
import type { PollOptions } from '../../../platform/concurrency/waiting.ts';

const INTERFACE: AttachableKind = {
  name: 'network interface',
  idName: 'interfaceId',
  attachAction: 'AttachNetworkInterface',
  notFound: 'INTERFACE_NOT_FOUND',
  ambiguous: 'INTERFACE_AMBIGUOUS',
  notAttached: 'INTERFACE_NOT_ATTACHED',
};
/** Index 0 is the primary interface, which is deleted with the instance. */
const DEVICE_INDEX = 1;

interface NodeInterface extends Attachable {
  readonly address: string | undefined;
  /** Identifies the interface in the operating system, for example 02:8f:12:5a:00:01. */
  readonly macAddress: string;
}

/**
 * Waits until the interface is free, then attaches it. Does nothing if it is already attached to this instance.
 * @param target.address the node's configured address, checked in case the wrong interface was tagged.
 * @throws AttachError INTERFACE_NOT_FOUND, INTERFACE_AMBIGUOUS, EC2_REFUSED, INTERFACE_NOT_ATTACHED (naming the
 * holder), or INTERFACE_NOT_OURS (before anything is attached).
 */
export async function attachInterface(
  deps: Ec2Deps,
  target: AttachTarget & { readonly address: string },
  pollOptions: PollOptions,
): Promise<NodeInterface> {
  const { ec2 } = deps;
  const describe = async () => {
    const command = new DescribeNetworkInterfacesCommand({ Filters: [tagFilter(target.tag)] });
    const { NetworkInterfaces = [] } = await callEc2('DescribeNetworkInterfaces', (requestOptions) =>
      ec2.send(command, requestOptions),
    );
    return NetworkInterfaces.map(toNodeInterface);
  };
  const check = ({ id, address }: NodeInterface) => {
    if (address === target.address) return;
    throw new AttachError('INTERFACE_NOT_OURS', `${id} has the address ${address}, expected ${target.address}`);
  };
  const attach: Parameters<typeof attachWhenFree<NodeInterface>>[1]['attach'] = ({ id }, requestOptions) => {
    const command = { NetworkInterfaceId: id, InstanceId: target.instanceId, DeviceIndex: DEVICE_INDEX };
    return ec2.send(new AttachNetworkInterfaceCommand(command), requestOptions);
  };
  return attachWhenFree(deps, { kind: INTERFACE, describe, check, attach }, target, pollOptions);
}

function toNodeInterface(eni: NetworkInterface): NodeInterface {
  const { NetworkInterfaceId = '', AvailabilityZone, Status, Attachment, PrivateIpAddress, MacAddress = '' } = eni;
  return {
    id: NetworkInterfaceId,
    zone: AvailabilityZone,
    state: Status,
    // EC2 reports only the owner if the holder is not an instance, for example a load balancer.
    attachments:
      Attachment === undefined
        ? []
        : [{ holder: Attachment.InstanceId ?? Attachment.InstanceOwnerId, state: Attachment.Status }],
    address: PrivateIpAddress,
    macAddress: MacAddress.toLowerCase(),
  };
}
