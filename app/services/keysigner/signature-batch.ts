/** Request and response schemas of the keysigner's batch signing route. */

import * as z from 'zod';

/** The paths allowed in a batch entry. Each path is also a route that accepts a single request. */
export type SignaturePath = '/v1/certificates' | '/v1/access-tokens';

/**
 * Adds `insideMs`, the time spent in the keysigner, to the response of a single request.
 */
export const TIMING_QUERY = '?timing=hop';

export const SIGNATURE_BATCH_PATH = '/v1/signatures';

/**
 * The maximum number of requests per batch. A single-core keysigner signs eight in about 10 ms, and responds only when
 * all are done.
 * Keysigners reject larger batches, so raise the server's limit one release before clients send more.
 */
export const MAX_SIGNATURE_BATCH = 8;

/** The batch request body. Each entry is validated separately, so an invalid one does not fail the others. */
export const batchRequest = z.strictObject({
  requests: z
    .array(z.strictObject({ path: z.string(), body: z.unknown() }))
    .min(1)
    .max(MAX_SIGNATURE_BATCH),
});

/** The batch response: a status and body per request, in order. If any status is 5xx, the batch's status is too. */
export const batchResponse = z.object({
  answers: z.array(z.object({ statusCode: z.int(), body: z.unknown() })),
});
