/** Builds the preferences that point Firefox at a box with external accounts. */

import { accountPreferences, type Preferences } from '../../platform/firefox-preferences.ts';
import { MOZILLA_ACCOUNTS } from '../options/accounts-service.ts';
import type { ExternalAccounts } from './external-accounts-files.ts';

/**
 * Sets only the token server. With a custom accounts server, Firefox overwrites the usual preference with the URL that it
 * discovers, but this older one takes precedence.
 */
export function tokenServerPreference({ accounts, tokensUrl }: ExternalAccounts): Preferences {
  return {
    [accounts === MOZILLA_ACCOUNTS ? 'identity.sync.tokenserver.uri' : 'services.sync.tokenServerURI']: tokensUrl,
  };
}

/** Sets the token server, and the accounts server unless that is Firefox's default. */
export function externalPreferences(externalAccounts: ExternalAccounts): Preferences {
  const { accounts } = externalAccounts;
  return {
    ...(accounts === MOZILLA_ACCOUNTS ? {} : accountPreferences(accounts)),
    ...tokenServerPreference(externalAccounts),
  };
}
