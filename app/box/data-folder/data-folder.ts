/**
 * Opens and locks the data folder of a box (the single-host deployment). The folder holds the databases and the secrets
 * generated on the first start.
 */

import { statSync } from 'node:fs';
import { access, chmod, constants, mkdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { chownFromRoot, ownerOfFolder } from '../../platform/files/file-owner.ts';
import { secretFilePath } from '../../platform/settings/secrets.ts';
import { LockHeld } from '../../storage/sql/dialect/sqlite.ts';
import { keepLocked } from './file-lock.ts';
import { isPresent, openFolderSecrets, type SecretReferences } from './folder-secrets.ts';
import { OPERATORS_FILE } from './operators-file.ts';
import { completeRestore } from './replacing.ts';
import { adviseOnCopies } from './rescued-copies.ts';

/** Exists if the folder's accounts are in MySQL, and says how to connect. */
export const MYSQL_STORE_FILE = 'mysql/store.json';
/** Data at any of these paths means that the box has run before. */
const DATA_PATHS = ['accounts.sqlite', 'accounts.sqlite-wal', 'ring/data', 'records.sqlite', MYSQL_STORE_FILE];

export interface DataFolder {
  /** The SQLite database of accounts. */
  readonly sqliteFile: string;
  /** The SQLite database of Firefox Sync records. */
  readonly recordsFile: string;
  readonly secretsFolder: string;
  /** The file from which operator commands learn how to connect to the box. */
  readonly operatorsFile: string;
  /** The folder of the local Cassandra node. Unused with SQLite. */
  readonly cassandraFolder: string;
  /** A `file:PATH` reference to each secret. These are not the secrets' values. */
  readonly secrets: SecretReferences;
  /** Lets another process open the folder. */
  unlock(): void;
}

/** The box cannot start on this folder. The cause may be temporary, such as another box's lock. */
export class DataFolderRefused extends Error {
  override readonly name = 'DataFolderRefused';
}

/** The permanent kind of refusal: the operator must fix a folder or its data, so a service manager should not retry. */
export class DataFolderInvalid extends DataFolderRefused {}

export interface OpenedDataFolder extends DataFolder {
  /** Startup messages to log for the operator. */
  readonly notices: readonly string[];
  /**
   * Warnings about rescued copies that an earlier release has left. A server saves a rescued copy of a database if the
   * database's files are deleted or replaced while it runs.
   */
  readonly copyWarnings: readonly string[];
}

/**
 * Locks the folder and creates missing secrets. Existing files are never overwritten.
 * @param startedBy the command that started the box, such as `npm start --`
 * @throws SecretUnavailable if a secret is unusable, or if it is missing and stored data depends on it
 * @throws DataFolderRefused, and file system errors
 */
export async function openDataFolder(folder: string, startedBy?: string): Promise<OpenedDataFolder> {
  const secretsFolder = join(folder, 'secrets');
  await makePrivate(folder);
  const unlock = await lockFolder(folder);
  try {
    // Finish a restore that was interrupted by a crash.
    completeRestore(folder);
    // Refuse to start while the operator has yet to choose between a database and its rescued copy. Check this before
    // creating secrets, because a folder that has only rescued copies would look empty and get a new keyring.
    const { refusal, warnings: copyWarnings } = adviseOnCopies(folder, startedBy);
    if (refusal !== undefined) throw new DataFolderInvalid(refusal);
    await makePrivate(secretsFolder);
    const existingDataPath = DATA_PATHS.map((name) => join(folder, name)).find(containsData);
    const { references: secrets, created } = await openFolderSecrets(secretsFolder, existingDataPath);

    const notices: string[] = [];
    // Missing secrets are normal on the first start, which is the only one that creates the keyring.
    const isFirstStart = created.includes(secretFilePath(secrets.sealingKeyring));
    if (!isFirstStart) notices.push(...created.map((path) => `${path} was missing, and a new one was created`));
    // A later start can also find no data, for example if the databases were deleted.
    if (existingDataPath === undefined) notices.push(`${folder} has no database yet: starting without any accounts`);
    return {
      sqliteFile: join(folder, 'accounts.sqlite'),
      recordsFile: join(folder, 'records.sqlite'),
      secretsFolder,
      operatorsFile: join(folder, OPERATORS_FILE),
      cassandraFolder: join(folder, 'ring'),
      secrets,
      notices,
      copyWarnings,
      unlock,
    };
  } catch (error) {
    unlock();
    throw error;
  }
}

/**
 * Whether the path is a directory or a non-empty file. Existence is not enough: before the first start, a database may
 * be a bind-mounted empty file or a dangling symlink.
 */
function containsData(path: string): boolean {
  const stats = statSync(path, { throwIfNoEntry: false });
  return stats !== undefined && (stats.isDirectory() || stats.size > 0);
}

/**
 * Creates the folder if necessary and sets mode 0700. A volume that is read-only or has another owner keeps its mode.
 * This is safe because each file that the box creates is readable only by its owner.
 * @throws file system errors
 */
export async function makePrivate(folder: string): Promise<void> {
  const isNew = (await mkdir(folder, { recursive: true, mode: 0o700 })) !== undefined;
  if (isNew) chownFromRoot(folder, ownerOfFolder(dirname(folder)));
  const { uid, mode } = await stat(folder);
  const isOwnedByThisUser = uid === process.geteuid?.();
  if (!isOwnedByThisUser) return;
  // Keep the mode of a volume that root shares with a group, because the service's user accesses it through the group.
  const isGroupWritable = (mode & 0o020) !== 0;
  const isWorldWritable = (mode & 0o002) !== 0;
  const isGroupVolume = uid === 0 && isGroupWritable && !isWorldWritable;
  if (isGroupVolume) return;
  const isAlreadyPrivate = (mode & 0o777) === 0o700;
  if (isAlreadyPrivate) return;
  await chmod(folder, 0o700).catch((error: NodeJS.ErrnoException) => {
    // Ignore read-only mounts and file systems without Unix modes.
    if (!['EROFS', 'EPERM', 'ENOTSUP'].includes(error.code ?? '')) throw error;
  });
}

/** Takes the lock that keeps a second box out of the folder, and returns a function that releases it. */
async function lockFolder(folder: string): Promise<() => void> {
  const lockName = join(folder, 'box');
  // This is the file that `keepLocked` creates and locks.
  const lockFile = `${lockName}.writer`;
  // Check permissions first. SQLite gives the same message for every failure to open a file, and silently opens an
  // unwritable file as read-only.
  await access(folder, constants.R_OK | constants.W_OK | constants.X_OK);
  if (isPresent(lockFile)) await access(lockFile, constants.R_OK | constants.W_OK);
  try {
    return keepLocked(lockName);
  } catch (cause) {
    if (cause instanceof LockHeld)
      throw new DataFolderRefused(`another box is running on the data folder ${folder}; stop that server first`, {
        cause,
      });
    const reason = ((cause as Error).cause as Error | undefined)?.message;
    throw new DataFolderRefused(
      `${lockFile} cannot be locked (${reason}); check that its disk is not full and supports file locks`,
      { cause },
    );
  }
}
