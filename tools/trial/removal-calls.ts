/** The API calls that delete each type of CloudFormation resource from moto (the AWS API mock). */

import { asArray, asObject, type Properties } from '../../cli/topology/assembly.ts';
import { recordChange } from './handlers/dns.ts';
import type { ResourceContext } from './handlers/resource-handler.ts';
import type { CreatedResource } from './resource-registry.ts';

type Removal = (context: ResourceContext, resource: CreatedResource) => Promise<unknown>;

/** Describes a delete operation that takes the physical ID in the parameter `name`. */
function deleteById(operation: string, name: string, extraParameters: Properties = {}): Removal {
  return ({ call }, { physicalId }) => call(operation, { [name]: physicalId, ...extraParameters });
}

function revokeRule(direction: 'Ingress' | 'Egress'): Removal {
  return ({ call }, { physicalId, declared: { GroupId } }) =>
    call(`ec2:RevokeSecurityGroup${direction}`, { GroupId, SecurityGroupRuleIds: [physicalId] });
}

function deleteFromWaf(type: 'IPSet' | 'WebACL'): Removal {
  return async ({ call }, { physicalId }) => {
    const [Name, Id, Scope] = physicalId.split('|');
    const { LockToken } = await call(`wafv2:Get${type}`, { Name, Id, Scope });
    await call(`wafv2:Delete${type}`, { Name, Id, Scope, LockToken });
  };
}

/**
 * The types whose deletion is observable, for example because instances terminate or a name becomes free. Other types
 * are only removed from the registry, or are deleted with their parent.
 */
