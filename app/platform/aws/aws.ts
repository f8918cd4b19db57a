/** Helpers for AWS SDK calls: timeouts, client cleanup and one-line error messages. */

// Commands import SDK clients lazily and use the default export. In the release bundle, a dynamically imported CommonJS
// package has no named exports.

const CALL_TIMEOUT_MS = 30_000;
const TIMEOUT_MESSAGE = `no response within ${CALL_TIMEOUT_MS / 1000} s`;

/**
 * Returns options that apply the timeout to each request, and so to each page of a paginator. A client's
 * `requestTimeout` would not cover the response's body, and the SDK would retry it.
 */
export function timeoutOptions(): { readonly abortSignal: AbortSignal } {
  return {
    get abortSignal() {
      return AbortSignal.timeout(CALL_TIMEOUT_MS);
    },
  };
}

/** Runs `use` with the client, then destroys the client. */
export async function withClient<Client extends { destroy(): void }, Result>(
  client: Client,
  use: (client: Client) => Promise<Result>,
): Promise<Result> {
  try {
    return await use(client);
  } finally {
    client.destroy();
  }
}

/** Formats an AWS error as one line. */
export function awsErrorText(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return isTimeout(error) ? TIMEOUT_MESSAGE : `${error.name}: ${error.message.split('\n')[0]}`;
}

/** Wraps the error of a failed AWS call, and mentions a timeout if that was the cause. */
export function wrapAwsError(message: string, cause: unknown): Error {
  return new Error(isTimeout(cause) ? `${message}: ${TIMEOUT_MESSAGE}` : message, { cause });
}

/** The SDK reports a call that timed out as aborted, without the reason. */
function isTimeout(error: unknown): boolean {
  return isAwsError(error, 'AbortError', 'TimeoutError');
}

/** Whether an SDK error has one of the given names. */
export function isAwsError(error: unknown, ...names: readonly string[]): boolean {
  return error instanceof Error && names.includes(error.name);
}
