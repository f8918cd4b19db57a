/** Extracts cross-stack references (exports, imports and output reads) from templates. */

import { type AssembledStack, asObject, exportsOf, objectsIn, type TemplateValue } from '../topology/assembly.ts';

export interface References {
  readonly stack: AssembledStack;
  /** Exported values by export name. */
  readonly exports: ReadonlyMap<string, TemplateValue>;
  /** Export names that the stack imports. */
  readonly imports: ReadonlySet<string>;
  /** Outputs that the stack reads at deploy time with `Fn::GetStackOutput`, from any region, as `STACK/OUTPUT`. */
  readonly reads: ReadonlySet<string>;
}

/** Returns each stack's references, keyed by stack name. */
export function readReferences(stacks: readonly AssembledStack[]): ReadonlyMap<string, References> {
  return new Map(stacks.map((stack) => [stack.name, referencesOf(stack)]));
}

function referencesOf(stack: AssembledStack): References {
  const imports = new Set<string>();
  const reads = new Set<string>();
  for (const object of objectsIn(stack.template as unknown as TemplateValue)) {
    const { 'Fn::ImportValue': imported, 'Fn::GetStackOutput': read } = object;
    if (imported !== undefined) imports.add(String(imported));
    if (read !== undefined) reads.add(`${asObject(read)['StackName']}/${asObject(read)['OutputName']}`);
  }
  return { stack, exports: exportsOf(stack), imports, reads };
}
