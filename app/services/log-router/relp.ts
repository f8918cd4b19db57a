/**
 * Parses and acknowledges frames of RELP, rsyslog's Reliable Event Logging Protocol. A frame is
 * `NUMBER COMMAND LENGTH DATA` followed by a newline. Its response carries the same number.
 * @see https://github.com/rsyslog/librelp/blob/master/doc/relp.html
 */

export const FRAME_BYTES_MAX = 2 ** 20;
const HEADER_BYTES_MAX = 64;
/** Each Buffer has a fixed overhead, so the chunks of a slowly arriving frame are concatenated beyond this count. */
const MAX_CHUNKS = 256;
const HEADER = /^(\d{1,9}) ([a-z]{1,32}) (\d{1,9})$/;
const SPACE = 0x20;
const LINE_END = 0x0a;
const OFFER = 'relp_version=0\nrelp_software=picl-idp\ncommands=syslog';

/** The input is not valid RELP, or exceeds a limit. */
export class RelpError extends Error {
  override readonly name = 'RelpError';
}

export interface RelpFrame {
  readonly number: string;
  readonly command: string;
  readonly data: Buffer;
}

export interface FrameReader {
  /** Consumes a chunk and returns the frames that it completes. @throws RelpError */
  read(bytes: Buffer): readonly RelpFrame[];
  /** The number of bytes buffered for an incomplete frame. */
  heldBytes(): number;
}

export function createFrameReader(): FrameReader {
  let chunks: Buffer[] = [];
  let heldBytes = 0;
  /** The minimum number of buffered bytes before the next frame can be complete. */
  let neededBytes = 0;
  return {
    heldBytes: () => heldBytes,
    read: (bytes) => {
      chunks.push(bytes);
      heldBytes += bytes.length;
      if (heldBytes < neededBytes) {
        if (chunks.length > MAX_CHUNKS) chunks = [Buffer.concat(chunks)];
        return [];
      }
      const buffer = chunks.length === 1 ? bytes : Buffer.concat(chunks);
      const { frames, end, needed } = parseFrames(buffer);
      // Copy the remainder. A `subarray` view would keep the whole buffer in memory, although `heldBytes` counts only
      // the remainder.
      const rest = Buffer.from(buffer.subarray(end));
      chunks = rest.length === 0 ? [] : [rest];
      heldBytes = rest.length;
      neededBytes = needed;
      return frames;
    },
  };
}

function parseFrames(bytes: Buffer): { frames: readonly RelpFrame[]; end: number; needed: number } {
  const frames: RelpFrame[] = [];
  let start = 0;
  while (start < bytes.length) {
    const header = parseHeader(bytes, start);
    if (header === undefined) break;
    const { number, command, dataStart, dataBytes } = header;
    const end = dataStart + dataBytes;
    if (end >= bytes.length) return { frames, end: start, needed: end + 1 - start };
    if (bytes[end] !== LINE_END) throw new RelpError(`a frame must end with a newline after ${dataBytes} bytes`);
    frames.push({ number, command, data: bytes.subarray(dataStart, end) });
    start = end + 1;
  }
  return { frames, end: start, needed: 0 };
}

/** Parses a frame header. Returns undefined if it is incomplete. */
function parseHeader(bytes: Buffer, start: number) {
  let spaces = 0;
  let end = start;
  // The length is followed by a space, or by a newline if the frame has no data.
  while (end < bytes.length && bytes[end] !== LINE_END && (bytes[end] !== SPACE || spaces < 2)) {
    if (bytes[end] === SPACE) spaces += 1;
    end += 1;
    if (end - start > HEADER_BYTES_MAX) throw new RelpError('a frame must begin with NUMBER COMMAND LENGTH');
  }
  if (end === bytes.length) return undefined;
  const [, number, command, length] = HEADER.exec(bytes.toString('latin1', start, end)) ?? [];
  if (number === undefined || command === undefined) {
    throw new RelpError('a frame must begin with NUMBER COMMAND LENGTH');
  }
  const dataBytes = Number(length);
  if (dataBytes > FRAME_BYTES_MAX)
    throw new RelpError(`a frame may have at most ${FRAME_BYTES_MAX} bytes, got ${dataBytes}`);
  return { number, command, dataBytes, dataStart: dataBytes === 0 ? end : end + 1 };
}

/** Builds the response to a processed frame. */
export function responseTo({ number, command }: Pick<RelpFrame, 'number' | 'command'>): string {
  if (command === 'syslog') return `${number} rsp 6 200 OK\n`;
  if (command === 'close') return `${number} rsp 0\n`;
  if (command !== 'open') return formatResponse(number, `500 command ${command} is not known`);
  return formatResponse(number, `200 OK\n${OFFER}`);
}

/** Announces that the server is closing the connection. The sender resends unacknowledged frames after reconnecting. */
export const SERVER_CLOSE_FRAME = '0 serverclose 0\n';

function formatResponse(number: string, text: string): string {
  return `${number} rsp ${Buffer.byteLength(text)} ${text}\n`;
}
