/** The guard's rule against a new path of IAM roles under running instances. */

import { isPlaceholderImage } from '../../regions/baked-images.ts';
import { type AssembledStack, resourcesOf } from '../topology/assembly.ts';
import { imageOf, LAUNCH_TEMPLATE } from '../topology/instance-groups.ts';
import { INSTANCE_PROFILE, pathOf, ROLE } from '../topology/role-settings.ts';
import { type BeforeAfter, filterByEnvironment, pairResources } from './before-after.ts';
import type { Refusal } from './refusal.ts';

export function findRoleRefusals(stackSets: BeforeAfter): readonly Refusal[] {
  const environments = new Set(stackSets.before.flatMap(({ environment }) => environment ?? []));
  return [...environments].flatMap((name) => refusedPathChanges(filterByEnvironment(stackSets, name)));
}

function refusedPathChanges(stackSets: BeforeAfter): readonly Refusal[] {
  const runningStacks = stackSets.before.filter(hasInstances);
  const moved = pairResources(stackSets, ROLE, INSTANCE_PROFILE).filter(
    ({ former, resource }) => pathOf(former) !== pathOf(resource),
  );
  return runningStacks.flatMap(({ name }): readonly Refusal[] => {
    const pair = moved.find(({ stack }) => stack.name === name);
    if (pair === undefined) return [];
    return [
      {
        resource: name,
        what: `changes the path of its roles from ${pathOf(pair.former)} to ${pathOf(pair.resource)}`,
        why: 'CloudFormation replaces the roles: running instances lose their access to AWS, and the flow logs cannot follow.',
        way: ['Keep the path. For another one, create a new environment and move the data.'],
        isBreaking: true,
      },
    ];
  });
}

/** A stack whose AMIs were never baked cannot have been deployed. */
function hasInstances(stack: AssembledStack): boolean {
  return resourcesOf([stack], LAUNCH_TEMPLATE).some((template) => !isPlaceholderImage(imageOf(template)));
}
