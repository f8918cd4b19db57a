/** Lists an instance's log segments. Each process writes its logs to its own sequence of segment files. */

import { readdir, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { LogFolders } from './folders.ts';
import { readPositions } from './positions.ts';

export interface Segment {
  readonly path: string;
  readonly bytes: number;
  /** Time of the last write, in ms since the epoch. */
  readonly writtenAt: number;
  /** Bytes that the agent has sent. */
  readonly sentBytes: number;
  /** Whether a process may still append to the segment. */
  readonly inUse: boolean;
}

type SegmentFile = Omit<Segment, 'inUse'>;

/** Lists the segments of all services, oldest first. */
export async function readSegments({ segments, positions }: LogFolders): Promise<readonly Segment[]> {
  const sentBytesByPath = new Map((await readPositions(positions)).map(({ segment, offset }) => [segment, offset]));
  const folders = (await readdir(segments, { withFileTypes: true })).filter((entry) => entry.isDirectory());
  const paths = await Promise.all(
    folders.map(async ({ name }) => {
      const files = await readdir(join(segments, name), { withFileTypes: true });
      return files
        .filter((file) => file.isFile() && file.name.endsWith('.log'))
        .map((file) => join(segments, name, file.name));
    }),
  );
  const files = await Promise.all(
    paths.flat().map(async (path): Promise<readonly SegmentFile[]> => {
      // Another cleaner or an operator may have deleted the file since it was listed.
      const stats = await stat(path).catch(() => undefined);
      return stats === undefined
        ? []
        : [{ path, bytes: stats.size, writtenAt: stats.mtimeMs, sentBytes: sentBytesByPath.get(path) ?? 0 }];
    }),
  );
  return markInUse(files.flat()).toSorted((left, right) => left.writtenAt - right.writtenAt);
}

/** Marks the newest segment of each running process as in use. */
function markInUse(files: readonly SegmentFile[]): readonly Segment[] {
  const filesByWriter = Map.groupBy(files, ({ path }) => `${dirname(path)} ${parseWriterPid(path) ?? ''}`);
  return [...filesByWriter.values()].flatMap((writerFiles) => {
    // File names break ties between equal modification times.
    const newest = writerFiles
      .toSorted((left, right) => left.writtenAt - right.writtenAt || (left.path < right.path ? -1 : 1))
      .at(-1);
    return writerFiles.map((file) => ({ ...file, inUse: file === newest && mayBeRunning(parseWriterPid(file.path)) }));
  });
}

/** Returns the PID in a segment's name, or undefined for a name without one, such as Cassandra's `20261222-1.log`. */
function parseWriterPid(path: string): number | undefined {
  const [, id] = /^\d{8}T\d{9}Z-(\d{1,10})\.log$/.exec(basename(path)) ?? [];
  return id === undefined ? undefined : Number(id);
}

function mayBeRunning(processId: number | undefined): boolean {
  if (processId === undefined) return true;
  try {
    process.kill(processId, 0);
    return true;
  } catch (error) {
    // Any error other than ESRCH means that the process exists.
    return !(error instanceof Error && 'code' in error && error.code === 'ESRCH');
  }
}
