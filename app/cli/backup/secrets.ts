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

export const KEYRING = 'secrets/sealing-keyring.json';
/** The file with the secrets that the token server shares with Sync storage nodes. */
export const SIGNING_SECRET = 'secrets/token-signing.json';
/**
 * The keys that sign certificates and access tokens. They are regenerated rather than restored, which revokes
 * everything that they signed.
 */
export const SIGNING_KEYS = ['secrets/key-set.json', 'secrets/token-key-set.json'];

interface SecretsOptions {
  /** The unpacked backup. */
  readonly staging: string;
  readonly folder: string;
  /** Whether the folder's own secrets are at least as new as the backup's. */
  readonly isFolderNewer: boolean;
  /** Whether the folder keeps its accounts. */
  readonly keepsAccounts: boolean;
  readonly keepsKeyring: boolean;
  readonly hasLocalAccounts: boolean;
}

export interface StagedSecrets {
  /** Secrets that were missing from a folder whose accounts are kept, and are restored from the backup. */
  readonly lostSecrets: readonly string[];
  /** Storage nodes whose secrets come from the backup. Empty if there is only the built-in storage service. */
  readonly oldNodeSecrets: readonly string[];
  readonly warnings: readonly string[];
}

/** Stages exactly the secrets and certificates that must be written to the folder. Stage the allow list and the notes first. */
export async function stageSecrets(options: SecretsOptions): Promise<StagedSecrets> {
  const { staging, keepsAccounts, keepsKeyring } = options;
  for (const name of SIGNING_KEYS) await writeJson(join(staging, name), await createKeySet(Date.now()));
  if (keepsKeyring) unstage(staging, KEYRING);
  const signing = await stageSigningSecret(options);
  const readOnlyFiles = await stageOtherFiles(options);
  const lostFiles = (await listFiles(staging, 'secrets')).filter((name) => !SIGNING_KEYS.includes(name));
  if ((await listFiles(staging, 'https')).length > 0) lostFiles.push('https');
  return {
    lostSecrets: keepsAccounts ? lostFiles : [],
    oldNodeSecrets: signing.oldNodeSecrets,
    warnings: [...signing.warnings, ...readOnlyFiles.map(readOnlyWarning)],
  };
}

async function stageSigningSecret({
  staging,
  folder,
  isFolderNewer,
  keepsAccounts,
  hasLocalAccounts,
}: SecretsOptions): Promise<Omit<StagedSecrets, 'lostSecrets'>> {
  const folderSecret = await readSecretFile(join(folder, SIGNING_SECRET), signingSecretSchema);
  const backupSecret = await readSecretFile(join(staging, SIGNING_SECRET), signingSecretSchema);
  // Rotations never change the `metricsKey` field, so two versions of the same secret have the same value. If the
  // values differ, the folder's secret was regenerated after a loss or belongs to another deployment.
  const isSameSecret =
    folderSecret !== undefined && folderSecret.metricsKey === (backupSecret ?? folderSecret).metricsKey;
  // The secret names the accounts service, which must be that of the users in the database.
  const hasBackupsHost =
    backupSecret === undefined
      ? hasLocalAccounts === (folderSecret?.accountsHost === undefined)
      : backupSecret.accountsHost === folderSecret?.accountsHost;
  const isFolderSecretValid = isSameSecret && (keepsAccounts || hasBackupsHost);
  // Prefer the folder's secret, so that a restore does not undo rotations made after the backup.
  if (isFolderSecretValid && (isFolderNewer || backupSecret === undefined || isReadOnly(folder, SIGNING_SECRET))) {
    unstage(staging, SIGNING_SECRET);
    const mayBeOld = !isFolderNewer && backupSecret !== undefined;
    return { oldNodeSecrets: [], warnings: mayBeOld ? [readOnlyWarning(SIGNING_SECRET)] : [] };
  }
  if (backupSecret !== undefined)
    return { oldNodeSecrets: await markOldNodeSecrets(staging, backupSecret), warnings: [] };
  if (!hasLocalAccounts)
    throw new BackupRefused(
      `it has no usable ${SIGNING_SECRET}, which names its accounts service: create one in ${folder} as docs/reference/data-files.md says`,
    );
  await writeJson(join(staging, SIGNING_SECRET), createSigningSecret());
  const warning = `The backup has no usable ${SIGNING_SECRET}: other storage servers need new secrets.`;
  return { oldNodeSecrets: [], warnings: [warning] };
}

/**
 * Unstages each remaining file whose current version stays in the data folder.
 * @returns the files that stay only because they are read-only
 */
async function stageOtherFiles({ staging, folder, keepsAccounts }: SecretsOptions): Promise<readonly string[]> {
  const secrets = (await listFiles(staging, 'secrets')).filter(
    (name) => ![KEYRING, SIGNING_SECRET, ALLOWED_USERS_FILE, USER_NOTES_FILE].includes(name),
  );
  const httpsFiles = await listFiles(staging, 'https');
  // Keep the folder's HTTPS files only if all of them exist, because a certificate must match its key.
  const hasCertificate = httpsFiles.every((name) => existsSync(join(folder, name)));
  const readOnlyFiles: string[] = [];
  for (const name of [...secrets, ...httpsFiles]) {
    const text = await readText(join(folder, name));
    const isUsable = text !== '' && (!name.endsWith('.json') || tryParseJson(text) !== undefined);
    const isComplete = httpsFiles.includes(name) ? hasCertificate : isUsable;
    if ((keepsAccounts && isComplete) || text === (await readText(join(staging, name)))) unstage(staging, name);
    else if (isUsable && isReadOnly(folder, name)) {
      unstage(staging, name);
      readOnlyFiles.push(name);
    }
  }
  return readOnlyFiles;
}

function readOnlyWarning(name: string): string {
  return `${name} is read-only, and was not replaced: whatever it signed stays valid until you replace it or that expires.`;
}

/**
 * Writes a marker that the node secrets come from a backup. They may have leaked and been rotated since. The next
 * server start rotates the secret of the built-in storage service, once that service's URL is known.
 * @returns the node URLs, or none if there is only the built-in service
 */
async function markOldNodeSecrets(
  staging: string,
  { nodeSecrets }: z.infer<typeof signingSecretSchema>,
): Promise<readonly string[]> {
  await writeFile(join(staging, OLD_NODE_SECRETS_MARKER), '', { mode: 0o600 });
  const nodes = nodeSecrets.kind === 'listed' ? Object.keys(nodeSecrets.nodes) : [];
  // A records database means that one of the nodes is the built-in storage service.
  return nodes.length > (existsSync(join(staging, RECORDS_FILE)) ? 1 : 0) ? nodes : [];
}

async function listFiles(staging: string, folder: string): Promise<readonly string[]> {
  const names = (await readdir(join(staging, folder)).catch(ignoreMissing)) ?? [];
  return names.sort().map((name) => `${folder}/${name}`);
}

/**
 * Reads a secret file without checking its permissions.
 * @returns undefined if the file is missing or corrupt
 * @throws on any other error, so that an unreadable file is not treated as lost
 */
export async function readSecretFile<Value>(file: string, schema: z.ZodType<Value>): Promise<Value | undefined> {
  return schema.safeParse(tryParseJson(await readText(file))).data;
}

async function readText(file: string): Promise<string> {
  return decodeText((await readFile(file).catch(ignoreMissing)) ?? Buffer.of());
}

function writeJson(file: string, value: unknown): Promise<void> {
  return writeFile(file, JSON.stringify(value), { mode: 0o600 });
}
