/**
 * Emulates IAM in a rehearsal (the local emulation of AWS). Each API call from an instance is checked against the
 * instance's role, and against the policy of the VPC endpoint that the call went through.
 */

import type { Properties } from '../../../cli/assembly.ts';
import { asArray, asObject } from '../../../cli/assembly.ts';
import { valueAtPath } from '../../trial/handlers/resource-handler.ts';
import type { EmulatedAccount, RunningInstance } from '../types.ts';
import type { AwsCall } from './call.ts';
import { evaluatePolicy, parseStatements, type RequiredPermission } from './policy.ts';
import { type PermissionContext, requiredPermissions } from './required-permissions.ts';

type Statements = readonly Properties[];

export interface Authorizer {
  /**
   * Returns the AWS access-denied message, or undefined if the call is allowed.
   * @param address the source IP address. If it is one of the instance's private addresses, the request did not cross
   * the internet, so the VPC endpoint's policy applies too.
   */
  checkAccess(call: AwsCall, instance: RunningInstance, address: string): Promise<string | undefined>;
  /** Returns the actions that the instance's role does not allow on `*`. */
  findMissingActions(instance: RunningInstance, actions: readonly string[]): Promise<readonly string[]>;
}

/** @param report called once for each managed policy that cannot be read. */
export function createAuthorizer(
  { account, registry, moto }: Pick<EmulatedAccount, 'account' | 'registry' | 'moto'>,
  report: (line: string) => void,
): Authorizer {
  const managedPolicyCache = new Map<string, Promise<Statements>>();
  const readManagedPolicy = async (PolicyArn: string): Promise<Statements> => {
    const call = async (operation: string, parameters: object) =>
      asObject((await moto.call({ service: 'iam', region: 'us-east-1', operation, parameters })) as never);
    try {
      const VersionId = valueAtPath(await call('GetPolicy', { PolicyArn }), 'Policy.DefaultVersionId');
      return parseStatements(
        valueAtPath(await call('GetPolicyVersion', { PolicyArn, VersionId }), 'PolicyVersion.Document'),
      );
    } catch {
      report(`permissions: moto does not have the policy ${PolicyArn}; assuming that it allows everything`);
      return [{ Effect: 'Allow', Action: '*', Resource: '*' }];
    }
  };
  const readRoleStatements = async ({ roleName }: RunningInstance): Promise<Statements> => {
    const role = registry.ofType('AWS::IAM::Role').find(({ physicalId }) => physicalId === roleName)?.declared;
    const inlineStatements = asArray(role?.['Policies']).flatMap((policy) =>
      parseStatements(asObject(policy)['PolicyDocument']),
    );
    const managedPolicies = asArray(role?.['ManagedPolicyArns']).map((arn) => {
      const policy = managedPolicyCache.get(String(arn)) ?? readManagedPolicy(String(arn));
      managedPolicyCache.set(String(arn), policy);
      return policy;
    });
    return [...inlineStatements, ...(await Promise.all(managedPolicies)).flat()];
  };
  const tagsOf: PermissionContext['readTags'] = async (id, region) => {
    const parameters = { Filters: [{ Name: 'resource-id', Values: [id] }] };
    const response = await moto.call({ service: 'ec2', region, operation: 'DescribeTags', parameters });
    const tags = asArray(asObject(response as never)['Tags']).map(asObject);
    return Object.fromEntries(tags.map(({ Key: key, Value: value }) => [String(key), String(value)]));
  };
  const findDenied = (statements: Statements, permissions: readonly RequiredPermission[]) =>
    permissions.find((permission) => evaluatePolicy(statements, permission) !== 'allowed');
  return {
    checkAccess: async (call, instance, address) => {
      const permissions = await requiredPermissions(call, { account, registry, readTags: tagsOf });
      const deniedByRole = findDenied(await readRoleStatements(instance), permissions);
      if (deniedByRole !== undefined)
        return accessDeniedMessage(instance, deniedByRole, { account, policyType: 'identity-based' });
      const policy = isInstanceAddress(instance, address) ? endpointPolicy(registry, instance, call) : undefined;
      const deniedByEndpoint = policy && findDenied(policy, permissions);
      return (
        deniedByEndpoint && accessDeniedMessage(instance, deniedByEndpoint, { account, policyType: 'VPC endpoint' })
      );
    },
    findMissingActions: async (instance, actions) => {
      const statements = await readRoleStatements(instance);
      return actions.filter((action) => findDenied(statements, [{ action, resource: '*' }]) !== undefined);
    },
  };
}

function isInstanceAddress({ links }: RunningInstance, address: string): boolean {
  return links.some((link) => link.address === address);
}

/** Returns the policy of the VPC endpoint for the called service. Undefined means that no policy restricts the call. */
function endpointPolicy(
  registry: EmulatedAccount['registry'],
  { links, region }: RunningInstance,
  call: AwsCall,
): Statements | undefined {
  const vpcId = registry.byPhysicalId(links[0]?.subnetId ?? '', region)?.declared['VpcId'];
  const endpoint = registry
    .ofType('AWS::EC2::VPCEndpoint')
    .find(
      ({ declared }) =>
        declared['VpcId'] === vpcId && declared['ServiceName'] === `com.amazonaws.${call.region}.${call.service}`,
    );
  const document = endpoint?.declared['PolicyDocument'];
  return document === undefined ? undefined : parseStatements(document);
}

/** Formats the message exactly as AWS does. */
function accessDeniedMessage(
  { roleName, instanceId }: RunningInstance,
  { action, resource }: RequiredPermission,
  { account, policyType }: { readonly account: string; readonly policyType: string },
): string {
  const principalArn = `arn:aws:sts::${account}:assumed-role/${roleName}/${instanceId}`;
  const resourceClause = resource === undefined || resource === '*' ? '' : ` on resource: ${resource}`;
  return `User: ${principalArn} is not authorized to perform: ${action}${resourceClause} because no ${policyType} policy allows the ${action} action`;
}
