/** Splits a byte stream into lines. */

const LINE_END = 0x0a;
/** Bounds memory use if a process never writes a newline. Log agents truncate lines at a much smaller size. */
const LINE_BYTES_MAX = 2 ** 20;
const EMPTY = Buffer.alloc(0);

interface LineSplitter {
  write(bytes: Buffer): void;
  /** Ends the stream and emits any buffered bytes as the last line. */
  end(): void;
  /** The size of the buffered incomplete line. */
  bufferedBytes(): number;
}

/**
 * Splits only on line feeds. Node's readline also splits on characters that can appear inside JSON strings.
 * @param onLine called with each line, without its line feed
 */
export function createLineSplitter(onLine: (line: string) => void): LineSplitter {
  let bufferedChunks: Buffer[] = [];
  let bufferedBytes = 0;
  const bufferChunk = (bytes: Buffer) => {
    // Copy the bytes, because the caller may reuse its buffer.
    bufferedChunks.push(Buffer.from(bytes));
    bufferedBytes += bytes.length;
  };
  const emitLine = (bytes: Buffer) => {
    onLine(Buffer.concat([...bufferedChunks, bytes]).toString('utf8'));
    bufferedChunks = [];
    bufferedBytes = 0;
  };
  return {
    bufferedBytes: () => bufferedBytes,
    end: () => {
      if (bufferedBytes > 0) emitLine(EMPTY);
    },
    write: (bytes) => {
      let start = 0;
      for (
        let newlineIndex = bytes.indexOf(LINE_END);
        newlineIndex !== -1;
        newlineIndex = bytes.indexOf(LINE_END, start)
      ) {
        emitLine(bytes.subarray(start, newlineIndex));
        start = newlineIndex + 1;
      }
      if (start < bytes.length) bufferChunk(bytes.subarray(start));
      if (bufferedBytes > LINE_BYTES_MAX) emitLine(EMPTY);
    },
  };
}
