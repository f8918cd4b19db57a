/** The resource policy of a secret, which denies access to every principal that the environment does not name. */

import type { Environment } from '../../regions/schema.ts';
import { roleNamePrefix, SECRET_READER_TAG, stackRoleArn } from './names.ts';
import { type PolicyStatement, policy } from './policy.ts';
import type { SecretDeclaration } from './secret-declarations.ts';

/** The statement from which `picl-idp deploy` reads who may use the secrets. */
export const READERS_SID = 'DenyReadsByOtherPrincipals';

const READ_ACTION = 'secretsmanager:GetSecretValue';
/** Changing the value or the policy is as powerful as reading. Deleting a secret or a replica causes an outage. */
const CHANGE_ACTIONS = [
  'secretsmanager:DeleteResourcePolicy',
  'secretsmanager:DeleteSecret',
  'secretsmanager:PutResourcePolicy',
  'secretsmanager:PutSecretValue',
  'secretsmanager:RemoveRegionsFromReplication',
  'secretsmanager:ReplicateSecretToRegions',
  'secretsmanager:RotateSecret',
  'secretsmanager:StopReplicationToReplica',
  'secretsmanager:UpdateSecret',
  'secretsmanager:UpdateSecretVersionStage',
];
/** Every instance sends logs. */
const LOG_AGENT_READERS = [
  'webhead',
  'keysigner',
  'dbwriter',
  'tokenserver',
  'syncstorage',
  'ring-*',
  'log-router-*',
  'generator',
  'mail-sink',
];

/**
 * The policy only denies, so a role still needs its own IAM permissions. It names roles in conditions instead of as
 * principals, because the stacks' roles are created later, and a role that is created again would no longer match.
 * @param qualifier the CDK bootstrap qualifier.
 * @returns undefined if the environment names no roles.
 */
export function secretPolicy(environment: Environment, secret: SecretDeclaration, qualifier: string) {
  const { account, regions, security } = environment;
  if (security?.roles === undefined) return undefined;
  const { operators, deployers = [] } = security.roles;
  const roleArn = (name: string) => `arn:aws:iam::${account}:role/${name}`;
  // CloudFormation manages this policy and resolves Aurora's master passwords. The deploy policy denies it other reads.
  const executionRoles = regions.map(({ name }) => `cdk-${qualifier}-cfn-exec-role-${account}-${name}`);
  const namedRoles = [...operators, ...deployers, ...executionRoles].map(roleArn);
  const stackRoles = [
    ...new Set(
      regions.map(({ name }) => stackRoleArn(environment, `${roleNamePrefix(`${environment.name}-${name}`)}*`)),
    ),
  ];
  const readerTag = `aws:PrincipalTag/${SECRET_READER_TAG}`;
  // Replicas get a copy of the policy, so `*` stands for the secret in every region.
  const deny = { Effect: 'Deny', Principal: '*', Resource: '*' } as const;
  const unlessOneOf = (arns: readonly string[]) => ({
    ArnNotLike: { 'aws:PrincipalArn': arns },
    // Replication must not be denied. No statement grants a service anything.
    Bool: { 'aws:PrincipalIsAWSService': 'false' },
  });
  const readers = readersOf(secret);
  const statements: readonly PolicyStatement[] = [
    { Sid: READERS_SID, ...deny, Action: READ_ACTION, Condition: unlessOneOf([...namedRoles, ...stackRoles]) },
    {
      Sid: 'DenyReadsByOtherRolesOfTheStacks',
      ...deny,
      Action: READ_ACTION,
      Condition: {
        ArnLike: { 'aws:PrincipalArn': stackRoles },
        // The first deploy with this policy tags the roles later, and their instances must keep working until then.
        Null: { [readerTag]: 'false' },
        ...(readers.length > 0 && { StringNotLike: { [readerTag]: readers } }),
      },
    },
    {
      Sid: 'DenyChangesByOtherPrincipals',
      ...deny,
      Action: CHANGE_ACTIONS,
      // The root user can remove a policy that has locked everyone out.
      Condition: unlessOneOf([...namedRoles, `arn:aws:iam::${account}:root`]),
    },
  ];
  return policy(statements);
}

/**
 * The `SECRET_READER_TAG` values of the instances that use a secret. They do not depend on the store in use, because old
 * and new instances run side by side during a move.
 */
function readersOf({ name, kind }: SecretDeclaration): readonly string[] {
  const lastPart = name.slice(name.indexOf('/') + 1);
  const withoutOperator = (roles: readonly string[]) => roles.filter((role) => role !== 'operator');
  switch (kind) {
    case 'key-set':
      return ['keysigner'];
    case 'sealing-keyring':
      return ['dbwriter'];
    case 'pair':
      return withoutOperator(name.split('-'));
    case 'token-signing':
    case 'loadtest-public-key':
    case 'probe':
      return ['tokenserver'];
    case 'loadtest-key':
      return ['generator', 'dbwriter'];
    case 'log-certificate':
      return name === 'log-router' ? ['log-router-*'] : LOG_AGENT_READERS;
    case 'sync-node':
      return ['syncstorage'];
    case 'ring-node':
    case 'ring-role':
    case 'mysql-role':
    case 'sync-mysql-role':
      return withoutOperator([lastPart]);
    case 'log-authority':
    case 'ring-authority':
      return [];
  }
}
