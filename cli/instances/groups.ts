/** Reads an environment's Auto Scaling groups in one region, with their instances' health and their failed launches. */

import { AutoScaling, type AutoScalingGroup, paginateDescribeAutoScalingGroups } from '@aws-sdk/client-auto-scaling';
import { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { ElasticLoadBalancingV2, type TargetHealthDescription } from '@aws-sdk/client-elastic-load-balancing-v2';
import { timeoutOptions, withClient, wrapAwsError } from '../../app/platform/aws/aws.ts';
import { stackName } from '../../lib/model/names.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import { physicalIds } from '../aws/deployed-stack.ts';

/** The largest page. Older activities are not read. */
const ACTIVITIES_MAX = 100;

export interface Scope {
  readonly environment: Environment;
  readonly region: Region;
  /** Gets the error behind each value that is `unknown`. The others are still worth showing. */
  readonly warn: (error: unknown) => void;
}

export interface Group {
  /** A service's role, or the name of a stateful instance, such as `ring-2`. */
  readonly name: string;
  readonly role: string;
  readonly described: AutoScalingGroup;
}

interface Health {
  /** The worst state in any target group, such as `unhealthy`. Undefined without a load balancer. */
  readonly targetHealth?: string;
  /** The load balancer's code for that state, such as `Target.Timeout`. */
  readonly reason?: string | undefined;
}

export interface Instance extends Pick<Group, 'name' | 'role'>, Health {
  readonly id: string;
  readonly zone: string;
  /** The lifecycle state in Auto Scaling, such as `InService`. */
  readonly state: string;
  /** Whether Auto Scaling is about to replace it, for example after a failed EC2 status check. */
  readonly isImpaired: boolean;
}

export interface GroupSummary extends Pick<Group, 'name' | 'role'> {
  /** The name in Auto Scaling. */
  readonly group: string;
  readonly inService: number;
  readonly desired: number;
  /** Its time and message. Auto Scaling keeps activities for six weeks, so it may be long past. */
  readonly lastFailedActivity: string | undefined;
}

/** Finds the groups by their Name tags, because CloudFormation generates their names. */
export async function readGroups({ environment, region }: Scope): Promise<readonly Group[]> {
  const prefix = `${environment.name} `;
  const groups: Group[] = [];
  await withClient(new AutoScaling({ region: region.name }), async (client) => {
    for await (const page of paginateDescribeAutoScalingGroups({ client }, {}, timeoutOptions())) {
      for (const described of page.AutoScalingGroups ?? []) {
        const tag = described.Tags?.find(({ Key }) => Key === 'Name')?.Value;
        const name = tag?.startsWith(prefix) ? tag.slice(prefix.length) : undefined;
        if (name !== undefined) groups.push({ name, role: roleOf(name, region), described });
      }
    }
  }).catch((cause: unknown) => {
    throw wrapAwsError(`cannot list the Auto Scaling groups in ${region.name}`, cause);
  });
  return groups.sort((left, right) => left.name.localeCompare(right.name));
}

function roleOf(name: string, { ringNodes }: Region): string {
  if (ringNodes.some((node) => node.name === name)) return 'ring-node';
  return name.startsWith('log-router-') ? 'log-router' : name;
}

export async function readInstances(group: Group, scope: Scope): Promise<readonly Instance[]> {
  const { name, role, described } = group;
  const healthOf = await readHealth(group, scope).catch((cause: unknown) => {
    scope.warn(wrapAwsError(`cannot read the target health of ${name}`, cause));
    return (): Health => ({ targetHealth: 'unknown' });
  });
  return (described.Instances ?? []).map(({ InstanceId: id = '', AvailabilityZone, LifecycleState, HealthStatus }) => ({
    name,
    role,
    id,
    zone: AvailabilityZone ?? '',
    state: LifecycleState ?? '',
    isImpaired: HealthStatus?.toLowerCase() === 'unhealthy',
    ...healthOf(id),
  }));
}

async function readHealth({ name, described }: Group, scope: Scope): Promise<(instanceId: string) => Health> {
  // A Cassandra node is registered by its fixed IP address, and not by its group.
  const address = scope.region.ringNodes.find((node) => node.name === name)?.address;
  const arns = address === undefined ? (described.TargetGroupARNs ?? []) : await readCassandraTargetGroups(scope);
  if (arns.length === 0) return () => ({});
  const responses = await withClient(new ElasticLoadBalancingV2({ region: scope.region.name }), (client) =>
    Promise.all(arns.map((TargetGroupArn) => client.describeTargetHealth({ TargetGroupArn }, timeoutOptions()))),
  );
  const targets = responses.flatMap(({ TargetHealthDescriptions = [] }) => TargetHealthDescriptions);
  return (instanceId) => worstHealth(targets.filter(({ Target }) => Target?.Id === (address ?? instanceId)));
}

function worstHealth(targets: readonly TargetHealthDescription[]): Health {
  const worst = targets.find(({ TargetHealth }) => TargetHealth?.State !== 'healthy') ?? targets[0];
  return { targetHealth: worst?.TargetHealth?.State ?? 'unregistered', reason: worst?.TargetHealth?.Reason };
}

/** The witness's region has none. */
async function readCassandraTargetGroups({ environment, region }: Scope): Promise<readonly string[]> {
  const ids = await withClient(new CloudFormationClient({ region: region.name }), (client) =>
    physicalIds(client, stackName(environment, region, 'data')),
  );
  return [...ids.values()].filter((id) => id.includes(':targetgroup/'));
}

export async function summarizeGroup({ name, role, described }: Group, { region, warn }: Scope): Promise<GroupSummary> {
  const { AutoScalingGroupName: group = '', DesiredCapacity: desired = 0, Instances: instances = [] } = described;
  const lastFailedActivity = await readLastFailedActivity(group, region).catch((cause: unknown) => {
    warn(wrapAwsError(`cannot read the activities of ${name}`, cause));
    return 'unknown';
  });
  const inService = instances.filter(({ LifecycleState }) => LifecycleState === 'InService').length;
  return { name, role, group, inService, desired, lastFailedActivity };
}

async function readLastFailedActivity(AutoScalingGroupName: string, region: Region): Promise<string | undefined> {
  const { Activities: activities = [] } = await withClient(new AutoScaling({ region: region.name }), (client) =>
    client.describeScalingActivities({ AutoScalingGroupName, MaxRecords: ACTIVITIES_MAX }, timeoutOptions()),
  );
  // An instance that terminates during its launch, as it does without access to its KMS key, counts as canceled.
  const failed = activities.find(({ StatusCode }) => StatusCode === 'Failed' || StatusCode === 'Cancelled');
  return failed && `${failed.StartTime?.toISOString()} ${failed.StatusMessage ?? failed.Description}`;
}