export const REMOVALS: Readonly<Record<string, Removal>> = {
  'AWS::AutoScaling::AutoScalingGroup': deleteById('autoscaling:DeleteAutoScalingGroup', 'AutoScalingGroupName', {
    ForceDelete: true,
  }),
  'AWS::CloudTrail::Trail': deleteById('cloudtrail:DeleteTrail', 'Name'),
  'AWS::EC2::LaunchTemplate': deleteById('ec2:DeleteLaunchTemplate', 'LaunchTemplateId'),
  'AWS::EC2::NetworkInterface': deleteById('ec2:DeleteNetworkInterface', 'NetworkInterfaceId'),
  'AWS::EC2::Subnet': deleteById('ec2:DeleteSubnet', 'SubnetId'),
  'AWS::EC2::Volume': deleteById('ec2:DeleteVolume', 'VolumeId'),
  'AWS::ElasticLoadBalancingV2::Listener': deleteById('elbv2:DeleteListener', 'ListenerArn'),
  'AWS::ElasticLoadBalancingV2::ListenerRule': deleteById('elbv2:DeleteRule', 'RuleArn'),
  'AWS::ElasticLoadBalancingV2::LoadBalancer': deleteById('elbv2:DeleteLoadBalancer', 'LoadBalancerArn'),
  'AWS::ElasticLoadBalancingV2::TargetGroup': deleteById('elbv2:DeleteTargetGroup', 'TargetGroupArn'),
  'AWS::Events::Rule': deleteById('events:DeleteRule', 'Name'),
  'AWS::KMS::Alias': deleteById('kms:DeleteAlias', 'AliasName'),
  'AWS::Logs::LogGroup': deleteById('logs:DeleteLogGroup', 'logGroupName'),
  'AWS::OpenSearchService::Domain': deleteById('opensearch:DeleteDomain', 'DomainName'),
  'AWS::SNS::Topic': deleteById('sns:DeleteTopic', 'TopicArn'),
  'AWS::SQS::Queue': deleteById('sqs:DeleteQueue', 'QueueUrl'),
  'AWS::SSM::Document': deleteById('ssm:DeleteDocument', 'Name'),
  'AWS::SSM::Parameter': deleteById('ssm:DeleteParameter', 'Name'),
  'AWS::S3::Bucket': deleteById('s3:DeleteBucket', 'Bucket'),
  'AWS::Backup::BackupPlan': deleteById('backup:DeleteBackupPlan', 'BackupPlanId'),
  'AWS::Backup::BackupVault': deleteById('backup:DeleteBackupVault', 'BackupVaultName'),
  'AWS::Logs::ResourcePolicy': deleteById('logs:DeleteResourcePolicy', 'policyName'),
  'AWS::RDS::DBInstance': deleteById('rds:DeleteDBInstance', 'DBInstanceIdentifier', { SkipFinalSnapshot: true }),
  'AWS::RDS::DBCluster': deleteById('rds:DeleteDBCluster', 'DBClusterIdentifier', { SkipFinalSnapshot: true }),
  'AWS::RDS::GlobalCluster': deleteById('rds:DeleteGlobalCluster', 'GlobalClusterIdentifier'),
  'AWS::Route53::HealthCheck': deleteById('route53:DeleteHealthCheck', 'HealthCheckId'),
  'AWS::Scheduler::ScheduleGroup': deleteById('scheduler:DeleteScheduleGroup', 'Name'),
  'AWS::SES::ConfigurationSet': deleteById('sesv2:DeleteConfigurationSet', 'ConfigurationSetName'),
  'AWS::SES::EmailIdentity': deleteById('sesv2:DeleteEmailIdentity', 'EmailIdentity'),
  'AWS::EC2::EIP': deleteById('ec2:ReleaseAddress', 'PublicIp'),
  'AWS::EC2::SecurityGroupIngress': revokeRule('Ingress'),
  'AWS::EC2::SecurityGroupEgress': revokeRule('Egress'),
  'AWS::WAFv2::IPSet': deleteFromWaf('IPSet'),
  'AWS::WAFv2::WebACL': deleteFromWaf('WebACL'),
  'AWS::Budgets::Budget': ({ call, account }, { physicalId }) =>
    call('budgets:DeleteBudget', { AccountId: account, BudgetName: physicalId }),
  'AWS::CloudWatch::Alarm': ({ call }, { physicalId }) => call('cloudwatch:DeleteAlarms', { AlarmNames: [physicalId] }),
  'AWS::CloudWatch::Dashboard': ({ call }, { physicalId }) =>
    call('cloudwatch:DeleteDashboards', { DashboardNames: [physicalId] }),
  'AWS::EC2::Route': ({ call }, { declared: { RouteTableId, DestinationCidrBlock } }) =>
    call('ec2:DeleteRoute', { RouteTableId, DestinationCidrBlock }),
  'AWS::Route53::RecordSet': ({ call }, { declared }) =>
    call('route53:ChangeResourceRecordSets', recordChange('DELETE', declared)),
  'AWS::Scheduler::Schedule': ({ call }, { physicalId, declared: { GroupName } }) =>
    call('scheduler:DeleteSchedule', { Name: physicalId, GroupName }),
  'AWS::IAM::InstanceProfile': async ({ call }, { physicalId: InstanceProfileName, declared }) => {
    for (const RoleName of asArray(declared['Roles']))
      await call('iam:RemoveRoleFromInstanceProfile', { InstanceProfileName, RoleName });
    await call('iam:DeleteInstanceProfile', { InstanceProfileName });
  },
  'AWS::IAM::Role': async ({ call }, { physicalId: RoleName, declared }) => {
    for (const PolicyName of asArray((await call('iam:ListRolePolicies', { RoleName }))['PolicyNames']))
      await call('iam:DeleteRolePolicy', { RoleName, PolicyName });
    for (const PolicyArn of asArray(declared['ManagedPolicyArns']))
      await call('iam:DetachRolePolicy', { RoleName, PolicyArn });
    await call('iam:DeleteRole', { RoleName });
  },
  'AWS::SecretsManager::Secret': async ({ call }, { physicalId: SecretId, declared }) => {
    // A secret with replicas cannot be deleted, so CloudFormation removes the replicas first.
    const RemoveReplicaRegions = asArray(declared['ReplicaRegions']).map((replica) => asObject(replica)['Region']);
    if (RemoveReplicaRegions.length > 0)
      await call('secretsmanager:RemoveRegionsFromReplication', { SecretId, RemoveReplicaRegions });
    await call('secretsmanager:DeleteSecret', { SecretId, ForceDeleteWithoutRecovery: true });
  },
};
