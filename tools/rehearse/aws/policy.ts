/**
 * Evaluates IAM policies as "Policy evaluation logic" in the IAM User Guide describes. It never guesses: a decision that
 * depends on an unsupported operator, or on a condition key that the request does not define, is an error.
 */

import { asArray, asObject, type Properties, type TemplateValue } from '../../../cli/topology/assembly.ts';
import { type ConditionContext, evaluateCondition, matchesWildcard, substituteVariables } from './conditions.ts';

export type Statements = readonly Properties[];

/** A permission that an API call requires. */
export interface RequiredPermission {
  /** For example secretsmanager:GetSecretValue. */
  readonly action: string;
  /** An ARN, or `*` for actions without resource-level permissions. If undefined, only the action is checked. */
  readonly resource: string | undefined;
  /** Condition key values. Set a key to undefined if AWS omits it from this request. */
  readonly context?: ConditionContext;
  /** All tags of the resource. */
  readonly tags?: Readonly<Record<string, string>>;
}

export interface Principal {
  /** The ARN of a role or user, or a service principal such as `sns.amazonaws.com`. */
  readonly id: string;
  /** @default - none */
  readonly tags?: Readonly<Record<string, string>>;
}

/** The policies that apply to one request. An undefined policy does not restrict it. */
export interface Policies {
  readonly identity: Statements;
  readonly boundary?: Statements | undefined;
  readonly resource?: Statements | undefined;
  readonly endpoint?: Statements | undefined;
}

export type Verdict = 'allowed' | `denied by ${keyof Policies}` | `not allowed by ${keyof Policies}`;

export class UnknownCondition extends Error {
  override readonly name = 'UnknownCondition';
}

const POLICY_TYPES = ['identity', 'boundary', 'resource', 'endpoint'] as const;
const ELEMENTS = ['Sid', 'Effect', 'Principal', 'Action', 'NotAction', 'Resource', 'NotResource', 'Condition'];

/** Returns the statements of a policy document, given as an object or a JSON string. */
export function parseStatements(document: TemplateValue | undefined): Statements {
  const parsed = typeof document === 'string' ? (JSON.parse(document) as TemplateValue) : document;
  return toArray(asObject(parsed)['Statement']).map(asObject);
}

/** @throws UnknownCondition */
export function evaluateRequest(principal: Principal, permission: RequiredPermission, policies: Policies): Verdict {
  const account = accountOf(principal.id);
  const request = { ...permission, context: { ...globalContext(principal, permission), ...permission.context } };
  const direct = ['*', principal.id];
  const viaAccount = [...direct, String(account), `arn:aws:iam::${account}:root`];
  const has = (type: keyof Policies, effect: string, names = viaAccount) => {
    const candidates = (policies[type] ?? []).filter((one) => one['Effect'] === effect && namesPrincipal(one, names));
    return anyApplies(candidates, request, principal);
  };

  const denying = POLICY_TYPES.find((type) => has(type, 'Deny'));
  if (denying !== undefined) return `denied by ${denying}`;
  if (policies.endpoint !== undefined && !has('endpoint', 'Allow')) return 'not allowed by endpoint';

  const isService = account === undefined;
  const isSameAccount = !isService && [undefined, account].includes(request.context['aws:ResourceAccount']?.toString());
  if ((!isSameAccount || isKeyOrTrustPolicy(permission, policies)) && !has('resource', 'Allow'))
    return 'not allowed by resource';
  // A grant to `*` reaches the role's session, which the boundary limits only with an explicit deny.
  if (isService || (isSameAccount && has('resource', 'Allow', ['*']))) return 'allowed';
  const isGrantedByResource = isSameAccount && has('resource', 'Allow', direct);
  if (!isGrantedByResource && !has('identity', 'Allow')) return 'not allowed by identity';
  return policies.boundary === undefined || has('boundary', 'Allow') ? 'allowed' : 'not allowed by boundary';
}

/** These resource policies must allow a request even within one account. */
function isKeyOrTrustPolicy({ action }: RequiredPermission, { resource }: Policies): boolean {
  return resource !== undefined && /^(kms:|sts:AssumeRole)/.test(action);
}

