/** Detects new resources whose unique name is still in use by an old resource. */

import {
  type AssembledStack,
  isRetained,
  keyOf,
  resourcesByKey,
  resourcesOf,
  type StackResource,
} from '../../operator/assembly.ts';
import { createValues } from '../topology/values.ts';
import type { Loss } from './changes.ts';
import { deletionCommands } from './deploy-order.ts';
import type { Refusal } from './refusal.ts';
import type { TwoTimes } from './two-times.ts';
import { isInName, NAMED_TYPES, type TakenName, takenNames } from './unique-names.ts';
import { onlyWatches } from './watching-stacks.ts';

/** @param losses identifies the replaced resources and the properties that force each replacement. */
export function refusedNames({ before, after }: TwoTimes, losses: readonly Loss[]): readonly Refusal[] {
  const replaced = new Map(losses.filter(({ fate }) => fate === 'is replaced').map((loss) => [loss.resource, loss]));
  const old = resourcesByKey(before);
  const made = resourcesOf(after, ...NAMED_TYPES).filter((place) => {
    const loss = replaced.get(keyOf(place));
    if (loss !== undefined) return !loss.because.some((property) => isInName(place.resource, property));
    return !old.has(keyOf(place));
  });
  if (made.length === 0) return [];
  const [valuesBefore, valuesAfter] = [createValues(before), createValues(after)];
  const types = new Set(made.map(({ resource }) => resource.Type));
  const holders = new Map(
    resourcesOf(before, ...types).flatMap((place) =>
      takenNames(place, valuesBefore).map(({ key }) => [key, place] as const),
    ),
  );
  return made.flatMap((place) => {
    const found = takenNames(place, valuesAfter).flatMap((name) => {
      const holder = holders.get(name.key);
      return holder === undefined || isFreeInTime(holder, place, after) ? [] : [refusalOf(place, holder, name)];
    });
    return found.slice(0, 1);
  });
}

/**
 * Whether the old resource is deleted before the new one is created. Never true within a stack, because CloudFormation
 * creates before it deletes.
 */
function isFreeInTime(holder: StackResource, place: StackResource, after: readonly AssembledStack[]): boolean {
  if (holder.stack.name === place.stack.name) return false;
  const next = after.find(({ name }) => name === holder.stack.name);
  // A stack that is removed from the app stays deployed.
  if (next === undefined || isRetained(holder.resource)) return false;
  return isDeployedBefore(next.name, place.stack, after);
}

function isDeployedBefore(name: string, { dependencies }: AssembledStack, after: readonly AssembledStack[]): boolean {
  if (dependencies.includes(name)) return true;
  return after
    .filter((stack) => dependencies.includes(stack.name))
    .some((stack) => isDeployedBefore(name, stack, after));
}

function refusalOf(place: StackResource, holder: StackResource, { called, isOverwritten }: TakenName): Refusal {
  const resource = keyOf(place);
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
  if (holder.stack.name === place.stack.name && onlyWatches(holder.stack)) {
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
  if (holder.stack.name === place.stack.name) {
    return {
      ...shared,
      what: `reuses the ${called} of \`${holder.id}\``,
      way: ['Keep its old logical id.', 'Or remove it, deploy, add it back under the new id, and deploy again.'],
    };
  }
  const hasMoved = holder.stack.layer === place.stack.layer && holder.stack.region !== place.stack.region;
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
