/** `npm run guard` rule for new resources whose unique name is still in use by an old resource. */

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

/**
 * Returns a refusal (a finding) for each conflict, with the change (`what`), the reason (`why`) and a workaround
 * (`way`).
 * @param losses identifies the replaced resources and the properties that force each replacement.
 */
export function findNameRefusals({ before, after }: BeforeAfter, losses: readonly Loss[]): readonly Refusal[] {
  const newResources = resourcesByKey(after);
  const replacements = losses.filter((loss) => isReplacement(loss, newResources.get(loss.resource)));
  const replaced = new Map(replacements.map((loss) => [loss.resource, loss]));
  const oldResources = resourcesByKey(before);
  const created = resourcesOf(after, ...NAMED_TYPES).filter((entry) => {
    const loss = replaced.get(keyOf(entry));
    // A replacement cannot conflict if it is caused by a change to the unique name itself.
    if (loss !== undefined) return !loss.because.some((property) => isInUniqueKey(entry.resource, property));
    return !oldResources.has(keyOf(entry));
  });
  if (created.length === 0) return [];
  const [valuesBefore, valuesAfter] = [createValueResolver(before), createValueResolver(after)];
  const types = new Set(created.map(({ resource }) => resource.Type));
  const oldResourceByName = new Map(
    resourcesOf(before, ...types).flatMap((entry) =>
      takenNames(entry, valuesBefore).map(({ key }) => [key, entry] as const),
    ),
  );
  return created.flatMap((entry) => {
    const conflicts = takenNames(entry, valuesAfter).flatMap((name) => {
      const oldResource = oldResourceByName.get(name.key);
      return oldResource === undefined || isDeletedFirst(oldResource, entry, after)
        ? []
        : [nameConflictRefusal(entry, oldResource, name)];
    });
    return conflicts.slice(0, 1);
  });
}

/** A conditional replacement counts unless it is known to be an update in place, or has a rule of its own. */
function isReplacement({ fate, type, because }: Loss, entry: StackResource | undefined): boolean {
  if (fate !== 'may be replaced') return fate === 'is replaced';
  if (type === 'AWS::SSM::Document') return entry?.resource.Properties?.['UpdateMethod'] !== 'NewVersion';
  return because.some((name) => !IN_PLACE_PROPERTIES.includes(name) && !immutableProperties(type).includes(name));
}

/**
 * Whether the old resource is deleted before the new one is created. Never true within a stack, because CloudFormation
 * creates before it deletes.
 */
function isDeletedFirst(oldResource: StackResource, entry: StackResource, after: readonly AssembledStack[]): boolean {
  if (oldResource.stack.name === entry.stack.name) return false;
  const updatedStack = after.find(({ name }) => name === oldResource.stack.name);
  // A stack that is removed from the app stays deployed.
  if (updatedStack === undefined || isRetained(oldResource.resource)) return false;
  return isDeployedBefore(updatedStack.name, entry.stack, after);
}

function isDeployedBefore(name: string, { dependencies }: AssembledStack, after: readonly AssembledStack[]): boolean {
  if (dependencies.includes(name)) return true;
  return after
    .filter((stack) => dependencies.includes(stack.name))
    .some((stack) => isDeployedBefore(name, stack, after));
}

function nameConflictRefusal(
  entry: StackResource,
  oldResource: StackResource,
  { label, isOverwritten }: TakenName,
): Refusal {
  const resource = keyOf(entry);
  const commonFields =
    isOverwritten === true
      ? {
          resource,
          why: `The new resource overwrites the old one and is removed when CloudFormation deletes the old one, so the ${label} is left with none.`,
          isBreaking: true as const,
        }
      : {
          resource,
          why: `CloudFormation creates the new resource before it deletes the old one, so the ${label} is still in use.`,
        };
  if (oldResource.stack.name === entry.stack.name && isMonitoringOnly(oldResource.stack)) {
    const commands = deletionCommands(oldResource.stack);
    return { ...commonFields, what: `is replaced by a resource with the same ${label}`, way: [], commands };
  }
  if (resource === keyOf(oldResource)) {
    return {
      ...commonFields,
      what: `is replaced by a resource with the same ${label}`,
      way: [`Give the new resource a different ${label}.`, 'Or remove it, deploy, add it back, and deploy again.'],
    };
  }
  if (oldResource.stack.name === entry.stack.name) {
    return {
      ...commonFields,
      what: `reuses the ${label} of \`${oldResource.id}\``,
      way: ['Keep its old logical id.', 'Or remove it, deploy, add it back under the new id, and deploy again.'],
    };
  }
  const hasMoved = oldResource.stack.layer === entry.stack.layer && oldResource.stack.region !== entry.stack.region;
  return {
    ...commonFields,
    what: `reuses a ${label} from \`${oldResource.stack.name}\``,
    why: `The ${label} is unavailable while the other stack uses it.`,
    way: [
      hasMoved
        ? `Keep ${oldResource.stack.region} as the first region, which holds the environment's singleton resources.`
        : `Leave it in \`${oldResource.stack.name}\`.`,
    ],
  };
}
