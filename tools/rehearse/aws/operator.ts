/**
 * Emulates the two human callers of a rehearsal (the local emulation of AWS), which their access keys tell apart: the
 * operator, who has only the generated operator policy, and an administrator.
 */

import { bootstrapQualifier } from '../../../cli/account-setup/bootstrap.ts';
import { nameInArn } from '../../../cli/account-setup/iam.ts';
import { operatorPolicy } from '../../../cli/account-setup/operator-policy.ts';
import { assumedBy } from '../../../lib/model/policy.ts';
import type { Environment } from '../../../regions/schema.ts';
import type { EmulatedAccount } from '../types.ts';
import type { ApiProxyDeps, Operation } from './api-proxy.ts';
import { createAuthorizer } from './authorizer.ts';
import { stringListParameter } from './call.ts';
import { parseStatements } from './policy.ts';

export const OPERATOR_KEY = 'operator';
export const ADMINISTRATOR_KEY = 'administrator';

/**
 * Both callers have the first role of `security.roles.operators`, so that the secrets' policies admit them.
 * @param operations gets the handlers that report their identity.
 */
export async function addOperator(
  emulator: Pick<EmulatedAccount, 'account' | 'registry' | 'moto'>,
  environment: Environment,
  operations: Record<string, Operation>,
): Promise<NonNullable<ApiProxyDeps['checkOperator']>> {
  const { account, moto } = emulator;
  const role = (environment.security?.roles?.operators[0] ?? 'idp-operator').replace('*', '');
  const RoleName = nameInArn(role);
  const parameters = {
    RoleName,
    Path: `/${role.slice(0, -RoleName.length)}`,
    AssumeRolePolicyDocument: JSON.stringify(assumedBy('ec2.amazonaws.com')),
  };
  await moto.call({ service: 'iam', region: 'us-east-1', operation: 'CreateRole', parameters });
  const sessionArn = (key: string) => `arn:aws:sts::${account}:assumed-role/${RoleName}/${key}`;

  const { 'sts:GetCallerIdentity': identify, 'iam:SimulatePrincipalPolicy': simulate } = operations;
  operations['sts:GetCallerIdentity'] = (call, instance) => {
    const { accessKeyId: key } = call;
    if (key !== OPERATOR_KEY && key !== ADMINISTRATOR_KEY) return identify?.(call, instance);
    return { Arn: sessionArn(key), UserId: `AROA:${key}`, Account: account };
  };
  operations['iam:SimulatePrincipalPolicy'] = (call, instance) => {
    if (call.accessKeyId !== OPERATOR_KEY) return simulate?.(call, instance);
    const actions = stringListParameter(call, 'ActionNames');
    return {
      EvaluationResults: {
        member: actions.map((EvalActionName) => ({ EvalActionName, EvalDecision: 'implicitDeny' })),
      },
    };
  };

  const document = operatorPolicy(environment, { deploys: true, qualifier: bootstrapQualifier() });
  const operator = {
    id: `arn:aws:iam::${account}:role/${role}`,
    sessionArn: sessionArn(OPERATOR_KEY),
    identity: parseStatements(JSON.stringify(document)),
  };
  const { checkCaller } = createAuthorizer(emulator, console.error);
  return async (call) => (call.accessKeyId === OPERATOR_KEY ? checkCaller(call, operator) : undefined);
}
