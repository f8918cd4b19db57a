/** Reverts the parts of a change that cannot be deployed, so that the review can describe the remainder. */

import { keyOf } from '../assembly.ts';
import { pairsOf } from '../guard/before-after.ts';
import { type Comparison, compareStacks } from '../guard/compare.ts';
import { isBlocking } from '../guard/refusal.ts';

/**
 * Restores each resource that has a blocking finding to its base version, then compares the stacks again.
 * @returns undefined if a finding cannot be reverted that way, for example because it concerns an entire stack.
 */
export function withoutRefused(comparison: Comparison): Comparison | undefined {
  const { before, after, refusals, abandoned, accepted } = comparison;
  const refused = new Set(refusals.filter(isBlocking).map(({ resource }) => resource));
  if (refused.size === 0) return comparison;
  const restored = pairsOf(comparison).filter((pair) => refused.has(keyOf(pair)));
  if (restored.length < refused.size) return undefined;
  const revertedStacks = after.map((stack) => {
    const baseResources = restored
      .filter((pair) => pair.stack === stack)
      .map(({ id, former }) => [id, former] as const);
    if (baseResources.length === 0) return stack;
    const resources = { ...stack.template.Resources, ...Object.fromEntries(baseResources) };
    return { ...stack, template: { ...stack.template, Resources: resources } };
  });
  return compareStacks({ before: [...before, ...abandoned], after: revertedStacks }, accepted);
}
