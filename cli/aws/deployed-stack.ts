/** Looks up a deployed CloudFormation stack and its resources. */

import type { CloudFormationClient, Stack } from '@aws-sdk/client-cloudformation';
import { timeoutOptions } from '../../app/platform/aws/aws.ts';

/** @returns undefined if the stack does not exist. */
export async function findStack(client: CloudFormationClient, StackName: string): Promise<Stack | undefined> {
  const { DescribeStacksCommand } = (await import('@aws-sdk/client-cloudformation')).default;
  try {
    return (await client.send(new DescribeStacksCommand({ StackName }), timeoutOptions())).Stacks?.[0];
  } catch (error) {
    if (isStackNotFound(error)) return undefined;
    throw error;
  }
}

/** Maps logical ids to physical ids. The map is empty if the stack does not exist. */
export async function physicalIds(
  client: CloudFormationClient,
  stackName: string,
): Promise<ReadonlyMap<string, string>> {
  const { paginateListStackResources } = (await import('@aws-sdk/client-cloudformation')).default;
  const ids = new Map<string, string>();
  try {
    for await (const page of paginateListStackResources({ client }, { StackName: stackName }, timeoutOptions())) {
      for (const { LogicalResourceId: id = '', PhysicalResourceId: physical } of page.StackResourceSummaries ?? []) {
        if (physical !== undefined) ids.set(id, physical);
      }
    }
  } catch (error) {
    if (isStackNotFound(error)) return new Map();
    throw error;
  }
  return ids;
}

/** Whether the error means that the stack does not exist. CloudFormation has no dedicated error code for that. */
export function isStackNotFound(error: unknown): boolean {
  return error instanceof Error && error.name === 'ValidationError' && error.message.includes('does not exist');
}
