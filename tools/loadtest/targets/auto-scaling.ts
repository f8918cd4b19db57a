/** Auto Scaling operations for the load test: lists instances, starts load generators, and simulates a deploy. */

import { setTimeout as sleep } from 'node:timers/promises';
import sdk from '@aws-sdk/client-auto-scaling';
import { timeoutOptions, withClient, wrapAwsError } from '../../../app/platform/aws/aws.ts';
import { stackName } from '../../../lib/model/names.ts';
import { primaryRegion, servingRegions } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { eventually } from '../../waiting.ts';
import { type Instance, POLL_INTERVAL_MS } from './ssm-program.ts';
import type { RunContext } from './target.ts';

const LAUNCH_TIMEOUT_MS = 600_000;
const REFRESH_POLL_MS = 5000;
/** Matches the deploy's update policy in lib/cluster/cluster.ts, except that unchanged instances are also replaced. */
const REFRESH_PREFERENCES = {
  MinHealthyPercentage: 100,
  MaxHealthyPercentage: 134,
  InstanceWarmup: 90,
  SkipMatching: false,
};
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

function callAutoScaling<Result>(
  region: string,
  action: string,
  send: (client: sdk.AutoScaling) => Promise<Result>,
): Promise<Result> {
  return withClient(new sdk.AutoScaling({ region }), send).catch((cause: unknown) => {
    throw wrapAwsError(`autoscaling:${action} failed in ${region}`, cause);
  });
}

/**
 * Lists the environment's Auto Scaling groups in the regions that serve traffic. A group's Name tag has the form
 * "ENVIRONMENT NAME", where NAME is a service or a numbered node, such as the Cassandra node `ring-1`.
 */
export async function readGroups(environment: Environment): Promise<readonly Group[]> {
  const groups: Group[] = [];
  for (const { name: region } of servingRegions(environment)) {
    await callAutoScaling(region, 'DescribeAutoScalingGroups', async (client) => {
      for await (const page of sdk.paginateDescribeAutoScalingGroups({ client }, {}, timeoutOptions())) {
        for (const group of page.AutoScalingGroups ?? []) {
          const [environmentName, serviceOrNode = ''] =
            group.Tags?.find(({ Key }) => Key === 'Name')?.Value?.split(' ') ?? [];
          // `Status` is set only while a group is being deleted.
          if (environmentName === environment.name && group.Status === undefined)
            groups.push(toGroup(group, region, serviceOrNode));
        }
      }
    });
  }
  return groups;
}

function toGroup(group: sdk.AutoScalingGroup, region: string, serviceOrNode: string): Group {
  const role = serviceOrNode.replace(/^ring-\d+$/, 'cassandra').replace(/-\d+$/, '');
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
  { defer, log, signal }: RunContext,
): Promise<readonly GroupInstance[]> {
  const findGeneratorGroup = async () => {
    const group = (await readGroups(environment)).find(({ role }) => role === 'generator');
    if (group !== undefined) return group;
    throw new Error(
      `the generators are not deployed: npx cdk deploy ${stackName(environment, primaryRegion(environment), 'generators')}`,
    );
  };
  const { region, name: AutoScalingGroupName, desired } = await findGeneratorGroup();
  const stopCommand = `aws autoscaling set-desired-capacity --region ${region} --auto-scaling-group-name ${AutoScalingGroupName} --desired-capacity 0`;
  if (desired > 0)
    throw new Error(`generators are running already. Unless another load test uses them: ${stopCommand}`);
  const setCapacity = (DesiredCapacity: number) =>
    callAutoScaling(region, 'SetDesiredCapacity', (client) =>
      client.setDesiredCapacity({ AutoScalingGroupName, DesiredCapacity }, timeoutOptions()),
    );
  const action = { AutoScalingGroupName, ScheduledActionName: STOP_ACTION };
  const StartTime = new Date(Date.now() + LAUNCH_TIMEOUT_MS + 1000 * secondsMax);
  await callAutoScaling(region, 'PutScheduledUpdateGroupAction', (client) =>
    client.putScheduledUpdateGroupAction({ ...action, StartTime, DesiredCapacity: 0 }, timeoutOptions()),
  );
  signal.throwIfAborted();
  const scaleOutRequest = setCapacity(count);
  defer(async () => {
    log('stopping the generators');
    await scaleOutRequest.catch(() => undefined);
    await setCapacity(0).catch((cause: unknown) => {
      throw new Error(`the generators run until ${StartTime.toISOString()}, unless you stop them: ${stopCommand}`, {
        cause,
      });
    });
    await callAutoScaling(region, 'DeleteScheduledAction', (client) =>
      client.deleteScheduledAction(action, timeoutOptions()),
    );
  });
  log(`starting ${count} generator ${count === 1 ? 'instance' : 'instances'}`);
  await scaleOutRequest;
  const requireInService = async () => {
    const { instances } = await findGeneratorGroup();
    if (instances.length < count)
      throw new Error(`${instances.length} of ${count} generators are in service: see the group's activity`);
    return instances;
  };
  return eventually(requireInService, { timeoutMs: LAUNCH_TIMEOUT_MS, intervalMs: POLL_INTERVAL_MS, signal });
}

/**
 * Replaces every instance of a group, launching before terminating as a deploy does. Aborting `signal` stops the wait,
 * and the run's cleanup cancels an unfinished refresh.
 */
export async function refreshGroup(
  { region, name: AutoScalingGroupName, role }: Group,
  signal: AbortSignal,
  { defer }: RunContext,
  onProgress?: (percentComplete: number) => void,
) {
  signal.throwIfAborted();
  const startRequest = callAutoScaling(region, 'StartInstanceRefresh', (client) =>
    client.startInstanceRefresh({ AutoScalingGroupName, Preferences: REFRESH_PREFERENCES }, timeoutOptions()),
  );
  const readStatus = async () => {
    const { InstanceRefreshId: id = '' } = await startRequest;
    const { InstanceRefreshes: refreshes } = await callAutoScaling(region, 'DescribeInstanceRefreshes', (client) =>
      client.describeInstanceRefreshes({ AutoScalingGroupName, InstanceRefreshIds: [id] }, timeoutOptions()),
    );
    const refresh = refreshes?.find(({ InstanceRefreshId }) => InstanceRefreshId === id);
    if (!signal.aborted) onProgress?.(refresh?.PercentageComplete ?? 0);
    const status = refresh?.Status ?? 'Pending';
    return ['Pending', 'InProgress', 'Baking'].includes(status) ? 'running' : status;
  };
  defer(async () => {
    if ((await startRequest.catch(() => undefined)) === undefined || (await readStatus()) !== 'running') return;
    await callAutoScaling(region, 'CancelInstanceRefresh', (client) =>
      client.cancelInstanceRefresh({ AutoScalingGroupName }, timeoutOptions()),
    );
  });
  await startRequest;
  for (let status = 'running'; status !== 'Successful'; status = await readStatus()) {
    if (status !== 'running') throw new Error(`the instance refresh of ${role} ended as ${status}`);
    await sleep(REFRESH_POLL_MS, undefined, { signal });
  }
}
