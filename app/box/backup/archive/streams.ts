/** Opens a backup's source or destination: a file, an object in S3, or stdin and stdout for `-`. */

import { fstatSync, fsyncSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Readable } from 'node:stream';
import { describeFileError } from '../../../platform/files/file-errors.ts';
import { isS3Url, openS3Object } from './s3.ts';

export const PIPE = '-';

export interface ArchiveSource {
  /** For messages: an absolute path, a URL, or `standard input`. */
  readonly name: string;
  /** Undefined for a pipe. */
  readonly size: number | undefined;
  readonly stream: Readable;
}

type ReadingCommand = 'restore' | 'backup --verify';

/** The way around EACCES in a container, where not even root may read or chown the files of another user. */
export function containerAdvice(command: ReadingCommand): string {
  return (
    `In a container, chown is denied. Pipe in the host's copy instead, with Compose: docker compose run --rm -T picl-idp ${command} - < FILE\n` +
    'To copy backups into the volume with the right owner, see "After a lost data folder" in docs/self-hosting/backups.md'
  );
}

/** Explains why a backup, or a folder of backups, cannot be opened. */
export function explainUnreadable(error: unknown, path: string, command: ReadingCommand): Error {
  const advice = (error as NodeJS.ErrnoException).code === 'EACCES' ? `\n${containerAdvice(command)}` : '';
  return new Error(`${path} cannot be read: ${describeFileError(error, path)}${advice}`);
}

/** Opens a backup for reading. The caller must destroy the stream. */
export async function openSource(file: string, command: ReadingCommand = 'restore'): Promise<ArchiveSource> {
  if (file === PIPE) {
    if (process.stdin.isTTY) throw new Error('standard input is a terminal: pipe a backup into it, or name a file');
    return { name: 'standard input', size: undefined, stream: process.stdin };
  }
  if (isS3Url(file)) return { name: file, ...(await openS3Object(file)) };
  const name = resolve(file);
  const handle = await open(name).catch((error: unknown) => {
    throw explainUnreadable(error, name, command);
  });
  const stats = await handle.stat();
  if (stats.isDirectory()) {
    await handle.close();
    throw new Error(`${name} is a folder: name the file that backup made`);
  }
  return { name, size: stats.isFile() ? stats.size : undefined, stream: handle.createReadStream() };
}

export function refuseTerminalOutput(): void {
  if (process.stdout.isTTY)
    throw new Error('standard output is a terminal: redirect it to a file or a program, or name a file');
}

/**
 * Writes the archive to stdout. Each write is awaited, so the backup fails if the reading process exits early.
 * @returns the number of bytes written
 */
export async function writeToStandardOutput(archive: AsyncIterable<Buffer>): Promise<number> {
  const { stdout } = process;
  // Ignore the event, because the write callback receives the same error.
  stdout.on('error', () => undefined);
  let bytes = 0;
  for await (const chunk of archive) {
    const cause = await new Promise((done) => stdout.write(chunk, done));
    if (cause) throw new Error('the backup is incomplete, because standard output cannot be written', { cause });
    bytes += chunk.length;
  }
  if (fstatSync(stdout.fd).isFile()) fsyncSync(stdout.fd);
  return bytes;
}
