/**
 * The accounts service of a box (the single-host deployment) that runs with `--accounts` and serves only Sync, and the
 * record that binds the data folder to that service.
 */

import * as z from 'zod';
import type { SignUpPolicy } from '../domain/assignments/admission.ts';
import { signingSecretSchema } from '../domain/assignments/signing-secret.ts';
import { isLoopback, withoutBrackets } from '../platform/addresses.ts';
import { pastedUrl } from '../platform/config.ts';
import { writeSecretFile } from '../platform/secret-file.ts';
import { readJsonSecret, secretFilePath } from '../platform/secrets.ts';
import { type DataFolder, DataFolderInvalid } from './data-folder.ts';
import { MOZILLA_ACCOUNTS } from './external-accounts-files.ts';

export interface AccountsService {
  /** The `iss` claim of its access tokens. */
  readonly issuer: string;
  /** The server that publishes its keys at `/v1/jwks`. */
  readonly oauthUrl: string;
  /** The URL whose host is in the names of Sync users (`UID@HOST`). */
  readonly apiUrl: string;
}

const MOZILLA: AccountsService = {
  issuer: 'https://accounts.firefox.com',
  oauthUrl: 'https://oauth.accounts.firefox.com',
  apiUrl: 'https://api.accounts.firefox.com',
};
export const MOZILLA_USERS_HOST = new URL(MOZILLA.apiUrl).host;

function isMozilla(text: string): boolean {
  return (
    text.toLowerCase().replace(/\/+$/, '') === MOZILLA_ACCOUNTS ||
    Object.values(MOZILLA).includes(URL.parse(text)?.origin)
  );
}

/** Anyone on the path of plain HTTP could replace the keys, and then sync as any user. */
function isSecureUrl(text: string): boolean {
  if (!pastedUrl.safeParse(text).success) return false;
  const { protocol, hostname } = new URL(text);
  return protocol === 'https:' || isLoopback(withoutBrackets(hostname));
}

/** Parses to `mozilla` or a URL. */
export const accountsSetting = z
  .string()
  .trim()
  .refine((text) => isMozilla(text) || isSecureUrl(text), {
    error: 'mozilla, or the public URL of another picl-idp: https, or http on loopback',
  })
  .transform((text) => (isMozilla(text) ? MOZILLA_ACCOUNTS : pastedUrl.parse(text)));

/** @param accounts the value of `--accounts` */
export function accountsServiceOf(accounts: string): AccountsService {
  return accounts === MOZILLA_ACCOUNTS ? MOZILLA : { issuer: accounts, oauthUrl: accounts, apiUrl: accounts };
}

/** The box's settings that this file needs. Their schema imports this file. */
interface AccountsConfig {
  readonly BOX_ACCOUNTS?: string | undefined;
  readonly BOX_SIGN_UP?: SignUpPolicy | undefined;
}

/** With external accounts, sign-up is closed unless the operator opens it. */
export function signUpPolicyOf({ BOX_SIGN_UP: signUp }: AccountsConfig): SignUpPolicy {
  return signUp ?? 'closed';
}

/**
 * What the databases show: `new` if no start has created them, `empty` if they are readable and have no user or record,
 * and otherwise `used`.
 */
export type FolderContents = 'new' | 'empty' | 'used';

/**
 * Records the accounts host in a data folder that has no users, and checks it in any other. With other accounts, the box
 * would take the stored users for deleted ones, and purge their data.
 * @param readContents is called only if the host differs
 * @throws DataFolderInvalid
 */
export async function bindFolderToAccounts(
  { BOX_DATA_FOLDER: folder, BOX_ACCOUNTS: accounts }: AccountsConfig & { readonly BOX_DATA_FOLDER: string },
  { secrets }: DataFolder,
  readContents: () => FolderContents | Promise<FolderContents>,
): Promise<void> {
  const secret = await readJsonSecret(secrets.tokenSigning, signingSecretSchema);
  const accountsHost = accounts && new URL(accountsServiceOf(accounts).apiUrl).host;
  if (secret.accountsHost === accountsHost) return;
  const contents = await readContents();
  // A recorded host without databases means that they are lost or elsewhere.
  if (contents === 'used' || (contents === 'new' && secret.accountsHost !== undefined)) {
    const ifLost = secret.accountsHost
      ? ''
      : '. If you recreated token-signing.json, see docs/self-hosting/data-folder.md first';
    throw new DataFolderInvalid(
      `${folder} was created ${describeAccounts(secret.accountsHost)}, and cannot be used ${describeAccounts(accountsHost)}: its users would lose their Sync data. Start it as before, or pass --data with an empty folder (in a container, use a new volume). Firefox then uploads its data again${ifLost}`,
    );
  }
  const file = secretFilePath(secrets.tokenSigning);
  await writeSecretFile(file, JSON.stringify({ ...secret, accountsHost }), { replace: true });
}

function describeAccounts(host: string | undefined): string {
  if (host === undefined) return 'for local accounts (without --accounts)';
  return host === MOZILLA_USERS_HOST ? 'with --accounts mozilla' : `with an --accounts URL on ${host}`;
}
