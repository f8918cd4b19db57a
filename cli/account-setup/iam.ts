/** The IAM calls with which `picl-idp deploy` and `doctor` inspect and set up an account. */

import type { IAM } from '@aws-sdk/client-iam';
import { isAwsError, timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { boundaryArn } from '../../lib/model/names.ts';
import { matches, type Statement } from './policy-document.ts';

const DEPLOY_POLICY = 'picl-idp-deploy';
/** IAM's limit for a managed policy. */
const VERSIONS_MAX = 5;
const ADMINISTRATOR_ACTIONS = ['iam:CreatePolicy', 'iam:CreatePolicyVersion', 'iam:CreateRole', 'iam:AttachRolePolicy'];

export function deployPolicyArn(account: string): string {
  return `arn:aws:iam::${account}:policy/${DEPLOY_POLICY}`;
}

/** The name in the ARN of a role or policy. */
export function nameInArn(arn: string): string {
  return arn.slice(arn.lastIndexOf('/') + 1);
}

/** @returns the ARNs of the role's managed policies. */
export function readAttachedPolicies(roleArn: string): Promise<readonly string[]> {
  return withIam(async (iam) => {
    const response = await iam.listAttachedRolePolicies({ RoleName: nameInArn(roleArn) }, timeoutOptions());
    return (response.AttachedPolicies ?? []).flatMap(({ PolicyArn }) => PolicyArn ?? []);
  });
}

/** @returns the statements of the default version, or undefined if there is no such policy. */
export function readPolicy(PolicyArn: string): Promise<readonly Statement[] | undefined> {
  return withIam(async (iam) => {
    try {
      const VersionId = (await iam.getPolicy({ PolicyArn }, timeoutOptions())).Policy?.DefaultVersionId;
      const { PolicyVersion } = await iam.getPolicyVersion({ PolicyArn, VersionId }, timeoutOptions());
      return [JSON.parse(decodeURIComponent(PolicyVersion?.Document ?? '{}')).Statement ?? []].flat();
    } catch (error) {
      if (isAwsError(error, 'NoSuchEntityException')) return undefined;
      throw error;
    }
  });
}

export async function createPolicy(PolicyName: string, PolicyDocument: string): Promise<void> {
  await withIam((iam) => iam.createPolicy({ PolicyName, PolicyDocument }, timeoutOptions()));
}

export async function listRoleArns(): Promise<readonly string[]> {
  const { paginateListRoles } = (await import('@aws-sdk/client-iam')).default;
  return withIam(async (client) => {
    const arns: string[] = [];
    for await (const { Roles = [] } of paginateListRoles({ client }, {}, timeoutOptions()))
      arns.push(...Roles.flatMap(({ Arn }) => Arn ?? []));
    return arns;
  });
}

/** Returns the names of the roles that a deploy policy may change or pass, but that lack our permissions boundary. */
export async function findUnboundedRoles(
  account: string,
  deployPolicy: readonly Statement[],
): Promise<readonly string[]> {
  const grants = deployPolicy.filter(
    ({ Effect, Action }) =>
      Effect === 'Allow' && (matches(Action, 'iam:PutRolePolicy') || matches(Action, 'iam:PassRole')),
  );
  const arns = (await listRoleArns()).filter((arn) => grants.some(({ Resource }) => matches(Resource, arn)));
  return withIam(async (iam) => {
    const unbounded: string[] = [];
    // `ListRoles` omits boundaries. Sequential, to avoid API throttling.
    for (const RoleName of arns.map(nameInArn)) {
      const { Role } = await iam.getRole({ RoleName }, timeoutOptions());
      if (Role?.PermissionsBoundary?.PermissionsBoundaryArn !== boundaryArn(account)) unbounded.push(RoleName);
    }
    return unbounded;
  });
}

/** Adds a default version. At IAM's limit, it first deletes the oldest version that is not the default. */
export function addPolicyVersion(PolicyArn: string, PolicyDocument: string): Promise<void> {
  return withIam(async (iam) => {
    const { Versions = [] } = await iam.listPolicyVersions({ PolicyArn }, timeoutOptions());
    if (Versions.length >= VERSIONS_MAX) {
      const unused = Versions.filter(({ IsDefaultVersion }) => !IsDefaultVersion);
      const [oldest] = unused.toSorted((left, right) => Number(left.CreateDate) - Number(right.CreateDate));
      await iam.deletePolicyVersion({ PolicyArn, VersionId: oldest?.VersionId }, timeoutOptions());
    }
    await iam.createPolicyVersion({ PolicyArn, PolicyDocument, SetAsDefault: true }, timeoutOptions());
  });
}

/** Asks IAM's policy simulator whether the caller may change policies and roles. */
export async function isAdministrator(callerArn: string): Promise<boolean> {
  if (callerArn.endsWith(':root')) return true;
  return withIam(async (iam) => {
    try {
      // The simulator needs the role's ARN, whose path is not part of a session's ARN.
      const RoleName = /:assumed-role\/([^/]+)\//.exec(callerArn)?.[1];
      const PolicySourceArn = RoleName ? (await iam.getRole({ RoleName }, timeoutOptions())).Role?.Arn : callerArn;
      const request = { PolicySourceArn, ActionNames: ADMINISTRATOR_ACTIONS };
      const { EvaluationResults = [] } = await iam.simulatePrincipalPolicy(request, timeoutOptions());
      // The simulator lacks the session's context, such as MFA, so a conditional denial is left to the real call.
      return EvaluationResults.every(
        ({ EvalDecision, MissingContextValues = [], OrganizationsDecisionDetail }) =>
          EvalDecision === 'allowed' ||
          (EvalDecision === 'explicitDeny' && MissingContextValues.length > 0) ||
          OrganizationsDecisionDetail?.AllowedByOrganizations === false,
      );
    } catch (error) {
      if (isAwsError(error, 'AccessDenied')) return false;
      throw error;
    }
  });
}

async function withIam<Result>(use: (iam: IAM) => Promise<Result>): Promise<Result> {
  const { IAM } = (await import('@aws-sdk/client-iam')).default;
  // IAM is a global service.
  return withClient(new IAM({ region: 'us-east-1' }), use);
}
