/**
 * Emulates IAM in a rehearsal (the local emulation of AWS). Each API call from an instance is checked against the
 * instance's role and its boundary, the secret's policy, and the policy of the VPC endpoint that the call went through.
 */

import { asArray, asObject, type TemplateValue } from '../../../cli/topology/assembly.ts';
import { valueAtPath } from '../../trial/handlers/resource-handler.ts';
import type { EmulatedAccount, RunningInstance } from '../types.ts';
import type { AwsCall } from './call.ts';
import {
  evaluateRequest,
  type Policies,
  type Principal,
  parseStatements,
  type RequiredPermission,
  type Statements,
  UnknownCondition,
} from './policy.ts';
import { type PermissionContext, requiredPermissions } from './required-permissions.ts';

interface Caller extends Principal, Pick<Policies, 'identity' | 'boundary'> {
  readonly sessionArn: string;
}

const POLICY_TYPE_NAMES: Readonly<Record<string, string>> = {
  identity: 'identity-based policy',
  boundary: 'permissions boundary',
  resource: 'resource-based policy',
  endpoint: 'VPC endpoint policy',
};

export interface Authorizer {
  /**
   * Returns the AWS access-denied message, or undefined if the call is allowed.
   * @param address the source IP address. If it is one of the instance's private addresses, the request did not cross
   * the internet, so the VPC endpoint's policy applies too.
   */
  checkAccess(call: AwsCall, instance: RunningInstance, address: string): Promise<string | undefined>;
  /** The same for a caller outside the VPCs. */
  checkCaller(call: AwsCall, caller: Caller): Promise<string | undefined>;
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
  const managedPolicy = (arn: string) => {
    const policy = managedPolicyCache.get(arn) ?? readManagedPolicy(arn);
    // AWS's own policies do not change, but a deploy may extend the boundary.
    if (arn.startsWith('arn:aws:iam::aws:')) managedPolicyCache.set(arn, policy);
    return policy;
  };
  const callerOf = async ({ roleName, instanceId }: RunningInstance): Promise<Caller> => {
    const role = registry.ofType('AWS::IAM::Role').find(({ physicalId }) => physicalId === roleName)?.declared ?? {};
    const inline = asArray(role['Policies']).flatMap((policy) => parseStatements(asObject(policy)['PolicyDocument']));
    const managed = await Promise.all(asArray(role['ManagedPolicyArns']).map(String).map(managedPolicy));
    const boundaryArn = role['PermissionsBoundary'];
    return {
      id: `arn:aws:iam::${account}:role/${roleName}`,
      sessionArn: `arn:aws:sts::${account}:assumed-role/${roleName}/${instanceId}`,
      tags: tagMap(role['Tags']),
      identity: [...inline, ...managed.flat()],
      boundary: boundaryArn === undefined ? undefined : await managedPolicy(String(boundaryArn)),
    };
  };
  const tagsOf: PermissionContext['readTags'] = async (id, region) => {
    const parameters = { Filters: [{ Name: 'resource-id', Values: [id] }] };
    const response = await moto.call({ service: 'ec2', region, operation: 'DescribeTags', parameters });
    return tagMap(asObject(response as never)['Tags']);
  };
  const checkCaller = async (call: AwsCall, caller: Caller, endpoint?: Statements) => {
    const permissions = await requiredPermissions(call, { account, registry, readTags: tagsOf });
    const denials = permissions.map((permission) => {
      const context = { 'aws:RequestedRegion': call.region, ...permission.context };
      const resource = secretPolicy(registry, permission.resource);
      return findDenial(caller, { ...permission, context }, { resource, endpoint });
    });
    return denials.find((denial) => denial !== undefined);
  };
  return {
    checkCaller,
    checkAccess: async (call, instance, address) => {
      const endpoint = isInstanceAddress(instance, address) ? endpointPolicy(registry, instance, call) : undefined;
      return checkCaller(call, await callerOf(instance), endpoint);
    },
    findMissingActions: async (instance, actions) => {
      const caller = await callerOf(instance);
      return actions.filter((action) => findDenial(caller, { action, resource: '*' }, {}) !== undefined);
    },
  };
}

function tagMap(tags: TemplateValue | undefined): Readonly<Record<string, string>> {
  return Object.fromEntries(asArray(tags).map((tag) => [asObject(tag)['Key'], String(asObject(tag)['Value'])]));
}

/** A replica has the policy of its primary secret, whose ARN differs only in the region. */
function secretPolicy(registry: EmulatedAccount['registry'], arn: string | undefined): Statements | undefined {
  const [, name] = arn?.split(':secret:') ?? [];
  if (name === undefined) return undefined;
  const policy = registry
    .ofType('AWS::SecretsManager::ResourcePolicy')
    .find(({ declared }) => String(declared['SecretId']).endsWith(`:secret:${name}`));
  return policy && parseStatements(policy.declared['ResourcePolicy']);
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

/** Returns AWS's access-denied message, or undefined if the policies allow the call. */
function findDenial(
  caller: Caller,
  permission: RequiredPermission,
  policies: Pick<Policies, 'resource' | 'endpoint'>,
): string | undefined {
  const { action, resource } = permission;
  const resourceClause = resource === undefined || resource === '*' ? '' : ` on resource: ${resource}`;
  const prefix = `User: ${caller.sessionArn} is not authorized to perform: ${action}${resourceClause}`;
  try {
    const verdict = evaluateRequest(caller, permission, { ...caller, ...policies });
    if (verdict === 'allowed') return undefined;
    const policyType = POLICY_TYPE_NAMES[verdict.split(' ').at(-1) ?? ''];
    return verdict.startsWith('denied')
      ? `${prefix} with an explicit deny in a ${policyType}`
      : `${prefix} because no ${policyType} allows the ${action} action`;
  } catch (error) {
    if (error instanceof UnknownCondition) return `${prefix} because the rehearsal failed: ${error.message}`;
    throw error;
  }
}
