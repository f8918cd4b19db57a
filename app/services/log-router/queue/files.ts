/** The disk queue's data files. Each holds complete records and is named for the queue position of its first byte. */

import { type FileHandle, open, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { decodeFrame, HEADER_BYTES, recordBytes, type StoredFrame } from './record.ts';

const EXTENSION = '.frames';
/** Positions are zero-padded so that names sort in queue order. */
const DIGITS = 16;
/** Far above the maximum frame size. A larger length field indicates corruption. */
const RECORD_BYTES_MAX = 2 ** 24;
const READ_BYTES = 2 ** 20;

export interface QueueFile {
  readonly path: string;
  /** Queue position of the file's first byte. */
  readonly start: number;
  /** Bytes written so far. */
  bytes: number;
}

export function fileAt(folder: string, start: number): QueueFile {
  return { path: join(folder, String(start).padStart(DIGITS, '0') + EXTENSION), start, bytes: 0 };
}

/** Lists the queue files, oldest first. Truncates any partial record that a crash left in the last file. */
export async function findFiles(folder: string): Promise<QueueFile[]> {
  const names = (await readdir(folder)).filter((name) => name.endsWith(EXTENSION)).sort();
  const files: QueueFile[] = [];
  for (const name of names) {
    const path = join(folder, name);
    const start = Number(name.slice(0, -EXTENSION.length));
    const bytes = name === names.at(-1) ? await truncatePartialRecord(path) : (await stat(path)).size;
    if (bytes === 0) await rm(path);
    else files.push({ path, start, bytes });
  }
  return files;
}

/** @returns the file size after truncation */
async function truncatePartialRecord(path: string): Promise<number> {
  const file = await open(path, 'r+');
  try {
    const { size } = await file.stat();
    let validBytes = 0;
    while (validBytes < size) {
      const { length } = await readRecords(file, { from: validBytes, end: size, bytesMax: READ_BYTES });
      if (length === 0) {
        await file.truncate(validBytes);
        break;
      }
      validBytes += length;
    }
    return validBytes;
  } finally {
    await file.close();
  }
}

/**
 * Reads complete records.
 * @param range the byte range and a size limit. The first record is read even if it exceeds the limit.
 * @returns the records and their total length, which is 0 if the first record is corrupt.
 */
export async function readRecords(
  file: FileHandle,
  range: { readonly from: number; readonly end: number; readonly bytesMax: number },
): Promise<{ readonly records: readonly StoredFrame[]; readonly length: number }> {
  const { from, end, bytesMax } = range;
  const readSize = Math.min(Math.max(bytesMax, HEADER_BYTES), end - from);
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(readSize), 0, readSize, from);
  const bytes = buffer.subarray(0, bytesRead);
  const records: StoredFrame[] = [];
  let length = 0;
  while (length < bytes.length) {
    const recordSize = recordBytes(bytes, length) ?? RECORD_BYTES_MAX;
    if (length + recordSize > bytes.length) {
      const fitsInFile = recordSize < RECORD_BYTES_MAX && from + recordSize <= end;
      if (records.length === 0 && fitsInFile && bytesRead === readSize)
        return readRecords(file, { from, end, bytesMax: recordSize });
      break;
    }
    const record = decodeFrame(bytes, length);
    if (record === undefined) break;
    records.push(record);
    length += record.bytes;
  }
  return { records, length };
}
