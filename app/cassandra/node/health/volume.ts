/** Checks that the data volume is mounted and writable, and reads its usage. */

import { open, readdir, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { isMounted } from '../configuration/volume.ts';

/** Written and fsynced at each check, to detect a read-only file system or a hung volume. */
const PROBE_FILE = 'written-by-health';
/** Maximum number of hint files to count. There are several for each node that is down. */
const HINT_FILES_MAX = 10_000;

export interface VolumeState {
  readonly mounted: boolean;
  readonly usedBytes: number;
  /** Space available to non-root users. */
  readonly freeBytes: number;
  readonly usedPercent: number;
}

/**
 * @param options.mayBeFolder allows data on the root disk. Never set on deployed nodes.
 * @throws the file system's error if the test write fails.
 */
export async function readVolumeState(
  folder: string,
  { mayBeFolder }: { readonly mayBeFolder: boolean },
): Promise<VolumeState> {
  const mounted = await isMounted(folder);
  if (mounted || mayBeFolder) await writeProbe(join(folder, PROBE_FILE));
  return { mounted, ...(await readUsage(folder)) };
}

/** Reads the usage of the file system that contains the directory, without writing. */
export async function readUsage(folder: string): Promise<Omit<VolumeState, 'mounted'>> {
  const { blocks, bfree, bavail, bsize } = await statfs(folder);
  const usedBytes = (blocks - bfree) * bsize;
  const freeBytes = bavail * bsize;
  return { usedBytes, freeBytes, usedPercent: Math.ceil((100 * usedBytes) / (usedBytes + freeBytes)) };
}

/** Returns the total size of the hint files, in bytes. */
export async function hintBytes(folder: string): Promise<number> {
  const files = await readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
  let bytes = 0;
  for (const name of files.slice(0, HINT_FILES_MAX)) {
    // Cassandra may have delivered and deleted the file since the listing.
    bytes += (await stat(join(folder, name)).catch(() => undefined))?.size ?? 0;
  }
  return bytes;
}

async function writeProbe(path: string): Promise<void> {
  const file = await open(path, 'w');
  try {
    await file.writeFile('.');
    await file.sync();
  } finally {
    await file.close();
  }
}
