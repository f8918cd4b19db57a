/** Authorizes an instance's API calls against its IAM role and the policy of the VPC endpoint that it used. */

import type { Properties } from '../../../operator/assembly.ts';
import { items, members } from '../../../operator/assembly.ts';
import { at } from '../../trial/handlers/resource-handler.ts';
import type { Machine, World } from '../world.ts';
import type { AwsCall } from './call.ts';
import { judge, statementsOf, type Wanted } from './policy.ts';
import { type RightsFacts, wantedRights } from './wanted-rights.ts';

type Statements = readonly Properties[];

export interface Rights {
  /**
   * Returns the AWS access-denied message, or undefined if the call is allowed.
   * @param address the source address, which is one of the instance's private addresses unless the request left the
   * VPC.
   */
  refusalOf(call: AwsCall, machine: Machine, address: string): Promise<string | undefined>;
  /** Returns the actions that the instance's role does not allow on `*`. */
  missing(machine: Machine, actions: readonly string[]): Promise<readonly string[]>;
}

/** @param say called once for each managed policy that cannot be read. */
export function createRights(
  { account, registry, moto }: Pick<World, 'account' | 'registry' | 'moto'>,
  say: (line: string) => void,
): Rights {
  const managed = new Map<string, Promise<Statements>>();
  const readManaged = async (PolicyArn: string): Promise<Statements> => {
    const call = async (operation: string, parameters: object) =>
      members((await moto.call({ service: 'iam', region: 'us-east-1', operation, parameters })) as never);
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
    const own = items(role?.['Policies']).flatMap((policy) => statementsOf(members(policy)['PolicyDocument']));
    const others = items(role?.['ManagedPolicyArns']).map((arn) => {
      const policy = managed.get(String(arn)) ?? readManaged(String(arn));
      managed.set(String(arn), policy);
      return policy;
    });
    return [...own, ...(await Promise.all(others)).flat()];
  };
  const tagsOf: RightsFacts['tagsOf'] = async (id, region) => {
    const parameters = { Filters: [{ Name: 'resource-id', Values: [id] }] };
    const answer = await moto.call({ service: 'ec2', region, operation: 'DescribeTags', parameters });
    const tags = items(members(answer as never)['Tags']).map(members);
    return Object.fromEntries(tags.map(({ Key: key, Value: value }) => [String(key), String(value)]));
  };
  const missingAmong = (statements: Statements, wanted: readonly Wanted[]) =>
    wanted.find((one) => judge(statements, one) !== 'allowed');
  return {
    refusalOf: async (call, machine, address) => {
      const wanted = await wantedRights(call, { account, registry, tagsOf });
      const refused = missingAmong(await statementsFor(machine), wanted);
      if (refused !== undefined) return refusal(machine, refused, { account, why: 'identity-based' });
      const policy = isOwn(machine, address) ? endpointPolicy(registry, machine, call) : undefined;
      const stopped = policy && missingAmong(policy, wanted);
      return stopped && refusal(machine, stopped, { account, why: 'VPC endpoint' });
    },
    missing: async (machine, actions) => {
      const statements = await statementsFor(machine);
      return actions.filter((action) => missingAmong(statements, [{ action, resource: '*' }]) !== undefined);
    },
  };
}

function isOwn({ links }: Machine, address: string): boolean {
  return links.some((link) => link.address === address);
}

/** Returns the policy of the VPC endpoint for the called service. Undefined means that no policy restricts the call. */
function endpointPolicy(
  registry: World['registry'],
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
function refusal(
  { roleName, instanceId }: Machine,
  { action, resource }: Wanted,
  { account, why }: { readonly account: string; readonly why: string },
): string {
  const who = `arn:aws:sts::${account}:assumed-role/${roleName}/${instanceId}`;
  const on = resource === undefined || resource === '*' ? '' : ` on resource: ${resource}`;
  return `User: ${who} is not authorized to perform: ${action}${on} because no ${why} policy allows the ${action} action`;
}
