/**
 * Chooses which secrets a restore keeps from the data folder and which it takes from the backup.
 * The backup is unpacked in a staging folder, whose files later replace those in the data folder. To keep the data
 * folder's version of a file, this module removes ("unstages") the staged version.
 */

import { existsSync } from 'node:fs';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type * as z from 'zod';
import { BackupRefused } from '../../box/archive/manifest.ts';
import { RECORDS_FILE } from '../../box/data-folder/layout.ts';
import { isReadOnly } from '../../box/data-folder/ownership.ts';
import { OLD_NODE_SECRETS_MARKER, unstage } from '../../box/data-folder/replacing.ts';
import { ALLOWED_USERS_FILE } from '../../box/external-accounts/external-accounts-files.ts';
import { USER_NOTES_FILE } from '../../box/users/notes.ts';
import { createSigningSecret, signingSecretSchema } from '../../domain/assignments/signing-secret.ts';
import { ignoreMissing } from '../../platform/file-errors.ts';
import { tryParseJson } from '../../platform/json-depth.ts';
import { decodeText } from '../../platform/user-json.ts';
import { createKeySet } from '../../services/keysigner/key-set.ts';

/** The file with the keys that encrypt the accounts in the database. */
export const KEYRING = 'secrets/sealing-keyring.json';
/** The file with the secrets that the token server shares with storage nodes. */
export const NODE_SECRETS_FILE = 'secrets/token-signing.json';
/**
 * The files with the private keys that sign certificates and access tokens. A restore never takes them from the backup.
 * A data folder that keeps its accounts also keeps its well-formed keys, so that its users' tokens stay valid.
 * Otherwise, new keys are generated, which revokes everything that the old ones signed.
 */
export const SIGNING_KEYS = ['secrets/key-set.json', 'secrets/token-key-set.json'];

/** The contents of NODE_SECRETS_FILE. */
type NodeSecretsFile = z.infer<typeof signingSecretSchema>;

interface SecretsOptions {
  /** The unpacked backup. */
  readonly staging: string;
  /** The data folder. */
  readonly folder: string;
  /** Whether the data folder's own secrets are at least as new as the backup's. */
  readonly isFolderNewer: boolean;
  /** Whether the data folder keeps its accounts. */
  readonly keepsAccounts: boolean;
  /** Whether the data folder keeps its KEYRING. */
  readonly keepsKeyring: boolean;
  /** Whether the backup is of a server with its own accounts, rather than an external accounts service. */
  readonly hasLocalAccounts: boolean;
}

