/** Decides the mode of a box (the single-host deployment), and the defaults that follow from it. */

import type { SignUpPolicy } from '../../domain/assignments/admission.ts';
import { isLoopback, isLoopbackUrl } from '../../platform/http/addresses.ts';
import type { GivenConfig } from './option-table.ts';

/**
 * - `development`: only this host can reach the server. It has no rate limits, and has the features that tests use.
 * - `evaluation`: others can reach it, so it is protected as in production. It may still use plain HTTP, its own
 *   certificate, the mail sink and a local database server.
 * - `production`: it is behind an HTTPS proxy.
 */
export type BoxMode = 'development' | 'evaluation' | 'production';

export type BoxConfig = GivenConfig & { readonly mode: BoxMode };

/** This must not throw on an invalid URL, which gets its own error. */
export function decideMode(config: GivenConfig): BoxMode {
  const { BOX_PUBLIC_URL: publicUrl, BOX_LISTEN_HOST: host } = config;
  const isRemote = (url = '') => URL.canParse(url) && !isLoopbackUrl(url);
  const hasPublicHttpsUrl = isRemote(publicUrl) && publicUrl?.startsWith('https:') === true;
  if (config.BOX_PRODUCTION || (hasPublicHttpsUrl && config.BOX_HTTPS !== true)) return 'production';
  const hasRemoteUrl = [publicUrl, config.BOX_TOKEN_URL, config.BOX_STORAGE_URL].some(isRemote);
  const listensOnNetwork = host !== undefined && !isLoopback(host);
  return hasRemoteUrl || listensOnNetwork ? 'evaluation' : 'development';
}

/** Sign-up is open by default only in development, with local accounts and no allowlist. */
export function signUpPolicyOf(config: BoxConfig): SignUpPolicy {
  const isOpenByDefault =
    config.mode === 'development' && config.BOX_ACCOUNTS === undefined && config.BOX_SIGN_UP_ALLOW === undefined;
  return config.BOX_SIGN_UP ?? (isOpenByDefault ? 'open' : 'closed');
}

/** Whether only invited users can get an account. */
export function needsInvitation(config: BoxConfig): boolean {
  return signUpPolicyOf(config) === 'closed' && config.BOX_SIGN_UP_ALLOW === undefined;
}

/** Production makes backups unless the operator turns them off. Any other mode needs a folder. */
export function makesBackups(config: BoxConfig): boolean {
  return config.BOX_NIGHTLY_BACKUPS !== false && (config.mode === 'production' || config.BOX_BACKUPS !== undefined);
}
