/**
 * Deletes an instance's log files (segments) that are past retention, and the oldest segments when a size or count
 * limit is exceeded. A segment is "sent" once the log agent has shipped all of it.
 */

import { createReadStream } from 'node:fs';
import { rm, statfs, truncate } from 'node:fs/promises';
import type { Log } from '../../platform/log/log.ts';
import type { LogFolders } from './folders.ts';
import { readSegments, type Segment } from './segments.ts';

/** Sent segments are retained so that operators can read them on the instance while OpenSearch is down. */
const SENT_RETENTION_MS = 86_400_000;
/** The maximum total size of all services' segments: one hour at 1,000 lines per second and 500 bytes per line. */
const BYTES_MAX = 2 * 2 ** 30;
/**
 * The segment count above which sent segments are deleted. A crash-looping service creates about 14,000 segments a day.
 */
const SEGMENTS_MAX = 1000;
/**
 * The segment count above which even unsent segments are deleted, enough for ten hours of a crash loop. The agent keeps
 * every segment open, and cannot send segments beyond its file descriptor limit.
 */
const UNSENT_SEGMENTS_MAX = 7500;
/** Minimum fraction of the disk to keep free. A full disk endangers the whole instance. */
const MIN_FREE_FRACTION = 0.1;
const LINE_END = 0x0a;

export interface Disk {
  readonly bytes: number;
  readonly freeBytes: number;
}

interface CleanerDeps {
  readonly folders: LogFolders;
  readonly log: Log;
  readonly now: () => number;
  /** Whether the instance runs a log agent. Without one, deleted lines are not reported as lost. */
  readonly hasAgent: boolean;
  /** @default the disk that holds the segments */
  readonly disk?: Disk;
}

/**
 * Selects the segments to delete, in deletion order. Segments that are still in use are never selected.
 * @param segments sorted oldest first.
 */
export function segmentsToDelete(
  segments: readonly Segment[],
  { disk, now }: { disk: Disk; now: number },
): readonly Segment[] {
  const closed = segments.filter(({ inUse }) => !inUse);
  const sent = closed.filter(isSent);
  const unsent = closed.filter((segment) => !isSent(segment));
  const expired = sent.filter(({ writtenAt }) => now - writtenAt > SENT_RETENTION_MS);

  const toDelete = [...expired];
  let excessBytes =
    Math.max(totalBytes(segments) - BYTES_MAX, disk.bytes * MIN_FREE_FRACTION - disk.freeBytes) - totalBytes(expired);
  for (const segment of [...sent.slice(expired.length), ...unsent]) {
    const countMax = isSent(segment) ? SEGMENTS_MAX : UNSENT_SEGMENTS_MAX;
    if (excessBytes <= 0 && segments.length - toDelete.length <= countMax) break;
    toDelete.push(segment);
    excessBytes -= segment.bytes;
  }
  return toDelete;
}

/** Deletes expired and excess segments, and logs the number of unsent lines that were lost. */
export async function cleanLogs({ folders, log, now, hasAgent, disk }: CleanerDeps): Promise<void> {
  const segments = await readSegments(folders);
  const toDelete = segmentsToDelete(segments, { disk: disk ?? (await readDiskUsage(folders.segments)), now: now() });
  let lostLines = 0;
  for (const segment of toDelete) {
    if (hasAgent) lostLines += await countUnsentLines(segment);
    await deleteFile(segment.path);
  }
  if (lostLines > 0) log.error({ lostLines }, 'deleted unsent log lines to free disk space');
}

/** Tolerates a missing file, because a box (the single-host deployment) also deletes its own old logs. */
async function deleteFile(path: string): Promise<void> {
  try {
    // Truncate first: the agent may hold the file open while the routers are down, so unlinking would free no space.
    await truncate(path);
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ENOENT')) throw error;
  }
  await rm(path, { force: true });
}

function isSent({ sentBytes, bytes }: Segment): boolean {
  return sentBytes >= bytes;
}

function totalBytes(segments: readonly Segment[]): number {
  return segments.reduce((sum, { bytes }) => sum + bytes, 0);
}

async function readDiskUsage(folder: string): Promise<Disk> {
  const { blocks, bavail, bsize } = await statfs(folder);
  return { bytes: blocks * bsize, freeBytes: bavail * bsize };
}

async function countUnsentLines({ path, bytes, sentBytes }: Segment): Promise<number> {
  if (sentBytes >= bytes) return 0;
  let lines = 0;
  for await (const chunk of createReadStream(path, { start: sentBytes }) as AsyncIterable<Buffer>)
    for (let end = chunk.indexOf(LINE_END); end !== -1; end = chunk.indexOf(LINE_END, end + 1)) lines++;
  return lines;
}
