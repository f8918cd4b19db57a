/** Takes a consistent copy of the data folder for `picl-idp backup`, while the services keep running. */

import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { backup, DatabaseSync } from 'node:sqlite';
import { SIGN_UP_FILE } from '../../box/access-files.ts';
import { ACCOUNTS_KEYS_FILE } from '../../box/external-accounts-files.ts';
import { OPERATORS_FILE } from '../../box/operators-file.ts';
import { ACCOUNTS_FILE, RECORDS_FILE, refuseBrokenLink } from '../../box/restore/layout.ts';
import { OLD_NODE_SECRETS } from '../../box/restore/replacing.ts';
import { isCorruptionError } from '../../storage/sqlite-errors.ts';
import { BACKUPS_FILE, BackupRefused, PLAIN_FOLDERS, sizeLimitFor, USER_LIST_FILE } from './manifest.ts';
import { usesMysql, writeUserList } from './mysql.ts';

const BUSY_TIMEOUT_MS = 5000;
/** Pages copied between progress updates (16 MiB). */
const PAGES_PER_STEP = 4096;

/** Entries of a data folder that are either backed up or not needed for a restore. */
const KNOWN_NAMES = [
  ...PLAIN_FOLDERS,
  BACKUPS_FILE,
  OPERATORS_FILE,
  ACCOUNTS_KEYS_FILE,
  SIGN_UP_FILE,
  OLD_NODE_SECRETS,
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
      await backup(database, join(target, name), {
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
  const leftOut = (await readdir(folder)).filter((name) => !KNOWN_NAMES.includes(name) && !KNOWN_PATTERN.test(name));
  for (const name of PLAIN_FOLDERS.filter((subfolder) => existsSync(join(folder, subfolder)))) {
    const copied = await copyFiles(name, { folder, target });
    names.push(...copied.names);
    leftOut.push(...copied.leftOut);
  }
  if (!isOnMysql) return { names, leftOut };
  await writeUserList(folder, target);
  return { names: [...names, USER_LIST_FILE], leftOut };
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

async function copyFiles(
  name: string,
  { folder, target }: { readonly folder: string; readonly target: string },
): Promise<CopiedFiles> {
  await mkdir(join(target, name), { mode: 0o700 });
  const names: string[] = [];
  const leftOut: string[] = [];
  for (const entry of (await readdir(join(folder, name))).sort()) {
    // Skip partially written secrets (`.new`) and the `..data` folder that holds Kubernetes' symlink targets.
    if (entry.endsWith('.new') || entry.startsWith('..')) continue;
    const path = `${name}/${entry}`;
    if (await isAllowedInBackup(folder, path)) {
      await writeFile(join(target, path), await readFile(join(folder, path)), { mode: 0o600 });
      names.push(path);
    } else leftOut.push(path);
  }
  return { names, leftOut };
}

async function isAllowedInBackup(folder: string, path: string): Promise<boolean> {
  const bytesMax = sizeLimitFor(path);
  if (bytesMax === undefined) return false;
  refuseBrokenLink(join(folder, path));
  const stats = await stat(join(folder, path));
  return stats.isFile() && stats.size <= bytesMax;
}
