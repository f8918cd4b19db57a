/** `npm run guard` rule for new resources whose unique name is still in use by an old resource. */

import {
  type AssembledStack,
  isRetained,
  keyOf,
  resourcesByKey,
  resourcesOf,
  type StackResource,
} from '../assembly.ts';
import { createValueResolver } from '../topology/values.ts';
import type { BeforeAfter } from './before-after.ts';
import type { Loss } from './changes.ts';
import { deletionCommands } from './deploy-order.ts';
import { isMonitoringOnly } from './monitoring-stacks.ts';
import type { Refusal } from './refusal.ts';
import { isInUniqueKey, NAMED_TYPES, type TakenName, takenNames } from './unique-names.ts';

/** @param losses identifies the replaced resources and the properties that force each replacement. */
export function refusedNames({ before, after }: BeforeAfter, losses: readonly Loss[]): readonly Refusal[] {
  const replaced = new Map(losses.filter(({ fate }) => fate === 'is replaced').map((loss) => [loss.resource, loss]));
  const old = resourcesByKey(before);
  const created = resourcesOf(after, ...NAMED_TYPES).filter((entry) => {
    const loss = replaced.get(keyOf(entry));
    // A replacement cannot conflict if it is caused by a change to the unique name itself.
    if (loss !== undefined) return !loss.because.some((property) => isInUniqueKey(entry.resource, property));
    return !old.has(keyOf(entry));
  });
  if (created.length === 0) return [];
  const [valuesBefore, valuesAfter] = [createValueResolver(before), createValueResolver(after)];
  const types = new Set(created.map(({ resource }) => resource.Type));
  const holders = new Map(
    resourcesOf(before, ...types).flatMap((entry) =>
      takenNames(entry, valuesBefore).map(({ key }) => [key, entry] as const),
    ),
  );
  return created.flatMap((entry) => {
    const found = takenNames(entry, valuesAfter).flatMap((name) => {
      const holder = holders.get(name.key);
      return holder === undefined || isDeletedFirst(holder, entry, after) ? [] : [refusalOf(entry, holder, name)];
    });
    return found.slice(0, 1);
  });
}

/**
 * Whether the old resource is deleted before the new one is created. Never true within a stack, because CloudFormation
 * creates before it deletes.
 */
function isDeletedFirst(holder: StackResource, entry: StackResource, after: readonly AssembledStack[]): boolean {
  if (holder.stack.name === entry.stack.name) return false;
  const next = after.find(({ name }) => name === holder.stack.name);
  // A stack that is removed from the app stays deployed.
  if (next === undefined || isRetained(holder.resource)) return false;
  return isDeployedBefore(next.name, entry.stack, after);
}

function isDeployedBefore(name: string, { dependencies }: AssembledStack, after: readonly AssembledStack[]): boolean {
  if (dependencies.includes(name)) return true;
  return after
    .filter((stack) => dependencies.includes(stack.name))
    .some((stack) => isDeployedBefore(name, stack, after));
}

function refusalOf(entry: StackResource, holder: StackResource, { called, isOverwritten }: TakenName): Refusal {
  const resource = keyOf(entry);
  const shared =
    isOverwritten === true
      ? {
          resource,
          why: `The new resource overwrites the old one and is removed when CloudFormation deletes the old one, so the ${called} is left with none.`,
          isBreaking: true as const,
        }
      : {
          resource,
          why: `CloudFormation creates the new resource before it deletes the old one, so the ${called} is still in use.`,
        };
  if (holder.stack.name === entry.stack.name && isMonitoringOnly(holder.stack)) {
    const commands = deletionCommands(holder.stack);
    return { ...shared, what: `is replaced by a resource with the same ${called}`, way: [], commands };
  }
  if (resource === keyOf(holder)) {
    return {
      ...shared,
      what: `is replaced by a resource with the same ${called}`,
      way: [`Give the new resource a different ${called}.`, 'Or remove it, deploy, add it back, and deploy again.'],
    };
  }
  if (holder.stack.name === entry.stack.name) {
    return {
      ...shared,
      what: `reuses the ${called} of \`${holder.id}\``,
      way: ['Keep its old logical id.', 'Or remove it, deploy, add it back under the new id, and deploy again.'],
    };
  }
  const hasMoved = holder.stack.layer === entry.stack.layer && holder.stack.region !== entry.stack.region;
  return {
    ...shared,
    what: `reuses a ${called} from \`${holder.stack.name}\``,
    why: `The ${called} is unavailable while the other stack uses it.`,
    way: [
      hasMoved
        ? `Keep ${holder.stack.region} as the first region, which holds the environment's singleton resources.`
        : `Leave it in \`${holder.stack.name}\`.`,
    ],
  };
}
