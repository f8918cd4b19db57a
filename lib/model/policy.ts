/** Helpers that build IAM policy documents as plain JSON. */

import type { Environment } from '../../regions/schema.ts';

export interface PolicyStatement {
  readonly Sid?: string;
  readonly Effect: 'Allow' | 'Deny';
  readonly Principal?: '*' | Readonly<Record<string, string | readonly string[]>>;
  readonly Action: string | readonly string[];
  readonly Resource: string | readonly string[];
  readonly Condition?: Readonly<Record<string, Readonly<Record<string, string | readonly string[]>>>>;
}

export type Principal = NonNullable<PolicyStatement['Principal']>;

export type Condition = NonNullable<PolicyStatement['Condition']>;

export function policy(statements: readonly PolicyStatement[]) {
  return { Version: '2012-10-17', Statement: statements };
}

/** SNS rejects a topic policy with several statements, unless each has its own `Sid`. */
export function topicPolicy(statements: readonly PolicyStatement[]) {
  return policy(statements.map((statement, index) => ({ Sid: String(index), ...statement })));
}

export function allowed(
  actions: readonly string[],
  resources: readonly string[],
  condition?: Condition,
): PolicyStatement {
  const statement = { Effect: 'Allow', Action: actions, Resource: resources } as const;
  return condition === undefined ? statement : { ...statement, Condition: condition };
}

/** An Allow statement with a principal, for a resource-based policy. */
export function allowedTo(
  principal: Principal,
  actions: readonly string[],
  resources: readonly string[],
  condition?: Condition,
): PolicyStatement {
  return { ...allowed(actions, resources, condition), Principal: principal };
}

/** The account's root principal, which delegates access to its IAM policies. */
export function accountPrincipal({ account }: Environment): Principal {
  return { AWS: `arn:aws:iam::${account}:root` };
}

/** A key policy statement that delegates all access to the account's IAM policies. */
export function delegateToIam(environment: Environment): PolicyStatement {
  return {
    Sid: 'PoliciesOfTheAccount',
    Effect: 'Allow',
    Principal: accountPrincipal(environment),
    Action: 'kms:*',
    // In a key policy, `*` means this key.
    Resource: '*',
  };
}

/** A trust policy that lets an AWS service assume a role. */
export function assumedBy(service: string) {
  return {
    Version: '2012-10-17',
    Statement: [{ Effect: 'Allow', Principal: { Service: service }, Action: 'sts:AssumeRole' }],
  };
}

/** Denies all non-TLS access to a topic or queue. */
export function onlyOverTls(action: string, resource: string): PolicyStatement {
  return {
    Effect: 'Deny',
    Principal: '*',
    Action: [action],
    Resource: [resource],
    Condition: { Bool: { 'aws:SecureTransport': 'false' } },
  };
}
