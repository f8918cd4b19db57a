/** The disk queue's record format: length, CRC-32, arrival time and frame bytes. */

import { crc32 } from 'node:zlib';

const LENGTH_BYTES = 4;
const CHECKSUM_BYTES = 4;
/** ms since the epoch */
const TIME_BYTES = 6;
export const HEADER_BYTES = LENGTH_BYTES + CHECKSUM_BYTES + TIME_BYTES;
/** The offset at which the checksummed bytes start. The checksum covers the arrival time and the frame. */
const BODY_OFFSET = LENGTH_BYTES + CHECKSUM_BYTES;

export interface ArrivedFrame {
  readonly frame: Buffer;
  /** ms since the epoch */
  readonly arrivedAt: number;
}

export interface NewFrame extends Partial<ArrivedFrame> {
  readonly frame: Buffer;
}

export interface StoredFrame extends ArrivedFrame {
  /** Size of the record, including its header. */
  readonly bytes: number;
}

/** Encodes frames as consecutive records. The arrival time defaults to `now`. */
export function encodeFrames(frames: readonly NewFrame[], now: number): Buffer {
  const records = Buffer.allocUnsafe(frames.reduce((bytes, { frame }) => bytes + HEADER_BYTES + frame.length, 0));
  let start = 0;
  for (const { frame, arrivedAt = now } of frames) {
    const end = start + HEADER_BYTES + frame.length;
    records.writeUInt32LE(frame.length, start);
    records.writeUIntLE(arrivedAt, start + BODY_OFFSET, TIME_BYTES);
    frame.copy(records, start + HEADER_BYTES);
    records.writeUInt32LE(crc32(records.subarray(start + BODY_OFFSET, end)), start + LENGTH_BYTES);
    start = end;
  }
  return records;
}

/** Returns the size of the record at `start`, or undefined if its length field is incomplete. */
export function recordBytes(bytes: Buffer, start: number): number | undefined {
  return bytes.length - start < LENGTH_BYTES ? undefined : HEADER_BYTES + bytes.readUInt32LE(start);
}

/**
 * Decodes the complete record at `start`.
 * @returns undefined if it is corrupt, for example zero-filled after a power loss
 */
export function decodeFrame(bytes: Buffer, start: number): StoredFrame | undefined {
  const end = start + (recordBytes(bytes, start) ?? 0);
  const body = bytes.subarray(start + BODY_OFFSET, end);
  if (body.length < TIME_BYTES || crc32(body) !== bytes.readUInt32LE(start + LENGTH_BYTES)) return undefined;
  return {
    arrivedAt: body.readUIntLE(0, TIME_BYTES),
    frame: body.subarray(TIME_BYTES),
    bytes: end - start,
  };
}
