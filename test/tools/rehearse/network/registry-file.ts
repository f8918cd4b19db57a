/** Serializes a resource registry, so that a program in a sandbox can use resources deployed outside it. */

import { readFileSync, writeFileSync } from 'node:fs';
import type { AssembledStack } from '../../../../cli/topology/assembly.ts';
import {
  type CreatedResource,
  createResourceRegistry,
  type ResourceRegistry,
} from '../../../../tools/trial/resource-registry.ts';

interface Content {
  readonly stacks: readonly AssembledStack[];
  readonly resources: readonly (Omit<CreatedResource, 'stack'> & { readonly stack: string })[];
}

export function writeRegistry(path: string, { resources }: ResourceRegistry): void {
  const stacks = new Map(resources.map(({ stack }) => [stack.name, stack]));
  const content: Content = {
    stacks: [...stacks.values()],
    resources: resources.map((one) => ({ ...one, stack: one.stack.name })),
  };
  writeFileSync(path, JSON.stringify(content));
}

export function readRegistry(path: string): ResourceRegistry {
  const { stacks, resources } = JSON.parse(readFileSync(path, 'utf8')) as Content;
  const byName = new Map(stacks.map((stack) => [stack.name, stack]));
  const registry = createResourceRegistry();
  for (const one of resources) {
    const stack = byName.get(one.stack);
    if (stack !== undefined) registry.add({ ...one, stack });
  }
  return registry;
}
