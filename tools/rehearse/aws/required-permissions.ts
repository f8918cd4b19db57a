/**
 * Maps an API call to the IAM actions and resources that it requires, according to the AWS Service Authorization
 * Reference.
 */

import { asObject } from '../../../cli/assembly.ts';
import type { ResourceRegistry } from '../../trial/resource-registry.ts';
import { type AwsCall, text } from './call.ts';
import type { RequiredPermission } from './policy.ts';

export interface PermissionContext {
  readonly account: string;
  readonly registry: ResourceRegistry;
  /** Returns the tags of an EC2 resource. */
  readonly tagsOf: (id: string, region: string) => Promise<Readonly<Record<string, string>>>;
}

/**
 * Returns the permissions that a call needs. An omitted action defaults to the operation, and an omitted resource
 * is not checked.
 */
type Reader = (
  call: AwsCall,
  facts: PermissionContext,
) => readonly Partial<RequiredPermission>[] | Promise<readonly Partial<RequiredPermission>[]>;

/** Services whose IAM prefix differs from their signing name. */
const PREFIXES: Readonly<Record<string, string>> = { monitoring: 'cloudwatch' };

/** Operations whose IAM action has a different name. */
const ACTIONS: Readonly<Record<string, string>> = {
  'sns:PublishBatch': 'sns:Publish',
  'sqs:SendMessageBatch': 'sqs:SendMessage',
  'sqs:DeleteMessageBatch': 'sqs:DeleteMessage',
  'sqs:ChangeMessageVisibilityBatch': 'sqs:ChangeMessageVisibility',
};

/** Operations that require no permission. */
const ALWAYS_ALLOWED = ['sts:GetCallerIdentity'];

/** EC2 Describe actions do not support resource-level permissions. */
const WILDCARD_RESOURCE_ONLY = /^ec2:Describe/;

