/** Generates the IAM policy with which operators run `picl-idp` and the runbook's commands on one environment. */

import {
  globalDatabaseName,
  journalName,
  searchDomainArn,
  sessionDocumentName,
  stackRoleArn,
} from '../../lib/model/names.ts';
import { allowed, type PolicyStatement, policy } from '../../lib/model/policy.ts';
import type { Environment } from '../../regions/schema.ts';

export interface OperatorPolicyOptions {
  /** Whether the policy also allows `picl-idp deploy`, once an administrator has set up the account. */
  readonly deploys: boolean;
  /** The CDK bootstrap qualifier. */
  readonly qualifier: string;
}

const DEFAULT_SHELL = 'SSM-SessionManagerRunShell';

/** Actions that read configuration and metrics, but no data. Most of them cannot be limited to resources. */
const INSPECT_ACTIONS = {
  acm: 'DescribeCertificate',
  autoscaling: 'Describe*',
  backup: 'Describe* List*',
  budgets: 'ViewBudget',
  cloudformation: 'Describe* GetTemplate List*',
  cloudtrail: 'DescribeTrails GetEventSelectors GetTrailStatus LookupEvents',
  cloudwatch: 'Describe* Get* List*',
  ec2: 'Describe* GetEbsDefaultKmsKeyId',
  elasticloadbalancing: 'Describe*',
  es: 'DescribeDomain',
  freetier: 'GetAccountPlanState',
  iam: 'GetPolicy* GetRole ListAttachedRolePolicies ListRoles SimulatePrincipalPolicy',
  imagebuilder: 'GetImage* List*',
  kms: 'DescribeKey GetKeyPolicy ListGrants',
  logs: 'Describe* StopQuery',
  rds: 'Describe*',
  route53: 'Get* List*',
  servicequotas: 'GetAWSDefaultServiceQuota GetServiceQuota',
  ses: 'GetAccount GetConfigurationSet GetEmailIdentity',
  sns: 'List*',
  sqs: 'ListQueues',
  ssm: 'DescribeDocument DescribeInstanceInformation GetCommandInvocation',
};

/**
 * The policy does not depend on the stores in use, so it stays valid during a move. It is too large for a managed
 * policy, but fits the 10,240 characters of a role's inline policies.
 */
export function operatorPolicy(environment: Environment, options: OperatorPolicyOptions) {
  return policy([
    allow(INSPECT_ACTIONS, ['*']),
    ...dataStatements(environment, options),
    ...instanceStatements(environment),
    ...shellStatements(environment),
    ...recoveryStatements(environment),
    ...auroraStatements(environment),
    ...(options.deploys ? deployStatements(environment, options) : []),
  ]);
}

function dataStatements(environment: Environment, { qualifier }: OperatorPolicyOptions): readonly PolicyStatement[] {
  const { name } = environment;
  const arns = arnsIn(environment);
  const { bucket, record } = deployRecordArns(environment, qualifier);
  const parameters = [`cdk-bootstrap/${qualifier}/*`, 'imagebuilder/picl-idp/*', `picl-idp/${name}/*`];
  const logGroups = [
    `/picl-idp/${name}/*`,
    `aws-waf-logs-${name}-*`,
    '/aws/imagebuilder/*',
    `/aws/rds/*/picl-idp-${name}-*`,
  ];
  // All but the first two are for Logs Insights.
  const logActions = 'FilterLogEvents GetLogEvents GetLogGroupFields GetLogRecord GetQueryResults StartQuery';
  const secretActions =
    'DescribeSecret GetSecretValue ListSecretVersionIds PutSecretValue ReplicateSecretToRegions RestoreSecret';
  return [
    allow({ secretsmanager: secretActions }, arns('secretsmanager', `secret:picl-idp/${name}/*`)),
    allow({ ssm: 'GetParameter*' }, [
      ...arns('ssm', ...parameters.map((path) => `parameter/${path}`)),
      'arn:aws:ssm:*::parameter/aws/service/*',
    ]),
    allow({ ssm: 'DeleteParameter PutParameter' }, arns('ssm', `parameter/picl-idp/${name}/*`)),
    allow({ logs: logActions }, arns('logs', ...logGroups.map((group) => `log-group:${group}`))),
    allow({ logs: 'CreateLogStream PutLogEvents' }, arns('logs', `log-group:${journalName(environment)}:*`)),
    allow({ es: 'ESHttp*' }, [`${searchDomainArn(environment)}/*`]),
    allow({ s3: 'ListBucket ListBucketVersions' }, [`arn:aws:s3:::picl-idp-${name}-*`]),
    // `deploy --cancel` reads the deploy record, also for operators who cannot deploy.
    allow({ s3: 'ListBucket' }, [bucket]),
    allow({ s3: 'GetObject' }, [`arn:aws:s3:::picl-idp-${name}-logs-*`, record]),
  ];
}

