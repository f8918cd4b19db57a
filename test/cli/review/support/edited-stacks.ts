/** Changes a fixture environment's templates without another synthesis. */

import type { BeforeAfter } from '../../../../cli/guard/before-after.ts';
import { type AssembledStack, stacksOf } from '../../../../cli/topology/assembly.ts';
import { mysqltest } from '../../../fixtures/regions/mysqltest.ts';
import { sharedStacks, stackNamed } from '../../../support/topology/assembly.ts';
import { stacksAfter } from '../../../support/topology/synthesized.ts';

const STACKS = [...sharedStacks(), ...stacksAfter({ mysqltest }, 'mysqltest')];

export function environmentStacks(environment: string): readonly AssembledStack[] {
  return stacksOf(STACKS, environment);
}

/** Replaces text in one stack's compact JSON. @returns all stacks of its environment. */
export function editedStack(name: string, from: string | RegExp, to: string): BeforeAfter {
  const { environment = '', template } = stackNamed(name, STACKS);
  const text = JSON.stringify(template);
  const edited = text.replaceAll(from, to);
  if (edited === text) throw new Error(`${name} does not contain ${from}`);
  const before = environmentStacks(environment);
  return {
    before,
    after: before.map((stack) => (stack.name === name ? { ...stack, template: JSON.parse(edited) } : stack)),
  };
}
