/** `picl-idp doctor` checks of the secrets' resource policies and the permissions boundary. */

import { requiresBoundary, rolesByBoundary } from '../account-setup/boundary.ts';
import { deployPolicyArn, findUnboundedRoles, listRoleArns, readPolicy } from '../account-setup/iam.ts';
import { matchesRole } from '../account-setup/lock-out.ts';
import { type Check, type CheckContext, ok, type Result, warning } from './finding.ts';

const GUIDE = 'docs/aws/access-control.md';
const ROLES_SHOWN_MAX = 3;

export const secretPoliciesCheck = checkOf('secret policies', async ({ environment }) => {
  const { account, keepsData, security, kind } = environment;
  // A box keeps its secrets on its volume.
  if (kind === 'box') return undefined;
  if (security?.roles === undefined) {
    const detail = 'none, so any principal with broad Secrets Manager permissions can read the keys';
    return keepsData ? warning(detail, `set security.roles (${GUIDE})`) : undefined;
  }
  const names = [...security.roles.operators, ...(security.roles.deployers ?? [])];
  const arns = await listRoleArns();
  const missing = names.filter((name) => !arns.some((arn) => matchesRole(`arn:aws:iam::${account}:role/${name}`, arn)));
  if (missing.length === 0) return ok(`all ${names.length} roles in security.roles exist`);
  return warning(
    `the account has no role ${missing.join(', ')}`,
    'correct security.roles; include the path of each role',
  );
});

export const boundaryCheck = checkOf('permissions boundary', async ({ environment, stacks }) => {
  const { name, account, keepsData, security } = environment;
  if (security?.permissionsBoundary !== true) {
    const detail = 'off, so a deployer can give a role any permission';
    return keepsData ? warning(detail, `set security.permissionsBoundary (${GUIDE})`) : undefined;
  }
  if (rolesByBoundary(stacks).bounded.length === 0)
    return warning('the boundary in cdk.json takes its place', 'remove one of the two');
  const deployed = (await readPolicy(deployPolicyArn(account))) ?? [];
  const unbounded = await findUnboundedRoles(account, deployed);
  if (unbounded.length > 0)
    return warning(
      `CloudFormation manages ${unbounded.length} roles without it, such as ${unbounded.slice(0, ROLES_SHOWN_MAX).join(', ')}`,
      `set security.permissionsBoundary in every environment of the account, and deploy their stacks (${GUIDE})`,
    );
  if (requiresBoundary(deployed)) return ok('the deploy policy requires it');
  return warning(
    'the deploy policy does not require it yet',
    `unless the CDK bootstrap is shared, run npx picl-idp deploy ${name} as an administrator`,
  );
});

/** @param find returns undefined if the control does not apply. */
function checkOf(subject: string, find: (context: CheckContext) => Promise<Result | undefined>): Check {
  return {
    name: subject,
    run: async (context) => {
      const result = await find(context);
      return result === undefined ? [] : [{ subject, ...result }];
    },
  };
}
