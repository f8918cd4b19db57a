/** Takes a consistent copy of the data folder for `picl-idp backup`, while the services keep running. */

import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { backup, DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { describeFileError } from '../../../platform/files/file-errors.ts';
import { isCorruptionError } from '../../../storage/sqlite/errors.ts';
import { ADMIN_TOKEN_FILE } from '../../admin/token-file.ts';
import { isPresent } from '../../data-folder/folder-secrets.ts';
import { ACCOUNTS_FILE, RECORDS_FILE } from '../../data-folder/layout.ts';
import { OPERATORS_FILE } from '../../data-folder/operators-file.ts';
import { OLD_NODE_SECRETS_MARKER } from '../../data-folder/replacing.ts';
import { STALE_DATES_MARKER } from '../../data-folder/stale-dates.ts';
import { SIGN_UP_FILE } from '../../external-accounts/access-files.ts';
import { ACCOUNTS_KEYS_FILE } from '../../external-accounts/external-accounts-files.ts';
import { LOCAL_STORAGE_FILE } from '../../node-secrets/local-storage.ts';
import { BACKUPS_FILE, BackupRefused, PLAIN_FOLDERS, sizeLimitFor, USER_LIST_FILE } from '../archive/manifest.ts';
import { RESTORE_ID_FILE } from '../changes/restore-id.ts';
import { usesMysql, writeUserList } from '../contents/mysql.ts';
import { BACKUP_HISTORY_FILE } from '../schedule/history.ts';
import { createSecretFilter } from './live-secrets.ts';

const BUSY_TIMEOUT_MS = 5000;
/** Pages copied between progress updates (16 MiB). */
const PAGES_PER_STEP = 4096;

/** Entries of a data folder that are either backed up or not needed for a restore. */
const KNOWN_NAMES = [
  ...PLAIN_FOLDERS,
  BACKUPS_FILE,
  BACKUP_HISTORY_FILE,
  OPERATORS_FILE,
  ACCOUNTS_KEYS_FILE,
  ADMIN_TOKEN_FILE,
  LOCAL_STORAGE_FILE,
  SIGN_UP_FILE,
  OLD_NODE_SECRETS_MARKER,
  RESTORE_ID_FILE,
  STALE_DATES_MARKER,
  'logs',
  'ring',
  'mysql',
  'lost+found',
];
const KNOWN_PATTERN = /^((accounts|records)\.sqlite|before-restore-|restore\.|\.)|\.(writer(-journal)?|new|probe)$/;

export interface CopiedFiles {
  /** Paths relative to the target folder. */
  readonly names: readonly string[];
  /** Skipped files: unknown entries, and files in `secrets` and `https` with an unsupported name, size or type. */
  readonly leftOut: readonly string[];
  /** The secrets that the folder has, but that a backup must not hold. */
  readonly withheld: readonly string[];
  /** The reason and the fix, for each path in `secrets` and `https` that could not be read. */
  readonly unreadable: ReadonlyMap<string, string>;
}

/**
 * Copies a snapshot of both databases, then the secrets. Follows symlinks.
 *
 * The records snapshot is taken just before the accounts snapshot, so every record belongs to a known user. Secrets are
 * copied last, so they include the encryption key of every copied row.
 * @param onProgress called with each additional fraction of the databases that was copied. The fractions sum to 1.
 */
export async function copyData(
  folder: string,
  target: string,
  onProgress: (fraction: number) => void,
): Promise<CopiedFiles> {
  const isOnMysql = usesMysql(folder);
  const names = [RECORDS_FILE, ...(isOnMysql ? [] : [ACCOUNTS_FILE])].filter((name) => existsSync(join(folder, name)));
  const snapshots: { readonly name: string; readonly database: DatabaseSync }[] = [];
  try {
    for (const name of names) snapshots.push({ name, database: openSnapshot(folder, name) });
    const pageCount = ({ database }: { database: DatabaseSync }) =>
      Number(database.prepare('PRAGMA page_count').get()?.['page_count']);
    const pagesInAllDatabases = snapshots.reduce((sum, snapshot) => sum + pageCount(snapshot), 0);
    for (const { name, database } of snapshots) {
      let copiedPages = 0;
      // The copy is private, and SQLite's locks fail on many SMB and NFS mounts.
      await backup(database, `${pathToFileURL(join(target, name)).href}?nolock=1`, {
        rate: PAGES_PER_STEP,
        progress: ({ totalPages, remainingPages }) => {
          onProgress((totalPages - remainingPages - copiedPages) / pagesInAllDatabases);
          copiedPages = totalPages - remainingPages;
        },
      });
      onProgress((pageCount({ database }) - copiedPages) / pagesInAllDatabases);
    }
  } finally {
    for (const { database } of snapshots) database.close();
  }
  const unknown = (await readdir(folder)).filter((name) => !KNOWN_NAMES.includes(name) && !KNOWN_PATTERN.test(name));
  const plain = await copyPlainFolders(folder, target);
  if (isOnMysql) await writeUserList(folder, target);
  return {
    names: [...names, ...plain.names, ...(isOnMysql ? [USER_LIST_FILE] : [])],
    leftOut: [...unknown, ...plain.leftOut],
    withheld: plain.withheld,
    unreadable: plain.unreadable,
  };
}

/** Opens the database in a read transaction, which does not see later writes. */
function openSnapshot(folder: string, name: string): DatabaseSync {
  let database: DatabaseSync | undefined;
  try {
    database = new DatabaseSync(join(folder, name), { readOnly: true, timeout: BUSY_TIMEOUT_MS });
    // The snapshot starts at the first read, not at BEGIN.
    database.exec('BEGIN; SELECT count(*) FROM sqlite_schema');
    return database;
  } catch (cause) {
    database?.close();
    if (isCorruptionError(cause)) throw new BackupRefused(`${name} is damaged`, { cause });
    throw new Error(`${join(folder, name)} cannot be opened: a backup needs write access to its folder`, { cause });
  }
}

async function copyPlainFolders(folder: string, target: string): Promise<CopiedFiles> {
  const names: string[] = [];
  const leftOut: string[] = [];
  const withheld: string[] = [];
  const unreadable = new Map<string, string>();
  const filterSecret = await createSecretFilter(folder, target);
  const tryRead = <Value>(name: string, read: (path: string) => Promise<Value>) =>
    read(join(folder, name)).catch((error: unknown) => {
      unreadable.set(name, `${name} cannot be read: ${describeFileError(error, join(folder, name))}`);
      return undefined;
    });
  for (const subfolder of PLAIN_FOLDERS.filter((name) => isPresent(join(folder, name)))) {
    await mkdir(join(target, subfolder), { mode: 0o700 });
    const entries = (await tryRead(subfolder, (path) => readdir(path))) ?? [];
    // Skip partially written secrets (`.new`) and the `..data` folder that holds Kubernetes' symlink targets.
    for (const entry of entries.sort().filter((name) => !name.endsWith('.new') && !name.startsWith('..'))) {
      const name = `${subfolder}/${entry}`;
      const content = await tryRead(name, (path) => readIfAllowed(path, sizeLimitFor(name)));
      const copy = content && filterSecret(name, content);
      if (copy !== undefined) {
        await writeFile(join(target, name), copy, { mode: 0o600 });
        names.push(name);
      } else if (content !== undefined) withheld.push(name);
      else leftOut.push(name);
    }
  }
  return { names, leftOut: leftOut.filter((name) => !unreadable.has(name)), withheld, unreadable };
}

/** @param bytesMax undefined if a backup may not have a file of this name */
async function readIfAllowed(path: string, bytesMax: number | undefined): Promise<Buffer | undefined> {
  if (bytesMax === undefined) return undefined;
  const stats = await stat(path);
  return stats.isFile() && stats.size <= bytesMax ? readFile(path) : undefined;
}
