/**
 * Writes files atomically and durably: a temporary file in the same folder is flushed and renamed, and then the folder
 * is flushed. A failed write removes its temporary file.
 */

import { randomBytes } from 'node:crypto';
import { closeSync, fsyncSync, openSync, renameSync, rmSync } from 'node:fs';
import { type FileHandle, link, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';

/** Backups skip files with this suffix. */
const TEMPORARY_SUFFIX = '.new';

interface AtomicWriteOptions {
  /** The mode with which the file is created. The umask applies. @default 0o666 */
  readonly mode?: number;
  /** Sets the owner or the exact mode of the temporary file while it is still empty. */
  readonly setAccess?: (file: FileHandle) => Promise<void>;
  /** If false, an existing file is left unchanged and the call fails with EEXIST. @default true */
  readonly replace?: boolean;
  /**
   * Set this if writes to the path never overlap. The temporary file then has a fixed name, so each write removes what
   * a killed process left. Otherwise its name is random, and such a leftover stays.
   * @default false
   */
  readonly isOnlyWriter?: boolean;
}

/** Writes a file in a folder that exists. A symlink at `path` is replaced, not followed. */
export async function writeFileAtomically(
  path: string,
  content: string | Uint8Array,
  options: AtomicWriteOptions = {},
): Promise<void> {
  const { mode = 0o666, setAccess, replace = true, isOnlyWriter = false } = options;
  const randomPart = isOnlyWriter ? '' : `.${randomBytes(6).toString('hex')}`;
  const temporary = `${path}${randomPart}${TEMPORARY_SUFFIX}`;
  if (isOnlyWriter) await rm(temporary, { force: true });
  // Exclusive creation never follows a symlink that another user has put there.
  const file = await open(temporary, 'wx', mode);
  try {
    try {
      await setAccess?.(file);
      await file.writeFile(content);
      await file.sync();
    } finally {
      await file.close();
    }
    // Unlike `rename`, `link` fails if the path exists.
    if (replace) await rename(temporary, path);
    else await link(temporary, path);
  } finally {
    await rm(temporary, { force: true });
  }
  await flushToDisk(dirname(path));
}

/**
 * Replaces a file synchronously. Writes to the path must not overlap, because the temporary file has a fixed name.
 * @param create creates the temporary file, with its content, mode and owner.
 * @param suffix is appended to `path` to name the temporary file.
 */
export function replaceFileSync(path: string, create: (temporary: string) => void, suffix = TEMPORARY_SUFFIX): void {
  const temporary = `${path}${suffix}`;
  rmSync(temporary, { force: true });
  try {
    create(temporary);
    flushToDiskSync(temporary);
    renameSync(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
  flushToDiskSync(dirname(path));
}

/** Makes the content of a file, or the new and renamed entries of a folder, survive a crash of the host. */
export async function flushToDisk(path: string): Promise<void> {
  const handle = await open(path, 'r');
  await handle
    .sync()
    .catch(ignoreUnsupportedFlush)
    .finally(() => handle.close());
}

/** The synchronous version of {@link flushToDisk}. */
export function flushToDiskSync(path: string): void {
  const descriptor = openSync(path, 'r');
  try {
    fsyncSync(descriptor);
  } catch (error) {
    ignoreUnsupportedFlush(error);
  } finally {
    closeSync(descriptor);
  }
}

/** Some SMB and FUSE clients cannot flush a folder. A failed write has another code, such as EIO. */
function ignoreUnsupportedFlush(error: unknown): void {
  const { code } = error as NodeJS.ErrnoException;
  if (code !== 'EINVAL' && code !== 'ENOTSUP') throw error;
}
