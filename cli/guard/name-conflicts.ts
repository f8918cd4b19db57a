/**
 * `picl-idp guard` rule for new resources whose unique name is still in use by an old resource. CloudFormation creates
 * before it deletes, so even a resource and its own replacement exist at the same time.
 */

import {
  type AssembledStack,
  isRetained,
  keyOf,
  resourcesByKey,
  resourcesOf,
  type StackResource,
} from '../topology/assembly.ts';
import { createValueResolver } from '../topology/values.ts';
import type { BeforeAfter } from './before-after.ts';
import type { Loss } from './changes.ts';
import { deletionCommands } from './deploy-order.ts';
import { isMonitoringOnly } from './monitoring-stacks.ts';
import type { Refusal } from './refusal.ts';
import { immutableProperties } from './stateful.ts';
import { isInUniqueKey, NAMED_TYPES, type TakenName, takenNames } from './unique-names.ts';

/** Properties that CloudFormation's schema says may cause a replacement, but that RDS changes in place. */
const IN_PLACE_PROPERTIES = [
  'AutoMinorVersionUpgrade',
  'BackupRetentionPeriod',
  'DBParameterGroupName',
  'PreferredMaintenanceWindow',
];

interface NameConflict {
  /** The resource that the deploy creates. */
  readonly newResource: StackResource;
  /** The deployed resource that still has the name at that time. */
  readonly oldResource: StackResource;
  readonly name: TakenName;
}

/**
 * Returns one refusal for each resource that the deploy would create under a name that is still in use.
 * @param losses identifies the replaced resources and the properties that force each replacement.
 */
export function findNameRefusals(stackSets: BeforeAfter, losses: readonly Loss[]): readonly Refusal[] {
  const createdResources = findCreatedResources(stackSets, losses);
  if (createdResources.length === 0) return [];
  return findConflicts(createdResources, stackSets).map(toRefusal);
}

/** Returns the resources with unique names that the deploy adds, or replaces without changing their name. */
function findCreatedResources({ before, after }: BeforeAfter, losses: readonly Loss[]): readonly StackResource[] {
  const oldResources = resourcesByKey(before);
  const newResources = resourcesByKey(after);
  const replacements = losses.filter((loss) => isReplacement(loss, newResources.get(loss.resource)));
  const replacementsByKey = new Map(replacements.map((loss) => [loss.resource, loss]));
  return resourcesOf(after, ...NAMED_TYPES).filter((entry) => {
    const key = keyOf(entry);
    const replacement = replacementsByKey.get(key);
    if (replacement === undefined) return !oldResources.has(key);
    // A replacement that gets a different name cannot conflict with the resource that it replaces.
    const changedProperties = replacement.because;
    const changesName = changedProperties.some((property) => isInUniqueKey(entry.resource, property));
    return !changesName;
  });
}

/** Whether to expect a replacement. One that is only possible counts too, apart from the exceptions below. */
function isReplacement(loss: Loss, newResource: StackResource | undefined): boolean {
  if (loss.fate === 'is replaced') return true;
  if (loss.fate !== 'may be replaced') return false;
  // With `NewVersion`, CloudFormation adds a version to the existing document.
  if (loss.type === 'AWS::SSM::Document') return newResource?.resource.Properties?.['UpdateMethod'] !== 'NewVersion';
  // Changes to immutable properties are left out, because another rule reports them.
  const ignoredProperties = [...IN_PLACE_PROPERTIES, ...immutableProperties(loss.type)];
  const changedProperties = loss.because;
  return changedProperties.some((property) => !ignoredProperties.includes(property));
}

/** A resource can occupy several names. Only its first conflict is returned. */
function findConflicts(createdResources: readonly StackResource[], { before, after }: BeforeAfter): NameConflict[] {
  const types = new Set(createdResources.map(({ resource }) => resource.Type));
  const oldResourcesByName = indexByName(before, types);
  const valuesAfter = createValueResolver(after);
  const conflicts: NameConflict[] = [];
  for (const newResource of createdResources) {
    for (const name of takenNames(newResource, valuesAfter)) {
      const oldResource = oldResourcesByName.get(name.key);
      if (oldResource === undefined || isDeletedFirst(oldResource, newResource, after)) continue;
      conflicts.push({ newResource, oldResource, name });
      break;
    }
  }
  return conflicts;
}

