/**
 * Inspects what the rollback of a stack's creation leaves in the way of the next attempt. Deletion protection stops a
 * rollback, and deleting the stack would then retain the stateful resources that the rollback did not reach.
 */

import { AutoScaling } from '@aws-sdk/client-auto-scaling';
import { CloudWatchLogs } from '@aws-sdk/client-cloudwatch-logs';
import { EC2 } from '@aws-sdk/client-ec2';
import { ElasticLoadBalancingV2 } from '@aws-sdk/client-elastic-load-balancing-v2';
import { SecretsManager } from '@aws-sdk/client-secrets-manager';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { callRds, readCluster, waitForRds } from '../aws/rds.ts';
import { NAME_LOOKUPS } from '../doctor/name-lookups.ts';
import { isRetained, type Resource } from '../topology/assembly.ts';

export interface Leftover {
  /** The physical id. */
  readonly id: string;
  readonly region: string;
  readonly resource: Resource;
  /** Whether the rollback was meant to delete it. */
  readonly isDisposable: boolean;
}

interface Remedy {
  /** What an operator runs to get the resource out of the way. */
  readonly commands: readonly string[];
  /** Does the same. Undefined if the resource may be in use. */
  readonly clear?: (() => Promise<unknown>) | undefined;
}

type Log = (line: string) => void;
/** Changes nothing. @returns undefined if the resource is gone, or is not in the way. */
type Inspect = (leftover: Leftover, log: Log) => Promise<Remedy | undefined>;

/** RDS normally detaches or deletes an empty cluster within minutes. */
const RDS_TIMEOUT_MS = 1_800_000;

/** In the order of removal. Retained KMS keys, images and RDS groups have generated names, so they can stay. */
export const LEFTOVER_TYPES: Readonly<Record<string, Inspect>> = {
  'AWS::AutoScaling::AutoScalingGroup': inspectGroup,
  'AWS::ElasticLoadBalancingV2::LoadBalancer': inspectLoadBalancer,
  'AWS::EC2::Volume': inspectVolume,
  'AWS::EC2::NetworkInterface': inspectInterface,
  'AWS::EC2::EIP': inspectAddress,
  'AWS::RDS::DBCluster': inspectCluster,
  'AWS::RDS::GlobalCluster': inspectGlobalCluster,
  'AWS::Logs::LogGroup': inspectLogGroup,
  'AWS::SecretsManager::Secret': inspectSecret,
  'AWS::Backup::BackupVault': operatorDeletes('backup delete-backup-vault --backup-vault-name'),
  'AWS::OpenSearchService::Domain': operatorDeletes('opensearch delete-domain --domain-name'),
  'AWS::S3::Bucket': operatorDeletes('s3api delete-bucket --bucket', ' # first empty it in the S3 console'),
};

function operatorDeletes(command: string, note = ''): Inspect {
  return async (leftover) => {
    const { id, region, resource, isDisposable } = leftover;
    if ((isDisposable && !isRetained(resource)) || !(await exists(leftover))) return undefined;
    return { commands: [`aws ${command} ${id} --region ${region}${note}`] };
  };
}

async function inspectGroup({ id, region, resource }: Leftover): ReturnType<Inspect> {
  if (resource.Properties?.['DeletionProtection'] === undefined) return undefined;
  const { AutoScalingGroups: [group] = [] } = await withClient(new AutoScaling({ region }), (client) =>
    client.describeAutoScalingGroups({ AutoScalingGroupNames: [id] }, timeoutOptions()),
  );
  // A Cassandra node's group is empty until an operator starts the node.
  const isEmpty = group?.DesiredCapacity === 0;
  if (group === undefined || (isEmpty && group.DeletionProtection === 'none')) return undefined;
  const clear = () =>
    withClient(new AutoScaling({ region }), (client) =>
      client.updateAutoScalingGroup({ AutoScalingGroupName: id, DeletionProtection: 'none' }, timeoutOptions()),
    );
  const command = `aws autoscaling update-auto-scaling-group --auto-scaling-group-name ${id} --desired-capacity 0 --deletion-protection none --region ${region}`;
  return { commands: [command], clear: isEmpty ? clear : undefined };
}

