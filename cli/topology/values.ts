/** Resolves template values to text or to resource attributes, across stacks and regions. */

import {
  type AssembledStack,
  asArray,
  asObject,
  exportsOf,
  keyOf,
  parseGetAtt,
  type StackResource,
  type TemplateValue,
} from './assembly.ts';

/** A referenced resource and attribute. The attribute is `Ref` for a plain reference. */
export interface Target extends StackResource {
  readonly attribute: string;
}

/** Resolves references between stacks. Every method throws a RangeError for a dangling reference. */
export interface ValueResolver {
  /** Returns the referenced resource, or undefined for a literal or a joined string. */
  target(value: TemplateValue | undefined, stack: AssembledStack): Target | undefined;
  /** Renders a value as text. The `name` callback formats each reference to a resource. */
  text(value: TemplateValue | undefined, stack: AssembledStack, name?: (target: Target) => string): string;
}

/**
 * @param stacks the stacks among which references are resolved: the stacks of one environment, or the stacks that build
 * AMIs.
 */
export function createValueResolver(stacks: readonly AssembledStack[]): ValueResolver {
  const exports = indexExports(stacks);

  /** Follows cross-stack references to the original value and the stack that defines it. */
  function resolveOrigin(value: TemplateValue | undefined, stack: AssembledStack): ValueInStack {
    const object = asObject(value);
    if ('Fn::ImportValue' in object) {
      const name = text(object['Fn::ImportValue'], stack);
      const exported = exports.get(exportKey(stack, name));
      if (exported === undefined)
        throw new RangeError(`${stack.name} imports ${name}, which no stack in its region exports`);
      return resolveOrigin(exported.value, exported.stack);
    }
    if ('Fn::GetStackOutput' in object) {
      const { StackName: name, Region: region, OutputName: output } = asObject(object['Fn::GetStackOutput']);
      const producer = stacks.find(
        (candidate) => candidate.name === name && candidate.region === (region ?? stack.region),
      );
      const stackOutput = producer?.template.Outputs?.[String(output)];
      if (producer === undefined || stackOutput === undefined) {
        throw new RangeError(`${stack.name} reads ${output} of ${name} in ${region}, which does not exist`);
      }
      return resolveOrigin(stackOutput.Value, producer);
    }
    return { value: value ?? '', stack };
  }

  function target(input: TemplateValue | undefined, inputStack: AssembledStack): Target | undefined {
    const { value, stack } = resolveOrigin(input, inputStack);
    const { Ref: ref, 'Fn::GetAtt': attribute } = asObject(value);
    if (ref === undefined && attribute === undefined) return undefined;
    const [id, name] = ref === undefined ? parseGetAtt(attribute) : [String(ref), 'Ref'];
    const resource = stack.template.Resources[id];
    if (resource !== undefined) return { stack, id, resource, attribute: name };
    if (id.startsWith('AWS::')) return undefined;
    throw new RangeError(`${stack.name} refers to ${id}, which it does not have`);
  }

  function text(
    input: TemplateValue | undefined,
    inputStack: AssembledStack,
    name: (target: Target) => string = (reference) => `<${keyOf(reference)}.${reference.attribute}>`,
  ): string {
    const referenced = target(input, inputStack);
    if (referenced !== undefined) return name(referenced);
    const { value, stack } = resolveOrigin(input, inputStack);
    if (typeof value !== 'object' || value === null) return String(value);
    if (Array.isArray(value)) return value.map((item) => text(item, stack, name)).join(',');
    const { Ref: pseudoParameterName, 'Fn::Join': join, 'Fn::Base64': encoded } = asObject(value);
    if (pseudoParameterName !== undefined) return pseudoParameter(String(pseudoParameterName), stack);
    if (encoded !== undefined) return text(encoded, stack, name);
    if (join === undefined)
      throw new RangeError(`${stack.name}: got ${JSON.stringify(value)}, allowed: references and Fn::Join`);
    const [separator, parts] = asArray(join);
    return asArray(parts)
      .map((item) => text(item, stack, name))
      .join(String(separator));
  }

  return { target, text };
}

/** Renders a value as text, or returns undefined if only CloudFormation can resolve it. */
export function knownText(value: TemplateValue, stack: AssembledStack): string | undefined {
  try {
    const text = typeof value === 'string' ? value : createValueResolver([stack]).text(value, stack);
    return /<|\{\{resolve:/.test(text) ? undefined : text;
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

interface ValueInStack {
  readonly value: TemplateValue;
  readonly stack: AssembledStack;
}

function indexExports(stacks: readonly AssembledStack[]): ReadonlyMap<string, ValueInStack> {
  return new Map(
    stacks.flatMap((stack) =>
      [...exportsOf(stack)].map(([name, value]) => [exportKey(stack, name), { value, stack }] as const),
    ),
  );
}

/** Exports are scoped to an account and region. */
function exportKey({ account, region }: AssembledStack, name: string): string {
  return `${account} ${region} ${name}`;
}

function pseudoParameter(name: string, { account, region }: AssembledStack): string {
  const valuesByName: Readonly<Record<string, string>> = {
    'AWS::AccountId': account,
    'AWS::Region': region,
    'AWS::Partition': 'aws',
    'AWS::URLSuffix': 'amazonaws.com',
  };
  return valuesByName[name] ?? `<${name}>`;
}
