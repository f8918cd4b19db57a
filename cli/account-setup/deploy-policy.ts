/**
 * Generates docs/deploy-policy.json, the IAM policy that CloudFormation deploys with, from the resource types in the
 * templates. `picl-idp deploy` merges it into an account's policy by `Sid`, so a released `Sid` must not change.
 */

import { roleNamePrefix, secretArn } from '../../lib/model/names.ts';
import { allowed, type PolicyStatement, policy } from '../../lib/model/policy.ts';
import {
  type AssembledStack,
  asArray,
  asObject,
  keyOf,
  type Resource,
  resourcesOf,
  type StackResource,
} from '../topology/assembly.ts';
import { INSTANCE_PROFILE, managedPoliciesOf, pathOf, ROLE } from '../topology/role-settings.ts';
import { AURORA_CLUSTER, deployPolicyFile, isSyncStack } from '../topology/stores.ts';
import { knownText } from '../topology/values.ts';

type DeployStatement = Omit<PolicyStatement, 'Resource'> &
  Partial<Record<'Resource' | 'NotResource', PolicyStatement['Resource']>>;

/** The actions that create, change and delete the resources of one service. */
interface Service {
  readonly actions: readonly string[];
  /** The service is global, so the `aws:RequestedRegion` condition must not apply. */
  readonly isGlobal?: boolean;
}

/** Keyed by the service in `AWS::Service::Type`. IAM and S3 have separate, resource-scoped statements. */
const SERVICES: Readonly<Record<string, Service>> = {
  AutoScaling: { actions: ['autoscaling:*'] },
  Backup: { actions: ['backup:*', 'backup-storage:Mount*'] },
  Budgets: { actions: ['budgets:*', 'billing:GetBillingViewData'], isGlobal: true },
  CertificateManager: { actions: ['acm:*'] },
  CloudTrail: { actions: ['cloudtrail:*'] },
  CloudWatch: { actions: ['cloudwatch:*'] },
  EC2: { actions: ['ec2:*'] },
  ElasticLoadBalancingV2: { actions: ['elasticloadbalancing:*'] },
  Events: { actions: ['events:*'] },
  IAM: { actions: [] },
  ImageBuilder: { actions: ['imagebuilder:*'] },
  KMS: { actions: ['kms:*'] },
  Logs: { actions: ['logs:*'] },
  OpenSearchService: { actions: ['es:*'] },
  RDS: { actions: ['rds:*'] },
  Route53: { actions: ['route53:*'], isGlobal: true },
  S3: { actions: [] },
  SES: { actions: ['ses:*'] },
  SNS: { actions: ['sns:*'] },
  SQS: { actions: ['sqs:*'] },
  SSM: { actions: ['ssm:*'] },
  Scheduler: { actions: ['scheduler:*'] },
  SecretsManager: { actions: ['secretsmanager:*'] },
  WAFv2: { actions: ['wafv2:*'] },
};

/** `Fn::GetStackOutput` reads a stack in another region with the deploying stack's permissions. */
const STACK_OUTPUT_ACTION = 'cloudformation:DescribeStacks';

/** Every template reads the CDK's bootstrap version from an SSM parameter, and some read AMI ids. */
const READ_PARAMETER_ACTIONS = ['ssm:GetParameter', 'ssm:GetParameters'];

/**
 * Denied data-plane actions, which a deploy never needs. This also stops a template from resolving a secret's value.
 */
const DATA_PLANE_ACTIONS = [
  'ec2:CreateKeyPair',
  'ec2:GetConsole*',
  'ec2:GetPasswordData',
  'ec2:ImportKeyPair',
  'es:ESHttp*',
  'kms:GenerateMac',
  'kms:Sign',
  'logs:FilterLogEvents',
  'logs:GetLogEvents',
  'logs:StartLiveTail',
  'logs:StartQuery',
  'secretsmanager:BatchGetSecretValue',
  'secretsmanager:GetSecretValue',
  'secretsmanager:PutSecretValue',
  'ses:Send*',
  'sns:Publish',
  'sqs:ReceiveMessage',
  'sqs:SendMessage',
  'ssm:ResumeSession',
  'ssm:SendCommand',
  'ssm:StartAutomationExecution',
  'ssm:StartSession',
];

