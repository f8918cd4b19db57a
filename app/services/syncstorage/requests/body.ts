/** Reads the body of an upload into memory that counts toward the bounds on requests in flight. */

import type { IncomingMessage } from 'node:http';
import { badRequest, StorageRefused } from '../errors.ts';
import type { Slot } from '../in-flight.ts';
import { LIMITS } from '../limits.ts';

/** The largest body is 5,000 of the smallest TCP segments. In chunks of one byte it would block the event loop. */
const PIECES_MAX = 20_000;

/** About 1 ms of reading. */
const ITERATION_BYTES_MAX = 262_144;
/** Node buffers up to 128 KiB for a paused request, which no other bound counts. */
const PAUSED_MAX = 32;

/**
 * Limits the bytes of bodies that are read in one iteration of the event loop. Node reads up to 2 MB per connection in an
 * iteration but accepts only one connection, so ten large uploads would make a new client wait until all of them have arrived.
 * It is for rejected bodies and a user's parallel uploads. A single upload is not paced: the longer it takes, the likelier it is evicted.
 * @param afterPiece is called after each piece of a body
 * @returns a function that applies the limit to a request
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

/** @returns the body. Rejects with StorageRefused, also when the slot's request is ended; the rest of the body is then discarded. */
export function readBody(
  request: IncomingMessage,
  { slot, ended }: { slot: Slot; ended: Promise<Error> },
): Promise<Buffer<ArrayBuffer>> {
  const announced = Number(request.headers['content-length'] ?? LIMITS.max_request_bytes);
  if (announced > LIMITS.max_request_bytes) return Promise.reject(tooLarge());
  const { promise, resolve, reject } = Promise.withResolvers<Buffer<ArrayBuffer>>();
  // One buffer that grows with what has arrived. `transfer` frees the old memory at once, without waiting for a garbage collection.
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
