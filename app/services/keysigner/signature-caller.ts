/**
 * Batches signing requests to the keysigner. A lone request is sent immediately, and requests that arrive during
 * another call are sent together.
 */

import { currentRequestId } from '../../platform/http/request-id.ts';
import { NeighbourUnavailable, type ServiceCaller, type ServiceResponse } from '../../platform/service-call/caller.ts';
import {
  batchResponse,
  MAX_SIGNATURE_BATCH,
  SIGNATURE_BATCH_PATH,
  type SignaturePath,
  TIMING_QUERY,
} from './signature-batch.ts';

/**
 * The longest that a batch waits for earlier calls to finish, so that one hung keysigner cannot stall other requests. A
 * full batch does not wait. Under high load, several batches are therefore in flight, and the load balancer can spread
 * them across keysigners.
 */
const BATCH_WINDOW_MS = 10;

interface Batch {
  readonly requests: { readonly path: SignaturePath; readonly body: unknown }[];
  /** The client request ids, in the same order. Empty for background work. */
  readonly requestIds: string[];
  /** The responses in request order, or undefined for a single request, which is sent by itself. */
  readonly answers: Promise<readonly ServiceResponse[] | undefined>;
  send(): void;
}

/**
 * Creates a function that requests one signature and resolves to the response.
 * If no keysigner responds, the function throws NeighbourUnavailable within the timeout of `caller`.
 * A request with `isTimed` bypasses batching and reports the time spent in the keysigner.
 */
export function createSignatureCaller({
  path,
  caller,
  requestsMax,
}: {
  /** The kind of signature. */
  path: SignaturePath;
  caller: ServiceCaller;
  /**
   * The maximum number of pending requests, sent or not. Further requests fail immediately, because they would time out
   * anyway.
   */
  requestsMax: number;
}): (body: unknown, options?: { readonly isTimed: boolean }) => Promise<ServiceResponse> {
  let pendingRequests = 0;
  let callsInFlight = 0;
  let pendingBatch: Batch | undefined;

  const call: ServiceCaller['call'] = async (...args) => {
    callsInFlight += 1;
    try {
      return await caller.call(...args);
    } finally {
      callsInFlight -= 1;
      if (callsInFlight === 0) pendingBatch?.send();
    }
  };

  const sendBatch = async ({ requests: batchRequests, requestIds }: Batch): Batch['answers'] => {
    if (batchRequests.length === 1) return undefined;
    const options = { returnsFailures: true, requestId: requestIds.join() };
    const { statusCode, body } = await call(SIGNATURE_BATCH_PATH, { requests: batchRequests }, options);
    const parsed = batchResponse.safeParse(body);
    if (parsed.data?.answers.length !== batchRequests.length)
      throw new NeighbourUnavailable(
        `${SIGNATURE_BATCH_PATH} returned status ${statusCode} without a response for each of ${batchRequests.length} requests`,
      );
    return parsed.data.answers;
  };

  const startBatch = (): Batch => {
    const { promise: responses, resolve } = Promise.withResolvers<readonly ServiceResponse[] | undefined>();
    const send = () => {
      if (pendingBatch !== batch) return;
      pendingBatch = undefined;
      resolve(sendBatch(batch));
    };
    const batch: Batch = { requests: [], requestIds: [], answers: responses, send };
    // With no calls in flight, batch only the requests from this event loop iteration.
    if (callsInFlight === 0) setImmediate(send);
    else setTimeout(send, BATCH_WINDOW_MS);
    return batch;
  };

  return async (body, options) => {
    if (pendingRequests >= requestsMax)
      throw new NeighbourUnavailable(`more than ${requestsMax} requests are pending for ${path}`);
    pendingRequests += 1;
    try {
      if (options?.isTimed === true) return await call(path + TIMING_QUERY, body);
      pendingBatch ??= startBatch();
      const { requests: batchRequests, requestIds, answers: responses, send } = pendingBatch;
      const index = batchRequests.push({ path, body }) - 1;
      requestIds.push(currentRequestId() ?? '');
      if (batchRequests.length === MAX_SIGNATURE_BATCH) send();
      return (await responses)?.[index] ?? (await call(path, body));
    } finally {
      pendingRequests -= 1;
    }
  };
}
