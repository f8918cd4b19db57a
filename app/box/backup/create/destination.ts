/** Writes a backup's archive to its destination: a file, an object in S3, or stdout. */

import { existsSync } from 'node:fs';
import { rename, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { flushToDiskSync } from '../../../platform/files/atomic-file.ts';
import { isLink } from '../../data-folder/layout.ts';
import { isS3Url, type UploadOptions, uploadToS3 } from '../archive/s3.ts';
import { PIPE, writeToStandardOutput } from '../archive/streams.ts';

export interface Destination {
  readonly kind: 'file' | 's3' | 'stdout';
  /** An absolute path, an S3 URL, or `-`. */
  readonly location: string;
  /** What messages call the destination. */
  readonly name: string;
  /**
   * The backup's temporary work folder is created next to this path. For a file, this is the file itself, so that the
   * finished archive can be renamed within one file system.
   */
  readonly workFolderSibling: string;
}

interface WriteOptions {
  readonly workFolder: string;
  readonly s3: UploadOptions | undefined;
}

/** @param argument a path, an S3 URL, or `-` for stdout */
export function parseDestination(argument: string): Destination {
  const inTmpdir = join(tmpdir(), 'picl-idp-backup');
  if (argument === PIPE)
    return { kind: 'stdout', location: PIPE, name: 'standard output', workFolderSibling: inTmpdir };
  if (isS3Url(argument)) return { kind: 's3', location: argument, name: argument, workFolderSibling: inTmpdir };
  const file = resolve(argument);
  return { kind: 'file', location: file, name: file, workFolderSibling: file };
}

/** @throws Error if the file exists already, or its folder does not */
export function checkNewFile(file: string): void {
  if (existsSync(file) || isLink(file)) throw new Error(`${file} exists and will not be overwritten`);
  if (!existsSync(dirname(file))) throw new Error(`the destination folder ${dirname(file)} does not exist`);
}

/** @returns the archive's size in bytes */
export function writeArchive(
  archive: AsyncIterable<Buffer>,
  { kind, location }: Destination,
  { workFolder, s3 }: WriteOptions,
): Promise<number> {
  if (kind === 'stdout') return writeToStandardOutput(archive);
  if (kind === 's3') return uploadToS3(location, archive, s3);
  return writeToFile(archive, location, workFolder);
}

/** Writes the archive in the work folder, and renames it to `file` once it is complete and durable. */
async function writeToFile(archive: AsyncIterable<Buffer>, file: string, workFolder: string): Promise<number> {
  const partialFile = join(workFolder, 'archive');
  await writeFile(partialFile, archive, { flag: 'wx', mode: 0o600 });
  flushToDiskSync(partialFile);
  // `rename` would overwrite a file that has appeared during the backup.
  checkNewFile(file);
  await rename(partialFile, file);
  flushToDiskSync(dirname(file));
  return (await stat(file)).size;
}
