/** Evaluates CloudFormation intrinsic functions and conditions against the resources created so far. */

import { items, members, type Properties, type TemplateValue } from '../../operator/assembly.ts';

/** The lookups that intrinsic functions need. Each throws if the value does not exist yet. */
export interface Scope {
  /** Returns the `Ref` value of a resource, parameter or pseudo parameter. */
  ref(name: string): TemplateValue;
  attribute(id: string, name: string): TemplateValue;
  exported(name: string): TemplateValue;
  output(place: { stackName: string; region: string | undefined; outputName: string }): TemplateValue;
  /** Returns the expression of a named condition. */
  condition(name: string): TemplateValue;
}

/** The result of `AWS::NoValue`. The enclosing property or list item is removed. */
const NOTHING = Symbol('AWS::NoValue');
type Evaluated = TemplateValue | typeof NOTHING;

const FUNCTIONS: Readonly<Record<string, (argument: TemplateValue, scope: Scope) => Evaluated>> = {
  Ref: (name, scope) => (name === 'AWS::NoValue' ? NOTHING : scope.ref(String(name))),
  'Fn::GetAtt': (argument, scope) => scope.attribute(...attributeParts(argument)),
  'Fn::ImportValue': (name, scope) => scope.exported(textOf(name, scope)),
  'Fn::GetStackOutput': (argument, scope) => {
    const { StackName: stackName, Region: region, OutputName: outputName } = members(evaluate(argument, scope));
    return scope.output({
      stackName: String(stackName),
      region: region === undefined ? undefined : String(region),
      outputName: String(outputName),
    });
  },
  'Fn::Join': (argument, scope) => {
    const [separator, parts] = items(argument);
    return items(evaluate(parts, scope)).map(String).join(String(separator));
  },
  'Fn::Sub': substitute,
  'Fn::Select': (argument, scope) => {
    const [index, list] = items(evaluate(argument, scope));
    const found = items(list)[Number(index)];
    if (found === undefined) throw new RangeError(`Fn::Select: got ${index}, allowed: 0 to ${items(list).length - 1}`);
    return found;
  },
  'Fn::Split': (argument, scope) => {
    const [separator, text] = items(evaluate(argument, scope));
    return String(text).split(String(separator));
  },
  'Fn::Base64': (text, scope) => Buffer.from(textOf(text, scope)).toString('base64'),
  'Fn::If': (argument, scope) => {
    const [name, yes, no] = items(argument);
    return evaluated((holds({ Condition: name ?? '' }, scope) ? yes : no) ?? null, scope);
  },
};

/**
 * Resolves all intrinsic functions in a value.
 * @throws RangeError for an unsupported function or an unresolved reference.
 */
export function evaluate(value: TemplateValue | undefined, scope: Scope): TemplateValue {
  const found = evaluated(value ?? null, scope);
  return found === NOTHING ? null : found;
}

/** Evaluates a condition expression. */
export function holds(condition: TemplateValue, scope: Scope): boolean {
  const [[name, argument] = ['', null], ...others] = Object.entries(members(condition));
  const parts = items(argument);
  if (others.length === 0) {
    if (name === 'Condition') return holds(scope.condition(String(argument)), scope);
    if (name === 'Fn::Equals') return textOf(parts[0], scope) === textOf(parts[1], scope);
    if (name === 'Fn::Not') return !holds(parts[0] ?? null, scope);
    if (name === 'Fn::And') return parts.every((part) => holds(part, scope));
    if (name === 'Fn::Or') return parts.some((part) => holds(part, scope));
  }
  const allowed = 'Condition, Fn::Equals, Fn::Not, Fn::And, Fn::Or';
  throw new RangeError(`condition: got ${JSON.stringify(condition)}, allowed: ${allowed}`);
}

function evaluated(value: TemplateValue, scope: Scope): Evaluated {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    return value.map((one: TemplateValue) => evaluated(one, scope)).filter((one) => one !== NOTHING);
  }
  const entries = Object.entries(value as Properties);
  const [[name, argument] = ['', null]] = entries;
  // `Condition` is an ordinary key here, as in IAM policies. Template conditions are evaluated only through `Fn::If`.
  if (entries.length === 1 && (name === 'Ref' || name.startsWith('Fn::'))) {
    const compute = FUNCTIONS[name];
    if (compute === undefined) {
      throw new RangeError(`function: got ${name}, allowed: ${Object.keys(FUNCTIONS).join(', ')}`);
    }
    return compute(argument, scope);
  }
  return Object.fromEntries(
    entries.flatMap(([key, one]) => {
      const found = evaluated(one, scope);
      return found === NOTHING ? [] : [[key, found] as const];
    }),
  );
}

function substitute(argument: TemplateValue, scope: Scope): string {
  const [text, given] = Array.isArray(argument) ? (argument as readonly TemplateValue[]) : [argument];
  const own = members(given);
  return String(text).replace(/\$\{(!?)([^}]+)\}/g, (_, literal: string, name: string) => {
    if (literal !== '') return `\${${name}}`;
    if (own[name] !== undefined) return textOf(own[name], scope);
    return String(name.includes('.') ? scope.attribute(...attributeParts(name)) : scope.ref(name));
  });
}

function textOf(value: TemplateValue | undefined, scope: Scope): string {
  return String(evaluate(value, scope));
}

/** Splits an `Fn::GetAtt` argument into the logical ID and the attribute name, which may contain dots. */
export function attributeParts(argument: TemplateValue): readonly [string, string] {
  const [id = '', ...name] = Array.isArray(argument) ? argument.map(String) : String(argument).split('.');
  return [id, name.join('.')];
}
