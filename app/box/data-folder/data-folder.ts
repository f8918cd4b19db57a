/**
 * Opens and locks the data folder of a box (the single-host deployment). The folder holds the databases and the secrets
 * generated on the first start.
 */

import { existsSync, statSync } from 'node:fs';
import { access, chmod, constants, mkdir, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import {
  type SigningSecret,
  signingSecretSchema,
  withNewNodeSecret,
  withNodeSecret,
} from '../../domain/assignments/signing-secret.ts';
import { chownFromRoot, ownerOfFolder } from '../../platform/file-owner.ts';
import { writeSecretFile } from '../../platform/secret-file.ts';
import { readJsonSecret, secretFilePath } from '../../platform/secrets.ts';
import { LockHeld } from '../../storage/sql/dialect/sqlite.ts';
import { keepLocked } from './file-lock.ts';
import { isPresent, openFolderSecrets, type SecretReferences } from './folder-secrets.ts';
import { OPERATORS_FILE, type OperatorsFile } from './operators-file.ts';
import { completeRestore, OLD_NODE_SECRETS_MARKER } from './replacing.ts';
import { adviseOnCopies } from './rescued-copies.ts';

/** Exists if the folder's accounts are in MySQL, and says how to connect. */
export const MYSQL_STORE_FILE = 'mysql/store.json';
/** Data at any of these paths means that the box has run before. */
const DATA_PATHS = ['accounts.sqlite', 'accounts.sqlite-wal', 'ring/data', 'records.sqlite', MYSQL_STORE_FILE];

export interface DataFolder {
  readonly sqliteFile: string;
  /** The database of Firefox Sync records. */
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

/** The box cannot start now, for example because another box has locked the folder. A later attempt may succeed. */
export class DataFolderRefused extends Error {
  override readonly name = 'DataFolderRefused';
}

/** The box cannot start until the operator fixes a folder or its data, so a service manager should not retry. */
export class DataFolderInvalid extends DataFolderRefused {}

export interface OpenedDataFolder extends DataFolder {
  /** Startup messages to log for the operator. */
  readonly notices: readonly string[];
  /** About rescued copies that do not stop the start. */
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
    // This precedes the secrets, because a folder that has only rescued copies would get a new keyring.
    const { refusal, warnings: copyWarnings } = adviseOnCopies(folder, startedBy);
    if (refusal !== undefined) throw new DataFolderInvalid(refusal);
    await makePrivate(secretsFolder);
    const existingDataPath = DATA_PATHS.map((name) => join(folder, name)).find(containsData);
    const { references: secrets, created } = await openFolderSecrets(secretsFolder, existingDataPath);
    // The keyring is created only in a folder without data, where missing secrets are normal and need no notice.
    const isFirstStart = created.includes(secretFilePath(secrets.sealingKeyring));
    const notices = [
      ...(isFirstStart ? [] : created.map((path) => `${path} was missing, and a new one was created`)),
      ...(existingDataPath === undefined ? [`${folder} has no database yet: starting without any accounts`] : []),
    ];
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
  const isGroupWritable = (mode & 0o020) !== 0;
  const isWorldWritable = (mode & 0o002) !== 0;
  // Keep the mode of a volume that root shares with a group, because the service's user accesses it through the group.
  const isGroupVolume = uid === 0 && isGroupWritable && !isWorldWritable;
  if (uid !== process.geteuid?.() || isGroupVolume || (mode & 0o777) === 0o700) return;
  await chmod(folder, 0o700).catch((error: NodeJS.ErrnoException) => {
    // Ignore read-only mounts and file systems without Unix modes.
    if (!['EROFS', 'EPERM', 'ENOTSUP'].includes(error.code ?? '')) throw error;
  });
}

async function lockFolder(folder: string): Promise<() => void> {
  const lockName = join(folder, 'box');
  // This is the file that `lockForWriting` creates and locks.
  const lockFile = `${lockName}.writer`;
  // Check permissions first. SQLite gives the same message for every failure to open a file, and silently opens an
  // unwritable file as read-only.
  await access(folder, constants.R_OK | constants.W_OK | constants.X_OK);
  if (isPresent(lockFile)) await access(lockFile, constants.R_OK | constants.W_OK);
  try {
    return keepLocked(lockName);
  } catch (cause) {
    if (cause instanceof LockHeld)
      throw new DataFolderRefused(`another box is running on the data folder ${folder}`, { cause });
    const reason = ((cause as Error).cause as Error | undefined)?.message;
    throw new DataFolderRefused(
      `${lockFile} cannot be locked (${reason}); check that its disk is not full and supports file locks`,
      { cause },
    );
  }
}

/** Writes the connection details that local operator commands use to reach the running box. */
export async function writeOperatorsFile(
  { operatorsFile, secrets }: DataFolder,
  {
    accountsUrl,
    certificateFile,
    dbwriterPort,
  }: Pick<OperatorsFile, 'accountsUrl' | 'certificateFile'> & { readonly dbwriterPort: number },
): Promise<void> {
  const connectionDetails: OperatorsFile = {
    accountsUrl,
    certificateFile,
    dbwriterUrl: `http://127.0.0.1:${dbwriterPort}`,
    operatorSecret: secrets.operatorToDbwriter,
    signingSecret: secrets.tokenSigning,
  };
  await writeSecretFile(operatorsFile, JSON.stringify(connectionDetails), { replace: true });
}

/**
 * Creates a secret that the box's storage node shares with the token server, unless the node has one.
 * @param isOwn whether the node is the built-in storage service. After a restore, that service gets a new secret for
 * each of its past URLs (`addresses`), because the restored secrets may have been revoked.
 */
export async function ensureStorageNodeSecret(
  { secrets, secretsFolder }: DataFolder,
  node: string | undefined,
  { isOwn = false, addresses = [] }: { readonly isOwn?: boolean; readonly addresses?: readonly string[] } = {},
): Promise<void> {
  if (node === undefined) return;
  const secret = await readJsonSecret(secrets.tokenSigning, signingSecretSchema);
  const now = Date.now();
  const restoreMarkerFile = join(dirname(secretsFolder), OLD_NODE_SECRETS_MARKER);
  // Only `listed` secrets are stored per node. The other kinds are shared by all nodes or derived from one secret.
  const hasPerNodeSecrets = secret.nodeSecrets.kind === 'listed';
  const needsRenewal = isOwn && hasPerNodeSecrets && existsSync(restoreMarkerFile);
  const updatedSecret = needsRenewal
    ? withReplacedNodeSecrets(secret, new Set([...addresses, node]), now)
    : withNodeSecret(secret, { node, now });
  if (updatedSecret !== secret)
    await writeSecretFile(secretFilePath(secrets.tokenSigning), JSON.stringify(updatedSecret), { replace: true });
  if (needsRenewal) await rm(restoreMarkerFile);
}

/** Gives each node a new secret that is valid at once, and deletes the node's older secrets. */
function withReplacedNodeSecrets(secret: SigningSecret, nodes: ReadonlySet<string>, now: number): SigningSecret {
  let updated = secret;
  for (const node of nodes) updated = withNewNodeSecret(updated, { node, now, from: now, others: 'dropped' });
  return updated;
}
