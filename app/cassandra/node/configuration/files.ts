/** Writes configuration files atomically, readable only by the directory's owner and group. */

import { randomBytes } from 'node:crypto';
import { constants } from 'node:fs';
import { open, readFile, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';

const MODE = 0o640;

export interface RenderedFile {
  /** Relative to the configuration directory. */
  readonly name: string;
  readonly text: string;
  /** Whether the file holds secrets: its content is then never printed. */
  readonly secret: boolean;
}

/**
 * Writes each file atomically and durably. The files get the directory's owner, regardless of the calling user.
 * @param folder must exist.
 */
export async function writeConfiguration(
  folder: string,
  files: readonly Pick<RenderedFile, 'name' | 'text'>[],
): Promise<void> {
  const { uid, gid } = await stat(folder);
  for (const { name, text } of files) await writeAtomically(join(folder, name), text, { uid, gid });
  const directoryHandle = await open(folder, 'r');
  await directoryHandle.sync().finally(() => directoryHandle.close());
}

async function writeAtomically(path: string, text: string, { uid, gid }: { uid: number; gid: number }): Promise<void> {
  const temporary = `${path}.${randomBytes(6).toString('hex')}.new`;
  try {
    const file = await open(temporary, 'wx', MODE);
    try {
      // `open` applies the umask, which may remove the group's read permission. `chmod` sets the exact mode.
      await file.chmod(MODE);
      await file.chown(uid, gid);
      await file.writeFile(text);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
}

/**
 * Reads a file without following a symlink. Callers run as root in a directory that Cassandra can write to, so a
 * symlink could expose any file to Cassandra.
 */
export function readConfiguration(folder: string, name: string): Promise<string> {
  return readFile(join(folder, name), { encoding: 'utf8', flag: constants.O_RDONLY | constants.O_NOFOLLOW });
}

/** Reads a text file. @returns undefined if it does not exist. */
export async function readFileIfExists(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
