/** Classifies the per-item results of an OpenSearch bulk request. */

import type { BulkItemResult } from './client.ts';

/** The document was created, or already existed. */
const STORED_STATUSES = [201, 409];
/** OpenSearch is overloaded, write-blocked or not set up. The line itself is not the cause. */
const RETRYABLE_STATUSES = [401, 403, 404, 429, 502, 503, 504];
/** The error type, with status 400, when OpenSearch cannot create more indices. */
const INDEX_LIMIT_ERROR = 'validation_exception';
/** The result for a line that got no response. */
export const NO_RESPONSE: BulkItemResult = { status: 0 };

export type Verdict =
  | 'stored'
  /** Permanently rejected: a retry cannot succeed. */
  | 'refused'
  /** A temporary failure: retry later. */
  | 'later'
  /** Unknown cause: the line itself may be triggering the failure. */
  | 'suspect';

export function classifyResult({ status, error, isOfRequest = false }: BulkItemResult): Verdict {
  if (STORED_STATUSES.includes(status)) return 'stored';
  if (status === NO_RESPONSE.status || RETRYABLE_STATUSES.includes(status) || error?.type === INDEX_LIMIT_ERROR)
    return 'later';
  return (status === 400 || status === 413) && !isOfRequest ? 'refused' : 'suspect';
}
