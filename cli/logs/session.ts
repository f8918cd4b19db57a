/**
 * Opens an SSM port-forwarding session to reach the OpenSearch domain from outside its VPC. The session goes through a
 * log router (an instance that forwards logs to OpenSearch).
 */

import { timeoutOptions, withClient, wrapAwsError } from '../../app/cli/aws.ts';
import { internalName } from '../../lib/names.ts';
import { primaryRegion } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { requireAccount } from '../account.ts';
import { openPortSession, type PortSession } from '../port-session.ts';

/** @throws WrongAccount, or Error if no log router is running or the session cannot be opened */
export async function openSearchSession(environment: Environment): Promise<PortSession> {
  const { name: region } = primaryRegion(environment);
  await requireAccount({ account: environment.account, region });
  const instanceId = await findRouter(environment, region);
  return openPortSession({ region, instanceId, via: 'log router', host: internalName(environment, 'search') });
}

/** Returns any running log router, since all of them can reach the domain. */
async function findRouter({ name }: Environment, region: string): Promise<string> {
  const { default: sdk } = await import('@aws-sdk/client-ec2');
  return withClient(new sdk.EC2Client({ region }), async (client) => {
    const Filters = [
      { Name: 'tag:Name', Values: [`${name} log-router-*`] },
      { Name: 'instance-state-name', Values: ['running'] },
    ];
    const { Reservations: reservations = [] } = await client
      .send(new sdk.DescribeInstancesCommand({ Filters }), timeoutOptions())
      .catch((cause: unknown) => {
        throw wrapAwsError(`cannot list the log routers in ${region}`, cause);
      });
    const [instance] = reservations.flatMap(({ Instances = [] }) => Instances);
    if (instance?.InstanceId !== undefined) return instance.InstanceId;
    throw new Error(`no log router of ${name} is running in ${region}, and OpenSearch is reachable only through one`);
  });
}
