/**
 * Lists, launches and terminates the instances of an Auto Scaling group during an instance refresh in a rehearsal (the
 * local emulation of AWS).
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { launchInEmptiestSubnet, readGroups } from '../instances/auto-scaling.ts';
import { autoScalingGroupName, type Instance, readInstances } from '../instances/instances.ts';
import type { EmulatedAccount, LoadBalancers, Network } from '../types.ts';
import { type GroupMember, nextToTerminate } from './plan.ts';

const TEMPLATE_TAG = 'aws:ec2launchtemplate:id';
const VERSION_TAG = 'aws:ec2launchtemplate:version';
const POLL_INTERVAL_MS = 250;
/** AWS allows a deregistration delay of up to an hour. Our targets drain within 30 s. */
const DRAIN_TIMEOUT_MS = 120_000;

interface GroupOptions {
  readonly region: string;
  readonly groupName: string;
  readonly balancers: LoadBalancers;
  readonly network: Pick<Network, 'isLost'>;
  readonly warmUpSeconds: number;
  /** Whether to keep instances that already use the current launch template. */
  readonly skipMatching: boolean;
  /** Whether a running instance counts as healthy, whatever its load balancer says. @default false */
  readonly ignoresHealth?: boolean;
}

export interface RefreshedGroup {
  /** Returns the desired capacity. */
  desiredCapacity(): Promise<number>;
  listMembers(): Promise<readonly GroupMember[]>;
  // Launches one instance.
  start(): Promise<void>;
  /** Deregisters an instance, waits for its requests to drain, and terminates it. */
  end(id: string): Promise<void>;
  /** Launches or terminates instances to reach the given count. Instances that are not ready are terminated first. */
  scaleTo(desiredCount: number): Promise<void>;
}

export function createGroup(emulator: Pick<EmulatedAccount, 'moto'>, options: GroupOptions): RefreshedGroup {
  const { region, groupName, balancers, network, warmUpSeconds, skipMatching, ignoresHealth } = options;
  const { moto } = emulator;
  /** When each instance was first seen healthy, in ms since the epoch. */
  const healthySince = new Map<string, number>();
  // The instances that were in the group when the refresh started.
  let initialIds: ReadonlySet<string> | undefined;
  const call = (service: string, operation: string, parameters: object) =>
    moto.call({ service, region, operation, parameters });
  const describeGroup = async () => {
    const [group] = await readGroups(emulator, region, [groupName]);
    if (group === undefined) throw new RangeError(`AutoScalingGroup name not found: ${groupName}`);
    const instances = (await readInstances(moto, region)).filter(
      ({ tags }) => autoScalingGroupName(tags) === groupName,
    );
    initialIds ??= new Set(instances.map(({ id }) => id));
    return { group, instances };
  };
  const isHealthy = (instance: Instance, targetGroupArns: readonly string[]) => {
    if (ignoresHealth) return true;
    const targets = targetHealthOf(instance, balancers);
    return targetGroupArns.every((arn) =>
      targets.some((target) => target.targetGroupArn === arn && target.state === 'healthy'),
    );
  };

  const group: RefreshedGroup = {
    desiredCapacity: async () => (await describeGroup()).group.DesiredCapacity,
    listMembers: async () => {
      const { group: description, instances } = await describeGroup();
      const { LaunchTemplate: template, TargetGroupARNs: arns } = description;
      return instances.map((instance) => {
        const { id, zone, tags } = instance;
        const usesCurrentTemplate =
          tags[TEMPLATE_TAG] === template?.LaunchTemplateId && tags[VERSION_TAG] === template?.Version;
        // Without `skipMatching`, every initial instance must be replaced, even if it uses the current template.
        const isNew = usesCurrentTemplate && (skipMatching || initialIds?.has(id) !== true);
        const healthySinceMs = isHealthy(instance, arns) ? (healthySince.get(id) ?? Date.now()) : undefined;
        if (healthySinceMs === undefined) healthySince.delete(id);
        else healthySince.set(id, healthySinceMs);
        const isWarm = initialIds?.has(id) === true || Date.now() >= (healthySinceMs ?? 0) + warmUpSeconds * 1000;
        return { id, zone, isNew, isReady: healthySinceMs !== undefined && isWarm };
      });
    },
    start: async () => {
      const { group: description, instances: groupInstances } = await describeGroup();
      const parameters = { AutoScalingGroupName: groupName, DesiredCapacity: groupInstances.length + 1 };
      await launchInEmptiestSubnet({ moto, network }, { region, group: description, groupInstances }, async () => {
        await call('autoscaling', 'SetDesiredCapacity', parameters);
      });
    },
    end: async (id) => {
      const { group: description, instances } = await describeGroup();
      const instance = instances.find((candidate) => candidate.id === id);
      // The instance has already been terminated.
      if (instance === undefined) return;
      // Detach first, because moto re-registers all of a group's instances whenever the group changes.
      const detachParameters = {
        AutoScalingGroupName: groupName,
        InstanceIds: [id],
        ShouldDecrementDesiredCapacity: true,
      };
      await call('autoscaling', 'DetachInstances', detachParameters);
      for (const TargetGroupArn of description.TargetGroupARNs)
        await call('elbv2', 'DeregisterTargets', { TargetGroupArn, Targets: [{ Id: id }] });
      await balancers.refresh();
      const deadline = Date.now() + DRAIN_TIMEOUT_MS;
      while (targetHealthOf(instance, balancers).length > 0 && Date.now() < deadline) await sleep(POLL_INTERVAL_MS);
      await call('ec2', 'TerminateInstances', { InstanceIds: [id] });
    },
    scaleTo: async (desiredCount) => {
      for (;;) {
        const members = await group.listMembers();
        if (members.length === desiredCount) return;
        const [surplus] = members.length > desiredCount ? [nextToTerminate(members, members)] : [];
        if (surplus === undefined) await group.start();
        else await group.end(surplus.id);
      }
    },
  };
  return group;
}

/** Returns an instance's health in each of its target groups. */
function targetHealthOf({ id, interfaces }: Instance, balancers: Pick<LoadBalancers, 'health'>) {
  const ids = [id, ...interfaces.map(({ address }) => address)];
  return balancers.health().filter(({ targetId }) => ids.includes(targetId));
}
