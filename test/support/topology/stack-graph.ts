/** Finds cross-stack references and dependency cycles. */

import {
  type AssembledStack,
  asObject,
  exportsOf,
  objectsIn,
  type TemplateValue,
} from '../../../cli/topology/assembly.ts';
import type { Target, ValueResolver } from '../../../cli/topology/values.ts';

export interface StackReference {
  readonly from: AssembledStack;
  readonly to: AssembledStack;
  /**
   * `strong`: an import, which blocks deletion of the other stack. `weak`: an output that is read once at deploy time.
   */
  readonly kind: 'strong' | 'weak';
  /** The referenced resource, or undefined for a literal. */
  readonly target: Target | undefined;
}

/** Lists the distinct cross-stack references. */
export function readReferences(stacks: readonly AssembledStack[], values: ValueResolver): readonly StackReference[] {
  return stacks.flatMap((from) => {
    const written = new Map(intrinsicsIn(from).map((value) => [JSON.stringify(value), value]));
    return [...written.values()].map((value): StackReference => {
      const kind = 'Fn::ImportValue' in asObject(value) ? 'strong' : 'weak';
      const to = stacks.find(({ name }) => name === ownerOf(value, from, stacks));
      if (to === undefined)
        throw new RangeError(`${from.name} refers to a stack that does not exist: ${JSON.stringify(value)}`);
      return { from, to, kind, target: values.target(value, from) };
    });
  });
}

/** Returns the stack names along a dependency cycle, or `[]` if there is none. */
export function findCycle(needs: ReadonlyMap<string, readonly string[]>): readonly string[] {
  const done = new Set<string>();
  const visit = (name: string, path: readonly string[]): readonly string[] => {
    if (path.includes(name)) return [...path.slice(path.indexOf(name)), name];
    if (done.has(name)) return [];
    for (const needed of needs.get(name) ?? []) {
      const cycle = visit(needed, [...path, name]);
      if (cycle.length > 0) return cycle;
    }
    done.add(name);
    return [];
  };
  for (const name of needs.keys()) {
    const cycle = visit(name, []);
    if (cycle.length > 0) return cycle;
  }
  return [];
}

function ownerOf(value: TemplateValue, from: AssembledStack, stacks: readonly AssembledStack[]): string | undefined {
  const { 'Fn::ImportValue': imported, 'Fn::GetStackOutput': read } = asObject(value);
  if (read !== undefined) return String(asObject(read)['StackName']);
  const sameRegion = stacks.filter(({ account, region }) => account === from.account && region === from.region);
  return sameRegion.find((stack) => exportsOf(stack).has(String(imported)))?.name;
}

/** Lists a stack's `Fn::ImportValue` and `Fn::GetStackOutput` expressions. */
function intrinsicsIn({ template }: AssembledStack): readonly TemplateValue[] {
  const properties = Object.values(template.Resources).map((resource) => resource.Properties);
  const outputs = Object.values(template.Outputs ?? {}).map((output) => output.Value);
  const objects = [...properties, ...outputs].flatMap(objectsIn);
  return objects.filter((object) => 'Fn::ImportValue' in object || 'Fn::GetStackOutput' in object);
}