function instanceStatements(environment: Environment): readonly PolicyStatement[] {
  const { name } = environment;
  const arns = arnsIn(environment);
  const groupActions =
    'CancelInstanceRefresh DeleteScheduledAction PutScheduledUpdateGroupAction SetDesiredCapacity StartInstanceRefresh ' +
    'TerminateInstanceInAutoScalingGroup UpdateAutoScalingGroup';
  return [
    allow({ ec2: 'GetConsoleOutput TerminateInstances', ssm: 'SendCommand StartSession' }, arns('ec2', 'instance/*'), {
      ...isNamedAfter(environment),
      // Without this, a session that names no document would skip the check of the default document.
      BoolIfExists: { 'ssm:SessionDocumentAccessCheck': 'true' },
    }),
    allow({ ssm: 'SendCommand StartSession' }, [
      'arn:aws:ssm:*::document/AWS-RunShellScript',
      'arn:aws:ssm:*::document/AWS-StartPortForwardingSession*',
    ]),
    // SSM tags each session with the ID of the caller who started it.
    allow({ ssm: 'ResumeSession TerminateSession' }, ['*'], {
      StringLike: { 'ssm:resourceTag/aws:ssmmessages:session-id': `\${aws:userid}*` },
    }),
    // A session's ID starts with the role session's name, for which IAM has no policy variable.
    allow({ ssmmessages: 'OpenDataChannel' }, ['*']),
    allow({ autoscaling: groupActions }, arns('autoscaling', `autoScalingGroup:*:autoScalingGroupName/${name}-*`)),
  ];
}

/** With recording, the operator's other policies must not open a shell without it either. */
function shellStatements(environment: Environment): readonly PolicyStatement[] {
  const documents = (...names: readonly string[]) => names.map((name) => `arn:aws:ssm:*:*:document/${name}`);
  const isRecorded = environment.security?.recordSessions === true;
  const shell = isRecorded ? sessionDocumentName(environment) : DEFAULT_SHELL;
  const grant = allow({ ssm: 'StartSession' }, arnsIn(environment)('ssm', `document/${shell}`));
  const unrecorded = documents(DEFAULT_SHELL, 'AWS-Start*InteractiveCommand', 'AWS-StartSSHSession');
  return isRecorded ? [grant, { Effect: 'Deny', Action: 'ssm:StartSession', Resource: unrecorded }] : [grant];
}

function recoveryStatements(environment: Environment): readonly PolicyStatement[] {
  const { name } = environment;
  const arns = arnsIn(environment);
  const volumes = arns('ec2', 'volume/*');
  const jobActions = 'CopyFromBackupVault CopyIntoBackupVault StartBackupJob StartCopyJob';
  return [
    // Health checks cannot be limited by tag. A backup job is limited by the role that it needs.
    allow({ backup: jobActions, ec2: 'CreateVolume', route53: 'UpdateHealthCheck' }, ['*']),
    allow({ iam: 'PassRole' }, [stackRoleArn(environment, `${name}-*`)], {
      StringEquals: { 'iam:PassedToService': 'backup.amazonaws.com' },
    }),
    allow({ ec2: 'CreateSnapshot CreateTags DeleteTags' }, volumes, isNamedAfter(environment)),
    allow({ ec2: 'CreateTags' }, volumes, { StringEquals: { 'ec2:CreateAction': 'CreateVolume' } }),
    allow({ ec2: 'CreateSnapshot CreateTags' }, ['arn:aws:ec2:*::snapshot/*']),
    allow({ kms: 'CancelKeyDeletion EnableKey' }, arns('kms', 'key/*'), {
      'ForAnyValue:StringLike': { 'kms:ResourceAliases': `alias/picl-idp/${name}/*` },
    }),
    // A backup may be encrypted with the key of a deleted cluster, which has no alias.
    allow({ kms: 'CreateGrant Decrypt GenerateDataKey* ReEncrypt*' }, ['*'], {
      StringLike: { 'kms:ViaService': ['ec2.*.amazonaws.com', 'rds.*.amazonaws.com'] },
    }),
    // Other endpoints could receive account events.
    allow({ sns: 'Subscribe' }, arns('sns', `${name}-*`), {
      StringEquals: { 'sns:Endpoint': environment.operatorsMailbox },
    }),
    allow({ sqs: 'DeleteMessage GetQueue* ReceiveMessage SendMessage StartMessageMoveTask' }, arns('sqs', `${name}-*`)),
    allow(
      { cloudformation: 'CancelUpdateStack ContinueUpdateRollback' },
      arns('cloudformation', `stack/${name}-*`, 'stack/release-*'),
    ),
  ];
}

