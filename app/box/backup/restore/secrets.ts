/**
 * Chooses which secrets a restore keeps from the data folder and which it takes from the backup.
 * The backup is unpacked in a staging folder, whose files later replace those in the data folder. To keep the data
 * folder's version of a file, this module removes ("unstages") the staged version.
 *
 * - KEYRING: the caller has decided.
 * - NODE_SECRETS_FILE: node-secrets.ts decides.
 * - All other secrets, and the HTTPS files: {@link findReasonToKeep} decides.
 * - SIGNING_KEYS follow that rule too, but what is staged are new keys. A restore never revives the backup's.
 * - INTERNAL_SECRETS never come from the backup either. They stay, or are created if they are lost. So is the
 *   STORAGE_API_SECRET, unless the backup has it.
 */

import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { ignoreMissing } from '../../../platform/files/file-errors.ts';
import { createPairSecrets } from '../../../platform/settings/secrets.ts';
import { tryParseJson } from '../../../platform/text/json-depth.ts';
import { createKeySet } from '../../../services/keysigner/key-set.ts';
import { isReadOnly } from '../../data-folder/ownership.ts';
import { unstage } from '../../data-folder/replacing.ts';
import { ALLOWED_USERS_FILE } from '../../external-accounts/external-accounts-files.ts';
import { USER_NOTES_FILE } from '../../users/notes.ts';
import {
  INTERNAL_SECRETS,
  KEYRING,
  NODE_SECRETS_FILE,
  readText,
  SIGNING_KEYS,
  STORAGE_API_SECRET,
  writeJson,
} from '../contents/secret-files.ts';
import { type NodeSecretsOptions, stageNodeSecrets } from './node-secrets.ts';

interface SecretsOptions extends NodeSecretsOptions {
  /** Whether the data folder keeps its KEYRING. */
  readonly keepsKeyring: boolean;
}

/** What the operator is told. The field names are part of `restore --json`. */
export interface StagedSecrets {
  /** The files that the backup supplies although the folder keeps its accounts. `https` stands for all HTTPS files. */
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
  const { staging, keepsFolderFiles, keepsKeyring } = options;
  for (const name of SIGNING_KEYS) await writeJson(join(staging, name), await createKeySet(Date.now()));
  if (keepsKeyring) unstage(staging, KEYRING);
  const nodeSecrets = await stageNodeSecrets(options);
  // Backups of 0.10.0 and earlier have these.
  for (const name of INTERNAL_SECRETS) unstage(staging, name);
  const readOnlyFiles = await unstageKeptFiles(options);
  const lostSecrets = keepsFolderFiles ? await listFilesFromBackup(staging) : [];
  await replaceLostPairSecrets(options);

  const warnings: string[] = [];
  if (nodeSecrets.kind === 'created')
    warnings.push(`The backup has no usable ${NODE_SECRETS_FILE}: other storage nodes need new secrets.`);
  if (nodeSecrets.kind === 'kept-read-only') warnings.push(readOnlyWarning(NODE_SECRETS_FILE));
  warnings.push(...readOnlyFiles.map(readOnlyWarning));
  return {
    lostSecrets,
    oldNodeSecrets: nodeSecrets.kind === 'restored' ? nodeSecrets.urlsToRotate : [],
    warnings,
  };
}

/** The next start would create a missing file by itself, but would refuse a damaged one. */
async function replaceLostPairSecrets({ staging, folder }: SecretsOptions): Promise<void> {
  for (const name of [...INTERNAL_SECRETS, STORAGE_API_SECRET]) {
    if (existsSync(join(staging, name)) || (await isIntact(folder, name))) continue;
    await writeJson(join(staging, name), createPairSecrets(basename(name, '.json')));
  }
}

/** @returns the files that stay only because they are read-only */
async function unstageKeptFiles(options: SecretsOptions): Promise<readonly string[]> {
  const { staging, folder } = options;
  const alreadyChosen = [KEYRING, NODE_SECRETS_FILE, ALLOWED_USERS_FILE, USER_NOTES_FILE];
  const secrets = (await listStaged(staging, 'secrets')).filter((name) => !alreadyChosen.includes(name));
  const httpsFiles = await listStaged(staging, 'https');
  // The HTTPS files work only as a set, because a certificate must match its key.
  const hasAllHttpsFiles = httpsFiles.every((name) => existsSync(join(folder, name)));

  const readOnlyFiles: string[] = [];
  for (const name of [...secrets, ...httpsFiles]) {
    const isUsable = httpsFiles.includes(name) ? hasAllHttpsFiles : await isIntact(folder, name);
    const reason = await findReasonToKeep({ name, isUsable }, options);
    if (reason !== undefined) unstage(staging, name);
    if (reason === 'read-only') readOnlyFiles.push(name);
  }
  return readOnlyFiles;
}

/** Returns why the data folder keeps its version of a file, or undefined if the staged version replaces it. */
async function findReasonToKeep(
  { name, isUsable }: { readonly name: string; readonly isUsable: boolean },
  { staging, folder, keepsFolderFiles }: SecretsOptions,
): Promise<'kept-with-accounts' | 'identical' | 'read-only' | undefined> {
  // Accounts that stay keep their secrets, so that their users' tokens stay valid.
  if (keepsFolderFiles && isUsable) return 'kept-with-accounts';
  // An identical file needs no replacement, and so no warning if it is read-only.
  if ((await readText(join(folder, name))) === (await readText(join(staging, name)))) return 'identical';
  // A read-only file, such as a mounted secret, cannot be replaced.
  if ((await isIntact(folder, name)) && isReadOnly(folder, name)) return 'read-only';
  return undefined;
}

/** Whether the file exists, is not empty, and parses if it is JSON. */
async function isIntact(folder: string, name: string): Promise<boolean> {
  const text = await readText(join(folder, name));
  if (text === '') return false;
  return !name.endsWith('.json') || tryParseJson(text) !== undefined;
}

async function listFilesFromBackup(staging: string): Promise<readonly string[]> {
  const secrets = (await listStaged(staging, 'secrets')).filter((name) => !SIGNING_KEYS.includes(name));
  const httpsFiles = await listStaged(staging, 'https');
  return httpsFiles.length > 0 ? [...secrets, 'https'] : secrets;
}

function readOnlyWarning(name: string): string {
  return `${name} is read-only, and was not replaced: tokens and certificates that were signed with it stay valid until they expire or you replace the file.`;
}

/** Returns the files in a subfolder, as paths relative to the staging folder. */
async function listStaged(staging: string, subfolder: string): Promise<readonly string[]> {
  const names = (await readdir(join(staging, subfolder)).catch(ignoreMissing)) ?? [];
  return names.sort().map((name) => `${subfolder}/${name}`);
}
