/** Searches local log files for `picl-idp logs`, for example in a data folder or under `/var/log/picl-idp`. */

import type { Stats } from 'node:fs';
import { open, readdir, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { createLineSplitter } from '../../platform/log/line-splitter.ts';
import { fieldText, readJsonLine, readTextLine, timeOfSegment } from '../../platform/log/log-lines.ts';
import { type Criteria, matchesCriteria } from './criteria.ts';
import { type Line, valueAt } from './line.ts';
import { byTime, type LineSource, type ValueCount } from './source.ts';

/** Files from the S3 archive end in `.json`. */
const LOG_FILE_PATTERN = /\.(log|json)$/;
const READ_BYTES = 2 ** 20;
const POLL_INTERVAL_MS = 500;

/** @throws Error if the directory is missing or unreadable */
export async function openLineFiles(folder: string): Promise<LineSource> {
  await listLogFiles(folder);
  return {
    find: async (criteria, linesMax) => {
      const newest = createNewestCollector(linesMax);
      for (const { path } of await filesSince(folder, criteria.since)) {
        await readFrom(path, { offset: 0, onLine: ifMatching(criteria, newest.add) });
      }
      return newest.all();
    },
    count: (criteria, options) => countValues(folder, criteria, options),
    newestAt: (values) => findNewestTime(folder, { values, levelMin: 0, since: 0 }),
    follow: (criteria, signal) => followFiles(folder, criteria, signal),
    close: async () => undefined,
  };
}

async function countValues(
  folder: string,
  criteria: Criteria,
  { field, valuesMax }: { readonly field: string; readonly valuesMax: number },
): Promise<readonly ValueCount[]> {
  const counts = new Map<string, number>();
  const onLine = ifMatching(criteria, ({ fields }) => {
    for (const value of new Set([valueAt(fields, field) ?? []].flat().map(fieldText))) {
      counts.set(value, (counts.get(value) ?? 0) + 1);
    }
  });
  for (const { path } of await filesSince(folder, criteria.since)) await readFrom(path, { offset: 0, onLine });
  return [...counts]
    .map(([value, lines]) => ({ value, lines }))
    .sort((a, b) => b.lines - a.lines || (a.value < b.value ? -1 : 1))
    .slice(0, valuesMax);
}

async function findNewestTime(folder: string, criteria: Criteria): Promise<number | undefined> {
  let newestAt: number | undefined;
  const onLine = ifMatching(criteria, ({ writtenAt }) => {
    newestAt = Math.max(newestAt ?? 0, writtenAt);
  });
  const files = [...(await filesSince(folder, criteria.since))];
  for (const { path, stats } of files.sort((a, b) => b.stats.mtimeMs - a.stats.mtimeMs)) {
    // A file cannot contain lines newer than its modification time.
    if (newestAt !== undefined && stats.mtimeMs < newestAt) break;
    await readFrom(path, { offset: 0, onLine });
  }
  return newestAt;
}

async function* followFiles(folder: string, criteria: Criteria, signal: AbortSignal): AsyncGenerator<readonly Line[]> {
  const offsets = new Map<string, number>();
  let polledAt: number | undefined;
  while (!signal.aborted) {
    const lines: Line[] = [];
    for (const { path, stats } of await filesSince(folder, criteria.since)) {
      const offset = offsets.get(path) ?? 0;
      if (stats.size <= offset) continue;
      const onLine = ifMatching(criteria, (line) => lines.push(line));
      // Data after the offset was written since the last poll. Use the time of that poll for lines without a timestamp.
      const fallbackTime = offset === 0 ? undefined : polledAt;
      offsets.set(path, await readFrom(path, { offset, fallbackTime, onLine }));
    }
    polledAt = Date.now();
    if (lines.length > 0) yield lines.sort(byTime);
    await wait(POLL_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
  }
}

function ifMatching(criteria: Criteria, onLine: (line: Line) => void): (line: Line) => void {
  return (line) => {
    if (matchesCriteria(line, criteria)) onLine(line);
  };
}

async function listLogFiles(folder: string): Promise<readonly string[]> {
  const names = await readdir(folder, { recursive: true }).catch((cause: unknown) => {
    throw new Error(`${folder}: cannot read the log files`, { cause });
  });
  return names.filter((name) => LOG_FILE_PATTERN.test(name)).map((name) => join(folder, name));
}

/** Lists the files modified at or after `since`. */
async function filesSince(folder: string, since: number): Promise<readonly { path: string; stats: Stats }[]> {
  const paths = await listLogFiles(folder);
  // Log cleanup may delete a file concurrently.
  const files = await Promise.all(
    paths.map(async (path) => ({ path, stats: await stat(path).catch(() => undefined) })),
  );
  return files.flatMap(({ path, stats }) => (stats && stats.mtimeMs >= since ? [{ path, stats }] : []));
}

interface ReadOptions {
  readonly offset: number;
  /** Timestamp for lines that precede the first timestamped line. @default the time in the file's name */
  readonly fallbackTime?: number | undefined;
  readonly onLine: (line: Line) => void;
}

/** Reads all complete lines from the offset. @returns the offset of the next line */
async function readFrom(path: string, { offset, fallbackTime, onLine }: ReadOptions): Promise<number> {
  const parse = createLineParser(path, fallbackTime ?? timeOfSegment(path) ?? 0);
  const splitter = createLineSplitter((text) => onLine(parse(text)));
  const file = await open(path);
  try {
    const buffer = Buffer.alloc(READ_BYTES);
    for (let position = offset; ;) {
      const { bytesRead } = await file.read(buffer, 0, buffer.length, position);
      if (bytesRead === 0) return position - splitter.bufferedBytes();
      splitter.write(buffer.subarray(0, bytesRead));
      position += bytesRead;
    }
  } finally {
    await file.close();
  }
}

/** Parses JSON and plain-text lines. A line without a timestamp inherits the previous line's. */
function createLineParser(path: string, initialTime: number): (text: string) => Line {
  // On an EC2 instance, the directory is named after the service, so it is the default for the `role` field.
  const folder = basename(dirname(path));
  let previousTime = initialTime;
  return (text) => {
    // Lines that are not JSON come from Cassandra, or are the final output of an exiting process.
    const fields: Line['fields'] = readJsonLine(text) ?? { ...readTextLine(text, undefined) };
    const { time, service, role = service ?? folder } = fields;
    const writtenAt = new Date(fieldText(time)).getTime();
    if (!Number.isNaN(writtenAt)) previousTime = writtenAt;
    return { writtenAt: previousTime, text, fields: { ...fields, role } };
  };
}

/** Collects the newest `linesMax` lines from unordered input. */
function createNewestCollector(linesMax: number) {
  let kept: Line[] = [];
  let total = 0;
  const trim = () => {
    kept = kept.sort(byTime).slice(-linesMax);
  };
  return {
    add: (line: Line) => {
      total += 1;
      kept.push(line);
      if (kept.length > 2 * linesMax) trim();
    },
    all: () => {
      trim();
      return { lines: kept, total };
    },
  };
}
