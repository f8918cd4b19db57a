/**
 * Writes a process's log to append-only segment files. Files are never renamed, so readers miss no lines and offsets
 * stay valid.
 */

import { closeSync, fstatSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';

/** The name of the log folder inside the data folder of a box (the single-host deployment). */
export const BOX_LOGS_FOLDER = 'logs';
/** Limits the segment size, because old logs are deleted one file at a time. */
const BYTES_MAX = 64 * 1_048_576;
const MAX_AGE_MS = 86_400_000;
/** How often to check whether the open file has been deleted, for example by an operator freeing disk space. */
const DELETION_CHECK_INTERVAL_MS = 10_000;
/** Group-readable, so that the log agent can read the files. */
const MODE = 0o640;

interface SegmentOptions {
  readonly folder: string;
  /** Called with the number of dropped lines once writing succeeds again. */
  readonly onDropped: (lines: number) => void;
  /** The size at which a new file is started. @default 64 MiB */
  readonly bytesMax?: number;
  readonly now?: () => number;
}

interface Segment {
  readonly descriptor: number;
  readonly openedAt: number;
  checkedAt: number;
  bytes: number;
  /** Whether the last line was only partially written. */
  hasPartialLine: boolean;
}

/**
 * Returns a function that appends a newline-terminated line to the current segment, which is named after its creation
 * time and the pid. The function never throws or retries. If a write fails, for example on a full disk, the line is
 * dropped and counted.
 */
export function createSegmentWriter(options: SegmentOptions): (line: string) => void {
  const { folder, onDropped, bytesMax = BYTES_MAX, now = Date.now } = options;
  let current: Segment | undefined;
  let droppedLines = 0;
  let isReporting = false;

  const append = (line: string): void => {
    const at = now();
    if (current !== undefined && shouldRotate(current, { at, bytesMax })) {
      const { descriptor } = current;
      current = undefined;
      closeSync(descriptor);
    }
    current ??= openSegment(folder, at);
    appendTo(current, line);
  };

  const reportDropped = (): void => {
    const reported = droppedLines;
    isReporting = true;
    onDropped(reported);
    isReporting = false;
    // The report is itself a log line. Keep the count if that line was dropped too.
    droppedLines = droppedLines === reported ? 0 : reported;
  };

  return (line) => {
    try {
      append(line);
    } catch {
      droppedLines += 1;
      return;
    }
    if (droppedLines > 0 && !isReporting) reportDropped();
  };
}

function shouldRotate(segment: Segment, { at, bytesMax }: { at: number; bytesMax: number }): boolean {
  if (segment.bytes >= bytesMax || at - segment.openedAt >= MAX_AGE_MS) return true;
  if (at - segment.checkedAt < DELETION_CHECK_INTERVAL_MS) return false;
  segment.checkedAt = at;
  return fstatSync(segment.descriptor).nlink === 0;
}

function openSegment(folder: string, at: number): Segment {
  const time = new Date(at).toISOString().replace(/[-:.]/g, '');
  // Use append mode, because two loggers that start in the same process and millisecond share a file.
  const descriptor = openSync(join(folder, `${time}-${process.pid}.log`), 'a', MODE);
  return { descriptor, openedAt: at, checkedAt: at, bytes: 0, hasPartialLine: false };
}

/** @throws if the line was not written completely. */
function appendTo(segment: Segment, line: string): void {
  // Terminate a partial line rather than removing it, because a reader may already have seen it.
  const bytes = Buffer.from(segment.hasPartialLine ? `\n${line}` : line);
  const written = writeSync(segment.descriptor, bytes);
  segment.bytes += written;
  if (written > 0) segment.hasPartialLine = written < bytes.length;
  if (written < bytes.length) throw new Error('the disk is full');
}
