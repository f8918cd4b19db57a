/** Deletes the resources that GuardDuty leaves in a VPC, which would stop CloudFormation from deleting it. */

import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { DeleteSecurityGroupCommand, DeleteVpcEndpointsCommand, EC2Client } from '@aws-sdk/client-ec2';
import { awsErrorText, timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import type { AssembledStack } from '../topology/assembly.ts';
import { physicalIds } from './deployed-stack.ts';
import { findGuardDutyResources } from './guardduty.ts';

/**
 * The maximum number of polls for a deleted VPC endpoint. AWS takes a few minutes to release its network interfaces.
 */
const ENDPOINT_POLLS_MAX = 120;
const POLL_INTERVAL_MS = 5_000;

interface CleanupDeps {
  readonly cloudFormation: CloudFormationClient;
  readonly log: (line: string) => void;
  readonly sleep: (ms: number) => Promise<void>;
}

/**
 * Deletes GuardDuty's endpoints and security groups from the stack's VPCs. Errors are logged and not thrown, because
 * the stack deletion that follows reports any resource that blocks it.
 */
export async function removeGuardDutyResources(
  stack: Pick<AssembledStack, 'name' | 'region' | 'template'>,
  { cloudFormation, log, sleep }: CleanupDeps,
): Promise<void> {
  const vpcs = Object.entries(stack.template.Resources).filter(([, { Type }]) => Type === 'AWS::EC2::VPC');
  if (vpcs.length === 0) return;
  try {
    const ids = await physicalIds(cloudFormation, stack.name);
    await withClient(new EC2Client({ region: stack.region }), async (client) => {
      for (const [id] of vpcs) {
        const vpcId = ids.get(id);
        if (vpcId !== undefined)
          await removeFromVpc(client, vpcId, { log: (line) => log(`${stack.name}: ${line}`), sleep });
      }
    });
  } catch (error) {
    log(`${stack.name}: could not clean up GuardDuty resources: ${awsErrorText(error)}`);
  }
}

async function removeFromVpc(
  client: EC2Client,
  vpcId: string,
  { log, sleep }: Omit<CleanupDeps, 'cloudFormation'>,
): Promise<void> {
  const { endpointIds, groupIds } = await findGuardDutyResources(client, vpcId);
  if (endpointIds.length > 0) {
    await client.send(new DeleteVpcEndpointsCommand({ VpcEndpointIds: [...endpointIds] }), timeoutOptions());
    log(`deleting GuardDuty endpoint ${endpointIds.join(', ')}`);
    for (let polls = 0; polls < ENDPOINT_POLLS_MAX; polls += 1) {
      if ((await findGuardDutyResources(client, vpcId)).endpointIds.length === 0) break;
      await sleep(POLL_INTERVAL_MS);
    }
  }
  for (const GroupId of groupIds) {
    await client.send(new DeleteSecurityGroupCommand({ GroupId }), timeoutOptions());
    log(`deleted GuardDuty security group ${GroupId}`);
  }
}
