/**
 * Keeps the secrets that no restore needs out of a backup, because its reader could use them against the running
 * server. Secrets that an external storage node knows must stay, or the restored server could not reach that node.
 */

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { signingSecretSchema } from '../../../domain/assignments/signing-secret.ts';
import { tryParseJson } from '../../../platform/text/json-depth.ts';
import { readAddresses } from '../../../services/syncstorage/sqlite/addresses.ts';
import { RECORDS_FILE } from '../../data-folder/layout.ts';
import { LOCAL_STORAGE_FILE, localStorageSchema } from '../../node-secrets/local-storage.ts';
import { immutableUri } from '../contents/databases.ts';
import {
  INTERNAL_SECRETS,
  NODE_SECRETS_FILE,
  readSecretFile,
  SIGNING_KEYS,
  STORAGE_API_SECRET,
} from '../contents/secret-files.ts';

const SECRET_BYTES = 32;

/** Returns what a backup holds in place of a file's content, or undefined if it leaves the file out. */
export type SecretFilter = (name: string, content: Buffer) => Buffer | string | undefined;

/** @param copyFolder already holds the copy of the databases */
export async function createSecretFilter(dataFolder: string, copyFolder: string): Promise<SecretFilter> {
  // Only this file shows that the last start ran the built-in node. The Sync database may be left over from a node
  // whose URL an external one has taken.
  const builtIn = await readSecretFile(join(dataFolder, LOCAL_STORAGE_FILE), localStorageSchema).catch(() => undefined);
  // Without the built-in node, the server may run with --managed-storage.
  const omitted = [...SIGNING_KEYS, ...INTERNAL_SECRETS, ...(builtIn === undefined ? [] : [STORAGE_API_SECRET])];
  return (name, content) => {
    if (omitted.includes(name)) return undefined;
    if (name !== NODE_SECRETS_FILE || builtIn === undefined) return content;
    return withRandomSecrets(content, [builtIn.node, ...readBuiltInUrls(copyFolder)]);
  };
}

/** The entries stay, because a restore counts them to tell whether there are external nodes. */
function withRandomSecrets(content: Buffer, urls: readonly string[]): Buffer | string {
  const signingSecret = signingSecretSchema.safeParse(tryParseJson(new TextDecoder().decode(content))).data;
  // Secrets of the other kinds apply to all nodes.
  if (signingSecret?.nodeSecrets.kind !== 'listed') return content;
  for (const [url, entries] of Object.entries(signingSecret.nodeSecrets.nodes))
    if (urls.includes(url)) for (const entry of entries) entry.secret = randomBytes(SECRET_BYTES).toString('hex');
  return JSON.stringify(signingSecret);
}

/** Includes the former URLs, whose secrets the built-in node accepts until its users have moved. */
function readBuiltInUrls(copyFolder: string): readonly string[] {
  try {
    using records = new DatabaseSync(immutableUri(join(copyFolder, RECORDS_FILE)), { readOnly: true });
    return readAddresses(records);
  } catch {
    // The first schema has no such table. The checks of the copy report a damaged database.
    return [];
  }
}
