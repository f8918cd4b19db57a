/** The accounts service that `--accounts` names. `picl-idp/cdk` bundles this file, so it must import no server code. */

import * as z from 'zod';
import { isLoopback, withoutBrackets } from '../../platform/http/addresses.ts';
import { pastedUrl } from '../../platform/settings/setting-types.ts';

/** The value of `--accounts` for Mozilla's service, which Firefox uses by default. */
export const MOZILLA_ACCOUNTS = 'mozilla';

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
