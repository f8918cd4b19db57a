/** Stores the outputs and exports of the CloudFormation stacks in a trial deployment (`npm run trial`). */

import { type AssembledStack, asObject, type TemplateValue } from '../../cli/topology/assembly.ts';
import { evaluate, type Scope } from './evaluate.ts';

/** A value is unavailable because the resource that it depends on failed. */
export class ResourceNotCreated extends Error {
  override readonly name = 'ResourceNotCreated';
}

export interface Outputs {
  /**
   * Evaluates and stores an output of a deployed stack.
   * @throws the evaluation error, which later readers of the output also receive.
   */
  add(stack: AssembledStack, name: string, scope: Scope): void;
  // Resolves `Fn::ImportValue`, and records `consumer` as an importer.
  exported(consumer: AssembledStack, name: string): TemplateValue;
  // Resolves `Fn::GetStackOutput`.
  output(consumer: AssembledStack, reference: Parameters<Scope['output']>[0]): TemplateValue;
  /** Returns a stack's exports that are in use, each with the names of the importing stacks. */
  inUse(stack: AssembledStack): readonly { readonly name: string; readonly by: readonly string[] }[];
  /** Returns the outputs of a deployed stack as strings. */
  ofStack(stack: AssembledStack): readonly {
    readonly name: string;
    readonly value: string;
    readonly exportName?: string;
  }[];
  /** Removes a deleted stack's outputs, exports and imports. */
  remove(stack: AssembledStack): void;
}

type Output = { readonly value: TemplateValue } | { readonly missing: Error };

interface StackExport {
  readonly name: string;
  readonly region: string;
  readonly producer: string;
  output: Output;
  /** Stack names. */
  readonly importers: Set<string>;
}

export function createOutputs(): Outputs {
  const exports = new Map<string, StackExport>();
  const outputs = new Map<string, Output>();
  const exportsOf = ({ region, name }: AssembledStack) =>
    [...exports].filter(([, entry]) => entry.region === region && entry.producer === name);
  return {
    add: ({ name: producer, region, template }, name, scope) => {
      const { Value: value = null, Export: exported } = template.Outputs?.[name] ?? {};
      const output = tryEvaluate(value, scope);
      outputs.set(`${region} ${producer} ${name}`, output);
      if (exported !== undefined) {
        const exportName = String(evaluate(asObject(exported)['Name'], scope));
        const key = `${region} ${exportName}`;
        const existingExport = exports.get(key);
        if (existingExport !== undefined && existingExport.producer !== producer)
          throw new RangeError(`exports ${exportName}, which another stack exports`);
        if (existingExport === undefined)
          exports.set(key, { name: exportName, region, producer, output, importers: new Set() });
        else existingExport.output = output;
      }
      if ('missing' in output) throw output.missing;
    },
    exported: ({ region, name: importer }, name) => {
      const stackExport = exports.get(`${region} ${name}`);
      stackExport?.importers.add(importer);
      return requireOutput(stackExport?.output, `imports ${name}, which no stack exports yet`);
    },
    output: (consumer, { stackName, region = consumer.region, outputName }) =>
      requireOutput(
        outputs.get(`${region} ${stackName} ${outputName}`),
        `reads ${outputName} of ${stackName} in ${region}, which does not exist yet`,
      ),
    ofStack: (stack) =>
      Object.keys(stack.template.Outputs ?? {}).flatMap((name) => {
        const output = outputs.get(`${stack.region} ${stack.name} ${name}`);
        if (output === undefined || 'missing' in output) return [];
        const exported = exportsOf(stack).find(([, entry]) => entry.output === output)?.[1].name;
        return { name, value: String(output.value), ...(exported === undefined ? {} : { exportName: exported }) };
      }),
    inUse: (stack) =>
      exportsOf(stack)
        .map(([, { name, importers }]) => ({ name, by: [...importers] }))
        .filter(({ by }) => by.length > 0),
    remove: (stack) => {
      for (const name of Object.keys(stack.template.Outputs ?? {}))
        outputs.delete(`${stack.region} ${stack.name} ${name}`);
      for (const [key] of exportsOf(stack)) exports.delete(key);
      for (const { importers } of exports.values()) importers.delete(stack.name);
    },
  };
}

function tryEvaluate(value: TemplateValue, scope: Scope): Output {
  try {
    return { value: evaluate(value, scope) };
  } catch (missing) {
    if (!(missing instanceof Error)) throw missing;
    return { missing };
  }
}

function requireOutput(output: Output | undefined, missingMessage: string): TemplateValue {
  if (output === undefined) throw new RangeError(missingMessage);
  if ('missing' in output)
    throw new ResourceNotCreated(`depends on a resource that was not created: ${output.missing.message}`);
  return output.value;
}
