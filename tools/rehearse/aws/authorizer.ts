/**
 * Emulates IAM in a rehearsal (the local emulation of AWS). Each API call from an instance is checked against the
 * instance's role, and against the policy of the VPC endpoint that the call went through.
 */

import type { Properties } from '../../../cli/assembly.ts';
import { asArray, asObject } from '../../../cli/assembly.ts';
import { at } from '../../trial/handlers/resource-handler.ts';
import type { EmulatedAccount, Machine } from '../world.ts';
import type { AwsCall } from './call.ts';
import { evaluatePolicy, type RequiredPermission, statementsOf } from './policy.ts';
import { type PermissionContext, requiredPermissions } from './required-permissions.ts';

type Statements = readonly Properties[];

export interface Authorizer {
  /**
   * Returns the AWS access-denied message, or undefined if the call is allowed.
   * @param address the source IP address. A private address of the instance means that the request stayed in the VPC.
   */
  refusalOf(call: AwsCall, machine: Machine, address: string): Promise<string | undefined>;
  /** Returns the actions that the instance's role does not allow on `*`. */
  missing(machine: Machine, actions: readonly string[]): Promise<readonly string[]>;
}

/** @param say called once for each managed policy that cannot be read. */
export function createAuthorizer(
  { account, registry, moto }: Pick<EmulatedAccount, 'account' | 'registry' | 'moto'>,
  say: (line: string) => void,
): Authorizer {
  const managed = new Map<string, Promise<Statements>>();
  const readManaged = async (PolicyArn: string): Promise<Statements> => {
    const call = async (operation: string, parameters: object) =>
      asObject((await moto.call({ service: 'iam', region: 'us-east-1', operation, parameters })) as never);
    try {
      const VersionId = at(await call('GetPolicy', { PolicyArn }), 'Policy.DefaultVersionId');
      return statementsOf(at(await call('GetPolicyVersion', { PolicyArn, VersionId }), 'PolicyVersion.Document'));
    } catch {
      say(`permissions: moto does not have the policy ${PolicyArn}; assuming that it allows everything`);
      return [{ Effect: 'Allow', Action: '*', Resource: '*' }];
    }
  };
  const statementsFor = async ({ roleName }: Machine): Promise<Statements> => {
    const role = registry.ofType('AWS::IAM::Role').find(({ physicalId }) => physicalId === roleName)?.declared;
    const own = asArray(role?.['Policies']).flatMap((policy) => statementsOf(asObject(policy)['PolicyDocument']));
    const others = asArray(role?.['ManagedPolicyArns']).map((arn) => {
      const policy = managed.get(String(arn)) ?? readManaged(String(arn));
      managed.set(String(arn), policy);
      return policy;
    });
    return [...own, ...(await Promise.all(others)).flat()];
  };
  const tagsOf: PermissionContext['tagsOf'] = async (id, region) => {
    const parameters = { Filters: [{ Name: 'resource-id', Values: [id] }] };
    const response = await moto.call({ service: 'ec2', region, operation: 'DescribeTags', parameters });
    const tags = asArray(asObject(response as never)['Tags']).map(asObject);
    return Object.fromEntries(tags.map(({ Key: key, Value: value }) => [String(key), String(value)]));
  };
  const findDenied = (statements: Statements, wanted: readonly RequiredPermission[]) =>
    wanted.find((one) => evaluatePolicy(statements, one) !== 'allowed');
  return {
    refusalOf: async (call, machine, address) => {
      const wanted = await requiredPermissions(call, { account, registry, tagsOf });
      const refused = findDenied(await statementsFor(machine), wanted);
      if (refused !== undefined) return accessDeniedMessage(machine, refused, { account, why: 'identity-based' });
      const policy = isInstanceAddress(machine, address) ? endpointPolicy(registry, machine, call) : undefined;
      const stopped = policy && findDenied(policy, wanted);
      return stopped && accessDeniedMessage(machine, stopped, { account, why: 'VPC endpoint' });
    },
    missing: async (machine, actions) => {
      const statements = await statementsFor(machine);
      return actions.filter((action) => findDenied(statements, [{ action, resource: '*' }]) !== undefined);
    },
  };
}

function isInstanceAddress({ links }: Machine, address: string): boolean {
  return links.some((link) => link.address === address);
}

/** Returns the policy of the VPC endpoint for the called service. Undefined means that no policy restricts the call. */
function endpointPolicy(
  registry: EmulatedAccount['registry'],
  { links, region }: Machine,
  call: AwsCall,
): Statements | undefined {
  const network = registry.byPhysicalId(links[0]?.subnetId ?? '', region)?.declared['VpcId'];
  const endpoint = registry
    .ofType('AWS::EC2::VPCEndpoint')
    .find(
      ({ declared }) =>
        declared['VpcId'] === network && declared['ServiceName'] === `com.amazonaws.${call.region}.${call.service}`,
    );
  const document = endpoint?.declared['PolicyDocument'];
  return document === undefined ? undefined : statementsOf(document);
}

/** Formats the message exactly as AWS does. */
function accessDeniedMessage(
  { roleName, instanceId }: Machine,
  { action, resource }: RequiredPermission,
  { account, why }: { readonly account: string; readonly why: string },
): string {
  const who = `arn:aws:sts::${account}:assumed-role/${roleName}/${instanceId}`;
  const on = resource === undefined || resource === '*' ? '' : ` on resource: ${resource}`;
  return `User: ${who} is not authorized to perform: ${action}${on} because no ${why} policy allows the ${action} action`;
}