/** Denied actions that affect the whole account, make long-term purchases or delete retained data. */
const ACCOUNT_WIDE_ACTIONS = [
  'acm:ExportCertificate',
  'backup:DeleteBackupVaultLockConfiguration',
  'backup:DeleteRecoveryPoint',
  'backup:StartRestoreJob',
  'backup:UpdateGlobalSettings',
  'budgets:*BudgetAction*',
  'ec2:*BlockPublicAccess',
  'ec2:*EbsEncryptionByDefault',
  'ec2:*SerialConsoleAccess',
  'ec2:ModifyImageAttribute',
  'ec2:ModifySnapshotAttribute',
  'ec2:Purchase*',
  'es:Purchase*',
  'ses:PutAccount*',
];

/** Denied RDS actions that copy data out of a cluster, delete its backups or make long-term purchases. */
const RDS_DENIED_ACTIONS = [
  'rds:DeleteDBClusterAutomatedBackup',
  'rds:DeleteDBClusterSnapshot',
  'rds:Download*',
  'rds:Modify*SnapshotAttribute',
  'rds:Purchase*',
  'rds:Restore*',
  'rds:StartExportTask',
];
export const READ_SECRET = 'secretsmanager:GetSecretValue';

/**
 * Includes the boundary actions for accounts that require a permissions boundary on every role. `boundaryRequirement`,
 * or the execution role's own boundary, limits which boundaries it can set or remove.
 */
const ROLE_ACTIONS = [
  'iam:CreateRole',
  'iam:DeleteRole',
  'iam:DeleteRolePermissionsBoundary',
  'iam:DeleteRolePolicy',
  'iam:GetRole',
  'iam:GetRolePolicy',
  'iam:ListAttachedRolePolicies',
  'iam:ListInstanceProfilesForRole',
  'iam:ListRolePolicies',
  'iam:ListRoleTags',
  'iam:PutRolePermissionsBoundary',
  'iam:PutRolePolicy',
  'iam:TagRole',
  'iam:UntagRole',
  'iam:UpdateAssumeRolePolicy',
  'iam:UpdateRole',
  'iam:UpdateRoleDescription',
];
const PROFILE_ACTIONS = [
  'iam:AddRoleToInstanceProfile',
  'iam:CreateInstanceProfile',
  'iam:DeleteInstanceProfile',
  'iam:GetInstanceProfile',
  'iam:RemoveRoleFromInstanceProfile',
  'iam:TagInstanceProfile',
  'iam:UntagInstanceProfile',
];
/** CloudFormation needs `ListBucket`, which reveals object keys, to create a bucket. No action here reads an object. */
const BUCKET_ACTIONS = [
  's3:CreateBucket',
  's3:DeleteBucket',
  's3:DeleteBucketPolicy',
  's3:GetBucket*',
  's3:Get*Configuration',
  's3:ListBucket',
  's3:ListTagsForResource',
  's3:PutBucket*',
  's3:Put*Configuration',
  's3:TagResource',
  's3:UntagResource',
];
/** The start of the names of all of this project's buckets. */
const BUCKET_PREFIX = 'picl-idp-';
const BUCKETS = `arn:aws:s3:::${BUCKET_PREFIX}*`;
const BAKE_INFRASTRUCTURE = 'AWS::ImageBuilder::InfrastructureConfiguration';
const LINKED_ROLES = 'arn:aws:iam::*:role/aws-service-role/*';

const NAMED_RESOURCES_MAX = 10;
export const UNCOVERED_REMEDY =
  'Move each to a stack of your own, or give the bootstrap a second managed execution policy: see "Resources in these stacks" in docs/aws/library.md';

/** IAM's size limit for a managed policy, excluding whitespace. */
export const DEPLOY_POLICY_CHARACTERS_MAX = 6144;

/** Builds one policy that is valid in every account of the given stacks. It leaves out `uncoveredResources`. */
export function deployPolicy(stacks: readonly AssembledStack[]) {
  const services = findUsedServices(stacks);
  const regionCondition = { StringEquals: { 'aws:RequestedRegion': unique(stacks.map(({ region }) => region)) } };
  const actionsOf = (isGlobal: boolean) =>
    services.filter((service) => (service.isGlobal ?? false) === isGlobal).flatMap(({ actions }) => actions);
  const regional = [...actionsOf(false), ...(usesGetStackOutput(stacks) ? [STACK_OUTPUT_ACTION] : [])];
  if (!regional.includes('ssm:*')) regional.push(...READ_PARAMETER_ACTIONS);
  const statements: readonly DeployStatement[] = [
    { Sid: 'BuildInOurRegions', ...allowed(regional.sort(), ['*'], regionCondition) },
    { Sid: 'BuildWhereRegionsAreOne', ...allowed(actionsOf(true), ['*']) },
    { Sid: 'Buckets', ...allowed(BUCKET_ACTIONS, [BUCKETS]) },
    ...roleStatements(stacks),
    ...dataPlaneStatements(stacks),
    { Sid: 'StayWithinTheStacks', Effect: 'Deny', Action: ACCOUNT_WIDE_ACTIONS, Resource: '*' },
  ];
  // IAM rejects a statement without actions, and the release stacks use no global service.
  return { ...policy([]), Statement: statements.filter(({ Action }) => Action.length > 0) };
}