async function inspectLoadBalancer({ id, region }: Leftover): ReturnType<Inspect> {
  const key = 'deletion_protection.enabled';
  const found = await withClient(new ElasticLoadBalancingV2({ region }), (client) =>
    client.describeLoadBalancerAttributes({ LoadBalancerArn: id }, timeoutOptions()).catch(ignoreNotFound),
  );
  if (!found?.Attributes?.some(({ Key, Value }) => Key === key && Value === 'true')) return undefined;
  const unprotected = { LoadBalancerArn: id, Attributes: [{ Key: key, Value: 'false' }] };
  return {
    commands: [
      `aws elbv2 modify-load-balancer-attributes --load-balancer-arn ${id} --attributes Key=${key},Value=false --region ${region}`,
    ],
    clear: () =>
      withClient(new ElasticLoadBalancingV2({ region }), (client) =>
        client.modifyLoadBalancerAttributes(unprotected, timeoutOptions()),
      ),
  };
}

async function inspectVolume({ id, region }: Leftover): ReturnType<Inspect> {
  const found = await callEc2(region, (ec2) => ec2.describeVolumes({ VolumeIds: [id] }, timeoutOptions()));
  const state = found?.Volumes?.[0]?.State ?? 'deleted';
  if (state === 'deleted' || state === 'deleting') return undefined;
  const actions = state === 'in-use' ? ['detach-volume --volume-id', 'wait volume-available --volume-ids'] : [];
  const commands = [...actions, 'delete-volume --volume-id'].map(
    (action) => `aws ec2 ${action} ${id} --region ${region}`,
  );
  const clear = () => callEc2(region, (ec2) => ec2.deleteVolume({ VolumeId: id }, timeoutOptions()));
  return { commands, clear: state === 'in-use' ? undefined : clear };
}

async function inspectInterface({ id, region }: Leftover): ReturnType<Inspect> {
  const found = await callEc2(region, (ec2) =>
    ec2.describeNetworkInterfaces({ NetworkInterfaceIds: [id] }, timeoutOptions()),
  );
  if (found === undefined) return undefined;
  return {
    commands: [`aws ec2 delete-network-interface --network-interface-id ${id} --region ${region}`],
    clear: () => callEc2(region, (ec2) => ec2.deleteNetworkInterface({ NetworkInterfaceId: id }, timeoutOptions())),
  };
}

async function inspectAddress({ id, region, resource }: Leftover): ReturnType<Inspect> {
  if (!isRetained(resource)) return undefined;
  const found = await callEc2(region, (ec2) => ec2.describeAddresses({ PublicIps: [id] }, timeoutOptions()));
  const allocationId = found?.Addresses?.[0]?.AllocationId;
  if (allocationId === undefined) return undefined;
  return { commands: [`aws ec2 release-address --allocation-id ${allocationId} --region ${region}`] };
}

async function inspectCluster({ id, region, resource }: Leftover, log: Log): ReturnType<Inspect> {
  const cluster = await readCluster(region, id);
  if (cluster === undefined) return undefined;
  // The Sync cluster belongs to no global database.
  const globalName = resource.Properties?.['GlobalClusterIdentifier']?.toString();
  const instances = (cluster.DBClusterMembers ?? []).map(({ DBInstanceIdentifier }) => DBInstanceIdentifier);
  const detach = `remove-from-global-cluster --global-cluster-identifier ${globalName} --db-cluster-identifier ${cluster.DBClusterArn}`;
  const commands = [
    ...(globalName === undefined ? [] : [detach]),
    `wait db-cluster-available --db-cluster-identifier ${id}`,
    `modify-db-cluster --db-cluster-identifier ${id} --no-deletion-protection`,
    ...instances.map((instance) => `delete-db-instance --db-instance-identifier ${instance}`),
    `delete-db-cluster --db-cluster-identifier ${id} --final-db-snapshot-identifier ${id}-final`,
    `wait db-cluster-deleted --db-cluster-identifier ${id}`,
  ].map((command) => `aws rds ${command} --region ${region}`);
  // The rollback deletes the instances first, so nothing can have written to a cluster without them. But a replica has
  // a copy of the accounts, which is expendable only while the writer is elsewhere.
  const isReplica = resource.Properties?.['MasterUsername'] === undefined;
  const others = (await readMembers(region, globalName)).filter(
    ({ DBClusterArn }) => DBClusterArn !== cluster.DBClusterArn,
  );
  const isExpendable = isReplica ? others.some(({ IsWriter }) => IsWriter) : others.length === 0;
  if (instances.length > 0 || !isExpendable) return { commands };
  const wait = { what: `the deletion of the unused cluster ${id}`, timeoutMs: RDS_TIMEOUT_MS, print: log };
  return { commands, clear: () => waitForRds(wait, () => advanceClusterDeletion(region, id, globalName)) };
}

