/**
 * Replaces unhealthy instances and balances Auto Scaling groups across their subnets in a rehearsal (the local
 * emulation of AWS). Moto, the AWS API mock, does neither.
 */

import * as z from 'zod';
import type { EmulatedAccount, LoadBalancers, Network } from '../types.ts';
import { autoScalingGroupName, type Instance } from './instances.ts';
import { chooseLaunchSubnet, isUnhealthy } from './plan.ts';

const groupsSchema = z.object({
  AutoScalingGroups: z.array(
    z.object({
      AutoScalingGroupName: z.string(),
      HealthCheckType: z.string(),
      HealthCheckGracePeriod: z.number().default(0),
      TargetGroupARNs: z.array(z.string()).default([]),
      VPCZoneIdentifier: z.string(),
      DesiredCapacity: z.number(),
      LaunchTemplate: z.object({ LaunchTemplateId: z.string(), Version: z.string().default('$Default') }).optional(),
    }),
  ),
});

type Group = z.infer<typeof groupsSchema>['AutoScalingGroups'][number];

/**
 * Terminates an unhealthy or crashed instance. Its replacement launches in the subnet with the fewest instances, and
 * the desired capacity does not change.
 */
export async function replaceInstance(
  { moto, network }: Pick<EmulatedAccount, 'moto'> & { readonly network: Pick<Network, 'isLost'> },
  instance: Instance,
  allInstances: readonly Instance[],
): Promise<void> {
  const { id, region, tags } = instance;
  const groupName = autoScalingGroupName(tags);
  const [group] = groupName === undefined ? [] : await readGroups({ moto }, region, [groupName]);
  if (group === undefined) {
    await moto.call({ service: 'ec2', region, operation: 'TerminateInstances', parameters: { InstanceIds: [id] } });
    return;
  }
  const groupInstances = allInstances.filter(
    (candidate) => candidate.id !== id && autoScalingGroupName(candidate.tags) === groupName,
  );
  await launchInEmptiestSubnet({ moto, network }, { region, group, groupInstances }, async () => {
    const parameters = { InstanceId: id, ShouldDecrementDesiredCapacity: false };
    await moto.call({ service: 'autoscaling', region, operation: 'TerminateInstanceInAutoScalingGroup', parameters });
  });
}

/**
 * Runs `start`, which launches an instance, and directs that instance to the subnet with the fewest instances. Moto
 * always uses a group's first subnet, so the subnets are reordered temporarily.
 */
export async function launchInEmptiestSubnet(
  { moto, network }: Pick<EmulatedAccount, 'moto'> & { readonly network: Pick<Network, 'isLost'> },
  {
    region,
    group,
    groupInstances,
  }: { readonly region: string; readonly group: Group; readonly groupInstances: readonly Instance[] },
  start: () => Promise<void>,
): Promise<void> {
  const { AutoScalingGroupName, VPCZoneIdentifier } = group;
  const subnets = VPCZoneIdentifier.split(',');
  const targetSubnet = chooseLaunchSubnet(
    subnets,
    groupInstances.flatMap(({ interfaces: [primaryInterface] }) => primaryInterface?.subnetId ?? []),
    (subnetId) => network.isLost(subnetId),
  );
  const setSubnets = (identifier: string) => {
    const parameters = { AutoScalingGroupName, VPCZoneIdentifier: identifier };
    return moto.call({ service: 'autoscaling', region, operation: 'UpdateAutoScalingGroup', parameters });
  };
  await setSubnets([targetSubnet, ...subnets.filter((subnet) => subnet !== targetSubnet)].join(','));
  try {
    await start();
  } finally {
    await setSubnets(VPCZoneIdentifier);
  }
}

/**
 * Returns the instances that fail their load balancer health check after their Auto Scaling group's grace period.
 * @param bootedAt returns an instance's boot time in ms since the epoch.
 */
export async function findUnhealthyInstances(
  { moto, balancers }: Pick<EmulatedAccount, 'moto'> & { readonly balancers: LoadBalancers },
  instances: readonly Instance[],
  bootedAt: (instance: Instance) => number,
): Promise<readonly Instance[]> {
  const unhealthyTargets = balancers.health().filter(({ state }) => state === 'unhealthy');
  const arns = unhealthyTargets.map(({ targetGroupArn: arn }) => arn);
  // Filter first, so that moto is queried only for instances that some target group reports as unhealthy.
  const candidates = instances.filter((instance) => isUnhealthy(instance, arns, unhealthyTargets));
  const unhealthy: Instance[] = [];
  for (const instance of candidates) {
    const groupName = autoScalingGroupName(instance.tags);
    const [group] = groupName === undefined ? [] : await readGroups({ moto }, instance.region, [groupName]);
    if (group?.HealthCheckType !== 'ELB' || Date.now() < bootedAt(instance) + group.HealthCheckGracePeriod * 1000)
      continue;
    if (isUnhealthy(instance, group.TargetGroupARNs, unhealthyTargets)) unhealthy.push(instance);
  }
  return unhealthy;
}

export async function readGroups(
  { moto }: Pick<EmulatedAccount, 'moto'>,
  region: string,
  names: readonly string[],
): Promise<readonly Group[]> {
  const parameters = { AutoScalingGroupNames: names };
  const response = await moto.call({
    service: 'autoscaling',
    region,
    operation: 'DescribeAutoScalingGroups',
    parameters,
  });
  return groupsSchema.parse(response).AutoScalingGroups;
}