/** CloudFormation must read the master password of an Aurora cluster, but no other secret. */
function dataPlaneStatements(stacks: readonly AssembledStack[]): readonly DeployStatement[] {
  const deny = { Sid: 'UseNothing', Effect: 'Deny', Action: DATA_PLANE_ACTIONS, Resource: '*' } as const;
  const masterSecrets = resourcesOf(stacks, AURORA_CLUSTER)
    .filter(({ resource }) => resource.Properties?.['MasterUserPassword'] !== undefined)
    .map(({ stack }) => masterSecretArn(stack));
  if (masterSecrets.length === 0) return [deny];
  return [
    { ...deny, Action: [...DATA_PLANE_ACTIONS.filter((action) => action !== READ_SECRET), ...RDS_DENIED_ACTIONS] },
    { Sid: 'ReadOnlyTheMasterPassword', Effect: 'Deny', Action: READ_SECRET, NotResource: [...new Set(masterSecrets)] },
  ];
}

function masterSecretArn(stack: AssembledStack): string {
  const environment = { name: stack.environment ?? '', account: stack.account };
  // Any replica is allowed, so that Sync storage can move to the other region without a change to IAM.
  return isSyncStack(stack)
    ? secretArn(environment, { name: '*' }, 'sync-mysql-role/operator')
    : secretArn(environment, { name: stack.region }, 'mysql-role/operator');
}

/** Returns the text of each policy file that some account needs. */
export function deployPolicyFiles(stacks: readonly AssembledStack[]): Readonly<Record<string, string>> {
  const stacksByFile = Map.groupBy(stacks, ({ account }) => deployPolicyFile(account, stacks));
  return Object.fromEntries([...stacksByFile].map(([file, covered]) => [file, deployPolicyText(covered)]));
}

/** Serializes the policy. @throws RangeError if it exceeds IAM's size limit. */
export function deployPolicyText(stacks: readonly AssembledStack[]): string {
  const document = deployPolicy(stacks);
  const { length } = JSON.stringify(document);
  if (length > DEPLOY_POLICY_CHARACTERS_MAX) {
    throw new RangeError(
      `the deploy policy has ${length} characters, IAM allows ${DEPLOY_POLICY_CHARACTERS_MAX}: ${rolePathAdvice(stacks)}use fewer environments or regions in one checkout`,
    );
  }
  return `${JSON.stringify(document, undefined, 2)}\n`;
}

/** The start of the advice for a policy that is too large. Empty unless a role has a path. */
export function rolePathAdvice(stacks: readonly AssembledStack[]): string {
  const paths = unique(resourcesOf(stacks, ROLE).map(({ resource }) => pathOf(resource) ?? '/'));
  const custom = paths.filter((path) => path !== '/');
  return custom.length === 0
    ? ''
    : `shorten security.rolePath (${custom.join(', ')}), which it repeats for each stack, or `;
}

/** Limits IAM actions to roles named after these stacks, and `PassRole` to the services that the templates trust. */
function roleStatements(stacks: readonly AssembledStack[]): readonly PolicyStatement[] {
  // To keep the policy within IAM's size limit, list only the stacks that contain a resource of this type.
  const patternsOf = (entries: readonly StackResource[]) => unique(entries.map(arnPattern));
  const roles = patternsOf(resourcesOf(stacks, ROLE));
  const profiles = patternsOf(resourcesOf(stacks, INSTANCE_PROFILE));
  const bakingStacks = stacks.filter((stack) => resourcesOf([stack], BAKE_INFRASTRUCTURE).length > 0);
  const bakeProfiles = patternsOf(resourcesOf(bakingStacks, INSTANCE_PROFILE));
  const managed = managedPolicies(stacks);
  const passedTo = { StringEquals: { 'iam:PassedToService': trustedServices(stacks) } };
  const attach = ['iam:AttachRolePolicy', 'iam:DetachRolePolicy'];
  return [
    { Sid: 'RolesOfOurStacks', ...allowed([...ROLE_ACTIONS, ...PROFILE_ACTIONS], [...roles, ...profiles]) },
    // AWS's own policy for Image Builder also allows passing the instance profile.
    { Sid: 'PassThem', ...allowed(['iam:PassRole'], [...roles, ...bakeProfiles], passedTo) },
    ...(managed.length === 0
      ? []
      : [{ Sid: 'PoliciesOfAws', ...allowed(attach, roles, { ArnEquals: { 'iam:PolicyARN': managed } }) }]),
    { Sid: 'RolesThatAwsMakes', ...allowed(['iam:CreateServiceLinkedRole'], [LINKED_ROLES]) },
    ...missingRoleStatements(stacks),
  ];
}

