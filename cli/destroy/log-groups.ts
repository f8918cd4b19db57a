/**
 * Deletes leftover log groups for `picl-idp destroy`. Stacks retain the logs of their bakes, and an AWS service can
 * recreate a log group by writing to it after its stack is deleted.
 */

import { CloudWatchLogsClient, DeleteLogGroupCommand } from '@aws-sdk/client-cloudwatch-logs';
import { awsErrorText, timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { existingLogGroups, logGroupNames } from '../aws/log-groups.ts';
import type { AssembledStack } from '../topology/assembly.ts';

/**
 * Call this only after the stacks are deleted. A leftover log group would make the next deploy fail with a name
 * conflict.
 */
export async function removeLogGroups(stacks: readonly AssembledStack[], log: (line: string) => void): Promise<void> {
  for (const region of new Set(stacks.map((stack) => stack.region))) {
    await withClient(new CloudWatchLogsClient({ region }), async (client) => {
      for (const name of logGroupNames(
        stacks.filter((stack) => stack.region === region),
        { skipRetained: true },
      )) {
        for (const logGroupName of await existingLogGroups(client, name)) {
          await client.send(new DeleteLogGroupCommand({ logGroupName }), timeoutOptions());
          log(`deleted leftover log group ${logGroupName} in ${region}`);
        }
      }
    }).catch((error: unknown) => log(`could not clean up log groups in ${region}: ${awsErrorText(error)}`));
  }
}