/** Takes the next step. @returns the reason to wait, or undefined once the cluster is gone. */
async function advanceClusterDeletion(region: string, id: string, globalName?: string): Promise<string | undefined> {
  const cluster = await readCluster(region, id);
  if (cluster === undefined) return undefined;
  const isMember = (await readMembers(region, globalName)).some(
    ({ DBClusterArn }) => DBClusterArn === cluster.DBClusterArn,
  );
  if (cluster.Status === 'deleting') return 'RDS is deleting it';
  await callRds(region, `delete the cluster ${id}`, async (rds) => {
    if (cluster.DeletionProtection)
      await rds.modifyDBCluster({ DBClusterIdentifier: id, DeletionProtection: false }, timeoutOptions());
    if (isMember)
      await rds.removeFromGlobalCluster(
        { GlobalClusterIdentifier: globalName, DbClusterIdentifier: cluster.DBClusterArn },
        timeoutOptions(),
      );
    else await rds.deleteDBCluster({ DBClusterIdentifier: id, SkipFinalSnapshot: true }, timeoutOptions());
  });
  return isMember ? 'RDS is detaching it' : 'RDS is deleting it';
}

async function readMembers(region: string, globalName: string | undefined) {
  if (globalName === undefined) return [];
  const found = await callRds(region, `describe the global database ${globalName}`, (rds) =>
    rds.describeGlobalClusters({ GlobalClusterIdentifier: globalName }, timeoutOptions()).catch(ignoreNotFound),
  );
  return found?.GlobalClusters?.[0]?.GlobalClusterMembers ?? [];
}

/** A global cluster has no storage, and RDS refuses to delete one that has members. */
async function inspectGlobalCluster(leftover: Leftover): ReturnType<Inspect> {
  const { id, region } = leftover;
  if (!(await exists(leftover))) return undefined;
  const actions = ['modify-global-cluster --no-deletion-protection', 'delete-global-cluster'];
  return {
    commands: actions.map((action) => `aws rds ${action} --global-cluster-identifier ${id} --region ${region}`),
    clear: () =>
      callRds(region, `delete the global database ${id}`, async (rds) => {
        await rds.modifyGlobalCluster({ GlobalClusterIdentifier: id, DeletionProtection: false }, timeoutOptions());
        await rds.deleteGlobalCluster({ GlobalClusterIdentifier: id }, timeoutOptions());
      }),
  };
}

/** A late write by an AWS service recreates a deleted log group. The retained one is the account journal. */
async function inspectLogGroup({ id, region, resource }: Leftover): ReturnType<Inspect> {
  const streams = await withClient(new CloudWatchLogs({ region }), (client) =>
    client.describeLogStreams({ logGroupName: id, limit: 1 }, timeoutOptions()).catch(ignoreNotFound),
  );
  if (streams === undefined) return undefined;
  const commands = [`aws logs delete-log-group --log-group-name ${id} --region ${region}`];
  if (isRetained(resource) && streams.logStreams?.[0] !== undefined) return { commands };
  const clear = () =>
    withClient(new CloudWatchLogs({ region }), (client) =>
      client.deleteLogGroup({ logGroupName: id }, timeoutOptions()),
    );
  return { commands, clear };
}

/** A secret that is scheduled for deletion still holds its name. The stack creates secrets without a value. */
async function inspectSecret({ id, region }: Leftover): ReturnType<Inspect> {
  const secret = await withClient(new SecretsManager({ region }), (client) =>
    client.describeSecret({ SecretId: id }, timeoutOptions()).catch(ignoreNotFound),
  );
  if (secret === undefined) return undefined;
  const replicas = (secret.ReplicationStatus ?? []).map(
    ({ Region }) => `remove-regions-from-replication --remove-replica-regions ${Region}`,
  );
  const commands = [...replicas, 'delete-secret --force-delete-without-recovery'].map(
    (action) => `aws secretsmanager ${action} --secret-id ${id} --region ${region}`,
  );
  if (replicas.length > 0 || Object.keys(secret.VersionIdsToStages ?? {}).length > 0) return { commands };
  const clear = () =>
    withClient(new SecretsManager({ region }), (client) =>
      client.deleteSecret({ SecretId: id, ForceDeleteWithoutRecovery: true }, timeoutOptions()),
    );
  return { commands, clear };
}

async function exists({ id, region, resource }: Leftover): Promise<boolean> {
  return (await NAME_LOOKUPS[resource.Type]?.exists({ region, name: id, properties: {} })) ?? true;
}

function callEc2<Result>(region: string, call: (ec2: EC2) => Promise<Result>): Promise<Result | undefined> {
  return withClient(new EC2({ region }), call).catch(ignoreNotFound);
}

function ignoreNotFound(error: unknown): undefined {
  if (!(error instanceof Error && error.name.includes('NotFound'))) throw error;
}
