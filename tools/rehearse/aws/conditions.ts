/** Evaluates one condition of an IAM policy statement. */

/** Values by condition key. Undefined means that the request lacks the key; a key that is not listed is unknown. */
export type ConditionContext = Readonly<Record<string, string | readonly string[] | undefined>>;

interface Condition {
  /** For example `ForAnyValue:StringNotLikeIfExists`. */
  readonly operator: string;
  readonly key: string;
  readonly values: readonly string[];
}

/** The supported operators, without their negations. */
const COMPARISONS: Readonly<Record<string, (policyValue: string, value: string) => boolean>> = {
  StringEquals: (policyValue, value) => policyValue === value,
  StringLike: matchesWildcard,
  ArnEquals: matchesArn,
  ArnLike: matchesArn,
  Bool: (policyValue, value) => policyValue.toLowerCase() === value.toLowerCase(),
};

/** @returns undefined if the operator is not supported, or the key is unknown. */
export function evaluateCondition(
  { operator, key, values }: Condition,
  context: ConditionContext,
): boolean | undefined {
  const entry = findKey(context, key);
  const [, setOperator, name = '', ifExists] =
    /^(?:(ForAnyValue|ForAllValues):)?(\w+?)(IfExists)?$/.exec(operator) ?? [];
  if (entry === undefined) return undefined;
  const requestValues = [entry[1] ?? []].flat();
  if (operator === 'Null') return values.includes(String(requestValues.length === 0));

  const isNegated = /^(String|Arn)Not/.test(name);
  const compare = COMPARISONS[isNegated ? name.replace('Not', '') : name];
  // AWS does not define a single-valued operator on a key with several values.
  if (compare === undefined || (setOperator === undefined && requestValues.length > 1)) return undefined;
  if (requestValues.length === 0 && ifExists !== undefined) return true;
  if (requestValues.length === 0 && setOperator === undefined) return isNegated;
  const holds = (value: string) =>
    values.some((policyValue) => compare(substituteVariables(policyValue, context), value)) !== isNegated;
  return setOperator === 'ForAllValues' ? requestValues.every(holds) : requestValues.some(holds);
}

/** Replaces policy variables such as `${aws:userid}`. One without a value stays, and so matches nothing. */
export function substituteVariables(text: string, context: ConditionContext): string {
  return text.replaceAll(/\$\{([^}]+)\}/g, (variable, key: string) => String(findKey(context, key)?.[1] ?? variable));
}

/** Matches a pattern with the IAM wildcards `*` and `?`. */
export function matchesWildcard(pattern: string, text: string): boolean {
  const escaped = pattern.replaceAll(/[.+^${}()|[\]\\]/g, '\\$&');
  return new RegExp(`^${escaped.replaceAll('*', '.*').replaceAll('?', '.')}$`, 's').test(text);
}

/** ARN operators compare the six parts of an ARN separately. */
function matchesArn(pattern: string, arn: string): boolean {
  const partsOf = (text: string) => /^([^:]*):([^:]*):([^:]*):([^:]*):([^:]*):(.*)$/.exec(text)?.slice(1) ?? [];
  const patterns = partsOf(pattern);
  const parts = partsOf(arn);
  return parts.length > 0 && parts.every((part, index) => matchesWildcard(patterns[index] ?? '', part));
}

/** Condition keys are case-insensitive. */
function findKey(context: ConditionContext, key: string) {
  return Object.entries(context).findLast(([name]) => name.toLowerCase() === key.toLowerCase());
}
