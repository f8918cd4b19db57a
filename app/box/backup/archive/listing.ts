/** Finds the backups in a folder, which may also hold other servers' backups and unrelated files. */

import { existsSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { describeFileError, ignoreMissing } from '../../../platform/files/file-errors.ts';
import { explain } from '../../../platform/text/explain.ts';
import { readEntry } from './archive.ts';
import { BACKUPS_FILE, type BackupManifest, BackupRefused, MANIFEST_FILE, parseManifest } from './manifest.ts';

/** Hidden entries belong to running backups and file transfers. A download may have removed or added `.gz`. */
const ARCHIVE_NAME = /^[^.].*\.(tar|tgz)(\.gz){0,2}$/i;
/** The endings of other archive formats and of encrypted files. */
const REPACKED_NAME = /\.(7z|age|bz2|enc|gpg|lz4|rar|xz|zip|zst)$/i;
/** The date tells a backup from a release archive, such as `picl-idp-0.10.0.tar.gz`. */
const BACKUP_NAME = /^picl-idp-(\d{4}-\d\d-\d\d)/i;

export interface ListedArchive {
  readonly file: string;
  readonly manifest: BackupManifest;
}

/** A file that may be a backup, but has no readable manifest. */
export interface UnreadableArchive {
  readonly file: string;
  /** From the name, as YYYY-MM-DD, if it has one. A copied file may have lost its modification time. */
  readonly date: string | undefined;
  readonly reason: string;
  /** The system's error code. Undefined if the file was read, and its content is the problem. */
  readonly code: string | undefined;
}

interface Listing {
  readonly archives: readonly ListedArchive[];
  readonly unreadable: readonly UnreadableArchive[];
}

export function isArchiveName(name: string): boolean {
  return ARCHIVE_NAME.test(name);
}

/** Reads only the manifests, so a listed archive may still be damaged. */
export async function listArchives(folder: string): Promise<Listing> {
  const archives: ListedArchive[] = [];
  const unreadable: UnreadableArchive[] = [];
  const names = (await readdir(folder)).sort();
  for (const name of names.filter(isArchiveName)) {
    const file = join(folder, name);
    let manifestText: string | undefined;
    try {
      if (!(await stat(file)).isFile()) continue;
      manifestText = await readEntry(file, MANIFEST_FILE);
      archives.push({ file, manifest: parseManifest(manifestText) });
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      const date = BACKUP_NAME.exec(name)?.[1];
      const isRefused = error instanceof BackupRefused;
      // A file is certainly no backup only if it was read and has no manifest, or if it is a loop of symbolic links.
      const isUnrelated = (isRefused && manifestText === undefined) || code === 'ELOOP';
      if (isUnrelated && date === undefined) continue;
      unreadable.push({ file, date, code, reason: isRefused ? explain(error) : describeFileError(error, file) });
    }
  }
  return { archives, unreadable: [...unreadable, ...findRepacked(folder, names, archives)] };
}

/** Finds the backups that exist only in a form that a restore cannot read, so that none is passed over silently. */
function findRepacked(
  folder: string,
  names: readonly string[],
  archives: readonly ListedArchive[],
): UnreadableArchive[] {
  const stemOf = (name: string) => name.split('.', 1)[0];
  const readableStems = new Set(archives.map(({ file }) => stemOf(basename(file))));
  return names.flatMap((name) => {
    const date = BACKUP_NAME.exec(name)?.[1];
    if (date === undefined || readableStems.has(stemOf(name))) return [];
    const file = join(folder, name);
    const reason = describeRepacking(file);
    return reason === undefined ? [] : [{ file, date, code: undefined, reason }];
  });
}

function describeRepacking(path: string): string | undefined {
  if (REPACKED_NAME.test(path)) return 'it was repacked or encrypted: extract the .tar or .tar.gz file from it';
  if (!existsSync(join(path, MANIFEST_FILE))) return undefined;
  return 'it was unpacked: pack it again with tar -czf FILE.tar.gz -C FOLDER .';
}

/**
 * Whether the backup with this id was made from this folder. If so, the folder's data is at least as new as the backup.
 */
export async function isBackupRecorded(dataFolder: string, id: string): Promise<boolean> {
  // Match a substring rather than a line, because a power failure may have truncated the previous line.
  return (await readFile(join(dataFolder, BACKUPS_FILE), 'utf8').catch(ignoreMissing))?.includes(id) === true;
}
