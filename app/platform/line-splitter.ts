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
  heldBytes(): number;
}

/**
 * Splits only on line feeds. Node's readline also splits on characters that can appear inside JSON strings.
 * @param onLine called with each line, without its line feed
 */
export function createLineSplitter(onLine: (line: string) => void): LineSplitter {
  let held: Buffer[] = [];
  let heldBytes = 0;
  const hold = (bytes: Buffer) => {
    // Copy the bytes, because the caller may reuse its buffer.
    held.push(Buffer.from(bytes));
    heldBytes += bytes.length;
  };
  const finish = (bytes: Buffer) => {
    onLine(Buffer.concat([...held, bytes]).toString('utf8'));
    held = [];
    heldBytes = 0;
  };
  return {
    heldBytes: () => heldBytes,
    end: () => {
      if (heldBytes > 0) finish(EMPTY);
    },
    write: (bytes) => {
      let start = 0;
      for (let at = bytes.indexOf(LINE_END); at !== -1; at = bytes.indexOf(LINE_END, start)) {
        finish(bytes.subarray(start, at));
        start = at + 1;
      }
      if (start < bytes.length) hold(bytes.subarray(start));
      if (heldBytes > LINE_BYTES_MAX) finish(EMPTY);
    },
  };
}