const READERS: Readonly<Record<string, Reader>> = {
  secretsmanager: (call, { registry, account }) => [
    { resource: secretArn(text(call, 'SecretId'), { registry, account, region: call.region }) },
  ],
  sqs: (call, { account }) => {
    const name = text(call, 'QueueUrl')?.split('/').at(-1);
    return [{ resource: name && `arn:aws:sqs:${call.region}:${account}:${name}` }];
  },
  sns: (call) => [{ resource: text(call, 'TopicArn') }],
  kms: (call, { account, registry }) => {
    const key = text(call, 'KeyId')?.replace(/^arn:.*:(alias|key)\//, (_, kind) => (kind === 'alias' ? 'alias/' : ''));
    const id = key?.startsWith('alias/') ? registry.byPhysicalId(key, call.region)?.declared['TargetKeyId'] : key;
    return [{ resource: id === undefined ? undefined : `arn:aws:kms:${call.region}:${account}:key/${id}` }];
  },
  monitoring: (call) => [{ resource: '*', context: { 'cloudwatch:namespace': text(call, 'Namespace') ?? '' } }],
  ec2: ec2Resources,
  logs: (call, { account }) => {
    const group = text(call, 'logGroupName');
    const stream = text(call, 'logStreamName');
    const below = stream === undefined ? '*' : `log-stream:${stream}`;
    return [{ resource: group && `arn:aws:logs:${call.region}:${account}:log-group:${group}:${below}` }];
  },
  s3: (call) => [s3Permission(call)],
  es: openSearchPermissions,
  ses: sesPermissions,
};

/** @returns an empty array if the call requires no permission. */
export async function requiredPermissions(
  call: AwsCall,
  facts: PermissionContext,
): Promise<readonly RequiredPermission[]> {
  const operation = `${PREFIXES[call.service] ?? call.service}:${call.operation}`;
  if (ALWAYS_ALLOWED.includes(operation)) return [];
  const action = ACTIONS[operation] ?? operation;
  if (WILDCARD_RESOURCE_ONLY.test(action)) return [{ action, resource: '*' }];
  const permissions = (await READERS[call.service]?.(call, facts)) ?? [{}];
  return permissions.map((permission) => ({ action, resource: undefined, ...permission }));
}

/** Resolves a secret name to its ARN, including the six-character suffix that AWS appends. */
function secretArn(
  id: string | undefined,
  { registry, account, region }: Pick<PermissionContext, 'registry' | 'account'> & { readonly region: string },
): string | undefined {
  if (id === undefined || id.startsWith('arn:')) return id;
  const secret = registry.ofType('AWS::SecretsManager::Secret').find(({ declared }) => declared['Name'] === id);
  // A replica has the same suffix as its primary secret.
  const characters = secret?.physicalId.slice(-6) ?? 'AbCdEf';
  return `arn:aws:secretsmanager:${region}:${account}:secret:${id}-${characters}`;
}

/** Maps resource ID parameters to ARN resource types. */
const EC2_KINDS: Readonly<Record<string, string>> = {
  VolumeId: 'volume',
  NetworkInterfaceId: 'network-interface',
  AllocationId: 'elastic-ip',
  InstanceId: 'instance',
};

/** A call that attaches one resource to another requires permission on both. */
async function ec2Resources(
  call: AwsCall,
  { account, registry, tagsOf }: PermissionContext,
): Promise<readonly Partial<RequiredPermission>[]> {
  const { region } = call;
  const permissions = Object.entries(EC2_KINDS).map(
    async ([name, kind]): Promise<readonly Partial<RequiredPermission>[]> => {
      const id = text(call, name);
      if (id === undefined) return [];
      return [{ resource: `arn:aws:ec2:${region}:${account}:${kind}/${id}`, tags: await tagsOf(id, region) }];
    },
  );
  const wanted = (await Promise.all(permissions)).flat();
  const key = registry.byPhysicalId(text(call, 'VolumeId') ?? '', region)?.declared['KmsKeyId'];
  if (call.operation !== 'AttachVolume' || typeof key !== 'string') return wanted.length === 0 ? [{}] : wanted;
  // EC2 creates a grant on the volume's KMS key on behalf of the caller.
  const context = { 'kms:GrantIsForAWSResource': 'true', 'kms:ViaService': `ec2.${region}.amazonaws.com` };
  const resource = key.startsWith('arn:') ? key : `arn:aws:kms:${region}:${account}:key/${key}`;
  return [...wanted, { action: 'kms:CreateGrant', resource, context }];
}

/** Supports both virtual-hosted-style and path-style requests. */
function s3Permission({
  method,
  path,
  host,
}: AwsCall): Partial<RequiredPermission> & Pick<RequiredPermission, 'action'> {
  const [, ofHost] = /^(.+)\.s3[.-][a-z0-9.-]*amazonaws\.com/.exec(host) ?? [];
  const [first = '', ...rest] = path.slice(1).split('/');
  const bucket = ofHost ?? first;
  const key = decodeURIComponent(ofHost === undefined ? rest.join('/') : path.slice(1));
  if (key === '') return { action: 's3:ListBucket', resource: `arn:aws:s3:::${bucket}` };
  const actions: Readonly<Record<string, string>> = {
    PUT: 's3:PutObject',
    POST: 's3:PutObject',
    DELETE: 's3:DeleteObject',
  };
  return { action: actions[method] ?? 's3:GetObject', resource: `arn:aws:s3:::${bucket}/${key}` };
}

/** Finds the OpenSearch domain by its endpoint. The request path is part of the resource ARN. */
function openSearchPermissions(
  { method, path, host }: AwsCall,
  { account, registry }: PermissionContext,
): readonly Partial<RequiredPermission>[] {
  const domain = registry.ofType('AWS::OpenSearchService::Domain').find(({ declared, attributes }) => {
    const own = asObject(declared['DomainEndpointOptions'])['CustomEndpoint'];
    return [own, attributes['DomainEndpoint']].includes(host.replace(/:\d+$/, ''));
  });
  const resource = domain && `arn:aws:es:${domain.stack.region}:${account}:domain/${domain.physicalId}${path}`;
  const verb = method.charAt(0) + method.slice(1).toLowerCase();
  return [{ action: `es:ESHttp${verb}`, resource }];
}

/** Sending email requires permission on the sender's domain identity and on the configuration set. */
function sesPermissions(call: AwsCall, { account }: PermissionContext): readonly Partial<RequiredPermission>[] {
  const sender = text(call, 'FromEmailAddress');
  if (sender === undefined) return [{}];
  const address = /<(.+)>/.exec(sender)?.[1] ?? sender;
  const context = { 'ses:FromAddress': address };
  const arn = (kind: string, name: string) => `arn:aws:ses:${call.region}:${account}:${kind}/${name}`;
  const action = 'Raw' in Object(call.parameters['Content']) ? { action: 'ses:SendRawEmail' } : {};
  const set = text(call, 'ConfigurationSetName');
  const resources = [
    arn('identity', address.split('@').at(-1) ?? ''),
    ...(set === undefined ? [] : [arn('configuration-set', set)]),
  ];
  return resources.map((resource) => ({ ...action, resource, context }));
}
