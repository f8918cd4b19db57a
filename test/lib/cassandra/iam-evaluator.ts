/** A minimal IAM policy evaluator that supports the features used by this project's roles. */

import type { IamRole, Statement } from '../../../cli/topology/roles.ts';

interface Request {
  readonly action: string;
  /** An ARN. Deploy-time values are written as they appear in an `IamRole`'s statements. */
  readonly resource: string;
  /** The request's condition keys and values. */
  readonly context?: Readonly<Record<string, string>>;
}

/** Whether any of a role's statements allows the request. Deny statements are not supported. */
export function isAllowed({ statements, key: role }: IamRole, { action, resource, context = {} }: Request): boolean {
  const denied = statements.find(({ effect }) => effect !== 'Allow');
  if (denied !== undefined)
    throw new Error(`${role}: only Allow statements are supported, got ${JSON.stringify(denied)}`);
  return statements.some(
    ({ actions, resources, conditions }) =>
      actions.some((pattern) => matches(pattern, action)) &&
      resources.some((pattern) => matches(pattern, resource)) &&
      conditions.every((condition) => conditionMatches(condition, context)),
  );
}

function conditionMatches(
  { operator, key, values }: Statement['conditions'][number],
  context: Readonly<Record<string, string>>,
): boolean {
  if (!['Bool', 'StringEquals', 'ForAnyValue:StringEquals'].includes(operator)) {
    throw new Error(`unsupported condition operator ${operator}`);
  }
  return values.includes(context[key] ?? '(nothing)');
}

function matches(pattern: string, text: string): boolean {
  const expression = pattern
    .replace(/[.+^${}()|[\]\\]/g, '\\$&')
    .replaceAll('*', '.*')
    .replaceAll('?', '.');
  return new RegExp(`^${expression}$`).test(text);
}