/** The global condition keys of a direct request over TLS. */
function globalContext({ id }: Principal, { resource = '*' }: RequiredPermission): ConditionContext {
  const account = accountOf(id);
  const isService = account === undefined;
  const resourceAccount = accountOf(resource);
  return {
    'aws:PrincipalArn': isService ? undefined : id,
    'aws:PrincipalAccount': account,
    'aws:PrincipalIsAWSService': String(isService),
    'aws:PrincipalServiceName': isService ? id : undefined,
    'aws:SecureTransport': 'true',
    'aws:ViaAWSService': 'false',
    'aws:CalledVia': undefined,
    ...(resourceAccount && { 'aws:ResourceAccount': resourceAccount }),
  };
}

function accountOf(arn: string): string | undefined {
  return /^arn:(?:[^:]*:){3}(\d{12}):/.exec(arn)?.[1];
}

function namesPrincipal({ Principal: principal }: Properties, names: readonly string[]): boolean {
  if (principal === undefined || principal === '*') return true;
  return Object.values(asObject(principal))
    .flatMap(toArray)
    .some((name) => names.includes(String(name)));
}

/** A statement with an unknown condition matters only if no other statement applies. */
function anyApplies(statements: Statements, request: RequiredPermission, principal: Principal): boolean {
  const unknownConditions = new Set<string>();
  const applies = statements.some((statement) => {
    if (!matchesActionAndResource(statement, request)) return false;
    const results = Object.entries(asObject(statement['Condition'])).flatMap(([operator, valuesByKey]) =>
      Object.entries(asObject(valuesByKey)).map(([key, values]) => {
        const context = { ...tagContext(key, request, principal), ...request.context };
        const result = evaluateCondition({ operator, key, values: toArray(values).map(String) }, context);
        return result ?? `${operator} ${key}`;
      }),
    );
    if (results.includes(false)) return false;
    for (const result of results) if (typeof result === 'string') unknownConditions.add(result);
    return results.every((result) => result === true);
  });
  if (applies || unknownConditions.size === 0) return applies;
  throw new UnknownCondition(`${request.action}: cannot evaluate the condition ${[...unknownConditions].join(', ')}`);
}

/** Defines `key` if it is a tag of the principal, or of a resource whose tags are known. */
function tagContext(key: string, { tags }: RequiredPermission, principal: Principal): ConditionContext {
  const [, owner, name = ''] = /^[a-z0-9]+:(Resource|Principal)Tag\/(.+)$/i.exec(key) ?? [];
  if (owner === undefined) return {};
  if (owner.toLowerCase() === 'principal') return { [key]: principal.tags?.[name] };
  return tags === undefined ? {} : { [key]: tags[name] };
}

function matchesActionAndResource(statement: Properties, { action, resource, context = {} }: RequiredPermission) {
  const unsupported = Object.keys(statement).find((element) => !ELEMENTS.includes(element));
  if (unsupported !== undefined) throw new UnknownCondition(`cannot evaluate the policy element ${unsupported}`);
  const matches = (element: string, test: (pattern: string) => boolean) => {
    const negated = statement[`Not${element}`];
    const patterns = toArray(negated ?? statement[element]).map(String);
    return patterns.some(test) === (negated === undefined);
  };
  if (!matches('Action', (pattern) => matchesWildcard(pattern.toLowerCase(), action.toLowerCase()))) return false;
  // A trust policy has no resource element.
  if (statement['Principal'] !== undefined && !('Resource' in statement || 'NotResource' in statement)) return true;
  if (resource === undefined) return statement['Effect'] === 'Allow' || toArray(statement['Resource']).includes('*');
  return matches('Resource', (pattern) => matchesWildcard(substituteVariables(pattern, context), resource));
}

/** IAM accepts a single value in place of an array. */
function toArray(value: TemplateValue | undefined): readonly TemplateValue[] {
  if (value === undefined) return [];
  return Array.isArray(value) ? asArray(value) : [value];
}
