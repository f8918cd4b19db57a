/** Identifies the server of a data folder or of an unpacked backup, and counts its users. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { USER_LIST_FILE } from '../../box/archive/manifest.ts';
import { ALLOWED_USERS_FILE } from '../../box/external-accounts-files.ts';
import { OPERATORS_FILE, operatorsFileSchema } from '../../box/operators-file.ts';
import { ACCOUNTS_FILE } from '../../box/restore/layout.ts';
import { uidOfUser } from '../../domain/assignments/account-users.ts';
import { hmacSha256Text } from '../../platform/hmac.ts';
import { keyringSecret } from '../../services/dbwriter/keyring.ts';
import { allowListSchema } from '../../services/tokenserver/allowed-users.ts';
import { immutableUri } from './databases.ts';
import { KEYRING, readSecretFile } from './secrets.ts';
import { readUserList } from './user-list.ts';

const SERVER_ID_CHARACTERS = 8;

/**
 * Derives the id from the one key of the keyring that is never rotated. It therefore needs no file of its own, and
 * survives a new URL and a restore by any release.
 * @returns undefined if the keyring is missing or damaged
 */
export async function readServerId(folder: string): Promise<string | undefined> {
  const keyring = await readSecretFile(join(folder, KEYRING), keyringSecret);
  if (keyring === undefined) return undefined;
  return hmacSha256Text(Buffer.from(keyring.limitsKey, 'hex'), 'server id', 'hex').slice(0, SERVER_ID_CHARACTERS);
}

/** @returns the public URL of the last start, or undefined if there is no usable record of it */
export async function readServerUrl(dataFolder: string): Promise<string | undefined> {
  const record = await readSecretFile(join(dataFolder, OPERATORS_FILE), operatorsFileSchema).catch(() => undefined);
  return record?.accountsUrl;
}

/**
 * Counts the accounts, which include invitations. Without any, as with external accounts, it counts those who sync or
 * are allowed to. The accounts database must be intact, and must have no write-ahead log.
 */
export async function countUsers(folder: string): Promise<number> {
  if (existsSync(join(folder, USER_LIST_FILE))) {
    const { accounts, owners } = await readUserList(folder);
    const names = owners.map(([_uid, name]) => name);
    return accounts > 0 ? accounts : countWithAllowed(folder, names);
  }
  using database = new DatabaseSync(immutableUri(join(folder, ACCOUNTS_FILE)), { readOnly: true });
  const accounts = Number(
    database.prepare('SELECT count(*) AS count FROM accounts WHERE deadAt IS NULL').get()?.['count'],
  );
  if (accounts > 0) return accounts;
  const rows = database.prepare('SELECT DISTINCT email FROM users WHERE nodeid <> 0').all();
  const names = rows.map(({ email }) => String(email));
  return countWithAllowed(folder, names);
}

async function countWithAllowed(folder: string, syncUsers: readonly string[]): Promise<number> {
  const { uids = [] } = (await readSecretFile(join(folder, ALLOWED_USERS_FILE), allowListSchema)) ?? {};
  return new Set([...uids, ...syncUsers.map(uidOfUser)]).size;
}
