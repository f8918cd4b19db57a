/** Derives from IAM policies which AWS service endpoints each instance calls. */

import { keyOf } from '../../../cli/topology/assembly.ts';
import type { ResolvedInstanceGroup } from '../../../cli/topology/instances.ts';
import type { Topology } from '../../../cli/topology/model.ts';
import type { IamRole, Statement } from '../../../cli/topology/roles.ts';

/**
 * Services whose endpoint name differs from their IAM prefix. OpenSearch needs no endpoint, because the domain has VPC
 * addresses.
 */
const ENDPOINT_NAMES: Readonly<Record<string, string | undefined>> = {
  cloudwatch: 'monitoring',
  ses: 'email',
  es: undefined,
};

/** The services that each AWS managed policy lets an instance call. */
const MANAGED_POLICIES: Readonly<Record<string, readonly string[]>> = {
  'arn:aws:iam::aws:policy/AmazonSSMManagedInstanceCore': ['ssm', 'ssmmessages', 'ec2messages'],
  'arn:aws:iam::aws:policy/EC2InstanceProfileForImageBuilder': ['imagebuilder', 's3', 'logs', 'kms'],
};

/**
 * Returns the sorted endpoint names of the services that a role can call. @throws RangeError for an unknown managed
 * policy.
 */
export function servicesCalled({ description, statements, managedPolicies }: IamRole): readonly string[] {
  const own = statements
    .filter((statement) => statement.effect === 'Allow' && !isThroughAnotherService(statement))
    .flatMap(({ actions }) => actions.map((action) => action.split(':')[0] ?? ''))
    .flatMap((prefix) => (prefix in ENDPOINT_NAMES ? (ENDPOINT_NAMES[prefix] ?? []) : [prefix]));
  const managed = managedPolicies.flatMap((arn) => {
    const services = MANAGED_POLICIES[arn];
    if (services === undefined) throw new RangeError(`${description}: ${arn} is missing from MANAGED_POLICIES`);
    return services;
  });
  return [...new Set([...own, ...managed])].sort();
}

/** Returns the instances' IAM role. @throws RangeError if it is not in these stacks. */
export function roleOf({ roles }: Topology, { key, iamRole }: ResolvedInstanceGroup): IamRole {
  const role = roles.find((one) => iamRole !== undefined && one.key === keyOf(iamRole));
  if (role === undefined) throw new RangeError(`${key} has no IAM role in these stacks`);
  return role;
}

/** EC2 uses the key on the instance's behalf, so the instance never calls KMS itself. */
function isThroughAnotherService({ conditions }: Statement): boolean {
  return conditions.some(({ key }) => key === 'kms:ViaService');
}
