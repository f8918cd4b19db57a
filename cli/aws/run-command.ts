/** Runs a short script on an instance through SSM Run Command, which needs no open port. */

import type { GetCommandInvocationResult } from '@aws-sdk/client-ssm';
import { awsErrorText, isAwsError, timeoutOptions, withClient, wrapAwsError } from '../../app/platform/aws/aws.ts';
import type { Clock } from '../../app/platform/concurrency/waiting.ts';

const COMMAND_TIMEOUT_SECONDS = 30;
const POLL_INTERVAL_MS = 500;
/** How long to keep polling after the script's timeout. The script may start as late as the delivery timeout allows. */
const RESULT_GRACE_MS = COMMAND_TIMEOUT_SECONDS * 1000 + 10_000;
const ERROR_CHARACTERS_MAX = 300;
/** The SSM statuses of an unfinished command. */
const UNFINISHED_STATUSES: readonly (string | undefined)[] = ['Pending', 'InProgress', 'Delayed'];
/** Errors that stop the polling. Unlike throttling or a network error, they do not go away on a retry. */
const CREDENTIAL_ERRORS = [
  'AccessDeniedException',
  'ExpiredTokenException',
  'UnrecognizedClientException',
  'CredentialsProviderError',
];

/** The script failed. The message is the start of the script's stderr, or the SSM status if stderr is empty. */
export class CommandFailed extends Error {
  constructor({ Status: status, StandardErrorContent: stderr = '' }: GetCommandInvocationResult) {
    super(stderr.trim().slice(0, ERROR_CHARACTERS_MAX) || `the command on the instance ended as ${status}`);
  }
}

/**
 * Runs a shell script on an instance as root.
 * @returns the script's stdout, which SSM truncates to 24,000 characters.
 * @throws CommandFailed if the script fails.
 * @throws Error if SSM does not run the script or its result cannot be read.
 */
export async function runCommand(
  { region, instanceId, clock }: { readonly region: string; readonly instanceId: string; readonly clock: Clock },
  script: string,
  timeoutSeconds = COMMAND_TIMEOUT_SECONDS,
): Promise<string> {
  const { GetCommandInvocationCommand, SendCommandCommand, SSMClient } = (await import('@aws-sdk/client-ssm')).default;
  return withClient(new SSMClient({ region }), async (client) => {
    const send = new SendCommandCommand({
      DocumentName: 'AWS-RunShellScript',
      InstanceIds: [instanceId],
      TimeoutSeconds: COMMAND_TIMEOUT_SECONDS,
      Parameters: { commands: [script], executionTimeout: [String(timeoutSeconds)] },
    });
    const { Command: command } = await client.send(send, timeoutOptions()).catch((cause: unknown) => {
      if (isAwsError(cause, 'InvalidInstanceId'))
        throw wrapAwsError(`instance ${instanceId} is not yet registered with SSM`, cause);
      throw wrapAwsError(`ssm:SendCommand failed for instance ${instanceId}`, cause);
    });
    const get = new GetCommandInvocationCommand({ CommandId: command?.CommandId, InstanceId: instanceId });
    let readError: unknown;
    for (let waitedMs = 0; waitedMs < timeoutSeconds * 1000 + RESULT_GRACE_MS; waitedMs += POLL_INTERVAL_MS) {
      await clock.sleep(POLL_INTERVAL_MS);
      readError = undefined;
      const invocation = await client.send(get, timeoutOptions()).catch((error: unknown) => {
        // `InvocationDoesNotExist` is expected at first, because SSM is eventually consistent.
        if (!isAwsError(error, 'InvocationDoesNotExist')) readError = error;
      });
      if (isAwsError(readError, ...CREDENTIAL_ERRORS)) break;
      if (invocation === undefined || UNFINISHED_STATUSES.includes(invocation.Status)) continue;
      if (invocation.Status === 'Success') return invocation.StandardOutputContent ?? '';
      throw new CommandFailed(invocation);
    }
    if (readError === undefined) throw new Error(`instance ${instanceId} does not respond to Systems Manager`);
    throw new Error(
      `the command was sent to instance ${instanceId}, but ssm:GetCommandInvocation failed: ${awsErrorText(readError)}`,
      { cause: readError },
    );
  });
}
