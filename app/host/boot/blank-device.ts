/** Detects whether an EBS volume has ever been written to, by sampling its blocks. */

import { type FileHandle, open } from 'node:fs/promises';
import { deflateRawSync } from 'node:zlib';
import { AttachError } from './attach-error.ts';
import { command } from './command.ts';

const BLOCK_BYTES = 4096;
const MEBIBYTE = 1_048_576;
/**
 * The distance between sampled blocks, which gives 16 reads per GiB.
 * The samples are meant to hit backup superblocks. XFS divides a volume into equal allocation groups, and starts each
 * group with a superblock. An EBS volume's size is a whole number of GiB, so with 4, 8, 16 or 32 groups, several groups
 * start at a multiple of 64 MiB. Growing the volume does not move them. The backup superblocks of ext4 and Btrfs also
 * lie at such multiples.
 */
const STRIDE_BYTES = 64 * MEBIBYTE;
const ZERO_BLOCK = Buffer.alloc(BLOCK_BYTES);

/** A part of a device, in bytes. */
export interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

/**
 * Returns the ranges to sample, in ascending order. The first and last MiB hold the headers of file systems, partition
 * tables, RAID and LUKS. Between them, one block is sampled wherever a file system may keep a backup superblock.
 */
export function sampledRanges(deviceBytes: number): readonly ByteRange[] {
  const lastMebibyte = deviceBytes - MEBIBYTE;
  const strides = Array.from({ length: Math.ceil(deviceBytes / STRIDE_BYTES) }, (_, index) => index * STRIDE_BYTES);
  // By default XFS has four allocation groups, so also sample the start of each quarter of the device.
  const quarters = [1, 2, 3].map((index) => index * Math.ceil(deviceBytes / BLOCK_BYTES / 4) * BLOCK_BYTES);
  const blocks = [...new Set([...strides, ...quarters])]
    .filter((offset) => offset >= MEBIBYTE && offset < lastMebibyte)
    .sort((left, right) => left - right)
    .map((offset) => ({ offset, length: BLOCK_BYTES }));
  return [{ offset: 0, length: MEBIBYTE }, ...blocks, { offset: lastMebibyte, length: MEBIBYTE }];
}

/**
 * Finds a sampled block that has been written to. For an unwritten block, EBS returns zeros, or pseudorandom bytes if
 * the volume is encrypted. A block that is nonzero and compressible, as metadata is, must therefore have been written.
 * Encrypted data without any header cannot be detected.
 * @returns the block's offset in bytes, or undefined if every sample looks unwritten.
 * @throws AttachError DEVICE_UNREADABLE, because a block that cannot be read may hold data.
 */
export async function findWrittenBlock(device: string): Promise<number | undefined> {
  return withDevice(device, async (file) => {
    const stats = await file.stat();
    // stat reports a size of 0 for a block device.
    const deviceBytes = stats.isBlockDevice() ? Number(await command('blockdev', ['--getsize64', device])) : stats.size;
    if (!(deviceBytes >= MEBIBYTE)) throw new RangeError(`it has ${deviceBytes} bytes, expected at least ${MEBIBYTE}`);
    for (const range of sampledRanges(deviceBytes)) {
      const bytes = await readExactly(file, range);
      for (let start = 0; start < bytes.length; start += BLOCK_BYTES) {
        if (!looksUnwritten(bytes.subarray(start, start + BLOCK_BYTES))) return range.offset + start;
      }
    }
    return undefined;
  });
}

/** @throws AttachError DEVICE_UNREADABLE. */
export async function readRange(device: string, range: ByteRange): Promise<Buffer> {
  return withDevice(device, (file) => readExactly(file, range));
}

function looksUnwritten(block: Buffer): boolean {
  return block.equals(ZERO_BLOCK) || deflateRawSync(block).length >= block.length;
}

async function withDevice<Result>(device: string, read: (file: FileHandle) => Promise<Result>): Promise<Result> {
  try {
    const file = await open(device, 'r');
    return await read(file).finally(() => file.close());
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new AttachError('DEVICE_UNREADABLE', `cannot read ${device}, so it is left unchanged: ${reason}`, { cause });
  }
}

async function readExactly(file: FileHandle, { offset, length }: ByteRange): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, offset);
  if (bytesRead !== length) throw new RangeError(`got ${bytesRead} of ${length} bytes at offset ${offset}`);
  return buffer;
}
