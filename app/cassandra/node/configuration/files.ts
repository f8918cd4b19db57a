/** Writes configuration files atomically, readable only by the directory's owner and group. */

import { constants } from 'node:fs';
import { type FileHandle, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFileAtomically } from '../../../platform/files/atomic-file.ts';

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
  const setAccess = async (file: FileHandle) => {
    // The umask may have removed the group's read permission. `chmod` sets the exact mode.
    await file.chmod(MODE);
    await file.chown(uid, gid);
  };
  for (const { name, text } of files) await writeFileAtomically(join(folder, name), text, { mode: MODE, setAccess });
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
