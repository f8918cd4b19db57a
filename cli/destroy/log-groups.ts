/** Deletes log groups that a late write by an AWS service recreated after their stacks were deleted. */

import { CloudWatchLogsClient, DeleteLogGroupCommand } from '@aws-sdk/client-cloudwatch-logs';
import { awsErrorText, bounded, using } from '../../app/cli/aws.ts';
import type { AssembledStack } from '../assembly.ts';
import { existingLogGroups, logGroupNames } from '../log-groups.ts';

/** Call only after the stacks are deleted. Any log group left under their names would block the next deploy. */
export async function removeLogGroups(stacks: readonly AssembledStack[], log: (line: string) => void): Promise<void> {
  for (const region of new Set(stacks.map((stack) => stack.region))) {
    await using(new CloudWatchLogsClient({ region }), async (client) => {
      for (const name of logGroupNames(stacks.filter((stack) => stack.region === region))) {
        for (const logGroupName of await existingLogGroups(client, name)) {
          await client.send(new DeleteLogGroupCommand({ logGroupName }), bounded());
          log(`deleted recreated log group ${logGroupName} in ${region}`);
        }
      }
    }).catch((error: unknown) => log(`could not clean up log groups in ${region}: ${awsErrorText(error)}`));
  }
}