/**
 * IAM cannot know the path of a role or profile that does not exist, and authorizes such a call by the name alone.
 * CloudFormation must get "not found" when it checks for one. The policy has no room to allow deleting them too.
 */
function missingRoleStatements(stacks: readonly AssembledStack[]): readonly PolicyStatement[] {
  const hasPath = resourcesOf(stacks, ROLE, INSTANCE_PROFILE).some(({ resource }) => pathOf(resource) !== '/');
  return hasPath ? [{ Sid: 'LookUpMissingRoles', ...allowed(['iam:GetInstanceProfile', 'iam:GetRole'], ['*']) }] : [];
}

function arnPattern({ stack, resource }: StackResource): string {
  const path = pathOf(resource) ?? '/';
  return `arn:aws:iam::*:${resource.Type === ROLE ? 'role' : 'instance-profile'}${path}${rolePrefixOf(stack)}*`;
}

function findUsedServices(stacks: readonly AssembledStack[]): readonly Service[] {
  const used = new Set(resourcesOf(stacks).map(({ resource }) => serviceOf(resource)));
  return Object.entries(SERVICES).flatMap(([name, service]) => (used.has(name) ? [service] : []));
}

function serviceOf({ Type }: Resource): string {
  return /^AWS::(\w+)::/.exec(Type)?.[1] ?? '';
}

/** The resources that CloudFormation cannot create with this policy. `explainUnsupportedRoles` judges those of IAM. */
export function uncoveredResources(stacks: readonly AssembledStack[]): readonly StackResource[] {
  return resourcesOf(stacks).filter(({ stack, resource }) => {
    const { Type, Properties = {} } = resource;
    if (Type === 'AWS::CDK::Metadata' || Type === 'AWS::S3::BucketPolicy') return false;
    if (serviceOf(resource) !== 'S3') return !Object.hasOwn(SERVICES, serviceOf(resource));
    return Type !== 'AWS::S3::Bucket' || !knownText(Properties['BucketName'] ?? '', stack)?.startsWith(BUCKET_PREFIX);
  });
}

/** Names the resources, and what to do about them. */
export function explainUncovered(resources: readonly StackResource[]): string {
  const names = resources.map((entry) => `${keyOf(entry)} (${entry.resource.Type})`);
  const more = names.length > NAMED_RESOURCES_MAX ? ` and ${names.length - NAMED_RESOURCES_MAX} more` : '';
  return `the deploy policy does not cover ${names.slice(0, NAMED_RESOURCES_MAX).join(', ')}${more}. ${UNCOVERED_REMEDY}`;
}

function rolePrefixOf({ name, region, environment }: AssembledStack): string {
  return roleNamePrefix(environment === undefined ? name : `${environment}-${region}`);
}

function trustedServices(stacks: readonly AssembledStack[]): readonly string[] {
  const principals = resourcesOf(stacks, ROLE)
    .flatMap(({ resource }) => asArray(asObject(resource.Properties?.['AssumeRolePolicyDocument'])['Statement']))
    .flatMap((statement) => asObject(asObject(statement)['Principal'])['Service'])
    .filter((service) => typeof service === 'string');
  // Image Builder receives the build instance's role, which trusts only EC2.
  const bakes = resourcesOf(stacks, BAKE_INFRASTRUCTURE).length > 0;
  return unique([...principals, ...(bakes ? ['imagebuilder.amazonaws.com'] : [])]);
}

function managedPolicies(stacks: readonly AssembledStack[]): readonly string[] {
  const arns = resourcesOf(stacks, ROLE).flatMap(managedPoliciesOf);
  return unique(arns.filter((arn) => arn !== undefined));
}

function usesGetStackOutput(stacks: readonly AssembledStack[]): boolean {
  return stacks.some(({ template }) => JSON.stringify(template).includes('"Fn::GetStackOutput"'));
}

function unique(values: readonly string[]): readonly string[] {
  return [...new Set(values)].sort();
}
