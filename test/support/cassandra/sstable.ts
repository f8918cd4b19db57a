/** Decompresses a Cassandra SSTable data file, so that tests can search the raw bytes that are stored on disk. */

import { readFile } from 'node:fs/promises';

/** A compressed chunk starts with its uncompressed length. Every chunk ends with a checksum. */
const LENGTH_BYTES = 4;
const CHECK_SUM_BYTES = 4;
/** An LZ4 length has four bits. The value 15 means that extension bytes follow, until one is below 255. */
const CONTINUED = 15;
const FURTHER = 255;
const SHORTEST_MATCH = 4;

/**
 * @param file a `-Data.db` file with its `-CompressionInfo.db` in the same directory.
 * @throws RangeError if the compressor is not LZ4.
 */
export async function readSstable(file: string): Promise<Buffer> {
  const [data, information] = await Promise.all([
    readFile(file),
    readFile(file.replace(/-Data\.db$/, '-CompressionInfo.db')),
  ]);
  const { packedBytesMax, offsets } = chunksOf(information);
  const chunks = offsets.map((offset, index) => {
    const chunk = data.subarray(offset, (offsets[index + 1] ?? data.length) - CHECK_SUM_BYTES);
    return chunk.length < packedBytesMax ? decompressLz4(chunk) : chunk;
  });
  return Buffer.concat(chunks);
}

function chunksOf(information: Buffer): { readonly packedBytesMax: number; readonly offsets: readonly number[] } {
  let at = 0;
  const readText = () => {
    const length = information.readUInt16BE(at);
    at += 2 + length;
    return information.toString('utf8', at - length, at);
  };
  const readInt = () => {
    at += 4;
    return information.readInt32BE(at - 4);
  };
  const compressor = readText();
  if (compressor !== 'LZ4Compressor') throw new RangeError(`expected an LZ4-compressed SSTable, got ${compressor}`);
  for (let options = readInt(); options > 0; options -= 1) [readText(), readText()];
  readInt();
  const packedBytesMax = readInt();
  const unpackedLength = 8;
  at += unpackedLength;
  const offsets = Array.from({ length: readInt() }, (_, index) => Number(information.readBigInt64BE(at + 8 * index)));
  return { packedBytesMax, offsets };
}

/** Decodes an LZ4 block, in which each sequence has literals followed by a back-reference. */
function decompressLz4(chunk: Buffer): Buffer {
  const unpacked = Buffer.alloc(chunk.readInt32LE(0));
  let from = LENGTH_BYTES;
  let to = 0;
  const readLength = (begun: number) => {
    let length = begun;
    for (let more = begun === CONTINUED ? FURTHER : 0; more === FURTHER; length += more) more = chunk[from++] ?? 0;
    return length;
  };
  while (from < chunk.length) {
    const token = chunk[from++] ?? 0;
    const literals = readLength(token >> 4);
    to += chunk.copy(unpacked, to, from, from + literals);
    from += literals;
    if (from >= chunk.length) break;
    const distance = chunk.readUInt16LE(from);
    from += 2;
    // Copy byte by byte, because a match can overlap its own output.
    for (let left = readLength(token & CONTINUED) + SHORTEST_MATCH; left > 0; left -= 1, to += 1)
      unpacked[to] = unpacked[to - distance] ?? 0;
  }
  return unpacked;
}
