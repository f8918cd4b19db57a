/** Helpers for AWS SDK calls: timeouts, client cleanup and one-line error messages. */

// Commands import SDK clients lazily and use the default export. In the release bundle, a dynamically imported CommonJS
// package has no named exports.

const CALL_MS_MAX = 30_000;
const NO_ANSWER = `no response within ${CALL_MS_MAX / 1000} s`;

/** Returns request options that apply the timeout to one call. */
export function bounded(): { readonly abortSignal: AbortSignal } {
  return { abortSignal: AbortSignal.timeout(CALL_MS_MAX) };
}

/** Runs `use` with the client, then destroys the client. */
export async function using<Client extends { destroy(): void }, Answer>(
  client: Client,
  use: (client: Client) => Promise<Answer>,
): Promise<Answer> {
  try {
    return await use(client);
  } finally {
    client.destroy();
  }
}

/** Formats an AWS error as one line. */
export function awsErrorText(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return isTimeout(error) ? NO_ANSWER : `${error.name}: ${error.message.split('\n')[0]}`;
}

/** Wraps the error of a failed AWS call, and mentions a timeout if that was the cause. */
export function failed(what: string, cause: unknown): Error {
  return new Error(isTimeout(cause) ? `${what}: ${NO_ANSWER}` : what, { cause });
}

/** The SDK reports a call that timed out as aborted, without the reason. */
function isTimeout(error: unknown): boolean {
  return isAwsError(error, 'AbortError', 'TimeoutError');
}

/** Whether an SDK error has one of the given names. */
export function isAwsError(error: unknown, ...names: readonly string[]): boolean {
  return error instanceof Error && names.includes(error.name);
}
