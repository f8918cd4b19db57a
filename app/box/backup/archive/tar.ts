/** The part of the tar format (POSIX ustar, with GNU and pax extensions for long names and large files) that backups need. */

import { BackupRefused, NOT_A_BACKUP, quoteUntrusted } from './manifest.ts';

const BLOCK_BYTES = 512;
/** Two empty blocks end an archive. */
export const TAR_END = Buffer.alloc(2 * BLOCK_BYTES);
/** Byte offsets of the header fields. */
const NAME = [0, 100] as const;
const SIZE = [124, 136] as const;
const CHECKSUM = [148, 156] as const;
const TYPE = 156;
const MAGIC = [257, 263] as const;
const PREFIX = [345, 500] as const;
/** The largest size that fits into 11 octal digits. Larger sizes use GNU tar's binary encoding. */
const OCTAL_SIZE_MAX = 8 ** 11 - 1;
const BINARY_SIZE_MARK = 0x80;
const EXTENSION_BYTES_MAX = 16_384;
/** The maximum number of headers in an archive, including folders and extension headers. */
const HEADERS_MAX = 4096;
/** The maximum padding after the last entry. `tar` pads an archive to its record size, 10 KiB by default. */
const TRAILING_BYTES_MAX = 1_048_576;
const TYPE_NAMES = new Map([
  ['1', 'a hard link'],
  ['2', 'a symbolic link'],
  ['3', 'a device'],
  ['4', 'a device'],
  ['6', 'a FIFO'],
]);

export interface TarFile {
  readonly name: string;
  readonly size: number;
  /** Must be read to its end before the next file. */
  readonly content: AsyncIterable<Buffer>;
}

/** The header of a regular file of mode 0600. @param name at most 100 ASCII characters @param modifiedAt ms since the epoch */
export function tarHeader(name: string, size: number, modifiedAt: number): Buffer {
  const header = Buffer.alloc(BLOCK_BYTES);
  const octal = (value: number, digits: number) => `${value.toString(8).padStart(digits, '0')}\0`;
  header.write(name, NAME[0]);
  // Mode, uid and gid.
  header.write(octal(0o600, 7) + octal(0, 7) + octal(0, 7), NAME[1]);
  if (size <= OCTAL_SIZE_MAX) header.write(octal(size, 11), SIZE[0]);
  else header.fill(BINARY_SIZE_MARK, SIZE[0], SIZE[0] + 1).writeBigUInt64BE(BigInt(size), SIZE[1] - 8);
  header.write(octal(Math.floor(modifiedAt / 1000), 11), SIZE[1]);
  header.write('0', TYPE);
  header.write('ustar\u000000', MAGIC[0]);
  header.write(`${octal(checksumOf(header), 6)} `, CHECKSUM[0]);
  return header;
}

/** The zeros that follow a file's content. */
export function tarPadding(size: number): Buffer {
  return Buffer.alloc((BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES);
}

/** Yields the regular files of an archive, and skips folders. @throws BackupRefused for any other entry, and for a damaged archive */
export async function* readTar(source: AsyncIterable<Buffer>): AsyncGenerator<TarFile> {
  const reader = new ByteReader(source);
  let extension: Extension = {};
  for (let headers = 0; headers < HEADERS_MAX; headers += 1) {
    const header = await reader.bytes(BLOCK_BYTES);
    if (header.every((byte) => byte === 0)) return await reader.skipRest(TRAILING_BYTES_MAX);
    const { type, name, size } = parseHeader(header, extension);
    // Entry types: `0` is a regular file, `5` a folder, `x` a pax header and `L` a GNU long name.
    extension = type === 'x' || type === 'L' ? await readExtension(reader, { type, size }) : {};
    if (type === '0') yield { name, size, content: reader.chunks(size) };
    await reader.bytes(tarPadding(size).length);
  }
  throw new BackupRefused(`it has more than ${HEADERS_MAX} entries`);
}

function parseHeader(header: Buffer, extension: Extension): { type: string; name: string; size: number } {
  const size = extension.size ?? readSize(header);
  if (readOctal(header, CHECKSUM) !== checksumOf(header) || !Number.isSafeInteger(size))
    throw new BackupRefused(NOT_A_BACKUP);
  const type = String.fromCharCode(header[TYPE] || 0x30);
  const name = (extension.name ?? readName(header)).replace(/^\.\//, '');
  const isFolder = type === '5' && size === 0;
  if (!isFolder && !['0', 'x', 'L'].includes(type))
    throw new BackupRefused(`${quoteUntrusted(name)} in it is ${TYPE_NAMES.get(type) ?? 'not a regular file'}`);
  return { type, name, size };
}

/** An extension header's overrides for the next entry. */
interface Extension {
  readonly name?: string | undefined;
  readonly size?: number | undefined;
}

async function readExtension(reader: ByteReader, header: { type: 'x' | 'L'; size: number }): Promise<Extension> {
  if (header.size > EXTENSION_BYTES_MAX) throw new BackupRefused(NOT_A_BACKUP);
  const data = await reader.bytes(header.size);
  if (header.type === 'L') return { name: readString(data, [0, data.length]) };
  const records = data.toString();
  const size = /^\d+ size=(\d+)$/m.exec(records)?.[1];
  return { name: /^\d+ path=(.*)$/m.exec(records)?.[1], size: size === undefined ? undefined : Number(size) };
}

type Field = readonly [start: number, end: number];

function readString(block: Buffer, [start, end]: Field): string {
  return block.toString('utf8', start, end).split('\0', 1)[0] ?? '';
}

function readOctal(header: Buffer, field: Field): number {
  return Number(`0o${readString(header, field).trim()}`);
}

function readName(header: Buffer): string {
  const prefix = readString(header, MAGIC) === 'ustar' ? readString(header, PREFIX) : '';
  return prefix === '' ? readString(header, NAME) : `${prefix}/${readString(header, NAME)}`;
}

function readSize(header: Buffer): number {
  return header[SIZE[0]] === BINARY_SIZE_MARK ? Number(header.readBigUInt64BE(SIZE[1] - 8)) : readOctal(header, SIZE);
}

/** The sum of all bytes, with spaces in place of the checksum itself. */
function checksumOf(header: Buffer): number {
  return header.reduce((sum, byte, index) => sum + (index >= CHECKSUM[0] && index < CHECKSUM[1] ? 0x20 : byte), 0);
}

/** Reads exact numbers of bytes from a stream, and holds one chunk at most. */
class ByteReader {
  readonly #source: AsyncIterator<Buffer>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(source: AsyncIterable<Buffer>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  async *chunks(size: number): AsyncGenerator<Buffer> {
    for (let remaining = size; remaining > 0;) {
      if (this.#rest.length === 0) {
        const next = await this.#source.next();
        if (next.done === true) throw new BackupRefused(NOT_A_BACKUP);
        this.#rest = next.value;
      }
      const chunk = this.#rest.subarray(0, remaining);
      this.#rest = this.#rest.subarray(chunk.length);
      remaining -= chunk.length;
      yield chunk;
    }
  }

  async bytes(size: number): Promise<Buffer> {
    const chunks: Buffer[] = [];
    for await (const chunk of this.chunks(size)) chunks.push(chunk);
    return Buffer.concat(chunks);
  }

  /** Reads to the end, where gzip verifies its checksum. */
  async skipRest(bytesMax: number): Promise<void> {
    for (let bytes = 0; bytes <= bytesMax;) {
      const next = await this.#source.next();
      if (next.done === true) return;
      bytes += next.value.length;
    }
    throw new BackupRefused('it has data after its last file');
  }
}
