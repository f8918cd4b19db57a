/**
 * Creates or updates one CloudFormation resource in moto (the AWS API mock), through the resource's service API. This
 * is part of `npm run trial`.
 */

import { isDeepStrictEqual } from 'node:util';
import { type AssembledStack, asObject, type Resource } from '../../cli/assembly.ts';
import { resolveDynamicReferences } from './dynamic-references.ts';
import { evaluate, evaluateCondition, type Scope } from './evaluate.ts';
import { HANDLERS } from './handlers/all.ts';
import type { ResourceContext, ResourceHandler } from './handlers/resource-handler.ts';
import { type Account, removeResource } from './removal.ts';
import { cachedReader, createResourceContext } from './resource-context.ts';
import type { Coverage, CreatedResource } from './resource-registry.ts';
import { REPLACED_TYPES, updateResource } from './update.ts';

/** Creates a resource, or updates it to match its template. An unchanged resource is left alone. */
export async function createOrUpdate(stack: AssembledStack, id: string, scope: Scope, account: Account): Promise<void> {
  const { moto, registry } = account;
  const resource = stack.template.Resources[id];
  if (resource === undefined || !conditionIsMet(resource, scope)) return;
  const handler = HANDLERS[resource.Type];
  if (handler === undefined) {
    throw new RangeError(`type: got ${resource.Type}, which has no handler in tools/trial/handlers`);
  }
  const declared = asObject(
    await resolveDynamicReferences(evaluate(resource.Properties ?? {}, scope), cachedReader(moto, stack.region)),
  );
  const context = createResourceContext({ stack, id }, { moto, registry });
  const existing = registry.byLogicalId(stack.name, id);
  if (existing !== undefined && !REPLACED_TYPES.includes(resource.Type)) {
    await updateInPlace(existing, { stack, id, resource, declared }, context, account);
    return;
  }
  if (existing !== undefined && isDeepStrictEqual(existing.declared, declared)) return;
  const preexistingIds = await listPreexistingIds(handler, resource.Type, stack, account);
  const created = await handler.create(context, declared);
  // A handler defines `taken` if its create API silently overwrites a resource, so name collisions must be detected
  // here.
  const conflicting =
    handler.taken &&
    registry
      .ofType(resource.Type)
      .find((other) => other.physicalId === created.physicalId && other.stack.region === stack.region);
  if (conflicting !== undefined || preexistingIds.includes(created.physicalId)) {
    const owner = conflicting === undefined ? 'a pre-existing resource' : `${conflicting.stack.name}/${conflicting.id}`;
    throw new RangeError(`${created.physicalId} is taken by ${owner}`);
  }
  // Delete the replaced resource. This frees its name, so that a rollback can recreate it.
  if (existing !== undefined) await removeResource(existing, account);
  registry.add({ stack, id, resource, ...created, declared, coverage: coverageOf(handler) });
}

async function updateInPlace(
  existing: CreatedResource,
  desired: Pick<CreatedResource, 'stack' | 'id' | 'resource' | 'declared'>,
  context: ResourceContext,
  { registry, onChange }: Account,
): Promise<void> {
  const { Type: type } = existing.resource;
  // Remove first, because the registry keeps the first entry for a physical ID.
  const replaceRegistryEntry = (updated: CreatedResource) => {
    registry.remove(existing);
    registry.add(updated);
  };
  if (type !== desired.resource.Type)
    throw new RangeError(`type: got ${desired.resource.Type}, but the existing resource is ${type}`);
  if (isDeepStrictEqual(existing.declared, desired.declared)) {
    replaceRegistryEntry({ ...existing, ...desired });
    return;
  }
  const changed = { ...existing, ...desired, ...(await updateResource(context, existing, desired.declared)) };
  replaceRegistryEntry(changed);
  await onChange(changed);
}

function coverageOf({ read, modelled }: ResourceHandler): Coverage {
  if (read !== undefined) return 'made';
  return modelled ? 'modelled' : 'checked';
}

/**
 * Lists the physical IDs that existed before the deployment, for types whose create API silently overwrites a resource.
 * CloudFormation rejects such collisions.
 */
function listPreexistingIds(
  handler: ResourceHandler,
  type: string,
  { region }: AssembledStack,
  { moto, preexistingIdCache }: Account,
): Promise<readonly string[]> {
  const key = `${region} ${type}`;
  const ids = preexistingIdCache.get(key) ?? handler.taken?.(cachedReader(moto, region)) ?? Promise.resolve([]);
  preexistingIdCache.set(key, ids);
  return ids;
}

function conditionIsMet({ Condition: condition }: Resource, scope: Scope): boolean {
  return condition === undefined || evaluateCondition({ Condition: condition }, scope);
}
