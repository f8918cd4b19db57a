/** Deletes the resources that GuardDuty leaves in a VPC, which would stop CloudFormation from deleting it. */

import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { DeleteSecurityGroupCommand, DeleteVpcEndpointsCommand, EC2Client } from '@aws-sdk/client-ec2';
import { awsErrorText, bounded, using } from '../../app/cli/aws.ts';
import { type AssembledStack, resourcesOf } from '../assembly.ts';
import { physicalIds } from '../deployed-stack.ts';
import { findGuardDuty } from '../guardduty.ts';

/**
 * The maximum number of polls for a deleted VPC endpoint. AWS takes a few minutes to release its network interfaces.
 */
const ENDPOINT_POLLS_MAX = 120;
const POLL_MS = 5_000;

interface CleanupDeps {
  readonly cloudFormation: CloudFormationClient;
  readonly log: (line: string) => void;
  readonly sleep: (ms: number) => Promise<void>;
}

/**
 * Deletes GuardDuty's endpoints and security groups from the stack's VPCs. Errors are logged and not thrown, because
 * the stack deletion that follows reports any resource that blocks it.
 */
export async function removeGuardDuty(
  stack: AssembledStack,
  { cloudFormation, log, sleep }: CleanupDeps,
): Promise<void> {
  const networks = resourcesOf([stack], 'AWS::EC2::VPC');
  if (networks.length === 0) return;
  try {
    const ids = await physicalIds(cloudFormation, stack.name);
    await using(new EC2Client({ region: stack.region }), async (client) => {
      for (const { id } of networks) {
        const vpcId = ids.get(id);
        if (vpcId !== undefined)
          await removeFrom(client, vpcId, { log: (line) => log(`${stack.name}: ${line}`), sleep });
      }
    });
  } catch (error) {
    log(`${stack.name}: could not clean up GuardDuty resources: ${awsErrorText(error)}`);
  }
}

async function removeFrom(
  client: EC2Client,
  vpcId: string,
  { log, sleep }: Omit<CleanupDeps, 'cloudFormation'>,
): Promise<void> {
  const { endpointIds, groupIds } = await findGuardDuty(client, vpcId);
  if (endpointIds.length > 0) {
    await client.send(new DeleteVpcEndpointsCommand({ VpcEndpointIds: [...endpointIds] }), bounded());
    log(`deleting GuardDuty endpoint ${endpointIds.join(', ')}`);
    for (let polls = 0; polls < ENDPOINT_POLLS_MAX; polls += 1) {
      if ((await findGuardDuty(client, vpcId)).endpointIds.length === 0) break;
      await sleep(POLL_MS);
    }
  }
  for (const GroupId of groupIds) {
    await client.send(new DeleteSecurityGroupCommand({ GroupId }), bounded());
    log(`deleted GuardDuty security group ${GroupId}`);
  }
}
