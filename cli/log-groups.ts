/**
 * Finds existing log groups whose names an environment's templates use. An orphaned log group blocks the next deploy.
 */

import type { CloudWatchLogsClient } from '@aws-sdk/client-cloudwatch-logs';
import { bounded } from '../app/cli/aws.ts';
import { type AssembledStack, asArray, asObject, resourcesOf, type TemplateValue } from './assembly.ts';

/** A log group's full name, or only its prefix if the suffix is generated when the stack is created. */
export interface LogGroupName {
  readonly text: string;
  readonly isWhole: boolean;
}

export function logGroupNames(stacks: readonly AssembledStack[]): readonly LogGroupName[] {
  return resourcesOf(stacks, 'AWS::Logs::LogGroup').flatMap(({ resource }) =>
    nameOf(resource.Properties?.['LogGroupName']),
  );
}

/** Lists the existing log groups that match a name or prefix. */
export async function existingLogGroups(
  client: CloudWatchLogsClient,
  { text, isWhole }: LogGroupName,
): Promise<readonly string[]> {
  const { DescribeLogGroupsCommand } = (await import('@aws-sdk/client-cloudwatch-logs')).default;
  const describe = new DescribeLogGroupsCommand({ logGroupNamePrefix: text });
  const { logGroups: groups = [] } = await client.send(describe, bounded());
  return groups.map(({ logGroupName: name = '' }) => name).filter((name) => !isWhole || name === text);
}

function nameOf(value: TemplateValue | undefined): readonly LogGroupName[] {
  if (typeof value === 'string') return [{ text: value, isWhole: true }];
  const [, parts] = asArray(asObject(value)['Fn::Join']);
  const [prefix] = asArray(parts);
  return typeof prefix === 'string' ? [{ text: prefix, isWhole: false }] : [];
}
