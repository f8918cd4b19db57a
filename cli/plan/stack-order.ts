/** Finds which stacks must be deployed or deleted before others, because of exports and outputs. */

import type { BeforeAfter } from '../guard/before-after.ts';
import { importersOfRemovedExports } from '../guard/deploy-order.ts';
import { type References, readReferences } from '../guard/stack-references.ts';
import type { AssembledStack } from '../topology/assembly.ts';

type StackLookup = (stack: AssembledStack) => readonly AssembledStack[];

export interface StackOrder {
  /** The stacks that import an export which this stack removes. */
  readonly importersOf: StackLookup;
  /** The stacks that add an export or output which this stack uses. */
  readonly producersOf: StackLookup;
  /** The CDK dependencies. They come first unless a removed export reverses the order. */
  readonly dependenciesOf: StackLookup;
}

/** @param pending the stacks that have no step yet. Lookups return only those that it holds at the time. */
export function readStackOrder({ before, after }: BeforeAfter, pending: ReadonlySet<AssembledStack>): StackOrder {
  const oldReferences = readReferences(before);
  const newReferences = readReferences(after);
  const pendingAmong = (names: readonly string[]) => [...pending].filter(({ name }) => names.includes(name));
  return {
    importersOf: ({ name }) => pendingAmong(importersOfRemovedExports(name, oldReferences, newReferences)),
    producersOf: (stack) => {
      const { imports = [], reads = [] } = newReferences.get(stack.name) ?? {};
      const used = new Set([...imports, ...reads]);
      return pendingAmong(stack.dependencies).filter(({ name }) => {
        const existing = providedBy(oldReferences.get(name));
        return providedBy(newReferences.get(name)).some((value) => used.has(value) && !existing.includes(value));
      });
    },
    dependenciesOf: ({ dependencies }) => pendingAmong(dependencies),
  };
}

/** Returns the stacks, and all that repeated lookups lead to. */
export function closureOf(stacks: readonly AssembledStack[], ...lookups: readonly StackLookup[]): AssembledStack[] {
  const found = new Set(stacks);
  for (const stack of found) for (const next of lookups.flatMap((lookup) => lookup(stack))) found.add(next);
  return [...found];
}

/** Lists a stack's exports and outputs, as other stacks refer to them. */
export function providedBy(references: References | undefined): readonly string[] {
  if (references === undefined) return [];
  const { stack, exports } = references;
  return [...exports.keys(), ...Object.keys(stack.template.Outputs ?? {}).map((output) => `${stack.name}/${output}`)];
}
