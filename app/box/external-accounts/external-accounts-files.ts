/**
 * The files in the data folder of a box (the single-host deployment) with external accounts. Such a box serves only
 * Sync, and its users sign in at another accounts service, such as Mozilla's. Paths are relative to the data folder.
 */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { signingSecretSchema } from '../../domain/assignments/signing-secret.ts';
import { readJsonSecret } from '../../platform/settings/secrets.ts';

/** A cache of the public keys with which the token server verifies the accounts service's OAuth tokens. */
export const ACCOUNTS_KEYS_FILE = 'accounts-keys.json';
/** The list of users who may sync. It is in `secrets` because backups include that whole folder. */
export const ALLOWED_USERS_FILE = 'secrets/allowed-users.json';
/** The token server's signing secret. This file also records which accounts service the data folder belongs to. */
const TOKEN_SIGNING_FILE = 'secrets/token-signing.json';

/** Returns the host of the data folder's external accounts service, or undefined if the folder records none. */
export async function readAccountsHost(folder: string): Promise<string | undefined> {
  const file = resolve(folder, TOKEN_SIGNING_FILE);
  if (!existsSync(file)) return undefined;
  const { accountsHost } = await readJsonSecret(`file:${file}`, signingSecretSchema);
  return accountsHost;
}
