/** Extracts cross-stack references (exports, imports and output reads) from templates. */

import { type AssembledStack, asObject, type TemplateValue } from '../assembly.ts';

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
  visit(stack.template as unknown as TemplateValue, (name, value) => {
    if (name === 'Fn::ImportValue') imports.add(String(value));
    if (name !== 'Fn::GetStackOutput') return;
    const { StackName: stackName, OutputName: output } = asObject(value);
    reads.add(`${stackName}/${output}`);
  });
  return { stack, exports: exportsOf(stack), imports, reads };
}

function exportsOf({ template }: AssembledStack): References['exports'] {
  return new Map(
    Object.values(template.Outputs ?? {}).flatMap(({ Value: value, Export: exported }) => {
      const name = asObject(exported)['Name'];
      return typeof name === 'string' ? [[name, value] as const] : [];
    }),
  );
}

/** Calls the callback for every field of every nested object. */
function visit(value: TemplateValue, onField: (name: string, value: TemplateValue) => void): void {
  if (typeof value !== 'object' || value === null) return;
  for (const [name, child] of Object.entries(value)) {
    onField(name, child);
    visit(child, onField);
  }
}
