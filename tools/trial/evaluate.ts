/** Evaluates CloudFormation intrinsic functions and conditions against the resources created so far. */

import { asArray, asObject, type Properties, parseGetAtt, type TemplateValue } from '../../cli/topology/assembly.ts';

/** The lookups that intrinsic functions need. Each throws if the value does not exist yet. */
export interface Scope {
  /** Returns the `Ref` value of a resource, parameter or pseudo parameter. */
  ref(name: string): TemplateValue;
  attribute(id: string, name: string): TemplateValue;
  exported(name: string): TemplateValue;
  output(reference: { stackName: string; region: string | undefined; outputName: string }): TemplateValue;
  /** Returns the expression of a named condition. */
  condition(name: string): TemplateValue;
}

/** The result of `AWS::NoValue`. The enclosing property or list item is removed. */
const NO_VALUE = Symbol('AWS::NoValue');
type Evaluated = TemplateValue | typeof NO_VALUE;

const FUNCTIONS: Readonly<Record<string, (argument: TemplateValue, scope: Scope) => Evaluated>> = {
  Ref: (name, scope) => (name === 'AWS::NoValue' ? NO_VALUE : scope.ref(String(name))),
  'Fn::GetAtt': (argument, scope) => scope.attribute(...parseGetAtt(argument)),
  'Fn::ImportValue': (name, scope) => scope.exported(evaluateToString(name, scope)),
  'Fn::GetStackOutput': (argument, scope) => {
    const { StackName: stackName, Region: region, OutputName: outputName } = asObject(evaluate(argument, scope));
    return scope.output({
      stackName: String(stackName),
      region: region === undefined ? undefined : String(region),
      outputName: String(outputName),
    });
  },
  'Fn::Join': (argument, scope) => {
    const [separator, items] = asArray(argument);
    return asArray(evaluate(items, scope)).map(String).join(String(separator));
  },
  'Fn::Sub': substitute,
  'Fn::Select': (argument, scope) => {
    const [index, list] = asArray(evaluate(argument, scope));
    const item = asArray(list)[Number(index)];
    if (item === undefined) throw new RangeError(`Fn::Select: got ${index}, allowed: 0 to ${asArray(list).length - 1}`);
    return item;
  },
  'Fn::Split': (argument, scope) => {
    const [separator, text] = asArray(evaluate(argument, scope));
    return String(text).split(String(separator));
  },
  'Fn::Base64': (text, scope) => Buffer.from(evaluateToString(text, scope)).toString('base64'),
  'Fn::If': (argument, scope) => {
    const [name, valueIfTrue, valueIfFalse] = asArray(argument);
    return evaluateNode(
      (evaluateCondition({ Condition: name ?? '' }, scope) ? valueIfTrue : valueIfFalse) ?? null,
      scope,
    );
  },
};

/**
 * Resolves all intrinsic functions in a value.
 * @throws RangeError for an unsupported function or an unresolved reference.
 */
export function evaluate(value: TemplateValue | undefined, scope: Scope): TemplateValue {
  const result = evaluateNode(value ?? null, scope);
  return result === NO_VALUE ? null : result;
}

/** Evaluates a condition expression. */
export function evaluateCondition(condition: TemplateValue, scope: Scope): boolean {
  const [[name, argument] = ['', null], ...extraEntries] = Object.entries(asObject(condition));
  const operands = asArray(argument);
  if (extraEntries.length === 0) {
    if (name === 'Condition') return evaluateCondition(scope.condition(String(argument)), scope);
    if (name === 'Fn::Equals') return evaluateToString(operands[0], scope) === evaluateToString(operands[1], scope);
    if (name === 'Fn::Not') return !evaluateCondition(operands[0] ?? null, scope);
    if (name === 'Fn::And') return operands.every((operand) => evaluateCondition(operand, scope));
    if (name === 'Fn::Or') return operands.some((operand) => evaluateCondition(operand, scope));
  }
  const allowed = 'Condition, Fn::Equals, Fn::Not, Fn::And, Fn::Or';
  throw new RangeError(`condition: got ${JSON.stringify(condition)}, allowed: ${allowed}`);
}

function evaluateNode(value: TemplateValue, scope: Scope): Evaluated {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    return value.map((item: TemplateValue) => evaluateNode(item, scope)).filter((item) => item !== NO_VALUE);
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
    entries.flatMap(([key, child]) => {
      const result = evaluateNode(child, scope);
      return result === NO_VALUE ? [] : [[key, result] as const];
    }),
  );
}

function substitute(argument: TemplateValue, scope: Scope): string {
  const [text, variableMap] = Array.isArray(argument) ? (argument as readonly TemplateValue[]) : [argument];
  const variables = asObject(variableMap);
  return String(text).replace(/\$\{(!?)([^}]+)\}/g, (_, escapeMark: string, name: string) => {
    if (escapeMark !== '') return `\${${name}}`;
    if (variables[name] !== undefined) return evaluateToString(variables[name], scope);
    return String(name.includes('.') ? scope.attribute(...parseGetAtt(name)) : scope.ref(name));
  });
}

function evaluateToString(value: TemplateValue | undefined, scope: Scope): string {
  return String(evaluate(value, scope));
}
