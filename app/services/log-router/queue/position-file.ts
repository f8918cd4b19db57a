/** Persists a queue reader's position in a checkpoint file. */

import { constants, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

const EXTENSION = '.position';
/** Fixed width, so that each write fully overwrites the previous position. */
const DIGITS = 16;
/** Overwrites without truncating. */
const OVERWRITE_FLAGS = constants.O_WRONLY | constants.O_CREAT;

export interface PositionFile {
  /** Returns undefined if the file is missing or invalid. The reader then starts from the beginning. */
  read(): Promise<number | undefined>;
  /**
   * Overwrites the position in place. This is atomic even on power loss, because it fits in one sector; replacing the
   * file would need an fsync each time. Concurrent calls are coalesced, and the latest position wins.
   */
  write(position: number): Promise<void>;
}

export function positionFile(folder: string, reader: string): PositionFile {
  const path = join(folder, reader + EXTENSION);
  let latest = 0;
  let writing: Promise<void> | undefined;
  const flush = async () => {
    let written: number | undefined;
    while (written !== latest) {
      written = latest;
      await writeFile(path, String(written).padStart(DIGITS, '0'), { flag: OVERWRITE_FLAGS });
    }
  };
  return {
    read: () => readPosition(path),
    write: (position) => {
      latest = position;
      writing ??= flush().finally(() => {
        writing = undefined;
      });
      return writing;
    },
  };
}

/** Returns the highest saved position of any reader, including readers that are no longer used. */
export async function furthestPosition(folder: string): Promise<number> {
  const names = (await readdir(folder)).filter((name) => name.endsWith(EXTENSION));
  const positions = await Promise.all(names.map((name) => readPosition(join(folder, name))));
  return Math.max(0, ...positions.map((position) => position ?? 0));
}

async function readPosition(path: string): Promise<number | undefined> {
  const text = await readFile(path, 'utf8').catch(() => '');
  return /^\d{1,16}$/.test(text) ? Number(text) : undefined;
}
