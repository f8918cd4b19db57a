/**
 * Finds existing log groups whose names an environment's templates use. An orphaned log group blocks the next deploy.
 */

import type { CloudWatchLogsClient } from '@aws-sdk/client-cloudwatch-logs';
import { timeoutOptions } from '../../app/platform/aws/aws.ts';
import {
  type AssembledStack,
  asArray,
  asObject,
  isRetained,
  resourcesOf,
  type TemplateValue,
} from '../topology/assembly.ts';

/** A log group's full name, or only its prefix if the suffix is generated when the stack is created. */
export interface LogGroupName {
  readonly text: string;
  readonly isFullName: boolean;
}

export function logGroupNames(
  stacks: readonly AssembledStack[],
  { skipRetained = false } = {},
): readonly LogGroupName[] {
  return resourcesOf(stacks, 'AWS::Logs::LogGroup').flatMap(({ resource }) =>
    skipRetained && isRetained(resource) ? [] : parseLogGroupName(resource.Properties?.['LogGroupName']),
  );
}

/** Lists the existing log groups that match a name or prefix. */
export async function existingLogGroups(
  client: CloudWatchLogsClient,
  { text, isFullName }: LogGroupName,
): Promise<readonly string[]> {
  const { paginateDescribeLogGroups } = (await import('@aws-sdk/client-cloudwatch-logs')).default;
  const names: string[] = [];
  for await (const page of paginateDescribeLogGroups({ client }, { logGroupNamePrefix: text }, timeoutOptions()))
    names.push(...(page.logGroups ?? []).map(({ logGroupName = '' }) => logGroupName));
  return names.filter((name) => !isFullName || name === text);
}

export function parseLogGroupName(value: TemplateValue | undefined): readonly LogGroupName[] {
  if (typeof value === 'string') return [{ text: value, isFullName: true }];
  const [, joinedValues] = asArray(asObject(value)['Fn::Join']);
  const [prefix] = asArray(joinedValues);
  return typeof prefix === 'string' ? [{ text: prefix, isFullName: false }] : [];
}
