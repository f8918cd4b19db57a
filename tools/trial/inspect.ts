/**
 * Reads the resources of a trial deployment (`npm run trial`) back from moto (the AWS API mock), and reports how they
 * differ from the templates.
 */

import type { Moto } from '../moto/moto.ts';
import { findDifferences } from './compare.ts';
import { findDanglingArns } from './dangling-arns.ts';
import { HANDLERS } from './handlers/all.ts';
import type { ReadCall } from './handlers/resource-handler.ts';
import { cachedReader } from './resource-context.ts';
import type { CreatedResource, Difference, ResourceRegistry } from './resource-registry.ts';

/**
 * The properties that hold tags. If an environment configures custom `tags`, every taggable resource declares them.
 * Most services do not return tags with the resource, which would show up as differences. In such an environment, these
 * properties are therefore compared only if the service returns them.
 */
const TAG_PROPERTIES = [
  'Tags',
  'TagSpecifications',
  'HostedZoneTags',
  'ResourceTags',
  'BackupPlanTags',
  'BackupVaultTags',
];

export interface InspectedResource {
  readonly resource: CreatedResource;
  readonly differences: readonly Difference[];
}

/** Compares each resource that moto supports with its template, and checks all resources for dangling ARNs. */
export async function inspect(registry: ResourceRegistry, moto: Moto): Promise<readonly InspectedResource[]> {
  const readerByRegion = new Map<string, ReadCall>();
  return Promise.all(
    registry.resources.map(async (resource) => {
      const { region } = resource.stack;
      const query = readerByRegion.getOrInsertComputed(region, () => cachedReader(moto, region));
      return {
        resource,
        differences: [...(await inspectResource(resource, query)), ...findDanglingArns(resource, registry)],
      };
    }),
  );
}

async function inspectResource(resource: CreatedResource, query: ReadCall): Promise<readonly Difference[]> {
  const { declared } = resource;
  const handler = HANDLERS[resource.resource.Type];
  if (handler?.read === undefined) return [];
  const hasCustomTags = Object.keys(resource.stack.tags).some((key) => !key.startsWith('picl-idp:'));
  const writeOnly = [...(handler.writeOnly ?? []), ...(hasCustomTags ? TAG_PROPERTIES : [])];
  try {
    return findDifferences(declared, await handler.read(query, resource, declared), writeOnly);
  } catch (error) {
    // Some services report a missing resource as an error.
    return [{ path: '', declared, actual: String(error) }];
  }
}
