/** Validation rules for the managed policies and the permissions boundary of the stacks' roles. */

import type { Rule } from './rule.ts';

export const ROLE_RULES: readonly Rule[] = [
  {
    id: 'managed-policy-account',
    rule: "a managed policy must belong to AWS or to the environment's account",
    check: ({ locations }) =>
      locations.flatMap(({ at, environment: { account, security } }) =>
        (security?.managedPolicies ?? [])
          .map((arn, index) => ({ path: `${at}.security.managedPolicies[${index}]`, got: arn, allowed: account }))
          .filter(({ got }) => (/^arn:aws:iam::(\d{12}):/.exec(got)?.[1] ?? account) !== account),
      ),
  },
  {
    id: 'boundary-allows-needs-boundary',
    rule: 'boundaryAllows extends the boundary of this project, so it needs permissionsBoundary',
    check: ({ locations }) =>
      locations
        .filter(({ environment: { security } }) => security?.boundaryAllows && !security.permissionsBoundary)
        .map(({ at, environment }) => ({
          path: `${at}.security.boundaryAllows`,
          got: environment.security?.boundaryAllows,
        })),
  },
];
