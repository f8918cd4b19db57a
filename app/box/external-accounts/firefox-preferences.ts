/** Builds the preferences that point Firefox at a box (the single-host deployment) with external accounts. */

import * as z from 'zod';
import { accountPreferences, type Preferences } from '../../platform/firefox/firefox-preferences.ts';
import { MOZILLA_ACCOUNTS } from '../options/accounts-service.ts';

/** The two servers that Firefox must be pointed at. The box returns this object as JSON from its root URL. */
export const externalAccountsSchema = z.object({
  /** `mozilla`, or the URL of the accounts service. */
  accounts: z.string(),
  /** The URL of the box's token server. */
  tokensUrl: z.url(),
});
export type ExternalAccounts = z.infer<typeof externalAccountsSchema>;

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
