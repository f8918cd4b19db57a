/** The backup manifest, which lists each file with its hash, and the limits on a backup's contents. */

import { createHash } from 'node:crypto';
import { open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { ACCOUNTS_FILE, DATABASES } from '../../data-folder/layout.ts';

/** The folders whose files are copied unchanged. */
export const PLAIN_FOLDERS = ['secrets', 'https'] as const;
/** The file that lists the ids of a data folder's backups, one per line. */
export const BACKUPS_FILE = 'backups';
export const MANIFEST_FILE = 'contents.json';
/** Replaces the accounts database if the accounts are in MySQL. */
export const USER_LIST_FILE = 'mysql-users.json';
/** Enough for five million users. */
const USER_LIST_BYTES_MAX = 268_435_456;
/** The maximum number of files in a backup. A typical backup has about 15. */
export const FILES_MAX = 256;
/** The size limit for a secret, a certificate or the manifest. Services read secrets of up to 64 KiB. */
const SMALL_FILE_BYTES_MAX = 262_144;
/** The size limit of `BACKUPS_FILE`, enough for 500,000 ids. */
const BACKUPS_BYTES_MAX = 16_777_216;
/**
 * The newest format version. Increment it when older releases would misread a backup. Format 2 marks a box with external
 * accounts, whose users a release that reads only format 1 would retire. Other backups keep format 1.
 */
const FORMAT_VERSION = 2;
const LOCAL_ACCOUNTS_FORMAT = 1;
const QUOTED_CHARACTERS_MAX = 100;
const HASH_BUFFER_BYTES = 262_144;

/** The paths that a backup may contain. They have at most 100 characters, the limit of a tar header. */
const pathSchema = z
  .string()
  .regex(/^(accounts\.sqlite|records\.sqlite|mysql-users\.json|backups|(secrets|https)\/\w[\w.-]{0,91})$/);

const manifestSchema = z.object({
  format: z.literal([LOCAL_ACCOUNTS_FORMAT, FORMAT_VERSION]),
  id: z.string().regex(/^[0-9a-f]{32}$/),
  /** The time of the snapshot, in ms since the epoch, up to the largest valid `Date`. */
  madeAt: z.int().nonnegative().max(8.64e15),
  /** SHA-256 in hex, by path. */
  files: z.record(pathSchema, z.string().regex(/^[0-9a-f]{64}$/)),
  // Backups of versions before 0.7.0 lack the following fields.
  serverId: z
    .string()
    .regex(/^[0-9a-f]{8}$/)
    .optional(),
  /** The public URL of the server's last start. */
  serverUrl: z.string().optional(),
  /** Includes invited and allowed users. */
  users: z.int().nonnegative().optional(),
  /** Whether the data folder needed a repair, for example because an account was damaged. */
  isIncomplete: z.boolean().optional(),
  /** The number of the latest account change in the backup. Version 0.10.0 and earlier do not write it. */
  lastChange: z.int().optional(),
});
export type BackupManifest = z.infer<typeof manifestSchema>;

export function isOfLocalAccounts({ format }: BackupManifest): boolean {
  return format === LOCAL_ACCOUNTS_FORMAT;
}

/** The data is damaged or incomplete, is not a backup, or comes from a newer release. */
export class BackupRefused extends Error {
  override readonly name = 'BackupRefused';
}

export const NOT_A_BACKUP = 'it is damaged, truncated, or not a backup';

/** Returns the size limit of a file in a backup, or undefined if the path is not allowed. */
export function sizeLimitFor(file: string): number | undefined {
  if (DATABASES.includes(file)) return Number.POSITIVE_INFINITY;
  if (file === USER_LIST_FILE) return USER_LIST_BYTES_MAX;
  if (file === BACKUPS_FILE) return BACKUPS_BYTES_MAX;
  return file === MANIFEST_FILE || pathSchema.safeParse(file).success ? SMALL_FILE_BYTES_MAX : undefined;
}

/** Makes untrusted text safe for a terminal: truncates it, quotes it and escapes everything except printable ASCII. */
export function quoteUntrusted(text: string): string {
  const escaped = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return `"${text.slice(0, QUOTED_CHARACTERS_MAX).replace(/[^ -~]/g, escaped)}"`;
}

interface ManifestOptions extends Omit<BackupManifest, 'format' | 'files'> {
  readonly names: readonly string[];
  readonly hasLocalAccounts: boolean;
}

/** Hashes the named files and writes the manifest to the same folder. */
export async function writeManifest(
  folder: string,
  { names, hasLocalAccounts, ...fields }: ManifestOptions,
): Promise<void> {
  if (names.length >= FILES_MAX)
    throw new BackupRefused(`it has ${names.length} files, and a backup holds fewer than ${FILES_MAX}`);
  const files: Record<string, string> = {};
  for (const name of names) files[name] = await hashFile(join(folder, name));
  // Validate with the same schema that a restore uses.
  const format = hasLocalAccounts ? LOCAL_ACCOUNTS_FORMAT : FORMAT_VERSION;
  const manifest = manifestSchema.parse({ format, ...fields, files } satisfies BackupManifest);
  await writeFile(join(folder, MANIFEST_FILE), `${JSON.stringify(manifest, null, 2)}\n`, { mode: 0o600 });
}

/** @throws BackupRefused */
export function parseManifest(text: string): BackupManifest {
  try {
    const value: unknown = JSON.parse(text);
    const { success: isNewerFormat, data } = z.object({ format: z.int().gt(FORMAT_VERSION) }).safeParse(value);
    if (isNewerFormat)
      throw new BackupRefused(
        `a newer release created it in format ${data.format}; this release reads formats up to ${FORMAT_VERSION}`,
      );
    return manifestSchema.parse(value);
  } catch (cause) {
    if (cause instanceof BackupRefused) throw cause;
    throw new BackupRefused('its manifest is damaged');
  }
}

/** Checks that an archive had exactly the files of its manifest. @param hashes by path @throws BackupRefused */
export function checkManifest({ files }: BackupManifest, hashes: ReadonlyMap<string, string>): void {
  const missing = Object.keys(files).filter((file) => !hashes.has(file));
  if (missing.length > 0) throw new BackupRefused(`it lacks ${missing.join(', ')}`);
  for (const [file, hash] of hashes)
    if (file !== MANIFEST_FILE && files[file] !== hash) throw new BackupRefused(`${file} in it is damaged`);
  if (!hashes.has(ACCOUNTS_FILE) && !hashes.has(USER_LIST_FILE)) throw new BackupRefused('it has no accounts');
}

/** Reuses one buffer. The chunks of a stream would take up 20 MB before they are collected. */
async function hashFile(path: string): Promise<string> {
  const hash = createHash('sha256');
  const buffer = Buffer.alloc(HASH_BUFFER_BYTES);
  await using file = await open(path);
  for (;;) {
    const { bytesRead } = await file.read(buffer);
    if (bytesRead === 0) return hash.digest('hex');
    hash.update(buffer.subarray(0, bytesRead));
  }
}

/** The error of `restore --keep-accounts`. `backups restore` recognizes it in the output of a box on AWS. */
export const ACCOUNTS_NOT_KEPT =
  'nothing was restored, because the data folder has no intact accounts that are newer than the backup';
