/** What Auto Scaling does of itself, and moto does not: it replaces machines that are ill, and spreads a group over its subnets. */

import * as z from 'zod';
import type { Balancers, Network, World } from '../world.ts';
import { groupOf, type Instance } from './instances.ts';
import { isUnhealthy, subnetForNext } from './plan.ts';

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
 * Ends an instance whose machine is ill or gone, and has the next one started in the subnet of its group with the fewest.
 * The group keeps its number.
 */
export async function replaceInstance(
  { moto, network }: Pick<World, 'moto'> & { readonly network: Pick<Network, 'isLost'> },
  instance: Instance,
  all: readonly Instance[],
): Promise<void> {
  const { id, region, tags } = instance;
  const name = groupOf(tags);
  const [group] = name === undefined ? [] : await readGroups({ moto }, region, [name]);
  if (group === undefined) {
    await moto.call({ service: 'ec2', region, operation: 'TerminateInstances', parameters: { InstanceIds: [id] } });
    return;
  }
  const others = all.filter((one) => one.id !== id && groupOf(one.tags) === name);
  await startInNextSubnet({ moto, network }, { region, group, others }, async () => {
    const parameters = { InstanceId: id, ShouldDecrementDesiredCapacity: false };
    await moto.call({ service: 'autoscaling', region, operation: 'TerminateInstanceInAutoScalingGroup', parameters });
  });
}

/** Has a step start its machine in the subnet of the group with the fewest: moto takes whichever subnet the group has first at that moment. */
export async function startInNextSubnet(
  { moto, network }: Pick<World, 'moto'> & { readonly network: Pick<Network, 'isLost'> },
  { region, group, others }: { readonly region: string; readonly group: Group; readonly others: readonly Instance[] },
  start: () => Promise<void>,
): Promise<void> {
  const { AutoScalingGroupName, VPCZoneIdentifier } = group;
  const subnets = VPCZoneIdentifier.split(',');
  const next = subnetForNext(
    subnets,
    others.flatMap(({ interfaces: [first] }) => first?.subnetId ?? []),
    (subnetId) => network.isLost(subnetId),
  );
  const order = (identifier: string) => {
    const parameters = { AutoScalingGroupName, VPCZoneIdentifier: identifier };
    return moto.call({ service: 'autoscaling', region, operation: 'UpdateAutoScalingGroup', parameters });
  };
  await order([next, ...subnets.filter((one) => one !== next)].join(','));
  try {
    await start();
  } finally {
    await order(VPCZoneIdentifier);
  }
}

/**
 * Of machines that run, those that their balancers call unhealthy after their group's period of grace. Groups are asked for only when a balancer
 * complains.
 * @param bootedAt when the machine of an instance was, as `Date.now()` has it.
 */
export async function illInstances(
  { moto, balancers }: Pick<World, 'moto'> & { readonly balancers: Balancers },
  instances: readonly Instance[],
  bootedAt: (instance: Instance) => number,
): Promise<readonly Instance[]> {
  const health = balancers.health().filter(({ state }) => state === 'unhealthy');
  const arns = health.map(({ targetGroupArn: arn }) => arn);
  const suspects = instances.filter((instance) => isUnhealthy(instance, arns, health));
  const ill: Instance[] = [];
  for (const instance of suspects) {
    const name = groupOf(instance.tags);
    const [group] = name === undefined ? [] : await readGroups({ moto }, instance.region, [name]);
    if (group?.HealthCheckType !== 'ELB' || Date.now() < bootedAt(instance) + group.HealthCheckGracePeriod * 1000)
      continue;
    if (isUnhealthy(instance, group.TargetGroupARNs, health)) ill.push(instance);
  }
  return ill;
}

export async function readGroups(
  { moto }: Pick<World, 'moto'>,
  region: string,
  names: readonly string[],
): Promise<readonly Group[]> {
  const parameters = { AutoScalingGroupNames: names };
  const answer = await moto.call({
    service: 'autoscaling',
    region,
    operation: 'DescribeAutoScalingGroups',
    parameters,
  });
  return groupsSchema.parse(answer).AutoScalingGroups;
}
