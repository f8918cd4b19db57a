/** Implements `cdk -c picl-idp:environment=NAME`, which leaves the other environments out of the cloud assembly. */

import { Aspects, Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { EnvironmentsWrong } from '../../regions/environments.ts';
import type { Environment } from '../../regions/schema.ts';
import { ENVIRONMENT_TAG } from '../model/names.ts';
import { BaseStack } from './base-stack.ts';
import { RegionStack } from './region-stack.ts';

/**
 * Returns the environment that the context selects. The context key is the name of the stacks' tag.
 * @returns undefined if the value is missing or empty, which selects all.
 * @throws EnvironmentsWrong if no environment has that name.
 */
export function selectedEnvironment(scope: Construct, environments: readonly Environment[]): Environment | undefined {
  const value: unknown = scope.node.tryGetContext(ENVIRONMENT_TAG) ?? '';
  if (value === '') return undefined;
  const selected = environments.find(({ name }) => name === value);
  if (selected !== undefined) return selected;
  const allowed = environments.map(({ name }) => name).join(', ');
  throw new EnvironmentsWrong([`context ${ENVIRONMENT_TAG}: got ${JSON.stringify(value)}, allowed: ${allowed}`]);
}

/**
 * Removes the other environments and the release stacks, but only during synthesis, because the app's own code may use
 * them until then. The adopter's stacks stay, with all that they depend on.
 */
export function omitOtherEnvironments(scope: Construct, selected: Environment): void {
  const allStacks = () => scope.node.findAll().filter((construct) => Stack.isStack(construct));
  // This tells `readAssembly` that the assembly is incomplete. It is not part of a template.
  for (const stack of allStacks().filter(isOurs)) stack.node.addMetadata(ENVIRONMENT_TAG, selected.name);

  const isNeeded = (stack: Stack) =>
    stack instanceof RegionStack ? stack.environmentName === selected.name : !isOurs(stack);
  const removeUnneeded = () => {
    const stacks = allStacks();
    const kept = new Set(stacks.filter(isNeeded));
    // The loop also visits the stacks that it adds.
    for (const stack of kept) for (const dependency of stack.dependencies) kept.add(dependency);
    for (const stack of stacks) if (!kept.has(stack)) scope.node.tryRemoveChild(stack.node.id);
  };

  // The CDK runs Aspects, turns references between stacks into exports and dependencies, and then runs validations.
  // Removing stacks before the second step is faster, but would lose their references to and from an adopter's stacks.
  const visit = (construct: Construct) => {
    if (construct === scope && allStacks().every(isOurs)) removeUnneeded();
  };
  // Priority 0 is the first, so it cannot conflict with an Aspect that another Aspect adds.
  Aspects.of(scope).add({ visit }, { priority: 0 });
  scope.node.addValidation({
    validate() {
      removeUnneeded();
      return [];
    },
  });
}

function isOurs(stack: Stack): boolean {
  return stack instanceof BaseStack;
}