export interface StagedSecrets {
  /** Secrets that were missing from a folder whose accounts are kept, and are restored from the backup. */
  readonly lostSecrets: readonly string[];
  /** The URLs of the storage nodes whose secrets come from the backup. Empty if there is only the built-in node. */
  readonly oldNodeSecrets: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * Leaves in the staging folder exactly the secrets and certificates that must be written to the data folder.
 * The caller must already have staged or unstaged ALLOWED_USERS_FILE and USER_NOTES_FILE, which have their own rules.
 */
export async function stageSecrets(options: SecretsOptions): Promise<StagedSecrets> {
  const { staging, keepsAccounts, keepsKeyring } = options;
  // New keys overwrite the backup's. `unstageKeptFiles` removes them again if the data folder keeps its own.
  for (const name of SIGNING_KEYS) await writeJson(join(staging, name), await createKeySet(Date.now()));
  if (keepsKeyring) unstage(staging, KEYRING);
  const nodeSecrets = await stageNodeSecrets(options);
  const readOnlyFiles = await unstageKeptFiles(options);

  // A folder that keeps its accounts also keeps its usable secrets, so it must have lost those that are still staged.
  const stillStaged = (await listStaged(staging, 'secrets')).filter((name) => !SIGNING_KEYS.includes(name));
  if ((await listStaged(staging, 'https')).length > 0) stillStaged.push('https');
  return {
    lostSecrets: keepsAccounts ? stillStaged : [],
    oldNodeSecrets: nodeSecrets.oldNodeSecrets,
    warnings: [...nodeSecrets.warnings, ...readOnlyFiles.map(readOnlyWarning)],
  };
}

/** Chooses the NODE_SECRETS_FILE that the data folder will have: its own, the backup's, or a new one. */
async function stageNodeSecrets(options: SecretsOptions): Promise<Omit<StagedSecrets, 'lostSecrets'>> {
  const { staging, folder, isFolderNewer } = options;
  const inFolder = await readSecretFile(join(folder, NODE_SECRETS_FILE), signingSecretSchema);
  const inBackup = await readSecretFile(join(staging, NODE_SECRETS_FILE), signingSecretSchema);
  if (inBackup === undefined) return { oldNodeSecrets: [], warnings: await keepOrCreateNodeSecrets(inFolder, options) };

  const canKeepFolderFile = inFolder !== undefined && canStandInForBackup(inFolder, inBackup, options);
  // A newer file stays, so that a restore does not undo rotations made after the backup.
  if (canKeepFolderFile && isFolderNewer) {
    unstage(staging, NODE_SECRETS_FILE);
    return { oldNodeSecrets: [], warnings: [] };
  }
  // A file that may be older than the backup's stays only if it cannot be replaced.
  if (canKeepFolderFile && isReadOnly(folder, NODE_SECRETS_FILE)) {
    unstage(staging, NODE_SECRETS_FILE);
    return { oldNodeSecrets: [], warnings: [readOnlyWarning(NODE_SECRETS_FILE)] };
  }
  // The backup's file is installed. Its secrets may have leaked since the backup, so this marker makes the next server
  // start rotate the secret of the built-in storage node. The operator rotates those of the other nodes.
  await writeFile(join(staging, OLD_NODE_SECRETS_MARKER), '', { mode: 0o600 });
  return { oldNodeSecrets: listNodesToRotate(staging, inBackup), warnings: [] };
}

/** Whether the data folder's NODE_SECRETS_FILE can be used instead of the backup's. */
function canStandInForBackup(inFolder: NodeSecretsFile, inBackup: NodeSecretsFile, options: SecretsOptions): boolean {
  // Rotations never change `metricsKey`. If it differs, the folder's file was regenerated after a loss or belongs to
  // another deployment.
  if (inFolder.metricsKey !== inBackup.metricsKey) return false;
  // If the backup's users are installed, the file must name their accounts service.
  return options.keepsAccounts || inFolder.accountsHost === inBackup.accountsHost;
}

/**
 * Handles a backup without a usable NODE_SECRETS_FILE: keeps the data folder's file if it suits the users, and
 * otherwise stages a new one.
 * @returns warnings for the operator
 */
async function keepOrCreateNodeSecrets(
  inFolder: NodeSecretsFile | undefined,
  { staging, folder, keepsAccounts, hasLocalAccounts }: SecretsOptions,
): Promise<readonly string[]> {
  // Only a file for an external accounts service has an `accountsHost`.
  const isForLocalAccounts = inFolder?.accountsHost === undefined;
  const suitsUsers = keepsAccounts || isForLocalAccounts === hasLocalAccounts;
  if (inFolder !== undefined && suitsUsers) {
    unstage(staging, NODE_SECRETS_FILE);
    return [];
  }
  // A new file has no `accountsHost`, so it suits only local accounts.
  if (!hasLocalAccounts)
    throw new BackupRefused(
      `it has no usable ${NODE_SECRETS_FILE}, which names its accounts service: create one in ${folder} as docs/reference/data-files.md says`,
    );
  await writeJson(join(staging, NODE_SECRETS_FILE), createSigningSecret());
  return [`The backup has no usable ${NODE_SECRETS_FILE}: other storage nodes need new secrets.`];
}

/** Returns the URLs of all storage nodes, or none if there is only the built-in one, which needs no operator. */
function listNodesToRotate(staging: string, { nodeSecrets }: NodeSecretsFile): readonly string[] {
  const nodeUrls = nodeSecrets.kind === 'listed' ? Object.keys(nodeSecrets.nodes) : [];
  // A records database means that one of the nodes is the built-in one.
  const builtInNodeCount = existsSync(join(staging, RECORDS_FILE)) ? 1 : 0;
  const hasExternalNodes = nodeUrls.length > builtInNodeCount;
  return hasExternalNodes ? nodeUrls : [];
}

/**
 * Unstages each remaining file whose current version stays in the data folder. This covers the SIGNING_KEYS, the other
 * secrets that have no rule of their own, and the HTTPS files.
 * @returns the files that stay only because they are read-only
 */
async function unstageKeptFiles(options: SecretsOptions): Promise<readonly string[]> {
  const { staging, folder } = options;
  const alreadyChosen = [KEYRING, NODE_SECRETS_FILE, ALLOWED_USERS_FILE, USER_NOTES_FILE];
  const secrets = (await listStaged(staging, 'secrets')).filter((name) => !alreadyChosen.includes(name));
  const httpsFiles = await listStaged(staging, 'https');
  const folderHasAllHttpsFiles = httpsFiles.every((name) => existsSync(join(folder, name)));
  const readOnlyFiles: string[] = [];
  for (const name of [...secrets, ...httpsFiles]) {
    const reason = await findReasonToKeep(name, folderHasAllHttpsFiles, options);
    if (reason !== undefined) unstage(staging, name);
    if (reason === 'read-only') readOnlyFiles.push(name);
  }
  return readOnlyFiles;
}

/** Returns why the data folder keeps its version of a file, or undefined if the staged version replaces it. */
async function findReasonToKeep(
  name: string,
  folderHasAllHttpsFiles: boolean,
  { staging, folder, keepsAccounts }: SecretsOptions,
): Promise<'kept-with-accounts' | 'identical' | 'read-only' | undefined> {
  const currentText = await readText(join(folder, name));
  const isWellFormed = isWellFormedFile(name, currentText);
  // The HTTPS files are usable only as a set, because a certificate must match its key.
  const isUsable = name.startsWith('https/') ? folderHasAllHttpsFiles : isWellFormed;
  if (keepsAccounts && isUsable) return 'kept-with-accounts';
  // An identical file needs no replacement, and so no warning if it is read-only.
  if (currentText === (await readText(join(staging, name)))) return 'identical';
  // A read-only file, such as a mounted secret, cannot be replaced.
  if (isWellFormed && isReadOnly(folder, name)) return 'read-only';
  return undefined;
}

function isWellFormedFile(name: string, text: string): boolean {
  if (text === '') return false;
  return !name.endsWith('.json') || tryParseJson(text) !== undefined;
}

function readOnlyWarning(name: string): string {
  return `${name} is read-only, and was not replaced: tokens and certificates that were signed with it stay valid until they expire or you replace the file.`;
}

/** Returns the files in a subfolder, as paths relative to the staging folder. */
async function listStaged(staging: string, subfolder: string): Promise<readonly string[]> {
  const names = (await readdir(join(staging, subfolder)).catch(ignoreMissing)) ?? [];
  return names.sort().map((name) => `${subfolder}/${name}`);
}

/**
 * Reads a secret file without checking its permissions.
 * @returns undefined if the file is missing or corrupt
 * @throws on any other error, so that an unreadable file is not treated as lost
 */
export async function readSecretFile<Value>(file: string, schema: z.ZodType<Value>): Promise<Value | undefined> {
  return schema.safeParse(tryParseJson(await readText(file))).data;
}

/** Returns the empty string for a missing file. */
async function readText(file: string): Promise<string> {
  return decodeText((await readFile(file).catch(ignoreMissing)) ?? Buffer.of());
}

function writeJson(file: string, value: unknown): Promise<void> {
  return writeFile(file, JSON.stringify(value), { mode: 0o600 });
}