/** Indexes the resources of the given types by the `key` of each name that they occupy. */
function indexByName(stacks: readonly AssembledStack[], types: ReadonlySet<string>): Map<string, StackResource> {
  const values = createValueResolver(stacks);
  const resourcesByName = new Map<string, StackResource>();
  for (const entry of resourcesOf(stacks, ...types)) {
    for (const name of takenNames(entry, values)) resourcesByName.set(name.key, entry);
  }
  return resourcesByName;
}

/** Whether the old resource is deleted before the new one is created, which frees the name in time. */
function isDeletedFirst(
  oldResource: StackResource,
  newResource: StackResource,
  after: readonly AssembledStack[],
): boolean {
  // Within one stack, CloudFormation always creates before it deletes.
  if (oldResource.stack.name === newResource.stack.name) return false;
  // A stack that is removed from the app stays deployed, with all of its resources.
  const isOldStackInApp = after.some(({ name }) => name === oldResource.stack.name);
  if (!isOldStackInApp || isRetained(oldResource.resource)) return false;
  return dependsOn(newResource.stack, oldResource.stack.name, after);
}

/** Whether a stack depends on the named one, directly or indirectly, and is therefore deployed after it. */
function dependsOn(stack: AssembledStack, dependencyName: string, allStacks: readonly AssembledStack[]): boolean {
  if (stack.dependencies.includes(dependencyName)) return true;
  const directDependencies = allStacks.filter(({ name }) => stack.dependencies.includes(name));
  return directDependencies.some((dependency) => dependsOn(dependency, dependencyName, allStacks));
}

function toRefusal(conflict: NameConflict): Refusal {
  const { newResource, oldResource, name } = conflict;
  const isWithinStack = oldResource.stack.name === newResource.stack.name;
  return {
    resource: keyOf(newResource),
    why: isWithinStack ? reasonWithinStack(name) : `The ${name.label} is unavailable while the other stack uses it.`,
    // AWS accepts a duplicate that overwrites the original, so the deploy would succeed and break the system.
    ...(name.isOverwritten === true ? { isBreaking: true as const } : {}),
    ...(isWithinStack ? adviceWithinStack(conflict) : adviceAcrossStacks(conflict)),
  };
}

function reasonWithinStack({ label, isOverwritten }: TakenName): string {
  if (isOverwritten === true)
    return `The new resource overwrites the old one and is removed when CloudFormation deletes the old one, so the ${label} is left with none.`;
  return `CloudFormation creates the new resource before it deletes the old one, so the ${label} is still in use.`;
}

/** A description of the change (`what`), and either the steps of a workaround (`way`) or `commands` to run first. */
type Advice = Pick<Refusal, 'what' | 'way' | 'commands'>;

function adviceWithinStack({ newResource, oldResource, name }: NameConflict): Advice {
  const { label } = name;
  // A monitoring stack holds no data, so the simplest fix is to delete it and let the deploy create it again.
  if (isMonitoringOnly(oldResource.stack)) {
    const commands = deletionCommands(oldResource.stack);
    return { what: `is replaced by a resource with the same ${label}`, way: [], commands };
  }
  const keepsLogicalId = newResource.id === oldResource.id;
  if (keepsLogicalId) {
    return {
      what: `is replaced by a resource with the same ${label}`,
      way: [`Give the new resource a different ${label}.`, 'Or remove it, deploy, add it back, and deploy again.'],
    };
  }
  return {
    what: `reuses the ${label} of \`${oldResource.id}\``,
    way: ['Keep its old logical id.', 'Or remove it, deploy, add it back under the new id, and deploy again.'],
  };
}

function adviceAcrossStacks({ newResource, oldResource, name }: NameConflict): Advice {
  const oldStack = oldResource.stack;
  const newStack = newResource.stack;
  // Resources that exist once per environment are in its first region, so they move when the regions are reordered.
  const hasChangedRegion = oldStack.layer === newStack.layer && oldStack.region !== newStack.region;
  const workaround = hasChangedRegion
    ? `Keep ${oldStack.region} as the first region, which holds the environment's singleton resources.`
    : `Leave it in \`${oldStack.name}\`.`;
  return { what: `reuses a ${name.label} from \`${oldStack.name}\``, way: [workaround] };
}
