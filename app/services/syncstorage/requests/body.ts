/**
 * Reads upload bodies for the Sync storage service. The buffered bytes count toward the memory limit for in-flight
 * requests.
 */

import type { IncomingMessage } from 'node:http';
import { badRequest, StorageRefused } from '../errors.ts';
import type { Slot } from '../in-flight.ts';
import { LIMITS } from '../limits.ts';
import type { RequestEnd } from '../request-watch.ts';

/**
 * The maximum number of chunks per body. A maximum-size body needs 5,000 chunks even with the smallest TCP segments.
 * Without a limit, a body sent in one-byte chunks would block the event loop.
 */
const MAX_CHUNKS = 20_000;

/** Body bytes to read per event loop iteration, which takes about 1 ms. */
const MAX_BYTES_PER_ITERATION = 262_144;
/**
 * The maximum number of paused requests. Node buffers up to 128 KiB for each, and no other limit covers that memory.
 * Further requests are read at full speed.
 */
const MAX_PAUSED_REQUESTS = 32;

/**
 * Throttles body reads per event loop iteration. In one iteration, Node reads up to 2 MB from each connection but
 * accepts only one new connection. Without throttling, ten large uploads would delay a new client until all of them had
 * finished.
 * Use this for the bodies of rejected requests and for a user's parallel uploads. Do not throttle a user's only upload,
 * because slower uploads are more likely to be evicted.
 * @param afterChunk called after each chunk of a body
 * @returns a function that throttles a request
 */
export function createBodyThrottle(afterChunk: () => void): (request: IncomingMessage) => void {
  const paused = new Set<IncomingMessage>();
  let bytesThisIteration = 0;
  const resumeAll = () => {
    bytesThisIteration = 0;
    for (const request of paused) request.resume();
    paused.clear();
  };
  /** The `data` listener of all throttled requests. Node passes the request as `this`. */
  function throttle(this: IncomingMessage, chunk: Buffer): void {
    afterChunk();
    if (bytesThisIteration === 0) setImmediate(resumeAll);
    bytesThisIteration += chunk.length;
    if (bytesThisIteration > MAX_BYTES_PER_ITERATION && paused.size < MAX_PAUSED_REQUESTS) {
      this.pause();
      paused.add(this);
    }
  }
  return (request) => {
    // An upload that is rejected midway may already be throttled, and its chunks must not count twice.
    request.off('data', throttle);
    request.on('data', throttle);
  };
}

/**
 * Reads the entire request body.
 * @throws StorageRefused if the body exceeds a limit, or if the request ends before the body is complete. The rest of
 * the body is then discarded.
 */
export function readBody(
  request: IncomingMessage,
  { slot, ended }: { slot: Slot; ended: Promise<RequestEnd> },
): Promise<Buffer<ArrayBuffer>> {
  // A chunked body declares no length, so it may be as long as the limit allows.
  const maxLength = Number(request.headers['content-length'] ?? LIMITS.max_request_bytes);
  if (maxLength > LIMITS.max_request_bytes) return Promise.reject(tooLarge());
  const { promise, resolve, reject } = Promise.withResolvers<Buffer<ArrayBuffer>>();
  // Use a single buffer that grows as data arrives. `transfer` frees the old memory immediately, without waiting for
  // garbage collection.
  let buffer = new ArrayBuffer(0);
  let length = 0;
  let chunkCount = 0;
  const appendChunk = (chunk: Buffer) => {
    chunkCount += 1;
    if (chunkCount > MAX_CHUNKS) throw badRequest(`the body came in more than ${MAX_CHUNKS} pieces`);
    const needed = length + chunk.length;
    if (needed > LIMITS.max_request_bytes) throw tooLarge();
    if (needed > buffer.byteLength) {
      const capacity = Math.max(needed, Math.min(2 * needed, maxLength));
      // Reserve the memory before allocating it. This throws if the in-flight limits leave no room.
      slot.markWaiting(capacity);
      buffer = buffer.transfer(capacity);
    }
    new Uint8Array(buffer).set(chunk, length);
    length = needed;
  };
  const removeListeners = () => request.off('data', onData).off('end', onEnd);
  const fail = (error: unknown) => {
    removeListeners();
    buffer = buffer.transfer(0);
    reject(error);
  };
  const onData = (chunk: Buffer) => {
    try {
      appendChunk(chunk);
    } catch (error) {
      fail(error);
    }
  };
  const onEnd = () => {
    slot.markProcessing();
    removeListeners();
    resolve(Buffer.from(buffer, 0, length));
    // The caller now owns the memory. `fail` still runs when the request ends, and must not free it.
    buffer = new ArrayBuffer(0);
  };
  slot.markWaiting(0);
  request.on('data', onData).on('end', onEnd);
  void ended.then(({ errorIfUnfinished }) => fail(errorIfUnfinished));
  return promise;
}

/** Decodes a body that `readBody` returned, and frees its memory. */
export function consumeBodyText(body: unknown): string {
  if (!Buffer.isBuffer(body)) return '';
  const text = body.toString();
  (body.buffer as ArrayBuffer).transfer(0);
  return text;
}

function tooLarge(): StorageRefused {
  const message = `the body is larger than ${LIMITS.max_request_bytes} bytes`;
  return new StorageRefused(message, { statusCode: 413, reason: 'tooLarge' });
}
