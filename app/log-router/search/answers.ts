/** Classifies the per-item results of an OpenSearch bulk request. */

import type { StoredOrNot } from './client.ts';

/** The document was created, or already existed. */
const DONE = [201, 409];
/** OpenSearch is overloaded, write-blocked or not set up. The line itself is not the cause. */
const NOT_NOW = [401, 403, 404, 429, 502, 503, 504];
/** The error type, with status 400, when OpenSearch cannot create more indices. */
const NO_ROOM_FOR_INDEX = 'validation_exception';
/** The result for a line that got no response. */
export const NO_ANSWER: StoredOrNot = { status: 0 };

export type Verdict =
  | 'stored'
  /** Permanently rejected: a retry cannot succeed. */
  | 'refused'
  /** A temporary failure: retry later. */
  | 'later'
  /** Unknown cause: the line itself may be triggering the failure. */
  | 'suspect';

export function verdictOn({ status, error, isOfRequest = false }: StoredOrNot): Verdict {
  if (DONE.includes(status)) return 'stored';
  if (status === NO_ANSWER.status || NOT_NOW.includes(status) || error?.type === NO_ROOM_FOR_INDEX) return 'later';
  return (status === 400 || status === 413) && !isOfRequest ? 'refused' : 'suspect';
}
