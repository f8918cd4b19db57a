/** Reads IAM roles, trust policies and resource-based policies from templates. */

import {
  type AssembledStack,
  items,
  keyOf,
  members,
  type Properties,
  resourcesOf,
  type StackResource,
  type TemplateValue,
} from '../../operator/assembly.ts';
import type { Target, Values } from './values.ts';

export interface Statement {
  readonly effect: string;
  /** In a resource-based policy: `*`, a service or an ARN. */
  readonly principals: readonly string[];
  readonly actions: readonly string[];
  readonly resources: readonly string[];
  /** One entry per condition operator and key. */
  readonly conditions: readonly {
    readonly operator: string;
    readonly key: string;
    readonly values: readonly string[];
  }[];
}

export interface IamRole extends StackResource {
  readonly key: string;
  readonly description: string;
  /** The trust policy. */
  readonly trusted: readonly Statement[];
  readonly statements: readonly Statement[];
  /** ARNs of the attached AWS managed policies. */
  readonly managedPolicies: readonly string[];
}

/** Formats a reference that appears inside an ARN. */
type Naming = (target: Target) => string;

export function readRoles(stacks: readonly AssembledStack[], values: Values, naming?: Naming): readonly IamRole[] {
  return resourcesOf(stacks, 'AWS::IAM::Role').map((place) => {
    const properties = place.resource.Properties ?? {};
    const read = (document: TemplateValue | undefined) => readStatements(document, place.stack, values, naming);
    return {
      ...place,
      key: keyOf(place),
      description: String(properties['Description'] ?? place.id),
      trusted: read(properties['AssumeRolePolicyDocument']),
      statements: items(properties['Policies']).flatMap((policy) => read(members(policy)['PolicyDocument'])),
      managedPolicies: items(properties['ManagedPolicyArns']).map((arn) => values.text(arn, place.stack)),
    };
  });
}

/** A resource-based policy. */
interface ResourcePolicy extends StackResource {
  readonly statements: readonly Statement[];
}

/** The property that holds each resource type's policy. */
const POLICY_PROPERTIES: Readonly<Record<string, string>> = {
  'AWS::KMS::Key': 'KeyPolicy',
  'AWS::KMS::ReplicaKey': 'KeyPolicy',
  'AWS::SQS::QueuePolicy': 'PolicyDocument',
  'AWS::SNS::TopicPolicy': 'PolicyDocument',
  'AWS::S3::BucketPolicy': 'PolicyDocument',
  'AWS::OpenSearchService::Domain': 'AccessPolicies',
  'AWS::Logs::ResourcePolicy': 'PolicyDocument',
  'AWS::Backup::BackupVault': 'AccessPolicy',
  'AWS::SecretsManager::ResourcePolicy': 'ResourcePolicy',
  'AWS::EC2::VPCEndpoint': 'PolicyDocument',
};

export function readResourcePolicies(
  stacks: readonly AssembledStack[],
  values: Values,
  naming?: Naming,
): readonly ResourcePolicy[] {
  return resourcesOf(stacks, ...Object.keys(POLICY_PROPERTIES)).flatMap((place) => {
    const document = place.resource.Properties?.[POLICY_PROPERTIES[place.resource.Type] ?? ''];
    if (document === undefined) return [];
    const parsed = typeof document === 'string' ? (JSON.parse(document) as TemplateValue) : document;
    return [{ ...place, statements: readStatements(parsed, place.stack, values, naming) }];
  });
}

function readStatements(
  document: TemplateValue | undefined,
  stack: AssembledStack,
  values: Values,
  naming?: Naming,
): readonly Statement[] {
  const texts = (value: TemplateValue | undefined) => listOf(value).map((one) => values.text(one, stack, naming));
  return items(members(document)['Statement']).map((statement) => {
    const {
      Effect: effect,
      Principal: principal,
      Action: action,
      Resource: resource,
      Condition: condition,
    } = members(statement);
    return {
      effect: String(effect),
      principals: principalsOf(principal).flatMap(texts),
      actions: texts(action),
      resources: texts(resource),
      conditions: conditionsOf(members(condition), texts),
    };
  });
}

function principalsOf(principal: TemplateValue | undefined): readonly TemplateValue[] {
  if (principal === undefined) return [];
  return typeof principal === 'string' ? [principal] : Object.values(members(principal));
}

function conditionsOf(
  condition: Properties,
  texts: (value: TemplateValue | undefined) => readonly string[],
): Statement['conditions'] {
  return Object.entries(condition).flatMap(([operator, tests]) =>
    Object.entries(members(tests)).map(([key, value]) => ({ operator, key, values: texts(value) })),
  );
}

/** IAM accepts a single value in place of a one-element list. */
function listOf(value: TemplateValue | undefined): readonly TemplateValue[] {
  if (value === undefined) return [];
  return Array.isArray(value) ? value : [value];
}
