/**
 * Finds literal ARNs, mostly in policies, that point to nonexistent resources after a trial deployment
 * (`npm run trial`). AWS accepts such ARNs at deployment, and they fail only on first use.
 */

import { asObject, type Properties } from '../../cli/topology/assembly.ts';
import type { CreatedResource, Difference, ResourceRegistry } from './resource-registry.ts';

interface NamedType {
  readonly type: string;
  /** The property that holds the resource name. */
  readonly property: string;
  /** Captures the name from the resource part of an ARN. */
  readonly resource: RegExp;
}

/** Keyed by the ARN's service. Other types have generated IDs, and references to those are checked during creation. */
const NAMED_TYPES: Readonly<Record<string, NamedType>> = {
  backup: { type: 'AWS::Backup::BackupVault', property: 'BackupVaultName', resource: /^backup-vault:(.+)$/ },
  es: { type: 'AWS::OpenSearchService::Domain', property: 'DomainName', resource: /^domain\/([^/]+)/ },
  logs: { type: 'AWS::Logs::LogGroup', property: 'LogGroupName', resource: /^log-group:([^:]+)/ },
  // AWS appends six random characters to a secret's name.
  secretsmanager: { type: 'AWS::SecretsManager::Secret', property: 'Name', resource: /^secret:(.+)-\?{6}$/ },
  sns: { type: 'AWS::SNS::Topic', property: 'TopicName', resource: /^([^:]+)$/ },
  sqs: { type: 'AWS::SQS::Queue', property: 'QueueName', resource: /^(.+)$/ },
  ssm: { type: 'AWS::SSM::Document', property: 'Name', resource: /^document\/(.+)$/ },
};

const ARN = /arn:aws:([a-z0-9-]+):([a-z0-9-]*):(\d{12}):([^"\s]+)/g;

/** Returns the dangling ARNs in a resource's properties, each with its property path. */
export function findDanglingArns(
  { declared }: Pick<CreatedResource, 'declared'>,
  registry: ResourceRegistry,
): readonly Difference[] {
  return collectStrings('', declared).flatMap(({ path, text }) =>
    [...text.matchAll(ARN)]
      .filter(([, service = '', region = '', account, resource = '']) => {
        // The trial does not deploy the vaults of the account that gets copies.
        if (service === 'backup' && registry.resources.every(({ stack }) => stack.account !== account)) return false;
        const namedType = NAMED_TYPES[service];
        const [, name] = namedType?.resource.exec(resource) ?? [];
        return (
          namedType !== undefined &&
          name !== undefined &&
          !name.includes('*') &&
          !exists(namedType, { name, region }, registry)
        );
      })
      .map(([arn]) => ({ path, declared: arn, actual: undefined })),
  );
}

function exists(
  { type, property }: NamedType,
  { name, region }: { readonly name: string; readonly region: string },
  registry: ResourceRegistry,
): boolean {
  return registry.ofType(type).some(({ declared, attributes, stack }) => {
    const nameMatches = (declared[property] ?? attributes[property]) === name;
    return nameMatches && [stack.region, ...replicaRegions(declared)].includes(region);
  });
}

function replicaRegions({ ReplicaRegions: replicas }: Properties): readonly string[] {
  return Array.isArray(replicas) ? replicas.map((replica) => String(asObject(replica)['Region'])) : [];
}

function collectStrings(path: string, value: unknown): readonly { readonly path: string; readonly text: string }[] {
  if (typeof value === 'string') return [{ path, text: value }];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, child]) => collectStrings(path === '' ? key : `${path}.${key}`, child));
}
