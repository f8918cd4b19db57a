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
/** The file with the secrets that the token server shares with Sync storage nodes. */
export const SIGNING_SECRET = 'secrets/token-signing.json';
/**
 * The files with the private keys that sign certificates and access tokens. They are regenerated rather than restored,
 * which revokes everything that they signed.
 */
export const SIGNING_KEYS = ['secrets/key-set.json', 'secrets/token-key-set.json'];

type SigningSecret = z.infer<typeof signingSecretSchema>;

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
  /** Storage nodes whose secrets come from the backup. Empty if there is only the built-in storage service. */
  readonly oldNodeSecrets: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * Leaves in the staging folder exactly the secrets and certificates that must be written to the data folder.
 * The caller must already have staged or unstaged ALLOWED_USERS_FILE and USER_NOTES_FILE, which have their own rules.
 */
export async function stageSecrets(options: SecretsOptions): Promise<StagedSecrets> {
  const { staging, keepsAccounts, keepsKeyring } = options;
  for (const name of SIGNING_KEYS) await writeJson(join(staging, name), await createKeySet(Date.now()));
  if (keepsKeyring) unstage(staging, KEYRING);
  const signing = await stageSigningSecret(options);
  const readOnlyFiles = await unstageKeptFiles(options);

  // A folder that keeps its accounts also keeps its usable secrets, so it must have lost those that are still staged.
  const stillStaged = (await listStaged(staging, 'secrets')).filter((name) => !SIGNING_KEYS.includes(name));
  if ((await listStaged(staging, 'https')).length > 0) stillStaged.push('https');
  return {
    lostSecrets: keepsAccounts ? stillStaged : [],
    oldNodeSecrets: signing.oldNodeSecrets,
    warnings: [...signing.warnings, ...readOnlyFiles.map(readOnlyWarning)],
  };
}

/** Chooses the SIGNING_SECRET that the data folder will have: its own, the backup's, or a new one. */
async function stageSigningSecret(options: SecretsOptions): Promise<Omit<StagedSecrets, 'lostSecrets'>> {
  const { staging, folder, isFolderNewer, hasLocalAccounts } = options;
  const folderSecret = await readSecretFile(join(folder, SIGNING_SECRET), signingSecretSchema);
  const backupSecret = await readSecretFile(join(staging, SIGNING_SECRET), signingSecretSchema);

  if (folderSecret !== undefined && canKeepSecret(folderSecret, backupSecret, options)) {
    // Prefer the folder's secret, so that a restore does not undo rotations made after the backup.
    if (isFolderNewer || backupSecret === undefined) {
      unstage(staging, SIGNING_SECRET);
      return { oldNodeSecrets: [], warnings: [] };
    }
    // The folder's secret may be older than the backup's, so it stays only if it cannot be replaced.
    if (isReadOnly(folder, SIGNING_SECRET)) {
      unstage(staging, SIGNING_SECRET);
      return { oldNodeSecrets: [], warnings: [readOnlyWarning(SIGNING_SECRET)] };
    }
  }

  // Otherwise, the backup's secret stays staged.
  if (backupSecret !== undefined)
    return { oldNodeSecrets: await markOldNodeSecrets(staging, backupSecret), warnings: [] };

  // Neither secret is usable. A new one would not name an external accounts service, so it suits only local accounts.
  if (!hasLocalAccounts)
    throw new BackupRefused(
      `it has no usable ${SIGNING_SECRET}, which names its accounts service: create one in ${folder} as docs/reference/data-files.md says`,
    );
  await writeJson(join(staging, SIGNING_SECRET), createSigningSecret());
  const warning = `The backup has no usable ${SIGNING_SECRET}: other storage nodes need new secrets.`;
  return { oldNodeSecrets: [], warnings: [warning] };
}

/** Whether the data folder's SIGNING_SECRET suits the users that the folder will have after the restore. */
function canKeepSecret(
  folderSecret: SigningSecret,
  backupSecret: SigningSecret | undefined,
  { keepsAccounts, hasLocalAccounts }: SecretsOptions,
): boolean {
  // Rotations never change the `metricsKey` field, so two versions of the same secret have the same value. If the
  // values differ, the folder's secret was regenerated after a loss or belongs to another deployment.
  if (backupSecret !== undefined && backupSecret.metricsKey !== folderSecret.metricsKey) return false;
  if (keepsAccounts) return true;
  // The backup's users will be installed, so the secret must name their accounts service in `accountsHost`.
  if (backupSecret !== undefined) return backupSecret.accountsHost === folderSecret.accountsHost;
  const isForLocalAccounts = folderSecret.accountsHost === undefined;
  return isForLocalAccounts === hasLocalAccounts;
}

/**
 * Unstages each other secret or HTTPS file whose current version stays in the data folder.
 * @returns the files that stay only because they are read-only
 */
async function unstageKeptFiles({ staging, folder, keepsAccounts }: SecretsOptions): Promise<readonly string[]> {
  const alreadyChosen = [KEYRING, SIGNING_SECRET, ALLOWED_USERS_FILE, USER_NOTES_FILE];
  const secrets = (await listStaged(staging, 'secrets')).filter((name) => !alreadyChosen.includes(name));
  const httpsFiles = await listStaged(staging, 'https');
  const folderHasAllHttpsFiles = httpsFiles.every((name) => existsSync(join(folder, name)));
  const readOnlyFiles: string[] = [];
  for (const name of [...secrets, ...httpsFiles]) {
    const currentText = await readText(join(folder, name));
    const isWellFormed = isWellFormedFile(name, currentText);
    // The HTTPS files are kept only as a set, because a certificate must match its key.
    const canStay = httpsFiles.includes(name) ? folderHasAllHttpsFiles : isWellFormed;
    if (keepsAccounts && canStay) {
      unstage(staging, name);
      continue;
    }
    const stagedText = await readText(join(staging, name));
    if (currentText === stagedText) unstage(staging, name);
    else if (isWellFormed && isReadOnly(folder, name)) {
      unstage(staging, name);
      readOnlyFiles.push(name);
    }
  }
  return readOnlyFiles;
}

function isWellFormedFile(name: string, text: string): boolean {
  if (text === '') return false;
  return !name.endsWith('.json') || tryParseJson(text) !== undefined;
}

function readOnlyWarning(name: string): string {
  return `${name} is read-only, and was not replaced: whatever it signed stays valid until you replace it or that expires.`;
}

/**
 * Writes a marker that the node secrets come from a backup. They may have leaked and been rotated since. The next
 * server start rotates the secret of the built-in storage service, once that service's URL is known.
 * @returns the node URLs, or none if there is only the built-in service
 */
async function markOldNodeSecrets(staging: string, { nodeSecrets }: SigningSecret): Promise<readonly string[]> {
  await writeFile(join(staging, OLD_NODE_SECRETS_MARKER), '', { mode: 0o600 });
  const nodes = nodeSecrets.kind === 'listed' ? Object.keys(nodeSecrets.nodes) : [];
  // A records database means that one of the nodes is the built-in storage service.
  const builtInNodeCount = existsSync(join(staging, RECORDS_FILE)) ? 1 : 0;
  const hasExternalNodes = nodes.length > builtInNodeCount;
  return hasExternalNodes ? nodes : [];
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
