/**
 * Emulates the Auto Scaling APIs for instance refreshes and scaling activities in a rehearsal (the local emulation of
 * AWS), because moto (the AWS API mock) lacks them.
 */

import { asArray, asObject } from '../../../cli/topology/assembly.ts';
import { valueAtPath } from '../../trial/handlers/resource-handler.ts';
import { readGroups } from '../instances/auto-scaling.ts';
import type { Refresh, Refreshes } from '../refresh/refresh.ts';
import type { EmulatedAccount } from '../types.ts';
import type { Operations } from './api-proxy.ts';
import { type AwsCall, stringParameter } from './call.ts';
import { AwsApiError } from './response.ts';

const ACTIVITIES_MAX = 100;

export function scalingOperations(
  { moto, registry }: Pick<EmulatedAccount, 'moto' | 'registry'>,
  refreshes: Refreshes,
): Operations {
  const groupRefOf = (call: AwsCall) => ({
    region: call.region,
    groupName: stringParameter(call, 'AutoScalingGroupName') ?? '',
  });
  return {
    'autoscaling:StartInstanceRefresh': (call) => {
      const group = registry.byPhysicalId(groupRefOf(call).groupName, call.region);
      const maintenancePolicy = asObject(group?.declared['InstanceMaintenancePolicy']);
      const preference = (name: string, defaultValue: number) =>
        Number(stringParameter(call, `Preferences.${name}`) ?? maintenancePolicy[name] ?? defaultValue);
      try {
        const { id } = refreshes.start(groupRefOf(call), {
          minHealthyPercentage: preference('MinHealthyPercentage', 90),
          maxHealthyPercentage: preference('MaxHealthyPercentage', 100),
          warmUpSeconds: preference('InstanceWarmup', 0),
          skipMatching: stringParameter(call, 'Preferences.SkipMatching') === 'true',
        });
        return { InstanceRefreshId: id };
      } catch (error) {
        throw new AwsApiError('InstanceRefreshInProgress', error instanceof Error ? error.message : String(error));
      }
    },
    'autoscaling:CancelInstanceRefresh': (call) => {
      const groupRef = groupRefOf(call);
      const refresh = refreshes.cancel(groupRef);
      if (refresh !== undefined) return { InstanceRefreshId: refresh.id };
      const message = `No in progress or pending Instance Refresh found for Auto Scaling group ${groupRef.groupName}`;
      throw new AwsApiError('ActiveInstanceRefreshNotFound', message);
    },
    'autoscaling:DescribeInstanceRefreshes': (call) => {
      const { region, groupName } = groupRefOf(call);
      const groupRefreshes = refreshes.all.filter(
        (refresh) => refresh.region === region && refresh.groupName === groupName,
      );
      return { InstanceRefreshes: { member: groupRefreshes.map(describeRefresh) } };
    },
    'autoscaling:DescribeScalingActivities': async (call) => {
      const { region, groupName } = groupRefOf(call);
      const [group] = await readGroups({ moto }, region, [groupName]);
      const templateId = group?.LaunchTemplate?.LaunchTemplateId;
      if (templateId === undefined) return undefined;
      // Find the group's instances by their launch template tag, which terminated instances keep. Each group has its
      // own template.
      const Filters = [{ Name: 'tag:aws:ec2launchtemplate:id', Values: [templateId] }];
      const response = await moto.call({
        service: 'ec2',
        region,
        operation: 'DescribeInstances',
        parameters: { Filters },
      });
      const instances = asArray(asObject(response as never)['Reservations']).flatMap((reservation) =>
        asArray(asObject(reservation)['Instances']),
      );
      const activities = instances.flatMap((instance) => instanceActivities(asObject(instance), groupName));
      return { Activities: { member: activities.sort(newestFirst).slice(0, ACTIVITIES_MAX) } };
    },
  };
}

function describeRefresh({ id, groupName, status, startedAt, endedAt, percentageComplete }: Refresh) {
  return {
    InstanceRefreshId: id,
    AutoScalingGroupName: groupName,
    Status: status,
    StartTime: new Date(startedAt).toISOString(),
    EndTime: endedAt === undefined ? undefined : new Date(endedAt).toISOString(),
    PercentageComplete: percentageComplete,
  };
}

type Activity = ReturnType<typeof createActivity>;

function newestFirst(a: Activity, b: Activity): number {
  return b.StartTime.localeCompare(a.StartTime);
}

function instanceActivities(instance: ReturnType<typeof asObject>, groupName: string): readonly Activity[] {
  const id = String(instance['InstanceId']);
  const launched = createActivity(`Launching a new EC2 instance: ${id}`, groupName, String(instance['LaunchTime']));
  // The termination time is part of the reason, such as "User initiated (2026-12-22 15:41:42 UTC)".
  const [, date, time] = /\((\S+) (\S+) UTC\)/.exec(String(instance['StateTransitionReason'])) ?? [];
  const isTerminated = valueAtPath(instance, 'State.Name') === 'terminated' && date !== undefined;
  return isTerminated
    ? [launched, createActivity(`Terminating EC2 instance: ${id}`, groupName, `${date}T${time}Z`)]
    : [launched];
}

/** The cause of an activity is not tracked. */
function createActivity(Description: string, AutoScalingGroupName: string, time: string) {
  const timestamp = new Date(time).toISOString();
  const ActivityId = `${Description.split(' ').at(-1)}-${Description.split(' ')[0]?.toLowerCase()}`;
  const completion = { StatusCode: 'Successful', Progress: 100, StartTime: timestamp, EndTime: timestamp };
  return {
    ActivityId,
    AutoScalingGroupName,
    Description,
    Cause: 'The rehearsal does not record causes.',
    ...completion,
  };
}
