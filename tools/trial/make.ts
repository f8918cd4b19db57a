/** Creates or updates one resource through its service API. */

import { isDeepStrictEqual } from 'node:util';
import { type AssembledStack, members, type Resource } from '../../operator/assembly.ts';
import type { Moto } from '../moto/moto.ts';
import { changeResource, REPLACED } from './change.ts';
import { lookUp } from './dynamic-references.ts';
import { evaluate, holds, type Scope } from './evaluate.ts';
import { HANDLERS } from './handlers/all.ts';
import type { ResourceHandler, Site } from './handlers/resource-handler.ts';
import type { Outputs } from './outputs.ts';
import { removeResource } from './removal.ts';
import type { Coverage, CreatedResource, WritableRegistry } from './resource-registry.ts';
import { cachedReader, siteOf } from './site.ts';

export interface Account {
  readonly moto: Moto;
  readonly registry: WritableRegistry;
  readonly outputs: Outputs;
  /** Stack IDs by stack name. */
  readonly stackIds: Map<string, string>;
  /** Resource names that existed before the deployment, by region and type. */
  readonly taken: Map<string, Promise<readonly string[]>>;
  readonly onChange: (resource: CreatedResource) => Promise<void>;
}

/** Creates a resource, or updates it to match its template. An unchanged resource is left alone. */
export async function makeOrChange(stack: AssembledStack, id: string, scope: Scope, account: Account): Promise<void> {
  const { moto, registry } = account;
  const resource = stack.template.Resources[id];
  if (resource === undefined || !isWanted(resource, scope)) return;
  const handler = HANDLERS[resource.Type];
  if (handler === undefined) {
    throw new RangeError(`type: got ${resource.Type}, which has no handler in tools/trial/handlers`);
  }
  const declared = members(await lookUp(evaluate(resource.Properties ?? {}, scope), cachedReader(moto, stack.region)));
  const site = siteOf({ stack, id }, { moto, registry });
  const standing = registry.byLogicalId(stack.name, id);
  if (standing !== undefined && !REPLACED.includes(resource.Type)) {
    await change(standing, { stack, id, resource, declared }, site, account);
    return;
  }
  if (standing !== undefined && isDeepStrictEqual(standing.declared, declared)) return;
  const before = await takenNames(handler, resource.Type, stack, account);
  const made = await handler.make(site, declared);
  const other = handler.taken && registry.byPhysicalId(made.physicalId, stack.region);
  if (other !== undefined || before.includes(made.physicalId)) {
    const holder = other === undefined ? 'a pre-existing resource' : `${other.stack.name}/${other.id}`;
    throw new RangeError(`${made.physicalId} is taken by ${holder}`);
  }
  // Free the old name, so that a rollback can recreate the resource.
  if (standing !== undefined) await removeResource(standing, account);
  registry.add({ stack, id, resource, ...made, declared, coverage: coverageOf(handler) });
}

async function change(
  standing: CreatedResource,
  wanted: Pick<CreatedResource, 'stack' | 'id' | 'resource' | 'declared'>,
  site: Site,
  { registry, onChange }: Account,
): Promise<void> {
  const { Type: type } = standing.resource;
  // Remove first, because the registry keeps the first entry for a physical ID.
  const replace = (one: CreatedResource) => {
    registry.remove(standing);
    registry.add(one);
  };
  if (type !== wanted.resource.Type)
    throw new RangeError(`type: got ${wanted.resource.Type}, but the existing resource is ${type}`);
  if (isDeepStrictEqual(standing.declared, wanted.declared)) {
    replace({ ...standing, ...wanted });
    return;
  }
  const changed = { ...standing, ...wanted, ...(await changeResource(site, standing, wanted.declared)) };
  replace(changed);
  await onChange(changed);
}

function coverageOf({ read, modelled }: ResourceHandler): Coverage {
  if (read !== undefined) return 'made';
  return modelled ? 'modelled' : 'checked';
}

/** Lists existing names for types whose create API overwrites silently. CloudFormation rejects such collisions. */
function takenNames(
  handler: ResourceHandler,
  type: string,
  { region }: AssembledStack,
  { moto, taken }: Account,
): Promise<readonly string[]> {
  const key = `${region} ${type}`;
  const names = taken.get(key) ?? handler.taken?.(cachedReader(moto, region)) ?? Promise.resolve([]);
  taken.set(key, names);
  return names;
}

function isWanted({ Condition: condition }: Resource, scope: Scope): boolean {
  return condition === undefined || holds({ Condition: condition }, scope);
}
