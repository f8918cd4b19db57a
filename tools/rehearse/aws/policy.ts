/** Evaluates whether IAM policy statements allow an action on a resource. */

import { asArray, asObject, type Properties, type TemplateValue } from '../../../cli/assembly.ts';

/** A permission that an API call requires. */
export interface RequiredPermission {
  /** For example secretsmanager:GetSecretValue. */
  readonly action: string;
  /** An ARN, or `*` for actions without resource-level permissions. If undefined, only the action is checked. */
  readonly resource: string | undefined;
  /** Condition key values. A missing key is treated as unknown, and conditions on it never block the action. */
  readonly context?: Readonly<Record<string, string>>;
  /** All tags of the resource. */
  readonly tags?: Readonly<Record<string, string>>;
}

/** `denied` is an explicit deny, and `missing` is an implicit deny. */
export type Verdict = 'allowed' | 'denied' | 'missing';

type Statement = Properties;
/** Undefined if the condition cannot be evaluated. */
type ConditionResult = boolean | undefined;

const TAG_KEY = /^[a-z0-9]+:ResourceTag\/(.+)$/i;

/** Returns the statements of a policy document, given as an object or a JSON string. */
export function parseStatements(document: TemplateValue | undefined): readonly Statement[] {
  const parsed = typeof document === 'string' ? (JSON.parse(document) as TemplateValue) : document;
  return toArray(asObject(parsed)['Statement']).map(asObject);
}

export function evaluatePolicy(statements: readonly Statement[], permission: RequiredPermission): Verdict {
  const effects = statements
    .filter((statement) => statementApplies(statement, permission))
    .map(({ Effect: effect }) => effect);
  if (effects.includes('Deny')) return 'denied';
  return effects.includes('Allow') ? 'allowed' : 'missing';
}

/**
 * Returns whether a statement applies to a call. If the resource is unknown or a condition cannot be evaluated, an
 * Allow statement is assumed to match and a Deny statement is not. A call is therefore denied only if AWS would also
 * deny it.
 */
function statementApplies(statement: Statement, permission: RequiredPermission): boolean {
  const matchIfUnknown = statement['Effect'] === 'Allow';
  return (
    matchesElement(statement, 'Action', permission.action, 'i') &&
    (permission.resource === undefined ? matchIfUnknown : matchesElement(statement, 'Resource', permission.resource)) &&
    Object.entries(asObject(statement['Condition'])).every(([operator, conditions]) =>
      Object.entries(asObject(conditions)).every(
        ([key, policyValues]) =>
          evaluateCondition(operator, key, toArray(policyValues).map(String), permission) ?? matchIfUnknown,
      ),
    )
  );
}

function matchesElement(statement: Statement, element: 'Action' | 'Resource', text: string, flags = ''): boolean {
  const matchesAny = (patterns: TemplateValue | undefined) =>
    toArray(patterns).some((pattern) => matchesWildcard(String(pattern), text, flags));
  const negatedPatterns = statement[`Not${element}`];
  return negatedPatterns === undefined ? matchesAny(statement[element]) : !matchesAny(negatedPatterns);
}

function evaluateCondition(
  operator: string,
  key: string,
  policyValues: readonly string[],
  { context = {}, tags }: RequiredPermission,
): ConditionResult {
  const [, tag] = TAG_KEY.exec(key) ?? [];
  if (tag !== undefined) return tags && evaluateOperator(operator, tags[tag], policyValues);
  return key in context ? evaluateOperator(operator, context[key], policyValues) : undefined;
}

/** Supports the operators that our templates could use. Returns undefined for any other operator. */
function evaluateOperator(
  operator: string,
  value: string | undefined,
  policyValues: readonly string[],
): ConditionResult {
  const [, name = '', ifExists] = /^(?:For(?:Any|All)Values?:)?(\w+?)(IfExists)?$/.exec(operator) ?? [];
  if (name === 'Null') return policyValues.includes(String(value === undefined));
  if (value === undefined) return ifExists !== undefined || name.includes('Not');
  const isEqual = policyValues.includes(value);
  const isLike = policyValues.some((pattern) => matchesWildcard(pattern, value));
  const results: Readonly<Record<string, boolean>> = {
    StringEquals: isEqual,
    StringNotEquals: !isEqual,
    StringLike: isLike,
    StringNotLike: !isLike,
    ArnEquals: isLike,
    ArnLike: isLike,
    ArnNotEquals: !isLike,
    ArnNotLike: !isLike,
    Bool: policyValues.some((policyValue) => policyValue.toLowerCase() === value.toLowerCase()),
  };
  return results[name];
}

/** Matches a pattern with the IAM wildcards `*` and `?`. */
function matchesWildcard(pattern: string, text: string, flags = ''): boolean {
  const escaped = pattern.replaceAll(/[.+^${}()|[\]\\]/g, '\\$&');
  return new RegExp(`^${escaped.replaceAll('*', '.*').replaceAll('?', '.')}$`, `s${flags}`).test(text);
}

/** IAM accepts a single value in place of an array. */
function toArray(value: TemplateValue | undefined): readonly TemplateValue[] {
  if (value === undefined) return [];
  return Array.isArray(value) ? asArray(value) : [value];
}
