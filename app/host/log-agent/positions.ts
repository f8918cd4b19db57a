/**
 * Reads and rewinds the imfile state files of rsyslogd, the log agent. Each state file holds the read offset of one log
 * file (segment). The agent may save an offset before the last lines are acknowledged, so offsets are rewound before
 * each start to resend those lines.
 */

import { existsSync } from 'node:fs';
import { open, readdir, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { writeFileAtomically } from '../../platform/files/atomic-file.ts';

const FILE_PREFIX = 'imfile-state:';
const CHUNK_BYTES = 65_536;
const LINE_END = 0x0a;

const stateSchema = z.object({
  filename: z.string(),
  curr_offs: z.int().min(0),
  /** Our marker for a rewound offset. rsyslogd ignores it, and drops it when it rewrites the file. */
  set_back: z.boolean().optional(),
});

interface Position {
  /** Path of the state file. */
  readonly stateFile: string;
  readonly segment: string;
  /** Bytes read and sent. The most recent lines may still be unacknowledged. */
  readonly offset: number;
  /** True if the offset was rewound and nothing has been sent since. */
  readonly isRewound: boolean;
}

/**
 * Reads all state files. A file truncated by a crash is skipped; rsyslogd then rereads that segment from the start.
 * @returns an empty list if no agent has run yet.
 */
export async function readPositions(folder: string): Promise<readonly Position[]> {
  const positions = await Promise.all(
    (await listStateFiles(folder)).map(async (stateFile) => {
      const state = parseState(await readFile(stateFile, 'utf8').catch(() => ''));
      if (state === undefined) return [];
      const { filename: segment, curr_offs: offset, set_back: isRewound = false } = state;
      return [{ stateFile, segment, offset, isRewound }];
    }),
  );
  return positions.flat();
}

/** Returns the newest state file's modification time in ms since the epoch, or 0 if there is none. */
export async function lastProgressAt(folder: string): Promise<number> {
  const times = (await listStateFiles(folder)).map((path) =>
    stat(path).then(
      ({ mtimeMs }) => mtimeMs,
      // The file was replaced, or deleted with its segment.
      () => 0,
    ),
  );
  return Math.max(0, ...(await Promise.all(times)));
}

async function listStateFiles(folder: string): Promise<readonly string[]> {
  const files = existsSync(folder) ? await readdir(folder) : [];
  return files.filter((name) => name.startsWith(FILE_PREFIX)).map((name) => join(folder, name));
}

function parseState(text: string): z.infer<typeof stateSchema> | undefined {
  try {
    return stateSchema.safeParse(JSON.parse(text)).data;
  } catch {
    return undefined;
  }
}

/**
 * Rewinds every offset so that the last `lines` lines are resent. Call it only while rsyslogd is stopped. Repeated
 * calls have no effect until rsyslogd has advanced, so restarts during a router outage do not rewind further.
 * State files of deleted segments are removed, because rsyslogd identifies a segment by its inode, which can be reused.
 */
export async function rewindPositions(folder: string, lines: number): Promise<void> {
  for (const { stateFile, segment, offset, isRewound } of await readPositions(folder)) {
    const start = await startOfLastLines(segment, { offset, lines: isRewound ? 0 : lines });
    if (start === undefined) {
      await rm(stateFile, { force: true });
      continue;
    }
    const offsets = { curr_offs: start, strt_offs: start, prev_was_nl: 0 };
    const text = JSON.stringify({ filename: segment, ...offsets, set_back: true });
    await writeFileAtomically(stateFile, text, { mode: 0o600, isOnlyWriter: true });
  }
}

/**
 * Finds the start of the last `lines` lines before `offset`. Empty lines are never sent, so they do not count.
 * @returns undefined if the file no longer exists.
 */
async function startOfLastLines(
  path: string,
  { offset, lines }: { offset: number; lines: number },
): Promise<number | undefined> {
  const file = await open(path, 'r').catch(() => undefined);
  if (file === undefined) return undefined;
  try {
    if (lines === 0) return offset;
    let remainingLines = lines;
    let lineEnd = offset;
    for (let chunkEnd = offset; chunkEnd > 0;) {
      const chunkStart = Math.max(0, chunkEnd - CHUNK_BYTES);
      const { buffer, bytesRead } = await file.read(
        Buffer.alloc(chunkEnd - chunkStart),
        0,
        chunkEnd - chunkStart,
        chunkStart,
      );
      for (let index = bytesRead - 1; index >= 0; index--) {
        if (buffer[index] !== LINE_END) continue;
        const lineStart = chunkStart + index + 1;
        if (lineStart < lineEnd && --remainingLines === 0) return lineStart;
        lineEnd = lineStart - 1;
      }
      chunkEnd = chunkStart;
    }
    return 0;
  } finally {
    await file.close();
  }
}
