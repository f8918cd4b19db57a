/** Reads a parameter from SSM Parameter Store. */

import { isAwsError, timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';

/** @returns undefined if the parameter does not exist. */
export async function readParameter(region: string, Name: string): Promise<string | undefined> {
  const { SSM } = (await import('@aws-sdk/client-ssm')).default;
  try {
    const response = await withClient(new SSM({ region }), (ssm) => ssm.getParameter({ Name }, timeoutOptions()));
    return response.Parameter?.Value;
  } catch (error) {
    if (isAwsError(error, 'ParameterNotFound')) return undefined;
    throw error;
  }
}
