/**
 * Creates or updates one CloudFormation resource in moto (the AWS API mock), through the resource's service API. This
 * is part of `npm run trial`.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Violation } from '../../cli/topology/api-rules.ts';
import { type AssembledStack, asObject, keyOf, type Resource } from '../../cli/topology/assembly.ts';
import { resolveDynamicReferences } from './dynamic-references.ts';
import { evaluate, evaluateCondition, type Scope } from './evaluate.ts';
import { HANDLERS } from './handlers/all.ts';
import { BOOTSTRAP_HANDLERS } from './handlers/bootstrap.ts';
import type { ResourceContext, ResourceHandler } from './handlers/resource-handler.ts';
import { type Account, emitEvent, removeResource } from './removal.ts';
import { cachedReader, createResourceContext } from './resource-context.ts';
import type { Coverage, CreatedResource } from './resource-registry.ts';
import { needsReplacement, updateResource } from './update.ts';

type DesiredResource = Pick<CreatedResource, 'stack' | 'id' | 'resource' | 'declared'>;

/** @throws RangeError if AWS would reject this operation on a resource or output. */
export function requireAccepted(violations: readonly Violation[], id: string, operation: 'create' | 'update'): void {
  const own = violations.filter((violation) => violation.id === id);
  const violation = own.find(({ rule: { rejects } }) => rejects === undefined || rejects === operation);
  if (violation !== undefined) throw new RangeError(violation.problem);
}

/** Creates a resource, or updates it to match its template. An unchanged resource is left alone. */
export async function createOrUpdate(
  stack: AssembledStack,
  id: string,
  scope: Scope,
  account: Account,
  violations: readonly Violation[],
): Promise<void> {
  const { moto, registry } = account;
  const resource = stack.template.Resources[id];
  if (resource === undefined || !conditionIsMet(resource, scope)) return;
  const handler = handlerOf(resource.Type);
  const declared = asObject(
    await resolveDynamicReferences(evaluate(resource.Properties ?? {}, scope), cachedReader(moto, stack.region)),
  );
  const earlierCreations = account.creationCounts.get(keyOf({ stack, id })) ?? 0;
  const context = createResourceContext({ stack, id }, account, earlierCreations);
  const existing = registry.byLogicalId(stack.name, id);
  if (existing !== undefined && !needsReplacement(existing, declared)) {
    if (!isDeepStrictEqual(existing.declared, declared)) requireAccepted(violations, id, 'update');
    await updateInPlace(existing, { stack, id, resource, declared }, context, account);
    return;
  }
  requireAccepted(violations, id, 'create');
  account.creationCounts.set(keyOf({ stack, id }), earlierCreations + 1);
  const preexistingIds = await listPreexistingIds(handler, resource.Type, stack, account);
  if (importRetained({ stack, id, resource, declared }, preexistingIds, account)) return;
  const created = await handler.create(context, declared);
  // A handler defines `taken` if its create API silently overwrites a resource.
  if (handler.taken) requireFreeName(created.physicalId, resource.Type, preexistingIds, context);
  // Delete the replaced resource. This frees its name, so that a rollback can recreate it.
  if (existing !== undefined) await removeResource(existing, account, resource.UpdateReplacePolicy ?? 'Delete');
  const entry = { stack, id, resource, ...created, declared, coverage: coverageOf(handler) };
  registry.add(entry);
  emitEvent(account, entry, existing === undefined ? 'CREATE_COMPLETE' : 'UPDATE_COMPLETE');
}

/** @returns whether the resource was imported. */
function importRetained(desired: DesiredResource, preexistingIds: readonly string[], account: Account): boolean {
  const retained = account.retained.get(keyOf(desired));
  if (!account.importsExisting || retained === undefined || !preexistingIds.includes(retained.physicalId)) return false;
  if (!isDeepStrictEqual(retained.declared, desired.declared)) return false;
  account.registry.add({ ...retained, ...desired });
  emitEvent(account, retained, 'IMPORT_COMPLETE');
  return true;
}

async function updateInPlace(
  existing: CreatedResource,
  desired: DesiredResource,
  context: ResourceContext,
  account: Account,
): Promise<void> {
  const { registry, onChange } = account;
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
  emitEvent(account, changed, 'UPDATE_COMPLETE');
}

function requireFreeName(
  name: string,
  type: string,
  preexistingIds: readonly string[],
  { registry, region }: ResourceContext,
): void {
  const conflicting = registry.ofType(type).find((other) => other.physicalId === name && other.stack.region === region);
  if (conflicting !== undefined) throw new RangeError(`${name} is taken by ${keyOf(conflicting)}`);
  if (preexistingIds.includes(name)) throw new RangeError(`${name} is taken by a pre-existing resource`);
}

function handlerOf(type: string): ResourceHandler {
  const handler = HANDLERS[type] ?? BOOTSTRAP_HANDLERS[type];
  if (handler === undefined) throw new RangeError(`type: got ${type}, which has no handler in tools/trial/handlers`);
  return handler;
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
  return preexistingIdCache.getOrInsertComputed(
    key,
    () => handler.taken?.(cachedReader(moto, region)) ?? Promise.resolve([]),
  );
}

function conditionIsMet({ Condition: condition }: Resource, scope: Scope): boolean {
  return condition === undefined || evaluateCondition({ Condition: condition }, scope);
}
