/** Finds instances launched before a given time, which may still use old secret values. */

import type { Instance } from '@aws-sdk/client-ec2';
import { timeoutOptions, withClient, wrapAwsError } from '../../../app/platform/aws/aws.ts';
import type { Environment } from '../../../regions/schema.ts';

/**
 * Lists the environment's pending and running instances that were launched before `options.moment` (epoch ms).
 * @param options.role the instances' role tag, for example `webhead`.
 * @returns entries of the form `i-0abc in us-east-1`.
 */
export async function startedBefore(
  { name, regions }: Environment,
  { role, moment }: { readonly role: string; readonly moment: number },
): Promise<readonly string[]> {
  const instancesPerRegion = await Promise.all(
    regions.map(async ({ name: region }) => {
      const instances = await listInstances({ environment: name, role, region });
      return instances
        .filter(({ LaunchTime: startedAt }) => startedAt !== undefined && startedAt.getTime() < moment)
        .map(({ InstanceId: id }) => `${id} in ${region}`);
    }),
  );
  return instancesPerRegion.flat();
}

interface InstanceFilter {
  readonly environment: string;
  readonly role: string;
  readonly region: string;
}

async function listInstances({ environment, role, region }: InstanceFilter): Promise<readonly Instance[]> {
  const { default: sdk } = await import('@aws-sdk/client-ec2');
  return withClient(new sdk.EC2Client({ region }), async (client) => {
    const Filters = [
      { Name: 'tag:picl-idp:environment', Values: [environment] },
      { Name: 'tag:picl-idp:role', Values: [role] },
      { Name: 'instance-state-name', Values: ['pending', 'running'] },
    ];
    const instances: Instance[] = [];
    try {
      for await (const { Reservations: reservations = [] } of sdk.paginateDescribeInstances(
        { client },
        { Filters },
        timeoutOptions(),
      ))
        instances.push(...reservations.flatMap(({ Instances: batch = [] }) => batch));
    } catch (cause) {
      throw wrapAwsError(`cannot list ${role} instances in ${region}`, cause);
    }
    return instances;
  });
}
