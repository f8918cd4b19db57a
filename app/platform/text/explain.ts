/** Formats errors for messages. */

/** Joins the messages of an error and its causes, because the root cause is usually the most useful. */
export function explain(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.cause === undefined) return error.message;
  const cause = explain(error.cause);
  // Some errors quote their cause.
  return error.message.includes(cause) ? error.message : `${error.message}: ${cause}`;
}