/** Operators can move the writer and restore, but can change or delete only a restore's temporary cluster. */
function auroraStatements(environment: Environment): readonly PolicyStatement[] {
  const arns = arnsIn(environment);
  const database = globalDatabaseName(environment);
  const temporary = arns('rds', `cluster:${database}-restore-*`, `db:${database}-restore-*`);
  const sources = arns(
    'rds',
    ...['cluster-auto-backup', 'cluster-snapshot', 'cluster-pg', 'og', 'pg', 'subgrp'].map((type) => `${type}:*`),
  );
  const clusters = arns('rds', `cluster:${database}-*`);
  return [
    allow(
      {
        rds: 'AddTagsToResource FailoverGlobalCluster RebootDBInstance RemoveFromGlobalCluster SwitchoverGlobalCluster',
      },
      [...arns('rds', `global-cluster:${database}`, `db:${database}-*`), ...clusters],
    ),
    allow({ rds: 'RestoreDBClusterFromSnapshot RestoreDBClusterToPointInTime' }, clusters),
    // These calls also need permission on the groups and backups that they refer to.
    allow(
      {
        rds: 'CreateDBInstance DeleteDBCluster ModifyDBCluster RestoreDBClusterFromSnapshot RestoreDBClusterToPointInTime',
      },
      sources,
    ),
    allow({ rds: 'CreateDBInstance DeleteDBCluster DeleteDBInstance ModifyDBCluster' }, temporary),
  ];
}

function deployStatements(environment: Environment, { qualifier }: OperatorPolicyOptions): readonly PolicyStatement[] {
  const { name, account } = environment;
  const arns = arnsIn(environment);
  const cdkRoles = ['deploy', 'file-publishing'].map(
    (role) => `arn:aws:iam::${account}:role/cdk-${qualifier}-${role}-role-*`,
  );
  return [
    allow({ sts: 'AssumeRole' }, cdkRoles),
    allow({ s3: 'PutObject' }, [deployRecordArns(environment, qualifier).record]),
    allow({ cloudformation: 'DeleteStack UpdateTerminationProtection' }, arns('cloudformation', `stack/${name}-*`)),
    allow({ imagebuilder: 'StartImagePipelineExecution' }, arns('imagebuilder', 'image-pipeline/picl-idp-*')),
  ];
}

function deployRecordArns({ name, account }: Environment, qualifier: string): Record<'bucket' | 'record', string> {
  const bucket = `arn:aws:s3:::cdk-${qualifier}-assets-${account}-*`;
  return { bucket, record: `${bucket}/picl-idp.deploys/${name}.*` };
}

/** @param actions space-separated action names by service. */
function allow(
  actions: Readonly<Record<string, string>>,
  resources: readonly string[],
  condition?: PolicyStatement['Condition'],
) {
  const names = Object.entries(actions).flatMap(([service, list]) =>
    list.split(' ').map((action) => `${service}:${action}`),
  );
  return allowed(names, resources, condition);
}

function arnsIn({ account }: Environment) {
  return (service: string, ...resources: readonly string[]) =>
    resources.map((resource) => `arn:aws:${service}:*:${account}:${resource}`);
}

/** The `Name` tag is the only one that all instances and volumes have, including those that a restore creates. */
function isNamedAfter({ name }: Environment) {
  return { StringLike: { 'aws:ResourceTag/Name': `${name} *` } };
}
