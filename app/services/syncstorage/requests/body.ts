/**
 * Reads upload bodies for the Sync storage service. The buffered bytes count toward the memory limit for in-flight
 * requests.
 */

import type { IncomingMessage } from 'node:http';
import { badRequest, StorageRefused } from '../errors.ts';
import type { Slot } from '../in-flight.ts';
import { LIMITS } from '../limits.ts';

/**
 * The maximum number of chunks per body. A maximum-size body needs 5,000 chunks even with the smallest TCP segments.
 * Without a limit, a body sent in one-byte chunks would block the event loop.
 */
const PIECES_MAX = 20_000;

/** Body bytes to read per event loop iteration, which takes about 1 ms. */
const ITERATION_BYTES_MAX = 262_144;
/**
 * The maximum number of paused requests. Node buffers up to 128 KiB for each, and no other limit covers that memory.
 */
const PAUSED_MAX = 32;

/**
 * Throttles body reads per event loop iteration. In one iteration, Node reads up to 2 MB from each connection but
 * accepts only one new connection. Without throttling, ten large uploads would delay a new client until all of them had
 * finished.
 * Use this for the bodies of rejected requests and for a user's parallel uploads. Do not throttle a user's only upload,
 * because slower uploads are more likely to be evicted.
 * @param afterPiece called after each chunk of a body
 * @returns a function that throttles a request
 */
export function createBodyPacing(afterPiece: () => void): (request: IncomingMessage) => void {
  const paused = new Set<IncomingMessage>();
  let bytes = 0;
  const resume = () => {
    bytes = 0;
    for (const request of paused) request.resume();
    paused.clear();
  };
  function count(this: IncomingMessage, piece: Buffer): void {
    afterPiece();
    if (bytes === 0) setImmediate(resume);
    bytes += piece.length;
    if (bytes > ITERATION_BYTES_MAX && paused.size < PAUSED_MAX) paused.add(this.pause());
  }
  return (request) => void request.off('data', count).on('data', count);
}

/**
 * Reads the entire request body.
 * @throws StorageRefused if the body exceeds a limit, or if the request is aborted (`ended` resolves). The rest of the
 * body is then discarded.
 */
export function readBody(
  request: IncomingMessage,
  { slot, ended }: { slot: Slot; ended: Promise<Error> },
): Promise<Buffer<ArrayBuffer>> {
  const announced = Number(request.headers['content-length'] ?? LIMITS.max_request_bytes);
  if (announced > LIMITS.max_request_bytes) return Promise.reject(tooLarge());
  const { promise, resolve, reject } = Promise.withResolvers<Buffer<ArrayBuffer>>();
  // Use a single buffer that grows as data arrives. `transfer` frees the old memory immediately, without waiting for
  // garbage collection.
  let memory = new ArrayBuffer(0);
  let [length, pieces] = [0, 0];
  const take = (piece: Buffer) => {
    pieces += 1;
    if (pieces > PIECES_MAX) throw badRequest(`the body came in more than ${PIECES_MAX} pieces`);
    const needed = length + piece.length;
    if (needed > LIMITS.max_request_bytes) throw tooLarge();
    if (needed > memory.byteLength) {
      const capacity = Math.max(needed, Math.min(2 * needed, announced));
      slot.waitForClient(capacity);
      memory = memory.transfer(capacity);
    }
    new Uint8Array(memory).set(piece, length);
    length = needed;
  };
  const stop = () => request.off('data', onData).off('end', onEnd);
  const fail = (error: unknown) => {
    stop();
    memory = memory.transfer(0);
    reject(error);
  };
  const onData = (piece: Buffer) => {
    try {
      take(piece);
    } catch (error) {
      fail(error);
    }
  };
  const onEnd = () => {
    slot.work();
    stop();
    resolve(Buffer.from(memory, 0, length));
    memory = new ArrayBuffer(0);
  };
  slot.waitForClient(0);
  request.on('data', onData).on('end', onEnd);
  void ended.then(fail);
  return promise;
}

/** Decodes a body that `readBody` returned, and frees its memory. */
export function takeText(body: unknown): string {
  if (!Buffer.isBuffer(body)) return '';
  const text = body.toString();
  (body.buffer as ArrayBuffer).transfer(0);
  return text;
}

function tooLarge(): StorageRefused {
  const message = `the body is larger than ${LIMITS.max_request_bytes} bytes`;
  return new StorageRefused(message, { statusCode: 413, reason: 'tooLarge' });
}
