/** The names of the secret files that backups and restores treat specially, and reading and writing such files. */

import { readFile, writeFile } from 'node:fs/promises';
import type * as z from 'zod';
import { ignoreMissing } from '../../../platform/files/file-errors.ts';
import { tryParseJson } from '../../../platform/text/json-depth.ts';

/** The file with the keys that encrypt the accounts in the database. */
export const KEYRING = 'secrets/sealing-keyring.json';
/** The file with the secrets that the token server shares with storage nodes. */
export const NODE_SECRETS_FILE = 'secrets/token-signing.json';
/** The files with the private keys that sign certificates and access tokens. */
export const SIGNING_KEYS = ['secrets/key-set.json', 'secrets/token-key-set.json'];
/** The files that authenticate calls between the services of one host. */
export const INTERNAL_SECRETS = [
  'secrets/webhead-dbwriter.json',
  'secrets/webhead-keysigner.json',
  'secrets/tokenserver-dbwriter.json',
  'secrets/operator-dbwriter.json',
];
/** The file that authenticates the dbwriter's calls to the storage service. A `--managed-storage` node has a copy. */
export const STORAGE_API_SECRET = 'secrets/dbwriter-syncstorage.json';

/**
 * Reads a secret file without checking its permissions.
 * @returns undefined if the file is missing or corrupt
 * @throws on any other error, so that an unreadable file is not treated as lost
 */
export async function readSecretFile<Value>(file: string, schema: z.ZodType<Value>): Promise<Value | undefined> {
  return schema.safeParse(tryParseJson(await readText(file))).data;
}

/** Returns the empty string for a missing file. Unlike `decodeText`, it also reads a damaged one. */
export async function readText(file: string): Promise<string> {
  return new TextDecoder().decode(await readFile(file).catch(ignoreMissing));
}

export function writeJson(file: string, value: unknown): Promise<void> {
  return writeFile(file, JSON.stringify(value), { mode: 0o600 });
}
