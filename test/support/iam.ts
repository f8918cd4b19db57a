/** Evaluates requests against the identity, boundary, resource and endpoint policies of synthesized templates. */

import {
  type AssembledStack,
  asArray,
  asObject,
  resourcesOf,
  type StackResource,
  type TemplateValue,
} from '../../cli/topology/assembly.ts';
import { pathOf } from '../../cli/topology/role-settings.ts';
import { createValueResolver, type Target } from '../../cli/topology/values.ts';
import {
  evaluateRequest,
  type Policies,
  type Principal,
  parseStatements,
  type RequiredPermission,
  type Statements,
  type Verdict,
} from '../../tools/rehearse/aws/policy.ts';

export interface Caller extends Principal, Pick<Policies, 'identity' | 'boundary'> {}

/** What a request has besides its caller, action and resource. */
interface RequestOptions extends Pick<RequiredPermission, 'context' | 'tags'> {
  readonly resourcePolicy?: Statements;
  readonly endpointPolicy?: Statements;
}

/**
 * @returns for example `allowed`, `denied by resource` (an explicit deny) or `not allowed by identity`.
 * @throws UnknownCondition if the verdict depends on a condition key that is missing from `context`.
 */
export function access(caller: Caller, action: string, resource: string, options: RequestOptions = {}): Verdict {
  const { resourcePolicy, endpointPolicy, ...details } = options;
  const policies = { ...caller, resource: resourcePolicy, endpoint: endpointPolicy };
  return evaluateRequest(caller, { action, resource, ...details }, policies);
}

/** A role whose own policy allows everything. */
export function administrator(account: string, name = 'administrator'): Caller {
  return { id: `arn:aws:iam::${account}:role/${name}`, identity: [{ Effect: 'Allow', Action: '*', Resource: '*' }] };
}

/** @param id for example `backup.amazonaws.com`. */
export function awsService(id: string): Caller {
  return { id, identity: [] };
}

/** Reads the policies of one environment's stacks, with a plausible ARN or ID in place of each reference. */
export function policiesIn(stacks: readonly AssembledStack[]) {
  const values = createValueResolver(stacks);
  const resolve = (value: TemplateValue, stack: AssembledStack): TemplateValue => {
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map((item: TemplateValue) => resolve(item, stack));
    const entries = Object.entries(asObject(value));
    if (entries.some(([key]) => /^(Ref$|Fn::)/.test(key))) return values.text(value, stack, referenceText);
    return Object.fromEntries(entries.map(([key, child]) => [key, resolve(child, stack)]));
  };
  const propertiesOf = ({ resource, stack }: StackResource) => asObject(resolve(resource.Properties ?? {}, stack));

  /** The first resource of the type whose `STACK/LOGICAL-ID` matches. @throws RangeError if there is none. */
  const find = (type: string, pattern: RegExp): StackResource => {
    const found = resourcesOf(stacks, type).find(({ stack, id }) => pattern.test(`${stack.name}/${id}`));
    if (found === undefined) throw new RangeError(`no ${type} matches ${pattern}`);
    return found;
  };
  /** Has only the role's inline policies: the contents of AWS managed policies are not known here. */
  const callerOf = (role: StackResource): Caller => {
    const { Policies: policies, Tags: tags } = propertiesOf(role);
    return {
      id: arnOf(role),
      tags: Object.fromEntries(asArray(tags).map((tag) => [asObject(tag)['Key'], String(asObject(tag)['Value'])])),
      identity: asArray(policies).flatMap((policy) => parseStatements(asObject(policy)['PolicyDocument'])),
    };
  };
  return {
    find,
    propertiesOf,
    callerOf,
    /** Renders a template value, such as a reference, as it appears in the policies. */
    textOf: (value: TemplateValue, stack: AssembledStack) => values.text(value, stack, referenceText),
    role: (pattern: RegExp) => callerOf(find('AWS::IAM::Role', pattern)),
    /** @param property for example `KeyPolicy`. @throws RangeError if the resource has no such policy. */
    policyOf: (resource: StackResource, property = 'PolicyDocument'): Statements => {
      const document = propertiesOf(resource)[property];
      if (document === undefined) throw new RangeError(`${resource.id} has no ${property}`);
      return parseStatements(document);
    },
  };
}

/** The ARN that stands for a resource in the policies that `policiesIn` returns. */
export function arnOf({ stack, id, resource }: StackResource): string {
  const name = (property: string) => {
    const value = resource.Properties?.[property];
    return typeof value === 'string' ? value : `${stack.name}-${id}`;
  };
  const location = `${stack.region}:${stack.account}`;
  const [, service = '', type = ''] = resource.Type.split('::');
  const arns: Readonly<Record<string, string>> = {
    'AWS::IAM::Role': `iam::${stack.account}:role${pathOf(resource)}${name('RoleName')}`,
    'AWS::IAM::InstanceProfile': `iam::${stack.account}:instance-profile${pathOf(resource)}${name('InstanceProfileName')}`,
    'AWS::S3::Bucket': `s3:::${name('BucketName')}`,
    'AWS::SNS::Topic': `sns:${location}:${name('TopicName')}`,
    'AWS::SQS::Queue': `sqs:${location}:${name('QueueName')}`,
    'AWS::Logs::LogGroup': `logs:${location}:log-group:${name('LogGroupName')}:*`,
    'AWS::SecretsManager::Secret': `secretsmanager:${location}:secret:${name('Name')}-AbCdEf`,
    'AWS::Backup::BackupVault': `backup:${location}:backup-vault:${name('BackupVaultName')}`,
    'AWS::KMS::ReplicaKey': `kms:${location}:key/${name('')}`,
    'AWS::OpenSearchService::Domain': `es:${location}:domain/${name('DomainName')}`,
  };
  return `arn:aws:${arns[resource.Type] ?? `${service.toLowerCase()}:${location}:${type.toLowerCase()}/${name('Name')}`}`;
}

function referenceText(target: Target): string {
  const refIsArn = ['AWS::SNS::Topic', 'AWS::SecretsManager::Secret'].includes(target.resource.Type);
  if (target.attribute.endsWith('Arn') || (refIsArn && target.attribute === 'Ref')) return arnOf(target);
  if (target.resource.Type === 'AWS::Logs::LogGroup') return arnOf(target).split(':')[6] ?? '';
  return arnOf(target).split(/[:/]/).at(-1) ?? '';
}
