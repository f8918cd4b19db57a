/** Evaluates whether the roles of synthesized stacks can be deployed and used. Each result is `REQUEST: VERDICT`. */

import { boundaryStatements } from '../../cli/account-setup/boundary.ts';
import { type AssembledStack, asObject, resourcesOf, type StackResource } from '../../cli/topology/assembly.ts';
import { readRoles } from '../../cli/topology/roles.ts';
import { createValueResolver } from '../../cli/topology/values.ts';
import { BOX_BACKUP_KEY } from '../../lib/model/backup-names.ts';
import { parseStatements, type Statements } from '../../tools/rehearse/aws/policy.ts';
import { access, administrator, arnOf, type Caller, policiesIn } from './iam.ts';

const READ = 'secretsmanager:GetSecretValue';

export const asStatements = (Statement: unknown): Statements => parseStatements(JSON.stringify({ Statement }));
export const refusedIn = (results: readonly string[]) => results.filter((result) => !result.endsWith(': allowed'));

/** CloudFormation's calls to create each role and instance profile, to attach its policies and to pass it. */
export function deployVerdicts(stacks: readonly AssembledStack[], deployPolicy: Statements): readonly string[] {
  const verdict = (
    action: string,
    entry: StackResource,
    context: Readonly<Record<string, string | undefined>> = {},
  ) => {
    const caller = { ...administrator(entry.stack.account), identity: deployPolicy };
    return `${action} ${arnOf(entry)}: ${access(caller, action, arnOf(entry), { context })}`;
  };
  const ofRoles = readRoles(stacks, createValueResolver(stacks)).flatMap((role) => {
    const boundary = { 'iam:PermissionsBoundary': role.resource.Properties?.['PermissionsBoundary']?.toString() };
    const services = role.trusted.flatMap(({ principals }) => principals);
    return [
      verdict('iam:CreateRole', role, boundary),
      verdict('iam:PutRolePolicy', role, boundary),
      ...role.managedPolicies.map((arn) =>
        verdict('iam:AttachRolePolicy', role, { ...boundary, 'iam:PolicyARN': arn }),
      ),
      ...services.map((service) => verdict('iam:PassRole', role, { 'iam:PassedToService': service })),
    ];
  });
  const ofProfiles = resourcesOf(stacks, 'AWS::IAM::InstanceProfile').flatMap((profile) =>
    ['iam:CreateInstanceProfile', 'iam:AddRoleToInstanceProfile'].map((action) => verdict(action, profile)),
  );
  return [...ofRoles, ...ofProfiles];
}

/** Each read that a role's own policy allows, under the boundary and the secret's policy. @param stacks one environment. */
export function secretReadVerdicts(stacks: readonly AssembledStack[]): readonly string[] {
  const policies = policiesIn(stacks);
  const boundary = asStatements(boundaryStatements(stacks));
  const roles = resourcesOf(stacks, 'AWS::IAM::Role').map((role) => ({ role, caller: policies.callerOf(role) }));
  return resourcesOf(stacks, 'AWS::SecretsManager::ResourcePolicy').flatMap((policy) => {
    const id = String(asObject(policy.resource.Properties?.['SecretId'])['Ref']);
    const secret = policies.find('AWS::SecretsManager::Secret', new RegExp(`/${id}$`));
    const resourcePolicy = policies.policyOf(policy, 'ResourcePolicy');
    return roles.flatMap(({ role, caller }) => {
      const replica = arnOf(secret).replace(secret.stack.region, role.stack.region);
      if (access(caller, READ, replica) !== 'allowed') return [];
      return `${caller.id} ${id}: ${access({ ...caller, boundary }, READ, replica, { resourcePolicy })}`;
    });
  });
}

/** The verdict on a box's upload of its backup. @param changes replaces fields of the box's role. */
export function backupVerdict(stacks: readonly AssembledStack[], changes: Partial<Caller> = {}): string {
  const policies = policiesIn(stacks);
  const bucket = policies.find('AWS::S3::Bucket', /Backups/);
  const caller = { ...policies.role(/\/Box/), boundary: asStatements(boundaryStatements(stacks)), ...changes };
  const { account } = bucket.stack;
  return access(caller, 's3:PutObject', `${arnOf(bucket)}/${BOX_BACKUP_KEY}`, {
    resourcePolicy: policies.policyOf(policies.find('AWS::S3::BucketPolicy', /Backups/)),
    context: { 's3:ResourceAccount': account, 'aws:ResourceAccount': account },
  });
}
