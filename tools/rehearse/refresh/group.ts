/** The machines of an Auto Scaling group while they are replaced: which are new and ready, how one more starts, and how one leaves. */

import { setTimeout as sleep } from 'node:timers/promises';
import { readGroups, startInNextSubnet } from '../machines/auto-scaling.ts';
import { groupOf, type Instance, readInstances } from '../machines/instances.ts';
import type { Balancers, Network, World } from '../world.ts';
import { type Member, nextToEnd } from './plan.ts';

const TEMPLATE_TAG = 'aws:ec2launchtemplate:id';
const VERSION_TAG = 'aws:ec2launchtemplate:version';
const POLL_MS = 250;
/** AWS's own bound on how long a target may take to leave is an hour; ours leave within 30 s. */
const LEAVES_MS_MAX = 120_000;

interface GroupOptions {
  readonly region: string;
  readonly groupName: string;
  readonly balancers: Balancers;
  readonly network: Pick<Network, 'isLost'>;
  readonly warmUpSeconds: number;
  readonly skipMatching: boolean;
}

export interface RefreshedGroup {
  /** How many it wants. */
  machines(): Promise<number>;
  look(): Promise<readonly Member[]>;
  start(): Promise<void>;
  /** Ends a machine once its balancers send it nothing more, and the requests that it had are answered. */
  end(id: string): Promise<void>;
  /** Starts or ends machines until there are so many. Those that do no work go first. */
  keep(machines: number): Promise<void>;
}

export function createGroup(world: Pick<World, 'moto'>, options: GroupOptions): RefreshedGroup {
  const { region, groupName, balancers, network, warmUpSeconds, skipMatching } = options;
  const { moto } = world;
  /** When a machine was first seen healthy, by its id. ms since the epoch */
  const healthySince = new Map<string, number>();
  let atFirst: ReadonlySet<string> | undefined;
  const call = (service: string, operation: string, parameters: object) =>
    moto.call({ service, region, operation, parameters });
  const read = async () => {
    const [group] = await readGroups(world, region, [groupName]);
    if (group === undefined) throw new RangeError(`AutoScalingGroup name not found: ${groupName}`);
    const instances = (await readInstances(moto, region)).filter(({ tags }) => groupOf(tags) === groupName);
    atFirst ??= new Set(instances.map(({ id }) => id));
    return { group, instances };
  };
  const isHealthy = (instance: Instance, targetGroupArns: readonly string[]) => {
    const own = statesOf(instance, balancers);
    return targetGroupArns.every((arn) => own.some((one) => one.targetGroupArn === arn && one.state === 'healthy'));
  };

  const group: RefreshedGroup = {
    machines: async () => (await read()).group.DesiredCapacity,
    look: async () => {
      const { group: declared, instances } = await read();
      const { LaunchTemplate: template, TargetGroupARNs: arns } = declared;
      return instances.map((instance) => {
        const { id, zone, tags } = instance;
        const matches = tags[TEMPLATE_TAG] === template?.LaunchTemplateId && tags[VERSION_TAG] === template?.Version;
        const isNew = matches && (skipMatching || atFirst?.has(id) !== true);
        const wasHealthySince = isHealthy(instance, arns) ? (healthySince.get(id) ?? Date.now()) : undefined;
        if (wasHealthySince === undefined) healthySince.delete(id);
        else healthySince.set(id, wasHealthySince);
        const isWarm = atFirst?.has(id) === true || Date.now() >= (wasHealthySince ?? 0) + warmUpSeconds * 1000;
        return { id, zone, isNew, isReady: wasHealthySince !== undefined && isWarm };
      });
    },
    start: async () => {
      const { group: declared, instances: others } = await read();
      const parameters = { AutoScalingGroupName: groupName, DesiredCapacity: others.length + 1 };
      await startInNextSubnet({ moto, network }, { region, group: declared, others }, async () => {
        await call('autoscaling', 'SetDesiredCapacity', parameters);
      });
    },
    end: async (id) => {
      const { group: declared, instances } = await read();
      const instance = instances.find((one) => one.id === id);
      // Ended by something else.
      if (instance === undefined) return;
      // Moto registers all members of a group again whenever it changes.
      const own = { AutoScalingGroupName: groupName, InstanceIds: [id], ShouldDecrementDesiredCapacity: true };
      await call('autoscaling', 'DetachInstances', own);
      for (const TargetGroupArn of declared.TargetGroupARNs)
        await call('elbv2', 'DeregisterTargets', { TargetGroupArn, Targets: [{ Id: id }] });
      await balancers.refresh();
      const deadline = Date.now() + LEAVES_MS_MAX;
      while (statesOf(instance, balancers).length > 0 && Date.now() < deadline) await sleep(POLL_MS);
      await call('ec2', 'TerminateInstances', { InstanceIds: [id] });
    },
    keep: async (machines) => {
      for (;;) {
        const members = await group.look();
        if (members.length === machines) return;
        const [surplus] = members.length > machines ? [nextToEnd(members, members)] : [];
        if (surplus === undefined) await group.start();
        else await group.end(surplus.id);
      }
    },
  };
  return group;
}

/** What balancers say of a machine. */
function statesOf({ id, interfaces }: Instance, balancers: Pick<Balancers, 'health'>) {
  const ids = [id, ...interfaces.map(({ address }) => address)];
  return balancers.health().filter(({ targetId }) => ids.includes(targetId));
}
