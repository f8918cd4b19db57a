/** Auto Scaling operations for the load test: lists instances, starts load generators, and simulates a deploy. */

import { setTimeout as sleep } from 'node:timers/promises';
import sdk from '@aws-sdk/client-auto-scaling';
import { bounded, failed, using } from '../../../app/cli/aws.ts';
import { stackName } from '../../../lib/names.ts';
import { primaryRegion, servingRegions } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { type Instance, retryFor } from './ssm-program.ts';
import type { RunContext } from './target.ts';

const LAUNCH_MS_MAX = 600_000;
const REFRESH_POLL_MS = 5000;
/** Matches the deploy's update policy in lib/cluster/cluster.ts, except that unchanged instances are also replaced. */
const AS_A_DEPLOY = { MinHealthyPercentage: 100, MaxHealthyPercentage: 134, InstanceWarmup: 90, SkipMatching: false };
const STOP_ACTION = 'stop-generators';

export interface GroupInstance extends Instance {
  readonly role: string;
  readonly type: string;
  readonly zone: string;
}

export interface Group {
  readonly region: string;
  readonly name: string;
  readonly role: string;
  readonly desired: number;
  /** The instances in the InService state. */
  readonly instances: readonly GroupInstance[];
}

function call<Result>(
  region: string,
  what: string,
  send: (client: sdk.AutoScaling) => Promise<Result>,
): Promise<Result> {
  return using(new sdk.AutoScaling({ region }), send).catch((cause: unknown) => {
    throw failed(`autoscaling:${what} failed in ${region}`, cause);
  });
}

/**
 * Lists the environment's Auto Scaling groups in the regions that serve traffic. A group's Name tag has the form
 * "ENVIRONMENT NAME", where NAME is a service or a numbered node, such as the Cassandra node `ring-1`.
 */
export async function readGroups(environment: Environment): Promise<readonly Group[]> {
  const groups: Group[] = [];
  for (const { name: region } of servingRegions(environment)) {
    await call(region, 'DescribeAutoScalingGroups', async (client) => {
      for await (const page of sdk.paginateDescribeAutoScalingGroups({ client }, {}, bounded())) {
        for (const group of page.AutoScalingGroups ?? []) {
          const [owner, member = ''] = group.Tags?.find(({ Key }) => Key === 'Name')?.Value?.split(' ') ?? [];
          // `Status` is set only while a group is being deleted.
          if (owner === environment.name && group.Status === undefined) groups.push(toGroup(group, region, member));
        }
      }
    });
  }
  return groups;
}

function toGroup(group: sdk.AutoScalingGroup, region: string, member: string): Group {
  const role = member.replace(/^ring-\d+$/, 'cassandra').replace(/-\d+$/, '');
  const instances = (group.Instances ?? [])
    .filter(({ LifecycleState }) => LifecycleState === 'InService')
    .map(({ InstanceId: instanceId = '', InstanceType: type = '', AvailabilityZone: zone = '' }) => ({
      region,
      instanceId,
      role,
      type,
      zone,
    }));
  return { region, name: group.AutoScalingGroupName ?? '', role, desired: group.DesiredCapacity ?? 0, instances };
}

/**
 * Scales out the load generators' group for the duration of the run. In case this process is killed, a scheduled action
 * scales the group to zero after `secondsMax` plus the launch timeout.
 * @returns the instances, once they are in service.
 */
export async function startGenerators(
  environment: Environment,
  { count, secondsMax }: { readonly count: number; readonly secondsMax: number },
  { defer, say, signal }: RunContext,
): Promise<readonly GroupInstance[]> {
  const find = async () => {
    const found = (await readGroups(environment)).find(({ role }) => role === 'generator');
    if (found !== undefined) return found;
    throw new Error(
      `the generators are not deployed: npx cdk deploy ${stackName(environment, primaryRegion(environment), 'generators')}`,
    );
  };
  const { region, name: AutoScalingGroupName, desired } = await find();
  const stopCommand = `aws autoscaling set-desired-capacity --region ${region} --auto-scaling-group-name ${AutoScalingGroupName} --desired-capacity 0`;
  if (desired > 0)
    throw new Error(`generators are running already. Unless another load test uses them: ${stopCommand}`);
  const setCapacity = (DesiredCapacity: number) =>
    call(region, 'SetDesiredCapacity', (client) =>
      client.setDesiredCapacity({ AutoScalingGroupName, DesiredCapacity }, bounded()),
    );
  const action = { AutoScalingGroupName, ScheduledActionName: STOP_ACTION };
  const StartTime = new Date(Date.now() + LAUNCH_MS_MAX + 1000 * secondsMax);
  await call(region, 'PutScheduledUpdateGroupAction', (client) =>
    client.putScheduledUpdateGroupAction({ ...action, StartTime, DesiredCapacity: 0 }, bounded()),
  );
  signal.throwIfAborted();
  const raised = setCapacity(count);
  defer(async () => {
    say('stopping the generators');
    await raised.catch(() => undefined);
    await setCapacity(0).catch((cause: unknown) => {
      throw new Error(`the generators run until ${StartTime.toISOString()}, unless you stop them: ${stopCommand}`, {
        cause,
      });
    });
    await call(region, 'DeleteScheduledAction', (client) => client.deleteScheduledAction(action, bounded()));
  });
  say(`starting ${count} generator ${count === 1 ? 'instance' : 'instances'}`);
  await raised;
  const inService = async () => {
    const { instances } = await find();
    if (instances.length < count)
      throw new Error(`${instances.length} of ${count} generators are in service: see the group's activity`);
    return instances;
  };
  return retryFor(inService, LAUNCH_MS_MAX, signal);
}

/**
 * Replaces every instance of a group, launching before terminating as a deploy does. Aborting `signal` stops the wait,
 * and the run's cleanup cancels an unfinished refresh.
 */
export async function refreshGroup(
  { region, name: AutoScalingGroupName, role }: Group,
  signal: AbortSignal,
  { defer }: RunContext,
) {
  signal.throwIfAborted();
  const started = call(region, 'StartInstanceRefresh', (client) =>
    client.startInstanceRefresh({ AutoScalingGroupName, Preferences: AS_A_DEPLOY }, bounded()),
  );
  const readStatus = async () => {
    const { InstanceRefreshId: id = '' } = await started;
    const { InstanceRefreshes: all } = await call(region, 'DescribeInstanceRefreshes', (client) =>
      client.describeInstanceRefreshes({ AutoScalingGroupName, InstanceRefreshIds: [id] }, bounded()),
    );
    const status = all?.find(({ InstanceRefreshId }) => InstanceRefreshId === id)?.Status ?? 'Pending';
    return ['Pending', 'InProgress', 'Baking'].includes(status) ? 'running' : status;
  };
  defer(async () => {
    if ((await started.catch(() => undefined)) === undefined || (await readStatus()) !== 'running') return;
    await call(region, 'CancelInstanceRefresh', (client) =>
      client.cancelInstanceRefresh({ AutoScalingGroupName }, bounded()),
    );
  });
  await started;
  for (let status = 'running'; status !== 'Successful'; status = await readStatus()) {
    if (status !== 'running') throw new Error(`the instance refresh of ${role} ended as ${status}`);
    await sleep(REFRESH_POLL_MS, undefined, { signal });
  }
}
