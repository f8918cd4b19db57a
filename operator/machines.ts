/** Reads an environment's Auto Scaling groups and launch templates from its CloudFormation templates. */

import { ELASTIC_ADDRESS_TAG, MACHINE_TAG } from '../lib/names.ts';
import {
  type AssembledStack,
  items,
  members,
  type Properties,
  type Resource,
  referredId,
  resourcesOf,
  type StackResource,
  tagOf,
} from './assembly.ts';

export interface MachineGroup extends StackResource {
  readonly launch: StackResource;
  /** The launch template's data. */
  readonly launchData: Properties;
  /** The instances' role tag, for example `webhead`. */
  readonly role: string;
  readonly instanceType: string;
  readonly machinesMin: number;
  readonly machinesMax: number;
  /** Sizes of the volumes that are deleted with each instance, in GiB. */
  readonly diskGiB: readonly number[];
  /** Whether detailed monitoring is enabled. */
  readonly monitored: boolean;
  /** Whether each instance keeps its auto-assigned public IP, rather than replacing it with an Elastic IP. */
  readonly publicAddress: boolean;
  /** An AMI id or `resolve:ssm:NAME`. Undefined if the value is an intrinsic function. */
  readonly imageId: string | undefined;
}

const GROUP = 'AWS::AutoScaling::AutoScalingGroup';
const LAUNCH_TEMPLATE = 'AWS::EC2::LaunchTemplate';
/** Roles whose groups are deployed empty and run permanently once an operator starts them. */
const RAISED_ROLES: readonly string[] = ['ring-node'];
/** The AMI's root volume size, used if the launch template sets none. */
const IMAGE_DISK_GIB = 8;

/** @throws Error if a group's launch template is in another stack, or has no literal instance type or role tag. */
export function machineGroups(stacks: readonly AssembledStack[]): readonly MachineGroup[] {
  return resourcesOf(stacks, GROUP).map((place) => {
    const { stack, id, resource } = place;
    const { LaunchTemplate: launch, MinSize: min, MaxSize: max } = resource.Properties ?? {};
    const launchId = referredId(members(launch)['LaunchTemplateId']) ?? '';
    const template = stack.template.Resources[launchId];
    const launchData = members(template?.Properties?.['LaunchTemplateData']);
    const { InstanceType: instanceType } = launchData;
    if (template?.Type !== LAUNCH_TEMPLATE || typeof instanceType !== 'string') {
      throw new Error(`${stack.name}: ${id} has no launch template with a literal instance type in its stack`);
    }
    const tags = machineTags(launchData);
    const role = tagOf(tags, 'picl-idp:role');
    if (role === undefined)
      throw new Error(`${stack.name}: the launch template of ${id} has no role tag for its instances`);
    return {
      ...place,
      launch: { stack, id: launchId, resource: template },
      launchData,
      role,
      instanceType,
      machinesMin: Number(min),
      machinesMax: Number(max),
      publicAddress: hasPublicAddress(launchData) && !takesElasticAddress(stack, tagOf(tags, MACHINE_TAG)),
      ...settingsOf(launchData),
    };
  });
}

/** Returns the group's steady-state instance count. */
export function machinesRunning({ role, machinesMin, machinesMax }: MachineGroup): number {
  return RAISED_ROLES.includes(role) ? machinesMax : machinesMin;
}

function hasPublicAddress(data: Properties): boolean {
  const interfaces = items(data['NetworkInterfaces']).map(members);
  return interfaces.some((one) => one['AssociatePublicIpAddress'] === true);
}

function takesElasticAddress(stack: AssembledStack, machine: string | undefined): boolean {
  const addresses = resourcesOf([stack], 'AWS::EC2::EIP');
  return machine !== undefined && addresses.some(({ resource }) => tagOf(resource, ELASTIC_ADDRESS_TAG) === machine);
}

/** Returns the launch template's instance tags in the shape that `tagOf` accepts. */
function machineTags(data: Properties): Pick<Resource, 'Properties'> {
  const ofMachines = items(data['TagSpecifications'])
    .map(members)
    .find((one) => one['ResourceType'] === 'instance');
  return { Properties: ofMachines ?? {} };
}

function settingsOf(data: Properties): Pick<MachineGroup, 'diskGiB' | 'monitored' | 'imageId'> {
  const disks = items(data['BlockDeviceMappings']).map((mapping) => members(members(mapping)['Ebs'])['VolumeSize']);
  const imageId = data['ImageId'];
  return {
    diskGiB: disks.length === 0 ? [IMAGE_DISK_GIB] : disks.map((gib) => Number(gib ?? IMAGE_DISK_GIB)),
    monitored: members(data['Monitoring'])['Enabled'] === true,
    imageId: typeof imageId === 'string' ? imageId : undefined,
  };
}
