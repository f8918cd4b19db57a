/** Removes the gzip layers of an archive. Browsers and archive tools can remove the original layer, or add another. */

import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { BackupRefused, NOT_A_BACKUP } from './manifest.ts';

/** With 256 KiB, a backup needs 20 MB more for chunks that await garbage collection. */
export const CHUNK_BYTES = 65_536;
/**
 * The maximum compression ratio, which stops decompression bombs. Huffman coding alone reaches 8:1 at most; the margin
 * allows for backups that were recompressed.
 */
const MAX_COMPRESSION_RATIO = 20;
/** The unpacked size that is exempt from the ratio limit, because small databases are mostly zeros. */
const RATIO_EXEMPT_BYTES = 33_554_432;
const GZIP_LAYERS_MAX = 2;
/** The first bytes of each format, in hex. */
const MAGIC_NUMBERS = {
  gzip: '1f8b',
  zip: '504b0304',
  zstd: '28b52ffd',
  xz: 'fd377a58',
  bzip2: '425a68',
  '7z': '377abcaf',
};
const MAGIC_BYTES_MAX = 4;

/**
 * Yields the tar archive in `source`.
 * @param onBytes called with the number of bytes read from `source` since the previous call
 * @throws BackupRefused
 */
export async function* decompress(
  source: AsyncIterable<Buffer>,
  onBytes: (bytes: number) => void,
): AsyncGenerator<Buffer> {
  let sourceBytes = 0;
  const counted = countBytes(source, (bytes) => {
    sourceBytes += bytes;
    onBytes(bytes);
  });
  try {
    let layer = await detectFormat(counted);
    for (let removed = 0; layer.format === 'gzip'; removed += 1) {
      if (removed === GZIP_LAYERS_MAX)
        throw new BackupRefused(`it was compressed more than ${GZIP_LAYERS_MAX} times: decompress it with gunzip`);
      layer = await detectFormat(gunzip(layer.chunks, () => sourceBytes));
    }
    if (layer.format !== undefined)
      throw new BackupRefused(`it is a ${layer.format} file: extract the .tar or .tar.gz file from it`);
    yield* layer.chunks;
  } catch (cause) {
    const isZlibError = String((cause as NodeJS.ErrnoException).code).startsWith('Z_');
    throw isZlibError ? new BackupRefused(NOT_A_BACKUP, { cause }) : cause;
  }
}

function gunzip(chunks: AsyncIterable<Buffer>, sourceBytes: () => number): AsyncGenerator<Buffer> {
  // An error destroys the returned stream, so the consumer sees it.
  const unpacked = pipeline(chunks, createGunzip({ chunkSize: CHUNK_BYTES }), () => undefined);
  let unpackedBytes = 0;
  return countBytes(unpacked, (bytes) => {
    unpackedBytes += bytes;
    if (unpackedBytes > RATIO_EXEMPT_BYTES + MAX_COMPRESSION_RATIO * sourceBytes())
      throw new BackupRefused(
        `it is not a picl-idp backup: it expands to more than ${MAX_COMPRESSION_RATIO} times its size`,
      );
  });
}

interface Layer {
  /** Undefined if the data is not compressed in a known format. */
  readonly format: string | undefined;
  /** All data, including the bytes that show the format. */
  readonly chunks: AsyncIterable<Buffer>;
}

async function detectFormat(source: AsyncGenerator<Buffer>): Promise<Layer> {
  let head = Buffer.alloc(0);
  while (head.length < MAGIC_BYTES_MAX) {
    const next = await source.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  async function* chunks(): AsyncGenerator<Buffer> {
    yield head;
    yield* source;
  }
  const hex = head.toString('hex', 0, MAGIC_BYTES_MAX);
  const [format] = Object.entries(MAGIC_NUMBERS).find(([, magic]) => hex.startsWith(magic)) ?? [];
  return { format, chunks: chunks() };
}

export async function* countBytes(
  chunks: AsyncIterable<Buffer>,
  onBytes: (bytes: number) => void,
): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) {
    onBytes(chunk.length);
    yield chunk;
  }
}
