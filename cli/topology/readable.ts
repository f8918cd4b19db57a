/**
 * Shortens names and ARNs into labels that are the same in every environment and region, for `picl-idp review` and the
 * generated permissions page.
 */

import { type AssembledStack, type StackResource, tagOf } from './assembly.ts';
import { RESOURCE_LABELS } from './deployed-names.ts';
import type { Target } from './values.ts';

const ARN = /^arn:aws:([a-z0-9-]*):([a-z0-9-]*):(\d*|aws):(.+)$/;
/** Rewrite rules from `SERVICE RESOURCE` to a label. */
const REWRITE_RULES: readonly (readonly [RegExp, string])[] = [
  [/^secretsmanager secret:(.*)-\?{6}$/, 'secret $1'],
  [/^logs log-group:/, 'log group '],
  [/^cloudformation stack\/(.*)\/\*$/, 'stack $1'],
  // If the resource id is already a label such as `volume of NAME`, drop the redundant `ec2 volume/` prefix.
  [/^[a-z0-9]+ [a-z-]+\/(?=(volume|network interface|Elastic IP address) of )/, ''],
  [/^ec2 (instance|volume|snapshot|network-interface)\/\*$/, 'any $1'],
  [/^kms key\/\*$/, 'any KMS key'],
  [/^kms key\/mrk-\*$/, 'any multi-Region key'],
  [/^backup backup-vault:/, 'backup vault '],
  [/^es domain\//, 'OpenSearch domain '],
  [/^s3 /, 'S3 bucket '],
  [/^sns /, 'SNS topic '],
  [/^sqs /, 'SQS queue '],
  [/^iam root$/, 'the account, through its IAM policies'],
  [/^iam role\/(.*\/)?/, 'role '],
];
/** Services with a single resource per environment, shared by all regions. */
const SINGLE_REGION_SERVICES = ['es'];
/** The hash suffix of a logical id. */
const ID_HASH = /[0-9A-F]{8}$/;

/**
 * Replaces environment, region, node and release names with placeholders. An ARN is shortened to its service and
 * resource, with a note if it is in another region.
 */
export function readableText(text: string, stack: AssembledStack): string {
  const [, service, region, , resourcePart] = ARN.exec(text) ?? [];
  if (service === undefined || resourcePart === undefined) return withPlaceholders(text, stack);
  const isInOtherRegion = region !== '' && region !== stack.region && !SINGLE_REGION_SERVICES.includes(service);
  const regionNote = isInOtherRegion ? ' in other regions' : '';
  const label = `${service} ${withPlaceholders(resourcePart, stack)}`;
  const rewriteRule = REWRITE_RULES.find(([pattern]) => pattern.test(label));
  return `${rewriteRule === undefined ? label : label.replace(...rewriteRule)}${regionNote}`;
}

/** Labels a referenced resource by its Name tag, name property, description or logical id. */
export function referenceName({
  stack,
  id,
  resource,
}: Target | (StackResource & { readonly attribute: string })): string {
  const { Type: type, Properties: properties = {} } = resource;
  const kind = LABEL_PREFIXES[type] ?? type.split('::').slice(1).join(' ');
  const nameProperty = ['Name', 'BucketName', 'QueueName', 'DomainName', 'BackupVaultName', 'PolicyName', 'Description']
    .map((property) => properties[property])
    .find((value) => typeof value === 'string');
  const name = tagOf(resource, 'Name') ?? nameProperty ?? id.replace(ID_HASH, '');
  const label = `${kind} ${withPlaceholders(String(name), stack).replace(/ of ENV in REGION$/, '')}`;
  return RESOURCE_LABELS[label] ?? label;
}

/** The label prefix for each resource type. `referenceName` appends the resource's name. */
const LABEL_PREFIXES: Readonly<Record<string, string>> = {
  'AWS::EC2::EIP': 'Elastic IP address of',
  'AWS::EC2::NetworkInterface': 'network interface of',
  'AWS::EC2::Volume': 'volume of',
  'AWS::KMS::Key': 'KMS key for',
  'AWS::KMS::ReplicaKey': 'KMS key for',
  'AWS::OpenSearchService::Domain': 'OpenSearch domain',
  'AWS::S3::Bucket': 'S3 bucket',
  'AWS::S3::BucketPolicy': 'S3 bucket by',
  'AWS::SNS::Topic': 'SNS topic',
  'AWS::SNS::TopicPolicy': 'SNS topic by',
  'AWS::SQS::Queue': 'SQS queue',
  'AWS::SQS::QueuePolicy': 'SQS queue by',
  'AWS::Logs::ResourcePolicy': 'log groups by',
  'AWS::SecretsManager::ResourcePolicy': 'secret by',
};

function withPlaceholders(text: string, { environment = 'release', account, region }: AssembledStack): string {
  return (
    text
      // The operator's domain, from which email is sent.
      .replaceAll(/(\bidentity\/|@)[a-z0-9-]+(\.[a-z0-9-]+)+/g, '$1ZONE')
      // Keep the secret name `loadtest-key`, in which `loadtest` is not the environment's name.
      .replaceAll(new RegExp(`\\b(?!loadtest-key/)${environment}\\b`, 'g'), 'ENV')
      .replaceAll(account, 'ACCOUNT')
      .replaceAll(region, 'REGION')
      .replaceAll(/\b[a-z]{2}-[a-z]+-\d\b/g, 'OTHER-REGION')
      .replaceAll(/\b(ring|log-router)-\d+\b/g, '$1-N')
      .replaceAll(/\b[0-9a-f]{64}\b/g, 'HASH')
  );
}
