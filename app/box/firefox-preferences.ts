/** Builds the preferences that point Firefox at this service, and writes them to a profile. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MOZILLA_ACCOUNTS } from './accounts-service.ts';
import type { ExternalAccounts } from './external-accounts-files.ts';

export type Preferences = Readonly<Record<string, string | number | boolean>>;

/** Sets the accounts server, from which Firefox discovers all other URLs. @param accountsUrl the public URL */
export function accountPreferences(accountsUrl: string): Preferences {
  return {
    'identity.fxaccounts.autoconfig.uri': accountsUrl,
    // Firefox needs this hidden preference even on loopback.
    ...(accountsUrl.startsWith('http:') ? { 'identity.fxaccounts.allowHttp': true } : {}),
  };
}

/**
 * Sets only the token server. With a custom accounts server, Firefox overwrites the usual preference with the URL that it
 * discovers, but this older one takes precedence.
 */
export function tokenServerPreference({ accounts, tokensUrl }: ExternalAccounts): Preferences {
  return {
    [accounts === MOZILLA_ACCOUNTS ? 'identity.sync.tokenserver.uri' : 'services.sync.tokenServerURI']: tokensUrl,
  };
}

/** Turns off the welcome pages of a new profile. */
export const NO_WELCOME_PAGES: Preferences = {
  'browser.aboutwelcome.enabled': false,
  'browser.shell.checkDefaultBrowser': false,
  'browser.startup.homepage_override.mstone': 'ignore',
  'datareporting.policy.dataSubmissionPolicyBypassNotification': true,
  'termsofuse.bypassNotification': true,
};

/** Writes `user.js`, which Firefox reapplies on every start. */
export async function writePreferences(profileFolder: string, preferences: Preferences): Promise<void> {
  const lines = Object.entries(preferences).map(
    ([name, value]) => `user_pref(${JSON.stringify(name)}, ${JSON.stringify(value)});\n`,
  );
  await writeFile(join(profileFolder, 'user.js'), lines.join(''));
}
